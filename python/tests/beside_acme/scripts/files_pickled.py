import numpy as np
from acme import ParallelMap


def summary(name):
    return {"name": name, "sizes": (1, 2.0), "mask": np.array([True, False])}


with ParallelMap(summary, ["a", "b"], write_pickle=True, output_dir="out") as pmap:
    returned = [pmap.compute(), pmap.results_container]
with ParallelMap(
    summary, ["c", "d"], write_pickle=True, result_shape=(None, 2), output_dir="shaped"
) as pmap:
    returned.append(pmap.compute())
