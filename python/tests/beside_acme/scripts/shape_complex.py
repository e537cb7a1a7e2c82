import numpy as np
from acme import ParallelMap


def spectrum(phase):
    return np.array([1, 1j]) * phase


with ParallelMap(
    spectrum, [1, 2], result_shape=(2, None), result_dtype="complex128", output_dir="out"
) as pmap:
    returned = pmap.compute()
