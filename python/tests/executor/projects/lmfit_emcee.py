"""lmfit passes a pool on to emcee."""

from multiprocessing import Pool

import lmfit
import numpy as np

x = np.linspace(1, 10, 50)
y = 3 * np.exp(-x / 2) + np.random.default_rng(0).normal(0, 0.05, x.size)


def residual(values):
    return (values["height"] * np.exp(-x / values["decay"]) - y) / 0.05


if __name__ == "__main__":
    start = lmfit.Parameters()
    start.add_many(("height", 2, True, 0, 5), ("decay", 1, True, 0.1, 5))
    np.random.seed(1)
    with Pool(2) as pool:
        options = {"workers": pool, "steps": 20, "nwalkers": 8, "seed": 2, "progress": False}
        print(lmfit.Minimizer(residual, start).emcee(**options).chain[-1].tolist())
