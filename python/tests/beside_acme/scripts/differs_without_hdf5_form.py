import numpy as np
from acme import ParallelMap


def pick(at):
    return [np.arange(2), {"loss": 0.5}, None][at]


with ParallelMap(pick, range(3), output_dir="out") as pmap:
    returned = pmap.compute(), pmap.results_container
