import numpy as np
from acme import ParallelMap


def same(trial, edges, weights, times):
    return trial, edges, weights, times


arguments = [1, 2, 3], (0.5, 1.5), np.arange(4), range(5)
returned = []
for count in (3, 2.0):
    with ParallelMap(same, *arguments, n_inputs=count, write_worker_results=False) as pmap:
        returned.append(pmap.compute())
