import numpy as np
from acme import ParallelMap


def pair(x):
    return np.array([x, x / 2])


with ParallelMap(pair, [1, 2, 3], output_dir="out", result_shape=(2, None)) as pmap:
    pmap.compute()
names = """n_calls task_ids output_dir results_container result_shape result_dtype stacking_dim
write_worker_results write_pickle single_file partition mem_per_worker dryrun verbose
cleanup_threshold_days"""
returned = [str(getattr(pmap.config, name)) for name in names.split()]
