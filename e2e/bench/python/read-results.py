"""Stores many tiny results, and times reading them as a list and as a table."""

import json
import sys
import time
from collections.abc import Callable
from typing import Any

import pandas

Readers = tuple[Callable[[], list[int]], Callable[[], Any]]


def double(x: int) -> int:
    return x * 2


def with_joblib(calls: int) -> Readers:
    from joblib import Memory, Parallel, delayed

    stored = Memory("out", verbose=0).cache(double)
    Parallel(2)(delayed(stored)(x) for x in range(calls))

    def values() -> list[int]:
        return [stored(x) for x in range(calls)]

    return values, lambda: pandas.DataFrame({"x": range(calls), "result_0": values()})


def with_acme_js(calls: int, packs: bool) -> Readers:
    from acme_js import ParallelMap

    pmap = ParallelMap(double, range(calls), output_dir="out", verbose=False, n_workers=2)
    pmap.compute(pack=packs)
    return lambda: list(pmap.results), pmap.table


def main(parameters: dict[str, Any]) -> None:
    calls, is_ours = parameters["calls"], parameters["system"] != "joblib"
    values, table = with_acme_js(calls, parameters["packs"]) if is_ours else with_joblib(calls)
    time.sleep(parameters["pauseSeconds"])
    start = time.perf_counter()
    listed = values()
    middle = time.perf_counter()
    frame = table()
    figures = {"list": middle - start, "table": time.perf_counter() - middle}
    assert listed == frame["result_0"].tolist() == [2 * x for x in range(calls)]
    print("\ndone " + json.dumps(figures), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
