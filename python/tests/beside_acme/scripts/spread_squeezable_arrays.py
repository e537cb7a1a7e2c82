import numpy as np
from acme import ParallelMap


def same(column, row, cube):
    return column, row, cube


values = np.arange(3.0)
shaped = values.reshape(3, 1), values.reshape(1, 3), values.reshape(3, 1, 1)
with ParallelMap(same, *shaped, output_dir="out") as pmap:
    returned = pmap.compute()
