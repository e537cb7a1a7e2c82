import numpy as np
from acme import ParallelMap


def fit(order):
    return np.full(2, order), order, {"order": order}


def score(order):
    return order / 2, "good"


with ParallelMap(fit, [1, 2], result_shape=(None, 2), write_worker_results=False) as pmap:
    returned = [pmap.compute()]
with ParallelMap(score, [1, 2], result_shape=(None,), write_worker_results=False) as pmap:
    returned.append(pmap.compute())
