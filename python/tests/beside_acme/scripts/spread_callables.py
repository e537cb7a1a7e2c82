import numpy as np
from acme import ParallelMap


def apply(reduce, data, after=abs):
    return after(reduce(data))


def negate(value):
    return -value


data = np.array([[1.0, -2.0], [3.0, -7.0]])
with ParallelMap(
    apply, [np.min, np.sum, lambda x: x[0, 0]], data, after=negate, output_dir="out"
) as pmap:
    returned = pmap.compute()
