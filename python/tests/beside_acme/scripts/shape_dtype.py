import numpy as np
from acme import ParallelMap


def counts(start):
    return np.arange(start, start + 3)


returned = []
for dtype in ("float", "float32", "int16", "uint8"):
    with ParallelMap(
        counts, [1, 5], result_shape=(None, 3), result_dtype=dtype, output_dir=dtype
    ) as pmap:
        returned.append(pmap.compute())
