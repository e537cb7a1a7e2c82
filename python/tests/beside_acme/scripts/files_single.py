import numpy as np
from acme import ParallelMap


def ramp(length):
    return np.arange(length), length


with ParallelMap(ramp, [2, 3, 4], single_file=True, output_dir="out") as pmap:
    returned = pmap.compute(), pmap.results_container
