"""zeus, an ensemble slice sampler."""

import random
from multiprocessing import Pool

import numpy as np
import zeus


def log_probability(x, precision):
    return -0.5 * np.sum(precision * x**2)


if __name__ == "__main__":
    np.random.seed(3)
    random.seed(3)
    with Pool(2) as pool:
        options = {"args": [np.array([1.0, 4.0])], "pool": pool, "verbose": False}
        sampler = zeus.EnsembleSampler(6, 2, log_probability, **options)
        sampler.run_mcmc(np.random.randn(6, 2), 10, progress=False)
    print(sampler.get_chain()[-1].tolist())
