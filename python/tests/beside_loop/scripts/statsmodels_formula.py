import statsmodels.api as sm
import statsmodels.formula.api as smf
from compare import run

data = sm.datasets.longley.load_pandas().data


def scale(values):
    return values / values.max()


def slope(name):
    return round(float(smf.ols(f"TOTEMP ~ scale({name})", data).fit().params.iloc[1]), 3)


run(slope, ["GNP", "POP"])
