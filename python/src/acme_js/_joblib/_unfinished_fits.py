"""Repeats scikit-learn fits that ran out of memory in an earlier attempt.

scikit-learn scores such a fit as failed, so its call succeeds and the result is stored. The
``Parallel`` that made the call gets that result, as with any backend. A later one computes it
again.

The worker wraps such a result in a marker with the id of its attempt. ``is_unfinished`` tests the
marker, ``repeat`` computes those calls again, and ``unmarked`` unwraps results for the caller.
"""

from __future__ import annotations

import json
from typing import Any

from _acme.joblib_call import CONTEXT, OUT_OF_MEMORY, VALUE
from acme_js._errors import warn
from acme_js._map import ParallelMap
from acme_js._migrations._unmarked_fits import has_lacked_memory
from acme_js._run import Run


def is_unfinished(pmap: ParallelMap, result: Any) -> bool:
    """Whether a result of a map of ``map_of`` is from an earlier attempt that lacked memory."""
    return _is_to_redo(result, pmap._calls.columns[CONTEXT].values[0][-1])


def repeat(pmap: ParallelMap) -> None:
    """Repeats the calls of a computed map for which ``is_unfinished`` is true."""
    numbers = _call_numbers(pmap.run)
    pmap.compute(redo=[numbers[at] for at, x in enumerate(pmap.results) if is_unfinished(pmap, x)])


def _is_to_redo(result: Any, attempt: str) -> bool:
    if _is_marked(result):
        return bool(result[OUT_OF_MEMORY] != attempt)
    return has_lacked_memory(result)


def _call_numbers(run: Run) -> list[int]:
    """Returns the call number at each position. The two can differ after an update."""
    texts: list[str] = []
    run._read({"op": "table"}, lambda event: texts.append(event["text"]))
    return [json.loads(line)["call"] for line in "".join(texts).split("\n") if line]


def unmarked(results: list[Any]) -> list[Any]:
    """Unwraps the results that are marked as out of memory, and warns if there are any."""
    if count := sum(map(_is_marked, results)):
        calls = f"{count} of {len(results)} calls" if len(results) > 1 else "a call"
        warn(
            f"memory ran out in {calls}, which scikit-learn has scored as NaN: run the block again "
            "with a larger mem_per_call, and it repeats them"
        )
    return [one[VALUE] if _is_marked(one) else one for one in results]


def _is_marked(result: Any) -> bool:
    return type(result) is dict and OUT_OF_MEMORY in result
