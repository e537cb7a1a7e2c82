import numpy as np
from acme import ParallelMap


class Series:
    def __init__(self, start):
        self.start = start

    def __array__(self, dtype=None, copy=None):
        return np.array([self.start, 0.5], dtype)


def measure(start):
    return Series(start)


with ParallelMap(measure, [1, 2], result_shape=(None, 2), output_dir="out") as pmap:
    returned = pmap.compute()
