"""SciPy's functions that take a map as workers."""

from multiprocessing import Pool

import numpy as np
from scipy import integrate, optimize


def powers(x):
    return x ** np.arange(3)


if __name__ == "__main__":
    with Pool(2) as pool:
        options = {"workers": pool.map, "updating": "deferred", "seed": 1, "maxiter": 10}
        print(optimize.differential_evolution(optimize.rosen, [(0, 2)] * 3, disp=True, **options).x)
        print(optimize.brute(optimize.rosen, [(0, 2)] * 2, Ns=8, workers=pool.map))
        print(integrate.quad_vec(powers, 0, 2, workers=pool.map))
