import numpy as np
from acme import ParallelMap


def same(first, second):
    return first, second


returned = []
for first, second, count in [
    ([1], (2,), "auto"),
    ([3], 4, 2),
    ([5, 6], [7], 2),
    ([8], np.array([9]), "auto"),
]:
    with ParallelMap(same, first, second, n_inputs=count, write_worker_results=False) as pmap:
        returned.append(pmap.compute())
