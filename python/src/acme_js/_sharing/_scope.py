"""Defines ``Sharing``, which tells the pickler for which pool it works."""

from __future__ import annotations

import contextvars
import functools
from collections.abc import Callable
from typing import Any

from _acme.sharing.link import Offer
from acme_js._sharing import _server


class Sharing:
    """What one pool shares with its calls.

    ``is_stored`` means that calls may be replayed. ``is_local`` tells whether all calls run on this
    machine, and is asked only when an array in shared memory is met.
    """

    def __init__(self, is_stored: bool, is_local: Callable[[], bool] = lambda: True) -> None:
        self.is_stored = is_stored
        self._is_local = functools.cache(is_local)
        #: What calls may still ask for, by id. The program may drop an object once it is submitted.
        self._held: dict[int, Any] = {}

    def active(self) -> _Activation:
        """Returns a context manager, within which this thread pickles for the pool."""
        return _Activation(self)

    @property
    def is_of_pool(self) -> bool:
        return self is not _OF_MAPS

    @property
    def shares_arrays(self) -> bool:
        """Otherwise calls get read-only copies, which serve them on any machine."""
        return not self.is_stored and self._is_local()

    @property
    def address(self) -> str:
        return _server.address_for(self)

    def offer(self, value: Any, label: str) -> Offer:
        self.hold(value)
        return Offer(self.address, _server.key_of(value), label)

    def hold(self, value: Any) -> None:
        # A map has its function and arguments for as long as it runs.
        if self.is_of_pool:
            self._held[id(value)] = value

    def take_held(self) -> Any:
        """Returns what has been offered since the last time. Keep it until those calls end."""
        held, self._held = self._held, {}
        return held

    def close(self) -> None:
        """Ends the sharing. No call of the pool may be running."""
        self._held = {}
        _server.end_for(self)


_OF_MAPS = Sharing(is_stored=True)
_active = contextvars.ContextVar("sharing", default=_OF_MAPS)


def current() -> Sharing:
    return _active.get()


class _Activation:
    def __init__(self, sharing: Sharing) -> None:
        self._sharing = sharing

    def __enter__(self) -> None:
        self._token = _active.set(self._sharing)

    def __exit__(self, *_: object) -> None:
        _active.reset(self._token)
