"""Times several maps of eight trivial calls in one process, with their results read."""

import json
import statistics
import sys
import time

INPUTS = list(range(8))


def double(x: int) -> int:
    return x * 2


def with_joblib(folder: str) -> list[int]:
    from joblib import Memory, Parallel, delayed

    stored = Memory(folder, verbose=0).cache(double)
    return list(Parallel(2)(delayed(stored)(x) for x in INPUTS))


def with_acme(folder: str) -> list[int]:
    import h5py
    from acme import ParallelMap

    with ParallelMap(double, INPUTS, output_dir=folder, verbose=False, stop_client=False) as pmap:
        pmap.compute()
    with h5py.File(pmap.results_container) as file:
        return [file[f"comp_{x}/result_0"][()].item() for x in INPUTS]


def with_acme_js(folder: str) -> list[int]:
    from acme_js import ParallelMap

    pmap = ParallelMap(double, INPUTS, output_dir=folder, verbose=False, n_workers=2)
    pmap.compute()
    return list(pmap.results)


def main(system: str, maps: int, pause_s: float) -> None:
    run_map = {"joblib": with_joblib, "dask": with_acme}.get(system, with_acme_js)
    seconds = []
    for number in range(maps):
        time.sleep(pause_s if number else 0)
        start = time.perf_counter()
        if system == "dask" and number == 0:
            from acme import local_cluster_setup

            local_cluster_setup(n_workers=2, interactive=False)
        assert run_map(f"out/{number}") == [2 * x for x in INPUTS]
        seconds.append(time.perf_counter() - start)
    figures = {"first": seconds[0], "later": statistics.median(seconds[1:])}
    print("\ndone " + json.dumps(figures), flush=True)


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    main(parameters["system"], parameters["maps"], parameters["pauseSeconds"])
