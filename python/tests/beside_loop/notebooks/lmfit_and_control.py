"""lmfit pickles in the order of a set, and python-control remembers the last parameters."""

import control
import lmfit

parameters = lmfit.models.GaussianModel().make_params(sigma=2)
plant = control.nlsys(lambda t, x, u, p: -p["rate"] * x, states=1, inputs=1, params={"rate": 1})


def work(rate):
    return parameters["fwhm"].value, plant.dynamics(0, [1.0], [0], params={"rate": rate})


inputs = [2, 3]
# %% use
print(work(5))
# %% change
parameters["sigma"].set(value=3)
