import h5py
from acme import ParallelMap


def pair(start):
    return start, start + 1


with ParallelMap(pair, [1, 5], result_shape=(None, 2), single_file=True, output_dir="out") as pmap:
    pmap.compute()
with h5py.File(pmap.results_container) as container:
    returned = container["result_0"][:1].tolist()
