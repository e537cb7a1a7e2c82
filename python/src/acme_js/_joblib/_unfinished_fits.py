"""Repeats scikit-learn fits that ran out of memory in an earlier attempt.

scikit-learn scores such a fit as failed, so its call succeeds and the result is stored. The
``Parallel`` that made the call raises, or gets that result if any backend would have given it. A
later one computes it again.

The worker wraps such a result in a marker with the id of its attempt. ``is_unfinished`` tests the
marker, ``repeat`` computes those calls again, and ``unmarked`` unwraps results for the caller.
"""

from __future__ import annotations

import math
from typing import Any

from _acme.joblib_call import CONTEXT, LIMIT, OUT_OF_MEMORY, VALUE
from _acme.kernel.scored_failures import memory_limit
from acme_js._errors import AcmeError, warn
from acme_js._map import ParallelMap
from acme_js._migrations._unmarked_fits import has_lacked_memory
from acme_js._run import Run
from acme_js._serve._connection import rows_in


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
    numbers: list[int] = []
    run._read({"op": "table"}, lambda event: numbers.extend(x["call"] for x in rows_in(event)))
    return numbers


def unmarked(results: list[Any], options: dict[str, Any]) -> list[Any]:
    """Unwraps the results that are marked as out of memory. ``options`` are those of their map.

    Raises if the limit was that of a worker, since a loop here might have had a score. Otherwise it
    would have had the same NaN, and there is only a warning.
    """
    if marked := list(filter(_is_marked, results)):
        calls = f"{len(marked)} of {len(results)} calls" if len(results) > 1 else "a call"
        what = f"memory ran out in {calls}, which scikit-learn has scored as NaN"
        has_limit = any(options.get(one) is not None for one in ("mem_per_call", "mem_per_worker"))
        if has_limit or any(one.get(LIMIT, math.inf) < memory_limit() for one in marked):
            raise AcmeError(
                f"{what}: run the block again with a larger mem_per_call, and it repeats them, or "
                "leave out the parameters that need so much",
                "OUT_OF_MEMORY",
            )
        warn(f"{what}: run the block again with more memory, and it repeats them")
    return [one[VALUE] if _is_marked(one) else one for one in results]


def _is_marked(result: Any) -> bool:
    return type(result) is dict and OUT_OF_MEMORY in result
