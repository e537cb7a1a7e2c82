"""Lets the calls of a pool share locks, queues and memory with the program.

A pool owns a ``Sharing``, which is active while its calls are fingerprinted and pickled.
"""

from __future__ import annotations

import contextvars
import threading
from typing import Any

_active: contextvars.ContextVar[Sharing | None] = contextvars.ContextVar("sharing", default=None)


class Sharing:
    """What one pool shares with its calls. ``is_stored`` means that calls may be replayed."""

    def __init__(self, is_stored: bool) -> None:
        self.is_stored = is_stored
        self._lock = threading.Lock()

    def active(self) -> _Activation:
        """Returns a context manager, within which this thread pickles for the pool."""
        return _Activation(self)

    def close(self) -> None:
        """Ends the sharing. No call of the pool may be running."""


class _Activation:
    def __init__(self, sharing: Sharing) -> None:
        self._sharing = sharing

    def __enter__(self) -> None:
        self._token = _active.set(self._sharing)

    def __exit__(self, *_: object) -> None:
        _active.reset(self._token)


def is_shared(value: Any) -> bool:
    """Whether other processes may change the value's content, or it is a pool."""
    return str(type(value).__module__).startswith("multiprocessing.")
