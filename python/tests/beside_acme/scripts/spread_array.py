import numpy as np
from acme import ParallelMap


def same(level, count):
    return level, count


levels, counts = np.linspace(0, 1, 3, dtype="float32"), np.arange(3, dtype="int16")
with ParallelMap(same, levels, counts, write_worker_results=False) as pmap:
    returned = pmap.compute()
