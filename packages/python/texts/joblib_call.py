"""Makes one call of a joblib ``Parallel`` from a row of the map of ``acme_js.joblib``."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from . import exceptions

#: The columns that are not arguments. No parameter can have such a name.
FUNCTION, CALLBACKS, ORDER = "(function)", "(callbacks)", "(order of keywords)"
#: These two do not identify a call. The first has the wrapper of scikit-learn and the backend for
#: nested calls, and the second the arguments that only say how far a search has come.
CONTEXT, BOOKKEEPING = "(context)", "(bookkeeping)"


class Absent:
    """Stands for an argument that other calls have, and this one has not."""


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
        wrapper, (backend, n_jobs) = given.pop(CONTEXT)
        # The callbacks are only there to be compared. The call has them in its bookkeeping.
        given.pop(CALLBACKS, None)
        given.update(given.pop(BOOKKEEPING, {}))
        args = [given.pop(name) for name in self.positional if name in given]
        given = {name: given[name] for name in given.pop(ORDER, given)}
        if wrapper is not None:
            kind, state = wrapper
            function = kind(function)
            vars(function).update(state)
        with exceptions.sending(), joblib.parallel_config(backend=backend, n_jobs=n_jobs):
            return function(*args, **given)
