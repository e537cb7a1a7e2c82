import numpy as np
from acme import ParallelMap


def halves(start):
    return np.array([start + 0.5])


try:
    with ParallelMap(
        halves, [1, 2], result_shape=(None, 1), result_dtype="int32", output_dir="out"
    ) as pmap:
        pmap.compute()
    returned = "stored"
except RuntimeError:
    returned = "failed"
