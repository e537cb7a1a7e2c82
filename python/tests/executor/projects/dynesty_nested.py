"""dynesty proposes points in the pool, with random generators among the arguments."""

from multiprocessing import Pool

import dynesty
import numpy as np


def log_likelihood(x):
    return -0.5 * float(x @ x)


def prior(unit):
    return 10 * unit - 5


if __name__ == "__main__":
    with Pool(2) as pool:
        options = {"pool": pool, "queue_size": 2, "rstate": np.random.default_rng(5)}
        sampler = dynesty.NestedSampler(log_likelihood, prior, 2, nlive=30, **options)
        sampler.run_nested(dlogz=1, print_progress=False)
    print(sampler.results.logz[-1], sampler.results.samples[-3:].tolist())
