"""A helper is cached on disk, and called from joblib's threads."""

from joblib import Memory, Parallel, delayed

memory = Memory("cache", verbose=0)


@memory.cache
def features(x):
    return x**2


def work(n):
    return Parallel(n_jobs=2, prefer="threads")(delayed(features)(x) for x in range(n))


inputs = [3, 4]
# %% use
features(9)


# %% change
@memory.cache
def cubes(x):
    return x**3


features = cubes
