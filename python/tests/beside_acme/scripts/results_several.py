import numpy as np
from acme import ParallelMap


def pick(at):
    return [
        (np.eye(2), 3, 4.5),
        [np.arange(2), np.arange(3.0)],
        [[1, 2], [3]],
        ([[1, 2], [3, 4]], True),
    ][at]


with ParallelMap(pick, range(4), output_dir="out") as pmap:
    returned = pmap.compute()
