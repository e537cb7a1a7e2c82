import numpy as np
from acme import ParallelMap


def record(size):
    return np.array([(size, 0.5)], dtype=[("size", "i4"), ("share", "f8")])


with ParallelMap(record, [1, 2], output_dir="out") as pmap:
    returned = pmap.compute()
