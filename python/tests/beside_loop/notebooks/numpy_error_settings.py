"""Division by zero raises if the notebook asks for that."""

import numpy as np

np.seterr(divide="raise")


def work(x):
    try:
        return np.log(x)
    except FloatingPointError:
        return None


inputs = [0.0, 2.0]
# %% use
work(0.0)
# %% change
np.seterr(divide="ignore")
