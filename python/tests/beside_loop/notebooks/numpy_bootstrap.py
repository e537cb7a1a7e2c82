"""Spawned seeds, and a sample that the notebook's generator has drawn."""

import numpy as np

rng = np.random.default_rng(4)
sample = rng.normal(size=50)


def work(seed):
    means = np.random.default_rng(seed).choice(sample, (20, 50)).mean(axis=1)
    return np.percentile(means, [5, 95])


inputs = np.random.SeedSequence(1).spawn(2)
# %% use
print(rng, inputs[0].generate_state(2), np.random.rand())
# %% change
sample = rng.normal(size=50)
