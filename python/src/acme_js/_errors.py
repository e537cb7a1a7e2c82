"""The exceptions of maps and runs. Invalid arguments raise ``TypeError`` or ``ValueError``."""

from __future__ import annotations

import functools
import os
import sys
import traceback
import warnings
from collections.abc import Sequence
from typing import Any


class AcmeError(RuntimeError):
    """A map or a request has failed. Invalid arguments raise ``TypeError`` or ``ValueError``."""

    code: str
    """A code from ``docs/reference/errors.md``. Python has four more: ``SERVE_ENDED`` if ``acme
    serve`` has died, ``FUNCTION_REDEFINED`` if a map has an earlier definition of its function,
    ``OUT_OF_MEMORY`` if a fit of scikit-learn has met a worker's limit, and ``VARIABLE_CHANGED``
    if a pool cannot tell which value of a large variable a call should have got.
    """

    def __init__(self, message: str, code: str = "UNEXPECTED") -> None:
        super().__init__(message)
        self.code = code

    def _render_traceback_(self) -> list[str]:
        return _short_traceback(self)


class MapError(AcmeError):
    """Calls of a map have failed. The results of the others are kept."""

    failed: list[int]
    """The positions of the failed calls, as :meth:`ParallelMap.debug` takes them."""

    def __init__(self, message: str, failed: Sequence[int] = ()) -> None:
        super().__init__(message, "MAP_FAILED")
        self.failed = list(failed)
        #: The ``position``, ``id`` and ``text`` of each call that the message shows.
        self._shown_calls: list[dict[str, Any]] = []
        #: The ``code`` of the first failed call's error, and the ``pickle`` of its exception.
        self._first_error: dict[str, Any] = {}


def with_short_traceback(error: Exception) -> Exception:
    """Makes IPython show a built-in exception as briefly as an :class:`AcmeError`."""
    vars(error)["_render_traceback_"] = functools.partial(_short_traceback, error)
    return error


def _short_traceback(error: Exception) -> list[str]:
    """Formats a traceback for IPython without this package's frames."""
    # The first frame is IPython's own.
    frames = traceback.extract_tb(error.__traceback__)[1:]
    own = os.path.join(os.path.dirname(__file__), "")
    users = [one for one in frames if not one.filename.startswith(own)]
    return [*map(str.rstrip, traceback.format_list(users)), f"{type(error).__name__}: {error}"]


def warn(text: str) -> None:
    """Attributes the warning to the user's line."""
    frame, level = sys._getframe(), 1
    while frame.f_back and frame.f_globals.get("__name__", "").startswith(
        ("acme_js", "contextlib", "joblib.", "sklearn.")
    ):
        frame, level = frame.f_back, level + 1
    warnings.warn(text, stacklevel=level)
