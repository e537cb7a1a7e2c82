import numpy as np
from acme import ParallelMap

FLAT = np.ones(3)


def weigh(gain, window=FLAT):
    return gain * window


with ParallelMap(weigh, [1, 2, 3], window=np.array([0.5, 1, 0.25]), output_dir="out") as pmap:
    returned = pmap.compute()
