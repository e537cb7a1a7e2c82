"""Runs the calls of one joblib ``Parallel`` as they arrive, without storing their results.

Start at ``StreamedCalls``. It reads a limited number of calls ahead, and submits them to a
``LivePool``.
"""

from __future__ import annotations

import queue
import sys
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any

from acme_js._arguments import Calls
from acme_js._display import Display, PartDisplay, SeriesDisplay
from acme_js._errors import AcmeError, MapError
from acme_js._joblib import _unfinished_fits
from acme_js._joblib._calls import Callback, Item, map_of
from acme_js._joblib._errors import for_joblib
from acme_js._joblib._inputs import YieldedCalls
from acme_js._joblib._parallel import ParallelCalls
from acme_js._live._pool import LivePool
from acme_js._results._exceptions import CrashError

#: Inputs are read ahead up to this many calls, or this many bytes once each job has two calls.
AHEAD_CALLS, AHEAD_BYTES = 2000, 2**27
#: A slow generator is read for this long before its calls are submitted.
READING_SECONDS = 0.2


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


class StreamedCalls(ParallelCalls):
    """Submits calls in groups while it reads them, so that shared arrays are hashed only once."""

    def __init__(
        self,
        parallel: Any,
        idle: Callable[[], IdleMaps | None],
        options: dict[str, Any],
        nested: tuple[Any, int | None],
        series: Callable[[], SeriesDisplay],
    ) -> None:
        super().__init__(parallel, options, nested, series, pre_dispatch=1)
        self._idle = idle
        self._least_calls = 2 * self._n_jobs
        self._inputs = YieldedCalls(None, self._is_generated)
        #: The callbacks of the calls in ``_inputs``.
        self._callbacks: list[Callback] = []
        #: The callback of each submitted call, and its share of the bytes of its group.
        self._open: dict[Future[Any], tuple[Callback, float]] = {}
        self._open_bytes = 0.0
        self._ended: queue.SimpleQueue[Future[Any] | None] = queue.SimpleQueue()
        self._maps: LivePool | None = None
        self._thread: threading.Thread | None = None
        self._progress = dict.fromkeys(("total", "done", "failed", "resumed"), 0)

    def add(self, items: Sequence[Item], callback: Callback) -> None:
        [item] = items
        self._inputs.add(item)
        self._callbacks.append(callback)

    def start(self) -> None:
        """Computes the calls. If ``Parallel`` returns a generator, they go on in a thread."""
        if not self._callbacks:
            return
        self._read_ahead()
        # `Parallel` is aborting if the generator of its inputs has raised.
        if self._parallel._aborting:
            return
        series = self._series()
        self._maps = (self._idle() or IdleMaps()).take(self._options, PartDisplay("", series))
        self._display = PartDisplay(self._submit(), series)
        if not self._parallel.return_generator:
            return self._deliver_all()
        self._suspend_timeout()
        self._thread = threading.Thread(target=self._deliver_all, name="acme map", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Cancels the calls that have not finished."""
        self._ended.put(None)
        # A generator may be collected in any thread, or when no other thread runs any more.
        if self._thread is threading.current_thread() or sys.is_finalizing():
            return
        if self._thread is not None:
            self._thread.join()
        self._inputs.close()
        self._restore_timeout()
        maps, self._maps, idle = self._maps, None, self._idle()
        if maps is not None and idle is not None and not self._open:
            idle.keep((self._options, maps))
        elif maps is not None:
            maps.stop()
            maps.close()

    def _read_ahead(self) -> bool:
        """Reads more inputs. Returns True if it stopped only because its time ran out."""
        end = time.monotonic() + READING_SECONDS
        while self._has_inputs() and time.monotonic() < end:
            count = len(self._open) + len(self._callbacks)
            is_full = count >= AHEAD_CALLS or self._open_bytes + self._inputs.size >= AHEAD_BYTES
            if is_full and count >= self._least_calls:
                return False
            self._parallel.dispatch_next()
        return self._has_inputs()

    def _has_inputs(self) -> bool:
        return self._parallel._original_iterator is not None and not self._parallel._aborting

    def _submit(self) -> str:
        """Submits the calls that were read so far, and returns the name of their function."""
        assert self._maps is not None
        callbacks, size = self._callbacks, self._inputs.size
        with self._inputs.finished() as items:
            function, columns = map_of(items, self._nested)
            calls = Calls(function, [columns], {}, len(items))
            rows = list(map(calls.arguments, range(len(items))))
            futures = self._maps.submit(function, function.__name__, rows)
        self._inputs.close()
        self._inputs, self._callbacks = YieldedCalls(None, self._is_generated), []
        self._open_bytes += size
        self._progress["total"] += len(futures)
        for future, callback in zip(futures, callbacks, strict=True):
            self._open[future] = callback, size / len(futures)
            future.add_done_callback(self._ended.put)
        return str(function.__name__)

    def _deliver_all(self) -> None:
        """Passes results to joblib and submits further calls, until none is left.

        joblib reads one more input for each result that it gets.
        """
        while self._open and not self._parallel._aborting:
            # Results do not wait for a slow generator, nor does that wait for slow calls.
            may_read_more = self._read_ahead()
            waiting = len(self._callbacks)
            if waiting and (2 * waiting >= len(self._open) or not self._has_inputs()):
                self._submit_or_fail()
            while self._open and not (may_read_more and self._ended.empty()):
                future = self._ended.get()
                if future is None:
                    return
                self._deliver(future)
                if self._ended.empty() or self._parallel._aborting:
                    break
            if self._callbacks and not self._open:
                self._submit_or_fail()

    def _submit_or_fail(self) -> None:
        try:
            if not self._parallel._aborting:
                self._submit()
        except Exception as error:
            self._callbacks[0](error)

    def _deliver(self, future: Future[Any]) -> None:
        callback, size = self._open.pop(future)
        self._open_bytes -= size
        error = future.exception()
        self._progress["failed" if error else "done"] += 1
        self._display.update(dict(self._progress))
        if isinstance(error, CrashError) or type(error) is AcmeError:
            failure = MapError(str(error))
            failure._first_error = {"code": error.code}
            error = for_joblib(failure, self._timeout)
        try:
            outcome = error or _unfinished_fits.unmarked([future.result()], self._options)
        except AcmeError as lack:
            outcome = lack
        callback(outcome)
