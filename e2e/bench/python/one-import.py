"""One script for ACME and for acme_js, which differ only in the module that it imports."""

import importlib
import json
import os
import sys
import time
from typing import Any

import h5py
import numpy as np

WAIT_SECONDS = 60
#: Long enough for the benchmark to look at the memory while all calls hold the array.
HOLD_SECONDS = 0.5


def matrix(i: int, side: int) -> np.ndarray:
    return np.full((side, side), float(i))


def total(i: int, data: np.ndarray, meeting: str, calls: int) -> np.ndarray:
    """Reads all of the array, and returns only when every other call has done so too."""
    result = np.array([[data.sum() + i]])
    os.makedirs(os.path.join(meeting, str(i)))
    deadline = time.monotonic() + WAIT_SECONDS
    while len(os.listdir(meeting)) < calls:
        if time.monotonic() > deadline:
            raise TimeoutError("the calls did not run at the same time")
        time.sleep(0.05)
    time.sleep(HOLD_SECONDS)
    return result


def main(parameters: dict[str, Any]) -> None:
    acme = importlib.import_module(parameters["module"])
    calls, side = parameters["calls"], parameters.get("side", 1)
    client = acme.local_cluster_setup(n_workers=parameters["workers"], interactive=False)
    work: tuple[Any, ...] = (matrix, range(calls), side)
    first = 0
    if "sharedBytes" in parameters:
        data = np.ones((parameters["sharedBytes"] // 8000, 1000))
        work, first = (total, range(calls), data, os.path.abspath("meeting"), calls), data.size
    with acme.ParallelMap(*work, result_shape=(None, side, side), output_dir="out") as pmap:
        pmap.compute()
    acme.cluster_cleanup(client)
    with h5py.File(pmap.results_container) as container:
        for at in (0, calls - 1):
            assert container["result_0"][at, -1, -1] == first + at


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
