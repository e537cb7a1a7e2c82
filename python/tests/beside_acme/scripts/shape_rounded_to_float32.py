import numpy as np
from acme import ParallelMap


def thirds(start):
    return np.arange(start, start + 3) / 3


with ParallelMap(
    thirds, [1, 5], result_shape=(None, 3), result_dtype="float32", output_dir="out"
) as pmap:
    returned = pmap.compute()
