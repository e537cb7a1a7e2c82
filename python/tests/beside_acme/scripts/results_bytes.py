import numpy as np
from acme import ParallelMap


def pick(at):
    return [b"raw", np.array([b"ab", b"c"]), (np.arange(2), b"tag")][at]


with ParallelMap(pick, range(3), output_dir="out") as pmap:
    returned = pmap.compute()
