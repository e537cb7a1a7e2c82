"""SALib's Sobol indices, of a model that a pool evaluates in chunks."""

from multiprocessing import Pool

import numpy as np
from SALib.analyze import sobol
from SALib.sample.sobol import sample
from SALib.test_functions import Ishigami

if __name__ == "__main__":
    problem = {"num_vars": 3, "names": ["a", "b", "c"], "bounds": [[-np.pi, np.pi]] * 3}
    with Pool(2) as pool:
        parts = pool.map(Ishigami.evaluate, np.array_split(sample(problem, 256, seed=1), 16))
    sobol.analyze(problem, np.concatenate(parts), seed=1, print_to_console=True)
