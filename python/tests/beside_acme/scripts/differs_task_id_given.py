import h5py
from acme import ParallelMap


def number(offset, taskID=-1):
    return offset + taskID


with ParallelMap(number, [10, 20], taskID=5, output_dir="out") as pmap:
    pmap.compute()
with h5py.File(pmap.results_container) as container:
    returned = container["comp_0/result_0"][0].item()
