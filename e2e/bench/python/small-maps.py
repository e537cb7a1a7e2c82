"""Times several maps of eight short calls in one process, with their results read."""

import json
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

INPUTS = list(range(8))

Work = Callable[[int], int]


def double(x: int) -> int:
    return x * 2


def fit(x: int) -> int:
    import pandas as pd
    from sklearn.linear_model import LinearRegression

    model = LinearRegression().fit(pd.DataFrame({"a": [0, 1, 2]}), [0, 2 * x, 4 * x])
    return int(round(model.coef_[0]))


def with_joblib(work: Work, folder: str) -> list[int]:
    from joblib import Memory, Parallel, delayed

    stored = Memory(folder, verbose=0).cache(work)
    return list(Parallel(2)(delayed(stored)(x) for x in INPUTS))


def with_acme(work: Work, folder: str) -> list[int]:
    import h5py
    from acme import ParallelMap

    with ParallelMap(work, INPUTS, output_dir=folder, verbose=False, stop_client=False) as pmap:
        pmap.compute()
    with h5py.File(pmap.results_container) as file:
        return [file[f"comp_{x}/result_0"][()].item() for x in INPUTS]


def with_acme_js(work: Work, folder: str) -> list[int]:
    from acme_js import ParallelMap

    pmap = ParallelMap(work, INPUTS, output_dir=folder, verbose=False, n_workers=2)
    pmap.compute()
    return list(pmap.results)


def main(loop: dict[str, Any]) -> None:
    system, work = loop["system"], {"double": double, "fit": fit}[loop["work"]]
    folder = tempfile.mkdtemp(prefix="out-", dir=".")
    run_map: Callable[[Work, str], list[int]]
    run_map = {"joblib": with_joblib, "dask": with_acme}.get(system, with_acme_js)
    seconds = []
    for number in range(loop["maps"]):
        time.sleep(loop["pauseSeconds"] if number else 0)
        start = time.perf_counter()
        if system == "dask" and number == 0:
            from acme import local_cluster_setup

            local_cluster_setup(n_workers=2, interactive=False)
        values = run_map(work, f"{folder}/{number}")
        assert values == [2 * x for x in INPUTS]
        seconds.append(time.perf_counter() - start)
    figures = {"first": seconds[0], "later": statistics.median(seconds[1:])}
    print("\ndone " + json.dumps(figures), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
