import numpy as np
from acme import ParallelMap


def pick(at):
    return [
        1,
        2.5,
        True,
        1 + 2j,
        np.float32(0.1),
        np.uint8(7),
        np.True_,
        float("nan"),
        2**63,
        np.array(4),
    ][at]


with ParallelMap(pick, range(10), output_dir="out") as pmap:
    returned = pmap.compute()
