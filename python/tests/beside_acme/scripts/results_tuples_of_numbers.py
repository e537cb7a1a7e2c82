import collections

import numpy as np
from acme import ParallelMap

Point = collections.namedtuple("Point", "x y")


def pick(at):
    return [
        (1, 2),
        (1, 2.5),
        [True, 2],
        (np.float32(1), np.float32(2)),
        (1, 2j),
        Point(3, 4),
        (),
        [7],
        (np.True_, 1.5),
        range(3),
    ][at]


with ParallelMap(pick, range(10), output_dir="out") as pmap:
    returned = pmap.compute()
