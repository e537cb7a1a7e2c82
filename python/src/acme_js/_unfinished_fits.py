"""Makes the calls again in which scikit-learn has scored a lack of memory as a failed fit.

Such a call gives its value to the ``Parallel`` that made it, as with any backend, and to no other.
"""

from __future__ import annotations

import json
from typing import Any

from acme_js._errors import warn
from acme_js._map import ParallelMap
from acme_js._programs import program
from acme_js._run import Run

_calls = program("joblib_call")


def values_of(pmap: ParallelMap, options: dict[str, Any]) -> list[Any]:
    """Returns what the calls of a computed map of ``map_of`` return, after repeating those."""
    results = list(pmap.results)
    attempt = pmap._calls.columns[_calls.CONTEXT].values[0][-1]
    positions = [at for at, one in enumerate(results) if _is_to_redo(one, attempt)]
    if positions and options.get("output_dir"):
        numbers = _call_numbers(pmap.run)
        pmap.compute(**{**options, "redo": [numbers[at] for at in positions]})
        results = list(pmap.results)
    return _unmarked(results)


def _is_to_redo(result: Any, attempt: str) -> bool:
    if _is_marked(result):
        return bool(result[_calls.OUT_OF_MEMORY] != attempt)
    # Up to 0.5.0 there was no mark.
    error = result.get("fit_error") if type(result) is dict else None
    return type(error) is str and bool(program("scored_failures").tells_of_memory(error))


def _call_numbers(run: Run) -> list[int]:
    """Returns them by position, from which they differ after an update."""
    texts: list[str] = []
    run._read({"op": "table"}, lambda event: texts.append(event["text"]))
    return [json.loads(line)["call"] for line in "".join(texts).split("\n") if line]


def _unmarked(results: list[Any]) -> list[Any]:
    if count := sum(map(_is_marked, results)):
        warn(
            f"memory ran out in {count} of {len(results)} calls, which scikit-learn has scored as "
            "failures: run the block again with a larger mem_per_call, and it repeats them"
        )
    return [one[_calls.VALUE] if _is_marked(one) else one for one in results]


def _is_marked(result: Any) -> bool:
    return type(result) is dict and _calls.OUT_OF_MEMORY in result
