import numpy as np
from acme import ParallelMap


def score(order):
    return order / 2, order


def row(level):
    return np.full((1, 3), level)


with ParallelMap(score, [1, 2], result_shape=(None, 1), output_dir="column") as pmap:
    returned = [pmap.compute()]
with ParallelMap(score, [1, 2], result_shape=(None, 1), write_worker_results=False) as pmap:
    returned.append(pmap.compute())
with ParallelMap(row, [1, 2], result_shape=(None, 3), single_file=True, output_dir="rows") as pmap:
    returned.append(pmap.compute())
