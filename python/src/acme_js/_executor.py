"""Defines ``Executor``, a ``concurrent.futures.Executor`` whose calls run on acme's workers.

This file has the standard library's interface and its behaviour at exit. With ``output_dir``,
``_futures/_growing_maps.py`` runs the calls and stores their results. Else ``_live/_pool.py`` does.
"""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
import signal
import sys
import threading
import time
import types
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, TypeVar

from acme_js._arguments import Row
from acme_js._display import Display
from acme_js._errors import AcmeError
from acme_js._options import checked_for_series

if TYPE_CHECKING:
    from acme_js._futures._growing_maps import GrowingMaps
    from acme_js._live._pool import LivePool

T = TypeVar("T")

#: ``map`` pickles this many calls together, so that one batch runs while it reads the next.
BATCH_CALLS = 256
#: Numeric arrays up to this size are cheap to copy; see ``_is_point``.
POINT_BYTES = 2**14

#: These options concern one map, or results whose number is known.
_NOT_OPTIONS = "on_error single_file write_pickle cleanup_payload needs makes".split()

#: The types of values that cannot change.
_FIXED = (type(None), bool, int, float, complex, str, bytes)

_NOT_IN_NAMES = re.compile(r"^_+|\W")
_GAP = getattr(functools, "Placeholder", object())

_unfinished: weakref.WeakSet[GrowingMaps | LivePool] = weakref.WeakSet()


