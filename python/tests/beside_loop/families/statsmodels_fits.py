"""Fitted models of statsmodels, which compute their statistics on first use."""

import numpy as np
import pandas as pd
import statsmodels.api as sm
import statsmodels.formula.api as smf


def fit_all(seed):
    rng = np.random.default_rng(seed)
    data = pd.DataFrame({"x": rng.normal(size=40), "group": np.arange(40) % 4})
    data["y"] = data.x + data.group + rng.normal(size=40)
    data["count"] = rng.poisson(3, 40)
    data["is_high"] = (data.y > 1.5).astype(int)
    X = sm.add_constant(data[["x"]])
    return {
        "OLS": sm.OLS(data.y, X).fit(),
        "OLS of arrays": sm.OLS(data.y.to_numpy(), X.to_numpy()).fit(),
        "robust errors": sm.OLS(data.y, X).fit(cov_type="HC3"),
        "formula": smf.ols("y ~ x + C(group)", data).fit(),
        "GLM": sm.GLM(data["count"], X, family=sm.families.Poisson()).fit(),
        "Logit": sm.Logit(data.is_high, X).fit(disp=0),
        "RLM": sm.RLM(data.y, X).fit(),
        "MixedLM": smf.mixedlm("y ~ x", data, groups=data.group).fit(),
        "ARIMA": sm.tsa.ARIMA(data.y, order=(1, 0, 0)).fit(),
    }


def evaluate(one):
    return [np.asarray(x) for x in (one.params, one.bse, one.pvalues, one.predict())]


objects = fit_all(0)
# %% use
for one in objects.values():
    evaluate(one)
    print(one.summary(), one.conf_int(), one.fittedvalues)
# %% change
objects = fit_all(1)
