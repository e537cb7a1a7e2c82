"""Makes one call of a joblib ``Parallel`` from a row of the map of ``acme_js.joblib``."""

from __future__ import annotations

import binascii
import contextlib
import traceback
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from . import pickler
from .scored_failures import ScoredFailures

#: The columns that are not arguments. No parameter can have such a name.
FUNCTION, CALLBACKS, ORDER = "(function)", "(callbacks)", "(order of keywords)"
#: These two do not identify a call. The first has the wrapper of scikit-learn, the backend for
#: nested calls and the attempt, and the second the arguments that say how far a search has come.
CONTEXT, BOOKKEEPING = "(context)", "(bookkeeping)"
#: The result of a call whose lack of memory scikit-learn has hidden has these two keys, for the
#: attempt and for what the call has returned.
OUT_OF_MEMORY, VALUE = "(out of memory)", "(value)"
#: A larger exception is reported by its name and message alone.
EXCEPTION_BYTES = 2**20
#: Of a longer traceback, the end is sent.
TRACEBACK_CHARS = 50_000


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
        try:
            with joblib.parallel_config(backend=backend, n_jobs=n_jobs), ScoredFailures() as seen:
                value = function(*args, **given)
        except BaseException as error:
            _attach_pickle(error)
            raise
        return {OUT_OF_MEMORY: "".join(attempt), VALUE: value} if seen.has_lacked_memory else value


def _attach_pickle(error: BaseException) -> None:
    """Lets ``serve.py`` send the exception, which ``Parallel`` must raise, and its traceback."""
    text = ""
    # A long chain of causes can exceed the recursion limit.
    with contextlib.suppress(Exception):
        # The first frame is this file's.
        frames = error.__traceback__ and error.__traceback__.tb_next
        text = "".join(traceback.format_exception(type(error), error, frames))
    with contextlib.suppress(Exception), _without_origin(error):
        data = pickler.dumps((error, text[-TRACEBACK_CHARS:]))
        if len(data) <= EXCEPTION_BYTES:
            vars(error)["__acme_pickle__"] = binascii.b2a_base64(data).decode()


@contextlib.contextmanager
def _without_origin(error: BaseException) -> Iterator[None]:
    """Once Dask is imported, an exception is pickled with its frames and causes. Those may be too
    deep or hold a lock, and the text of the traceback has them anyway.
    """
    names = ("__traceback__", "__context__", "__cause__", "__suppress_context__")
    saved = {name: getattr(error, name) for name in names}
    for name in names[:-1]:
        # Unlike setattr, this also works for a frozen dataclass.
        BaseException.__setattr__(error, name, None)
    try:
        yield
    finally:
        for name, value in saved.items():
            BaseException.__setattr__(error, name, value)
