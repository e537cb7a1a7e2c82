import numpy as np
from acme import ParallelMap


def trace(level):
    return np.full((2, 5), level)


returned = []
for name, single in [("several", False), ("single", True)]:
    with ParallelMap(
        trace, [1.5, 2.5, 3.5], result_shape=(None, 2, np.inf), single_file=single, output_dir=name
    ) as pmap:
        returned.append(pmap.compute())
