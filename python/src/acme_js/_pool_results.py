"""What the methods of a ``Pool`` return: ``AsyncResult``, and the iterator ``Results``.

Both wrap futures. ``Callbacks`` runs the program's callbacks, so that none delays other results.
"""

from __future__ import annotations

import collections
import functools
import itertools
import multiprocessing
import multiprocessing.pool
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, CancelledError, Future
from concurrent.futures.process import _RemoteTraceback
from typing import TYPE_CHECKING, Any

from acme_js._errors import AcmeError

if TYPE_CHECKING:
    from acme_js._pool import Callback, Pool

#: ``imap`` reads ahead until so many calls are unfinished, or their arguments have so many bytes.
AHEAD_CALLS, AHEAD_BYTES = 1000, 2**27
#: The size of an argument is estimated from so many entries of each container, down to this depth.
SAMPLED_ENTRIES, SAMPLED_DEPTH = 4, 4


class Callbacks:
    """Runs functions one after another, in a thread that lasts as long as there are any."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._waiting: collections.deque[Callable[[], None]] = collections.deque()
        self._thread: threading.Thread | None = None

    def add(self, function: Callable[[], None]) -> None:
        with self._lock:
            self._waiting.append(function)
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, daemon=True)
                self._thread.start()

    def wait(self) -> None:
        with self._lock:
            thread = self._thread
        if thread is not None and thread is not threading.current_thread():
            thread.join()

    def _run(self) -> None:
        while True:
            with self._lock:
                if not self._waiting:
                    self._thread = None
                    return
            try:
                self._waiting.popleft()()
            except BaseException:
                sys.stderr.write(f"Exception in a callback of a pool:\n{traceback.format_exc()}")


class AsyncResult(multiprocessing.pool.AsyncResult):  # type: ignore[type-arg]
    """The value of one call, or the list of those of several. The base class has its methods."""

    def __init__(
        self,
        pool: Pool,
        futures: list[Future[Any]],
        callbacks: tuple[Callback, Callback],
        is_single: bool,
    ) -> None:
        self._pool, self._futures, self._is_single = pool, futures, is_single
        self._event = threading.Event()
        # As in the standard pool, an empty map calls neither.
        self._callback, self._error_callback = callbacks if futures else (None, None)
        self._open = futures.copy()
        self._chunksize = 1
        self._advance(None)

    @property
    def _number_left(self) -> int:
        """Recipes for progress bars read this."""
        return sum(not one.done() for one in self._futures)

    def wait(self, timeout: float | None = None) -> None:
        self._pool._note_wait()
        super().wait(timeout)

    def _get_or_cancel(self) -> Any:
        """After an interrupt nobody can take these results, and a notebook goes on using the pool.
        """
        try:
            return self.get()
        except KeyboardInterrupt:
            for future in reversed(self._futures):
                future.cancel()
            raise

    def _advance(self, _: object) -> None:
        """Watches only one future at a time, the last, which is cheaper than a callback on each."""
        while self._open:
            future = self._open.pop()
            if not future.done():
                return future.add_done_callback(self._advance)
        outcomes = [_outcome(one, self._pool) for one in self._futures]
        errors = [value for is_returned, value in outcomes if not is_returned]
        values = [value for _, value in outcomes]
        self._success = not errors
        self._value = errors[0] if errors else values[0] if self._is_single else values
        self._futures = []
        callback = self._error_callback if errors else self._callback
        if callback is None:
            return self._event.set()
        self._pool._callbacks.add(functools.partial(self._call_back, callback))

    def _call_back(self, callback: Callable[[Any], object]) -> None:
        try:
            if not self._pool._is_terminated:
                callback(self._value)
        finally:
            self._event.set()


class Results(multiprocessing.pool.IMapIterator):  # type: ignore[type-arg]
    """Yields the results of ``imap``, and tells its reader how far it may read ahead."""

    def __init__(self, pool: Pool, is_ordered: bool, least_ahead: int) -> None:
        self._pool, self._is_ordered, self._least_ahead = pool, is_ordered, least_ahead
        self._changed = threading.Condition()
        #: The futures that have not been yielded. Without an order, only the finished ones.
        self._futures: collections.deque[Future[Any]] = collections.deque()
        self._open_calls = self._open_bytes = 0
        self._is_read = False

    def next(self, timeout: float | None = None) -> Any:
        self._pool._note_wait()
        with self._changed:
            if not self._changed.wait_for(self._has_news, timeout):
                raise multiprocessing.TimeoutError
            future = self._futures.popleft() if self._futures else None
        if future is None and self._is_read:
            raise StopIteration
        is_returned, value = _outcome(future, self._pool) if future else (False, _terminated())
        if is_returned:
            return value
        if isinstance(value, StopIteration):
            # It would end the loop as if all results had come.
            raise RuntimeError("a call raised StopIteration") from value
        raise value

    __next__ = next

    def _has_news(self) -> bool:
        if self._futures:
            return self._futures[0].done()
        return not self._open_calls and (self._is_read or self._pool._is_terminated)

    def wait_for_room(self) -> None:
        with self._changed:
            while self._is_full():
                self._changed.wait()
        if self._pool._is_terminated:
            raise _terminated()

    def _is_full(self) -> bool:
        is_much = self._open_calls >= AHEAD_CALLS or self._open_bytes >= AHEAD_BYTES
        return is_much and self._open_calls >= self._least_ahead

    def add(self, futures: list[Future[Any]], sample: Any) -> None:
        """``sample`` has the arguments of one of these calls."""
        size = _estimated_bytes(sample, SAMPLED_DEPTH)
        with self._changed:
            self._open_calls += len(futures)
            self._open_bytes += size * len(futures)
            self._futures.extend(futures if self._is_ordered else ())
        on_done = functools.partial(self._on_done, size)
        for future in futures:
            future.add_done_callback(on_done)

    def end(self) -> None:
        with self._changed:
            self._is_read = True
            self._changed.notify_all()

    def _on_done(self, size: int, future: Future[Any]) -> None:
        with self._changed:
            self._open_calls -= 1
            self._open_bytes -= size
            if not self._is_ordered:
                self._futures.append(future)
            self._changed.notify_all()


def _outcome(future: Future[Any], pool: Pool) -> tuple[bool, Any]:
    """Returns whether the call has returned, and its value or exception."""
    # The methods of a live pool's futures would take this for a wait of the program.
    error = CancelledError() if future.cancelled() else Future.exception(future)
    if error is None:
        return True, Future.result(future)
    if pool._is_terminated and isinstance(error, (CancelledError, BrokenExecutor, AcmeError)):
        return False, _terminated()
    if type(error.__cause__) is _RemoteTraceback:
        cause = multiprocessing.pool.RemoteTraceback(str(error.__cause__))  # type: ignore[attr-defined]
        BaseException.__setattr__(error, "__cause__", cause)
    return False, error


def _terminated() -> Exception:
    return ValueError(
        "the pool was terminated before this call ended: take its result inside the with block, "
        "or call close() and join() first"
    )


def _estimated_bytes(value: Any, depth: int) -> int:
    size = getattr(value, "nbytes", None) if hasattr(type(value), "nbytes") else None
    if type(size) is int:
        return size
    members = value if isinstance(value, (list, tuple, dict)) else getattr(value, "__dict__", ())
    size = sys.getsizeof(value, 0)
    if not depth or not isinstance(members, (list, tuple, dict)) or not members:
        return size
    entries = members.values() if isinstance(members, dict) else members
    sizes = [_estimated_bytes(x, depth - 1) for x in itertools.islice(entries, SAMPLED_ENTRIES)]
    return size + sum(sizes) * len(members) // len(sizes)
