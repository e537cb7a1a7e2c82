"""Maps a function that returns a square matrix with ACME, on a local cluster that is up."""

import json
import os
import sys
import tempfile
import time

import numpy as np


def matrix(i: int, side: int) -> np.ndarray:
    return np.full((side, side), float(i))


if __name__ == "__main__":
    import h5py
    from acme import ParallelMap
    from distributed import Client, LocalCluster

    parameters = json.loads(sys.argv[1])
    calls, side = parameters["calls"], parameters["side"]
    client = Client(LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None))
    client.gather(client.map(matrix, range(4), side=1))
    print("ready", flush=True)
    sys.stdin.readline()
    folder = os.path.join(tempfile.mkdtemp(dir=parameters["folder"]), "files")
    options = {"result_shape": (None, side, side), "verbose": False, "stop_client": False}
    start = time.perf_counter()
    with ParallelMap(matrix, list(range(calls)), side, output_dir=folder, **options) as pmap:
        pmap.compute()
    milliseconds = (time.perf_counter() - start) * 1000
    figures = {"milliseconds": milliseconds}
    if parameters.get("syncs"):
        os.sync()
        figures["syncedMs"] = (time.perf_counter() - start) * 1000
    with h5py.File(pmap.results_container) as container:
        assert container["result_0"][calls - 1, 0, 0] == calls - 1
    print("done " + json.dumps(figures), flush=True)
    sys.stdin.readline()
