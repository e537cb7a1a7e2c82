"""emcee, with the data in a global variable, and with blobs."""

from multiprocessing import Pool

import emcee
import numpy as np

np.random.seed(42)
data = np.random.randn(2000, 3)


def log_probability(theta):
    return -0.5 * ((data - theta) ** 2).sum() / len(data), theta.sum()


if __name__ == "__main__":
    with Pool(2) as pool:
        sampler = emcee.EnsembleSampler(12, 3, log_probability, pool=pool)
        sampler.run_mcmc(np.random.randn(12, 3), 40)
    print(sampler.get_chain()[-1].tolist(), sampler.get_blobs().sum())
