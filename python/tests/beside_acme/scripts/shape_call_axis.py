import numpy as np
from acme import ParallelMap


def tile(start):
    return start + np.arange(6.0).reshape(2, 3)


returned = []
for at, shape in enumerate([(None, 2, 3), (2, None, 3), [2, 3, None]]):
    with ParallelMap(tile, [0, 10, 20, 30], result_shape=shape, output_dir=f"out{at}") as pmap:
        returned.append((pmap.compute(), pmap.results_container))
