import numpy as np
from acme import ParallelMap


def ramp(start):
    return start + np.arange(3)


returned = []
for shape, dtype in [((None, 3), "float"), ((3, None), "int16")]:
    with ParallelMap(
        ramp, [10, 20], result_shape=shape, result_dtype=dtype, write_worker_results=False
    ) as pmap:
        returned.append(pmap.compute())
