import os

from acme import ParallelMap


def double(value):
    return 2 * value


ignored = dict(
    output_dir="out",
    write_pickle=True,
    result_dtype="int8",
    n_workers=5,
    partition="long",
    mem_per_worker="2GB",
)
with ParallelMap(double, [1.5, 2], write_worker_results=False, verbose=True, **ignored) as pmap:
    returned = pmap.compute(), os.path.exists("out")
