"""Runs one call of a joblib ``Parallel`` on a worker.

``acme_js.joblib`` turns the calls of a ``Parallel`` into a map over a table, with one row for each.
``JoblibCall`` is that map's function: it rebuilds the original call from a row, and makes it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from _acme.kernel import exceptions
from _acme.kernel.scored_failures import ScoredFailures

#: The columns that are not arguments. No parameter can have such a name.
FUNCTION, CALLBACKS, ORDER = "(function)", "(callbacks)", "(order of keywords)"
#: These two do not identify a call. The first has the wrapper of scikit-learn, the backend for
#: nested calls and the attempt, and the second the arguments that say how far a search has come.
CONTEXT, BOOKKEEPING = "(context)", "(bookkeeping)"
#: The result of a call whose lack of memory scikit-learn has hidden has these two keys, for the
#: attempt and for what the call has returned.
OUT_OF_MEMORY, VALUE = "(out of memory)", "(value)"


class Absent:
    """A placeholder for an argument that other calls have but this call lacks."""


class JoblibCall:
    """``function`` is None if the calls have different ones. ``positional`` names columns."""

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
        # A call that 0.5.0 has stored has no attempt.
        wrapper, (backend, n_jobs), *attempt = given.pop(CONTEXT)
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
        with exceptions.sending(), nested, ScoredFailures() as seen:
            value = function(*args, **given)
        return {OUT_OF_MEMORY: "".join(attempt), VALUE: value} if seen.has_lacked_memory else value
