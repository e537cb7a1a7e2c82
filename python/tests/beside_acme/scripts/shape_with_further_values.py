import numpy as np
from acme import ParallelMap


def fit(order):
    return np.full(3, order / 2), order, f"order {order}", np.eye(2) * order


returned = []
for name, single in [("several", False), ("single", True)]:
    with ParallelMap(
        fit, [1, 2], result_shape=(None, 3), single_file=single, output_dir=name
    ) as pmap:
        returned.append(pmap.compute())
