"""Times five jobs on a running pool of two processes that stores nothing."""

import concurrent.futures
import json
import statistics
import sys
import time
from collections.abc import Callable, Iterable

import numpy as np

#: The length of an array of 16 MB.
LENGTH = 2_000_000

Pool = concurrent.futures.Executor


def negative(x: int) -> int:
    return -x


def filled(x: int) -> np.ndarray:
    return np.full(LENGTH, x, float)


def mean_of(array: np.ndarray) -> int:
    return int(array.mean())


def pool_of(system: str) -> Pool:
    pool: Pool
    if system == "floor":
        pool = concurrent.futures.ProcessPoolExecutor(2)
    elif system == "joblib":
        from joblib.externals import loky

        pool = loky.get_reusable_executor(2)
    else:
        import acme_js

        pool = acme_js.Executor(2, local=True)
    return pool


def seconds_of(job: Callable[[range], Iterable[float]], count: int) -> float:
    """The job must give the absolute values of its inputs, in order."""
    start = time.perf_counter()
    values = [abs(one) for one in job(range(count))]
    seconds = time.perf_counter() - start
    assert values == list(range(count))
    return seconds


def measure(pool: Pool) -> dict[str, float]:
    def mapped(inputs: range) -> Iterable[float]:
        return pool.map(negative, inputs)

    def submitted(inputs: range) -> Iterable[float]:
        return [one.result() for one in [pool.submit(negative, x) for x in inputs]]

    # Both processes have started once each has slept.
    list(pool.map(time.sleep, [0.5] * 4))
    list(pool.map(mean_of, pool.map(filled, range(4))))
    return {
        "batch": statistics.median(seconds_of(mapped, 8) for _ in range(50)),
        "submits": seconds_of(submitted, 2000),
        "map": seconds_of(mapped, 20_000),
        "results": seconds_of(lambda inputs: (one[-1] for one in pool.map(filled, inputs)), 40),
        "arguments": seconds_of(lambda inputs: pool.map(mean_of, map(filled, inputs)), 40),
    }


if __name__ == "__main__":
    with pool_of(json.loads(sys.argv[1])["system"]) as running:
        print("\ndone " + json.dumps(measure(running)), flush=True)
