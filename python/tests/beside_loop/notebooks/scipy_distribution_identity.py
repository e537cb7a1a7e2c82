"""A sweep over SciPy's distributions tells them apart by identity."""

from scipy import stats

SHAPE = 2.0


def work(family):
    return family.mean() if family is stats.norm else family.mean(SHAPE)


inputs = [stats.norm, stats.gamma]
# %% use
stats.gamma.fit([1.0, 2.0, 4.0])
# %% change
SHAPE = 3.0
