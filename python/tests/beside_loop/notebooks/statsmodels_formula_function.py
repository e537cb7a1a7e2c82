"""A cell's function has the name of one that formulas have built in."""

import pandas as pd
import statsmodels.formula.api as smf

data = pd.DataFrame({"x": [0.0, 1.0, 2.0, 4.0], "y": [1.0, 2.0, 2.0, 5.0]})


def I(values):  # noqa: E743
    return 2 * values


def work(rows):
    return smf.ols("y ~ I(x)", data[:rows]).fit().params.tolist()


inputs = [3, 4]
# %% use
print(work(2))
# %% change
data.loc[0, "y"] = 0.0
