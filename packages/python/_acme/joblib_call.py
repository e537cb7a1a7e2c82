"""Runs one call of a joblib ``Parallel`` on a worker.

``acme_js.joblib`` turns the calls of a ``Parallel`` into a map over a table, with one row for each.
``JoblibCall`` is that map's function: it rebuilds the original call from a row, and makes it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from _acme.kernel.scored_failures import ScoredFailures, memory_limit
from _acme.migrations import fields

#: The columns that are not arguments. No parameter can have such a name.
FUNCTION, CALLBACKS, ORDER = "(function)", "(callbacks)", "(order of keywords)"
#: Columns that do not identify a call. ``CONTEXT`` holds scikit-learn's wrapper, the backend for
#: nested calls and the attempt. ``BOOKKEEPING`` holds the arguments that say how far a search has
#: come.
CONTEXT, BOOKKEEPING = "(context)", "(bookkeeping)"
#: If a call ran out of memory and scikit-learn hid the error, its result is a dict with these
#: keys. They hold the attempt, the call's return value, and the ``memory_limit`` of its process.
OUT_OF_MEMORY, VALUE, LIMIT = "(out of memory)", "(value)", "(limit)"


class Absent:
    """A placeholder for an argument that other calls have but this call lacks."""


class JoblibCall:
    """The function of the map, which is called with one row of the table as keywords.

    ``function`` is None if the calls have different functions, so that each row names its own.
    ``positional`` lists the columns that are passed as positional arguments.
    """

    def __init__(
        self, name: str, function: Callable[..., Any] | None, positional: Sequence[str]
    ) -> None:
        self.__name__ = name
        self.function = function
        self.positional = positional

    def __call__(self, /, **row: Any) -> Any:
        import joblib

        given = {name: one for name, one in row.items() if one is not Absent}
        function = given.pop(FUNCTION, self.function)
        wrapper, (backend, n_jobs), attempt = fields.joblib_context(given.pop(CONTEXT))
        # The callbacks are only there to be compared. The call has them in its bookkeeping.
        given.pop(CALLBACKS, None)
        given.update(given.pop(BOOKKEEPING, {}))
        args = [given.pop(name) for name in self.positional if name in given]
        given = {name: given[name] for name in given.pop(ORDER, given)}
        if wrapper is not None:
            kind, state = wrapper
            function = kind(function)
            vars(function).update(state)
        nested = joblib.parallel_config(backend=backend, n_jobs=n_jobs)
        with nested, ScoredFailures() as seen:
            value = function(*args, **given)
        if not seen.has_lacked_memory:
            return value
        return {OUT_OF_MEMORY: attempt, VALUE: value, LIMIT: memory_limit()}
