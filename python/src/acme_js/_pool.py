"""Defines ``Pool``, which has the interface of ``multiprocessing.Pool`` on top of an ``Executor``.

Each method submits rows of arguments, and hands their futures to a class of ``_pool_results.py``.
"""

from __future__ import annotations

import atexit
import contextlib
import dis
import functools
import itertools
import multiprocessing.pool
import os
import threading
import weakref
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Future
from typing import Any, TypeVar

from acme_js._executor import BATCH_CALLS, Executor
from acme_js._pool_results import AsyncResult, Callbacks, Results

T = TypeVar("T")
Callback = Callable[[Any], object] | None

#: A pool whose initializer may read a queue starts its processes after this long without a call.
START_SECONDS = 0.5

_RUN, _CLOSE, _TERMINATE = "RUN", "CLOSE", "TERMINATE"

_pools: weakref.WeakSet[Pool] = weakref.WeakSet()


class _Process:
    """Libraries count a pool's processes with ``len(pool._pool)``."""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(
            f"the processes of acme_js.Pool have no {name} here, since they may run on other "
            "machines: ask in a call, as with os.getpid()"
        )


class Pool(multiprocessing.pool.Pool):
    """Runs calls on this machine or in batch jobs, as a ``multiprocessing.Pool``.

    The end of a ``with`` block terminates it.

    >>> with Pool(8, partition="short") as pool:  # doctest: +SKIP
    ...     pool.starmap(pow, [(2, 3), (3, 2)])
    [8, 9]

    Parameters
    ----------
    processes:
        The most calls that run at once. By default, as for an :class:`Executor`.
    initializer, initargs:
        Each process calls ``initializer(*initargs)`` before its first call.
    maxtasksperchild:
        A process is replaced after this many calls, or chunks of them.
    context:
        Has no effect, since acme starts the processes.
    **options:
        Options of an :class:`Executor`, such as ``partition``, ``local`` and ``output_dir``.
    """

    def __init__(
        self,
        processes: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        maxtasksperchild: int | None = None,
        context: Any = None,
        **options: Any,
    ) -> None:
        # The base class is there for `isinstance` and its warning about a pool that was not closed.
        # Its `__init__` would start processes.
        self._state = _TERMINATE
        if processes is not None and processes < 1:
            raise ValueError("Number of processes must be at least 1")
        is_count = isinstance(maxtasksperchild, int) and maxtasksperchild > 0
        if maxtasksperchild is not None and not is_count:
            raise ValueError("maxtasksperchild must be a positive int or None")
        if initializer is not None and not callable(initializer):
            raise TypeError("initializer must be a callable")
        self._executor = Executor(
            processes, None, initializer, initargs, max_tasks_per_child=maxtasksperchild, **options
        )
        self._executor._outlast_threads()
        #: Libraries read a pool's size under either name.
        self._processes = self.size = self._executor.size
        self._pool = [_Process()] * self.size
        self._callbacks = Callbacks()
        self._lock = threading.Lock()
        #: The threads that read the iterables of ``imap``.
        self._readers: set[threading.Thread] = set()
        #: Whether there is an initializer that no call has yet caused to run.
        self._owes_start = initializer is not None and not options.get("output_dir")
        self._state = _RUN
        _pools.add(self)
        if self._owes_start and _may_consume(initializer):
            timer = threading.Timer(START_SECONDS, self._start_without_calls)
            timer.daemon = True
            timer.start()

    def apply(
        self, func: Callable[..., T], args: Iterable[Any] = (), kwds: Mapping[str, Any] = {}
    ) -> T:
        """Returns ``func(*args, **kwds)``."""
        value: T = self.apply_async(func, args, kwds)._get_or_cancel()
        return value

    def apply_async(
        self,
        func: Callable[..., Any],
        args: Iterable[Any] = (),
        kwds: Mapping[str, Any] = {},
        callback: Callback = None,
        error_callback: Callback = None,
    ) -> AsyncResult:
        """Like ``apply``, but returns an ``AsyncResult`` at once.

        One thread runs all callbacks, each before its result is ready.
        """
        self._accept_calls()
        futures = self._executor._submit_rows(func, [tuple(args)], dict(kwds))
        return AsyncResult(self, futures, (callback, error_callback), is_single=True)

    def map(
        self, func: Callable[[Any], T], iterable: Iterable[Any], chunksize: int | None = None
    ) -> list[T]:
        """Returns the results in order, or raises the first error once all calls have ended.

        Short calls are grouped without a ``chunksize``.
        """
        values: list[T] = self.map_async(func, iterable, chunksize)._get_or_cancel()
        return values

    def map_async(  # type: ignore[override]
        self,
        func: Callable[[Any], Any],
        iterable: Iterable[Any],
        chunksize: int | None = None,
        callback: Callback = None,
        error_callback: Callback = None,
    ) -> AsyncResult:
        """Like ``map``, but returns an ``AsyncResult`` at once."""
        return self.starmap_async(func, zip(iterable), chunksize, callback, error_callback)

    def starmap(
        self,
        func: Callable[..., T],
        iterable: Iterable[Iterable[Any]],
        chunksize: int | None = None,
    ) -> list[T]:
        """Like ``map``, with each element unpacked into the arguments of a call."""
        values: list[T] = self.starmap_async(func, iterable, chunksize)._get_or_cancel()
        return values

    def starmap_async(
        self,
        func: Callable[..., Any],
        iterable: Iterable[Iterable[Any]],
        chunksize: int | None = None,
        callback: Callback = None,
        error_callback: Callback = None,
    ) -> AsyncResult:
        """Like ``starmap``, but returns an ``AsyncResult`` at once."""
        self._accept_calls()
        chunksize = max(chunksize or 1, 1)
        futures: list[Future[Any]] = []
        for _, rows in itertools.groupby([tuple(one) for one in iterable], len):
            while batch := list(itertools.islice(rows, _batch_calls(chunksize))):  # noqa: B031
                futures += self._executor._submit_rows(func, batch, {}, chunksize)
        return AsyncResult(self, futures, (callback, error_callback), is_single=False)

    def imap(
        self, func: Callable[[Any], Any], iterable: Iterable[Any], chunksize: int | None = 1
    ) -> Results:
        """Like ``map``, but yields each result when its turn has come.

        A thread reads the iterable, which may be slow or endless. ``next(timeout)`` limits a wait.
        """
        return self._iterate(func, iterable, chunksize, is_ordered=True)

    def imap_unordered(
        self, func: Callable[[Any], Any], iterable: Iterable[Any], chunksize: int | None = 1
    ) -> Results:
        """Like ``imap``, in the order in which the calls end."""
        return self._iterate(func, iterable, chunksize, is_ordered=False)

    def close(self) -> None:
        """Accepts no further calls. The workers end once the submitted ones have."""
        self._start_without_calls()
        with self._lock:
            if self._state == _RUN:
                self._state = _CLOSE
        self._end_if_closed()

    def terminate(self) -> None:
        """Stops the running calls and the workers. Stored results are kept."""
        with self._lock:
            self._state = _TERMINATE
        self._executor.terminate_workers()
        self._executor.shutdown()

    def join(self) -> None:
        """Waits for calls, callbacks and workers, after ``close`` or ``terminate``."""
        if self._state == _RUN:
            raise ValueError("Pool is still running")
        # After `terminate`, a reader may be stuck in its iterable.
        for reader in self._readers.copy() if self._state == _CLOSE else ():
            reader.join()
        self._executor.shutdown()
        self._callbacks.wait()

    def __enter__(self) -> Pool:
        self._check_running()
        return self

    def __repr__(self) -> str:
        return f"<acme_js.Pool state={self._state} pool_size={self._processes}>"

    @property
    def _is_terminated(self) -> bool:
        return self._state == _TERMINATE

    def _note_wait(self) -> None:
        """A live pool compares large variables only once until the program waits."""
        if note := getattr(self._executor._maps, "note_wait", None):
            note()

    def _check_running(self) -> None:
        if self._state != _RUN:
            raise ValueError("Pool not running")

    def _accept_calls(self) -> None:
        self._check_running()
        self._owes_start = False

    def _start_without_calls(self) -> None:
        """Runs the initializer in each process, since some programs do all their work in it."""
        with self._lock:
            if not self._owes_start or self._state != _RUN:
                return
            self._owes_start = False
            # No process may take another's call, or that one would be stopped in its initializer.
            barrier = multiprocessing.get_context("fork").Barrier(self.size)
            for future in self._executor._submit_rows(barrier.wait, [()] * self.size, {}):
                future.add_done_callback(lambda _: barrier.abort())

    def _iterate(
        self,
        func: Callable[[Any], Any],
        iterable: Iterable[Any],
        chunksize: int | None,
        is_ordered: bool,
    ) -> Results:
        if chunksize is None or chunksize < 1:
            raise ValueError(f"Chunksize must be 1+, not {chunksize}")
        results = Results(self, is_ordered, least_ahead=2 * self.size * chunksize)
        reader = threading.Thread(
            target=self._read, args=(func, iterable, chunksize, results), daemon=True
        )
        with self._lock:
            self._accept_calls()
            self._readers.add(reader)
            reader.start()
        return results

    def _read(
        self, func: Callable[[Any], Any], iterable: Iterable[Any], chunksize: int, results: Results
    ) -> None:
        # Any other iterable may wait for earlier results, or change a value after yielding it.
        count = _batch_calls(chunksize) if type(iterable) in (list, tuple, range) else chunksize
        try:
            rows = zip(iterable)
            while batch := list(itertools.islice(rows, count)):
                results.wait_for_room()
                results.add(self._executor._submit_rows(func, batch, {}, chunksize), batch[0])
        except BaseException as error:
            failed: Future[Any] = Future()
            failed.set_exception(error)
            results.add([failed], ())
        results.end()
        with self._lock:
            self._readers.discard(threading.current_thread())
        self._end_if_closed()

    def _end_if_closed(self) -> None:
        if self._state == _CLOSE and not self._readers:
            self._executor.shutdown(wait=False)


def _may_consume(initializer: Any) -> bool:
    """Whether it may be a loop over a queue. Others wait for the first call, because a process
    that starts before the function is known may have to be replaced.
    """
    while type(initializer) is functools.partial:
        initializer = initializer.func
    code = getattr(initializer, "__code__", None)
    if code is None or {"get", "get_nowait", "recv"}.isdisjoint(code.co_names):
        return False
    jumps = (one for one in dis.get_instructions(code) if one.opcode in dis.hasjrel + dis.hasjabs)
    return any(one.argval <= one.offset for one in jumps)


def _batch_calls(chunksize: int) -> int:
    return max(BATCH_CALLS // chunksize, 1) * chunksize


def _terminate_all() -> None:
    """Unlike an executor, a pool does not finish its calls when Python exits."""
    for pool in list(_pools):
        with contextlib.suppress(Exception):
            pool.terminate()


# As for the standard pool, threads and the program's own exit handlers come first. The finalizers
# that end `acme serve` must come later, and the first one registers the exit handler of all.
weakref.finalize(_pools, int).detach()
atexit.register(_terminate_all)
os.register_at_fork(after_in_child=_pools.clear)
