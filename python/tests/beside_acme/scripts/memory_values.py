import numpy as np
from acme import ParallelMap


def same(value):
    return value


values = [None, 1, 2.0, "three", (4, [5]), {"six": np.float32(6)}, np.eye(2, dtype="int8")]
with ParallelMap(same, values, write_worker_results=False) as pmap:
    returned = pmap.compute()