class Executor(concurrent.futures.ProcessPoolExecutor):
    """Runs submitted calls on this machine or in batch jobs, as a ``concurrent.futures.Executor``.

    It also serves as ``pool=`` for emcee and dynesty, and its ``map`` as ``workers=`` for SciPy.

    >>> with Executor(partition="short", output_dir="chain") as pool:  # doctest: +SKIP
    ...     emcee.EnsembleSampler(32, 3, log_probability, pool=pool).run_mcmc(start, 500)

    Parameters
    ----------
    max_workers:
        The most calls that run at once, each on a worker of its own.
    mp_context:
        Has no effect, since workers are neither forked nor spawned by ``multiprocessing``.
    initializer, initargs:
        A function that runs once in each process, and its arguments.
    max_tasks_per_child:
        How many calls a process makes before it is replaced.
    **options:
        Options of a map, such as ``n_workers``, ``partition``, ``mem_per_call`` and ``retries``.
        With ``output_dir``, results are stored, and calls that the folder has do not run again.
    """

    size: int
    """``n_workers``, or else this machine's cores. dynesty submits so many calls at once."""

    def __init__(
        self,
        max_workers: int | None = None,
        mp_context: Any = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        *,
        max_tasks_per_child: int | None = None,
        **options: Any,
    ) -> None:
        # The base class is there for libraries such as adaptive, which test for it. Its `__init__`
        # would prepare processes.
        if initializer is not None and not callable(initializer):
            raise TypeError(f"initializer must be a callable, and not {initializer!r}")
        if max_tasks_per_child is not None:
            if not isinstance(max_tasks_per_child, int):
                raise TypeError("max_tasks_per_child must be an integer")
            if max_tasks_per_child <= 0:
                raise ValueError("max_tasks_per_child must be >= 1")
            options["calls_per_process"] = max_tasks_per_child
        options.update(initializer=initializer, initargs=initargs)
        if max_workers is not None:
            if max_workers <= 0:
                raise ValueError("max_workers must be greater than 0")
            if options.setdefault("n_workers", max_workers) != max_workers:
                raise TypeError("max_workers and n_workers contradict each other: leave one out")
            options.setdefault("parallelism", max_workers)
        options = checked_for_series(options, "Executor", _NOT_OPTIONS)
        self._maps = _runner({"verbose": False, **options})
        workers = options.get("n_workers")
        self.size = workers if isinstance(workers, int) else os.cpu_count() or 1
        # Dask, adaptive and others read this of a standard executor.
        self._max_workers = self.size
        self._is_shut_down = False
        self._lock = threading.RLock()
        _unfinished.add(self._maps)
        self._close_later = weakref.finalize(self, _close_in_thread, self._maps)
        self._close_later.atexit = False

    def submit(self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        """Schedules ``fn(*args, **kwargs)``, and returns its future.

        The call gets copies of its arguments and variables as they are now.

        >>> executor.submit(pow, 2, 10).result()  # doctest: +SKIP
        1024
        """
        return self._submit_rows(fn, [args], kwargs)[0]

    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int | None = None,
    ) -> Iterator[T]:
        """Like the built-in ``map``, with the calls on workers. It is quicker than ``submit``.

        Short calls are grouped anyway, so ``chunksize`` only says how many count as one task for
        ``max_tasks_per_child``. With ``buffersize``, at most so many calls are submitted whose
        results have not been taken.

        >>> list(executor.map(abs, [-1, -2]))  # doctest: +SKIP
        [1, 2]
        """
        if buffersize is not None and not isinstance(buffersize, int):
            raise TypeError("buffersize must be an integer or None")
        if buffersize is not None and buffersize < 1:
            raise ValueError("buffersize must be None or > 0")
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1")
        end = None if timeout is None else time.monotonic() + timeout
        rows: Iterator[Any] = zip(*iterables, strict=False)
        first = itertools.islice(rows, buffersize)
        futures = collections.deque(self._submit_rows(fn, [], {}))
        for batch in _batches(first, not all(isinstance(one, Sized) for one in iterables)):
            futures += self._submit_rows(fn, batch, {}, chunksize)
        executor = weakref.ref(self)

        def submit_next() -> None:
            if buffersize and (alive := executor()) is not None:
                futures.extend(alive._submit_rows(fn, list(itertools.islice(rows, 1)), {}))

        return _results(futures, submit_next, end)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Accepts no further calls, and ends its jobs once the submitted calls have ended.

        Ctrl-C while it waits, or within a ``with`` block, stops the running calls too.
        """
        with self._lock:
            self._is_shut_down = True
        if cancel_futures:
            self._maps.cancel_waiting()
        # A callback would wait for its own end.
        if not wait or self._maps.is_own_thread():
            self._close_later()
            return
        try:
            self._maps.close()
        except KeyboardInterrupt:
            self._maps.stop()
            self._maps.close()
            raise

    def terminate_workers(self) -> None:
        """Shuts down at once: cancels the waiting calls, and sends SIGTERM to the running ones.

        >>> executor.terminate_workers()  # doctest: +SKIP
        """
        self.shutdown(wait=False, cancel_futures=True)
        self._maps.stop()

    def kill_workers(self) -> None:
        """Like :meth:`Executor.terminate_workers`, but with SIGKILL.

        >>> executor.kill_workers()  # doctest: +SKIP
        """
        self.terminate_workers()
        self._maps.server.signal(signal.SIGKILL)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None and issubclass(kind, KeyboardInterrupt):
            self._maps.stop()
        self.shutdown()

    def _outlast_threads(self) -> None:
        """Leaves it to a ``Pool`` to end this executor when Python exits."""
        _unfinished.discard(self._maps)

    def _submit_rows(
        self,
        fn: Callable[..., Any],
        rows: Sequence[Sequence[Any]],
        keywords: dict[str, Any],
        chunksize: int = 1,
    ) -> list[Future[Any]]:
        with self._lock:
            if self._is_shut_down:
                raise RuntimeError("cannot schedule new futures after shutdown")
            if _is_exiting and self._maps in _unfinished:
                raise RuntimeError("cannot schedule new futures after interpreter shutdown")
            try:
                return self._maps.submit(*_unwrapped(fn, rows, keywords), chunksize) if rows else []
            except (concurrent.futures.BrokenExecutor, AcmeError):
                raise
            except Exception as error:
                if len(rows) > 1:
                    return [self._submit_rows(fn, [row], keywords, chunksize)[0] for row in rows]
                failed: Future[Any] = Future()
                failed.set_exception(error)
                return [failed]


def _runner(options: dict[str, Any]) -> GrowingMaps | LivePool:
    display = Display(shows_progress=False)
    if options.get("output_dir"):
        from acme_js._futures._growing_maps import GrowingMaps

        # A search makes many small calls, and a file for each would exhaust a quota.
        return GrowingMaps({"pack": True, **options}, display)
    from acme_js._live._pool import LivePool

    return LivePool(options, display)


def _batches(rows: Iterator[Any], are_lazy: bool) -> Iterator[list[Any]]:
    """Groups rows of arguments into batches. ``are_lazy`` means that a generator yields them.

    A generator may change a value after yielding it. Small arrays are therefore copied, and any
    other mutable value ends its batch, so that it is pickled at once.
    """
    batch: list[Any]
    while not are_lazy and (batch := list(itertools.islice(rows, BATCH_CALLS))):
        yield batch
    batch = []
    for row in rows:
        is_safe = all(type(one) in _FIXED or _is_point(one) for one in row)
        batch.append([one.copy("K") if is_safe and _is_point(one) else one for one in row])
        if len(batch) == BATCH_CALLS or not is_safe:
            yield batch
            batch = []
    yield batch


def _is_point(value: Any) -> bool:
    """Whether it is a small array of numbers, such as samplers yield."""
    is_array = type(value) is getattr(sys.modules.get("numpy"), "ndarray", None)
    return is_array and value.nbytes <= POINT_BYTES and not value.dtype.hasobject


def _unwrapped(
    fn: Callable[..., Any], rows: Sequence[Sequence[Any]], keywords: dict[str, Any]
) -> tuple[Callable[..., Any], str, list[Row]]:
    """Returns the function, its name and its calls.

    The values of a ``partial`` become arguments, so that they identify the call.
    """
    while type(fn) is functools.partial and not any(one is _GAP for one in fn.args):
        rows, keywords = [(*fn.args, *row) for row in rows], {**fn.keywords, **keywords}
        fn = fn.func
    return fn, _name_of(fn), [(row, keywords) for row in rows]


def _name_of(fn: Callable[..., Any]) -> str:
    """Names a callable. emcee and SciPy wrap the user's function in an object without a name."""
    name = getattr(fn, "__name__", None)
    if name is None:
        members = getattr(fn, "__dict__", {}).values()
        wrapped = [one for one in members if isinstance(one, types.FunctionType)]
        name = (wrapped[0] if len(wrapped) == 1 else type(fn)).__name__
    return _NOT_IN_NAMES.sub("", str(name)) or "call"


def _results(
    futures: collections.deque[Future[T]], submit_next: Callable[[], None], end: float | None
) -> Iterator[T]:
    try:
        while futures:
            submit_next()
            if end is not None or not futures[0].done():
                futures[0].exception(None if end is None else end - time.monotonic())
            # No variable holds the future, so that a result is freed once it has been used.
            yield futures.popleft().result()
    finally:
        # The last are cancelled first, or a process might take the next one meanwhile.
        for future in reversed(futures):
            future.cancel()


def _close_in_thread(maps: GrowingMaps | LivePool) -> None:
    # From Python 3.12 on, an exit handler cannot start a thread.
    with contextlib.suppress(RuntimeError):
        threading.Thread(target=maps.close, daemon=True).start()


_is_exiting = False


def _finish_all() -> None:
    """Submitted calls are finished before Python exits, as in the standard library."""
    global _is_exiting
    _is_exiting = True
    for maps in list(_unfinished):
        if isinstance(getattr(sys, "last_value", None), KeyboardInterrupt):
            maps.stop()
        maps.close()


# Unlike those of `atexit`, these handlers run while threads still can.
threading._register_atexit(_finish_all)  # type: ignore[attr-defined]
os.register_at_fork(after_in_child=_unfinished.clear)
