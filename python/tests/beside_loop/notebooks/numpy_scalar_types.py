"""Equal numbers of different types are different inputs."""

import numpy as np


def work(step):
    return np.ones(2, dtype="f4") * step


inputs = [0.5, 1.0]
# %% use
work(0.5)
# %% change
inputs = np.linspace(0.5, 1, 2)
