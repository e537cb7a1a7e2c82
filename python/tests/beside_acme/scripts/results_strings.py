import numpy as np
from acme import ParallelMap


def pick(at):
    return ["plain", "", "größe", ("a", "bc"), ["x"], (np.arange(2), "label", ["p", "q"])][at]


with ParallelMap(pick, range(6), output_dir="out") as pmap:
    returned = pmap.compute()
