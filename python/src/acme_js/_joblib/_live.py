"""Runs the calls of a joblib ``Parallel`` on a ``LivePool``, which stores nothing."""

from __future__ import annotations

import contextlib
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from acme_js._arguments import Calls
from acme_js._display import Display, PartDisplay, SeriesDisplay
from acme_js._errors import AcmeError, MapError
from acme_js._joblib import _unfinished_fits
from acme_js._joblib._calls import Nested, map_of
from acme_js._joblib._inputs import YieldedCalls
from acme_js._joblib._parallel import OnEnd
from acme_js._live._pool import LivePool
from acme_js._results._exceptions import CrashError


class IdleMaps:
    """Keeps the maps of a block's last ``Parallel``, with their workers, for the next."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._idle: tuple[dict[str, Any], LivePool] | None = None

    def take(self, options: dict[str, Any], display: Display) -> LivePool:
        """Returns the kept maps if they have the same options, and otherwise new ones."""
        idle = self.replace(None)
        # The arguments of an initializer may be arrays, which have no truth value.
        if idle and all(_is_same(idle[0].get(k), options.get(k)) for k in {*idle[0], *options}):
            return idle[1]
        if idle:
            idle[1].close()
        return LivePool(options, display, keeps_state=False)

    def replace(self, idle: tuple[dict[str, Any], LivePool] | None) -> Any:
        with self._lock:
            before, self._idle = self._idle, idle
        return before

    def keep(self, idle: tuple[dict[str, Any], LivePool] | None) -> None:
        """Keeps these maps, or none, and closes the maps that were kept before."""
        if before := self.replace(idle):
            before[1].close()


def _is_same(one: Any, other: Any) -> bool:
    return one is other or (isinstance(one, (str, int, float)) and one == other)


class LiveRunner:
    """A ``Runner``. ``idle`` returns None unless the block keeps maps for its next ``Parallel``."""

    needs_all_calls = False
    spill_folder: str | None = None

    def __init__(
        self,
        idle: Callable[[], IdleMaps | None],
        options: dict[str, Any],
        nested: Nested,
        series: Callable[[], SeriesDisplay],
    ) -> None:
        self._idle, self._options, self._nested, self._series = idle, options, nested, series
        self._maps: LivePool | None = None
        #: The position of each call that has not been delivered.
        self._open: dict[Future[Any], int] = {}
        #: The calls that have ended, and None after ``cancel``.
        self._ended: queue.SimpleQueue[Future[Any] | None] = queue.SimpleQueue()
        self._progress = dict.fromkeys(("total", "done", "failed", "resumed"), 0)

    def submit(self, inputs: YieldedCalls, positions: range) -> None:
        with contextlib.closing(inputs), inputs.finished() as items:
            function, columns = map_of(items, self._nested)
            if self._maps is None:
                idle = self._idle() or IdleMaps()
                self._maps = idle.take(self._options, PartDisplay("", self._series()))
                self._display = PartDisplay(function.__name__, self._series())
            calls = Calls(function, [columns], {}, len(items))
            rows = list(map(calls.arguments, range(len(items))))
            futures = self._maps.submit(function, function.__name__, rows)
        self._progress["total"] += len(futures)
        self._open.update(zip(futures, positions, strict=True))
        for future in futures:
            future.add_done_callback(self._ended.put)

    def deliver(self, on_end: OnEnd, waits: bool) -> None:
        while waits or not self._ended.empty():
            waits, future = False, self._ended.get()
            if future is None:
                return
            position, error = self._open.pop(future), future.exception()
            self._progress["failed" if error else "done"] += 1
            self._display.update(dict(self._progress))
            if isinstance(error, CrashError) or type(error) is AcmeError:
                failure = MapError(str(error))
                failure._first_error = {"code": error.code}
                raise failure
            if error is not None:
                return on_end(position, error)
            on_end(position, _unfinished_fits.unmarked([future.result()], self._options))

    def cancel(self) -> None:
        self._ended.put(None)

    def close(self) -> None:
        maps, self._maps, idle = self._maps, None, self._idle()
        if maps is not None and idle is not None and not self._open:
            idle.keep((self._options, maps))
        elif maps is not None:
            maps.stop()
            maps.close()
