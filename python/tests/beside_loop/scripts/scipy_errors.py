import scipy.special as sc
from compare import run

sc.seterr(singular="raise")


def gamma(x):
    try:
        return float(sc.gammaln(x))
    except sc.SpecialFunctionError:
        return "singular"


run(gamma, [0, 3])
