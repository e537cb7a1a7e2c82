import h5py
import numpy as np
from acme import ParallelMap


def trace(length):
    return np.full(length, 1.5)


with ParallelMap(trace, [1, 2], result_shape=(None, np.inf), output_dir="out") as pmap:
    pmap.compute()
with h5py.File(pmap.results_container) as container:
    returned = container["result_0"][0].tolist()
