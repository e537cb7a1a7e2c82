import numpy as np
from acme import ParallelMap


def make(dtype):
    return np.arange(6).reshape(2, 3).T.astype(dtype)


with ParallelMap(
    make, ["bool", "int8", "uint64", "float16", "float32", "complex64"], output_dir="out"
) as pmap:
    returned = pmap.compute()
