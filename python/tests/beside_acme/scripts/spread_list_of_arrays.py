import numpy as np
from acme import ParallelMap


def project(signal, basis):
    return basis @ signal


signals = [np.array([1.0, 2.0]), np.array([3.0, 5.0])]
with ParallelMap(project, signals, np.array([[0, 1], [2, 0]]), output_dir="out") as pmap:
    returned = pmap.compute()
