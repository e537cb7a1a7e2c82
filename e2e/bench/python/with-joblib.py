"""Maps the function of matrix-map.py with joblib in two processes, and stores each result."""

import json
import sys

import numpy as np
from joblib import Memory, Parallel, delayed


def matrix(i: int, side: int) -> np.ndarray:
    return np.full((side, side), float(i))


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    calls, side = parameters["calls"], parameters["side"]
    stored = Memory(parameters["folder"], verbose=0).cache(matrix)
    results = Parallel(n_jobs=2)(delayed(stored)(i, side) for i in range(calls))
    assert results[-1][0, 0] == calls - 1
