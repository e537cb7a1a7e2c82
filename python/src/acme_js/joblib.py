"""Registers the backend ``"acme"`` with joblib. Its calls run on the workers of maps.

>>> import acme_js.joblib, joblib
>>> with joblib.parallel_config(backend="acme", output_dir="search"):  # doctest: +SKIP
...     GridSearchCV(model, grid, n_jobs=-1).fit(X, y)

``docs/guide/from-joblib.md`` describes it.
"""

from __future__ import annotations

import contextlib
import copy
import functools
import weakref
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import joblib
from joblib.parallel import (
    FallbackToBackend,
    ParallelBackendBase,
    SequentialBackend,
    get_active_backend,
)

from acme_js import _clusters
from acme_js._display import SeriesDisplay
from acme_js._errors import warn
from acme_js._joblib._folder import BlockFolder
from acme_js._joblib._live import IdleMaps, LiveRunner
from acme_js._joblib._parallel import ParallelCalls, Runner
from acme_js._joblib._stored import StoredRunner
from acme_js._options import OF_CODE, OF_SERIES, checked_for_series
from acme_js._serve import _pool

__all__ = ["AcmeBackend"]


class _Block:
    """What the ``Parallel`` calls of a ``parallel_config`` block share."""

    def __init__(self, options: dict[str, Any]) -> None:
        self.options = options
        path = options.pop("output_dir", None)
        self.folder = BlockFolder(path) if path else None
        #: False outside of a ``with`` statement, where each ``Parallel`` cleans up after itself.
        self.is_open = False
        #: Whether joblib has made the calls of a Parallel itself.
        self.has_run_here = False
        self._display: SeriesDisplay | None = None
        self._idle = IdleMaps()

    def idle_maps(self) -> IdleMaps | None:
        """None once the block has ended, as it may before a generator of its results."""
        return self._idle if self.is_open else None

    @functools.cached_property
    def all_jobs(self) -> int:
        """Libraries cut their work by this number, so a run keeps it on any machine."""
        workers = self.options.get("n_workers")
        count: int = workers if isinstance(workers, int) else joblib.cpu_count()
        return self.folder.stored_n_jobs(count) if self.folder else count

    def display(self) -> SeriesDisplay:
        self._display = self._display or SeriesDisplay(self.options.get("progress", True))
        return self._display

    def warn_if_unused(self) -> None:
        if self._display is None and self.has_run_here:
            warn("with n_jobs=1 or None, joblib has not used the backend acme: give n_jobs=-1")

    def end(self) -> None:
        display, self._display, self.is_open = self._display, None, False
        self._idle.keep(None)
        if self.folder is not None:
            self.folder.end()
        if display is not None:
            display.end()
            _pool.end_kept_jobs()


class AcmeBackend(ParallelBackendBase):
    """The backend that joblib creates for each ``parallel_config(backend="acme", ...)`` block.

    The block's keywords are options of :class:`acme_js.ParallelMap`, except those that would change
    what ``Parallel`` returns or that concern a single map, such as ``result_shape``. ``redo``
    can only be ``"doubtful"``.
    """

    supports_retrieve_callback = True

    def __init__(self, nesting_level: int | None = None, **options: Any) -> None:
        super().__init__(nesting_level=nesting_level)
        self._block = _Block(checked_for_series(options, "the backend acme"))
        #: Each ``Parallel`` gets a copy of the backend, since most hooks do not say whose they are.
        self._parallel: Callable[[], Any] = lambda: None

    def __repr__(self) -> str:
        return "acme"

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs == 0 in Parallel has no meaning")
        if n_jobs is None or n_jobs > 0:
            return n_jobs or 1
        # With 1, joblib would make the calls itself, and store nothing.
        return max(self._block.all_jobs + 1 + n_jobs, 2)

    def configure(self, n_jobs: int = 1, parallel: Any = None, **keywords: Any) -> int:
        if self._parallel() is not parallel:
            own = copy.copy(self)
            own._parallel = weakref.ref(parallel)
            raise FallbackToBackend(own)
        count = self.effective_n_jobs(n_jobs)
        for name in keywords.keys() & OF_SERIES - {"verbose", *OF_CODE}:
            raise TypeError(f'give {name} to parallel_config(backend="acme"), not to Parallel')
        self._block.has_run_here |= count == 1
        self._block.is_open |= _active_block() is self._block
        if count == 1 and parallel.timeout is not None:
            # joblib then warns that the calls that it makes itself have no time limit.
            raise FallbackToBackend(SequentialBackend(nesting_level=self.nesting_level))
        return count

    def start_call(self) -> None:
        parallel, block = self._parallel(), self._block
        options = {**self._defaults(parallel), **block.options}
        # From joblib 1.5 on, Parallel takes an initializer too.
        given = getattr(parallel, "_backend_kwargs", {})
        options.update({name: given[name] for name in OF_CODE if name in given})
        nested = self.get_nested_backend()
        runner: Runner = (
            StoredRunner(block.folder, options, nested, block.display, parallel.return_generator)
            if block.folder
            else LiveRunner(block.idle_maps, options, nested, block.display)
        )
        self._calls = ParallelCalls(parallel, runner)

    def submit(self, func: Any, callback: Any = None) -> None:
        self._calls.add(func.items, callback)

    #: The name of `submit` before joblib 1.5.
    apply_async = submit

    @contextlib.contextmanager
    def retrieval_context(self) -> Iterator[None]:
        """joblib enters this once it has submitted the first calls, and waits for callbacks."""
        self._calls.start()
        yield

    def retrieve_result_callback(self, out: Iterable[Any] | BaseException) -> Iterable[Any]:
        if isinstance(out, BaseException):
            raise out
        return out

    def abort_everything(self, ensure_ready: bool = True) -> None:
        self._calls.stop()

    def stop_call(self) -> None:
        self._calls.stop()

    def terminate(self) -> None:
        if not self._block.is_open:
            self._block.end()

    def _defaults(self, parallel: Any) -> dict[str, Any]:
        defaults = {"verbose": False, "reuse_processes": True, "on_error": "fail-fast"}
        limits = {"time_limit": parallel.timeout}
        if parallel.n_jobs != -1:
            limits["parallelism"] = self.effective_n_jobs(parallel.n_jobs)
            limits["n_workers"] = None if _clusters.current() else limits["parallelism"]
        return {**defaults, **limits}


def _active_block() -> _Block | None:
    backend = get_active_backend()[0]
    return backend._block if isinstance(backend, AcmeBackend) else None


def _ending_blocks(unregister: Callable[[Any], None]) -> Callable[[Any], None]:
    """Wraps the end of a ``parallel_config`` block, of which joblib does not inform a backend."""

    @functools.wraps(unregister)
    def ending(config: Any) -> None:
        unregister(config)
        backend = config.parallel_config["backend"]
        if isinstance(backend, AcmeBackend) and _active_block() is not backend._block:
            backend._block.warn_if_unused()
            backend._block.end()

    return ending


joblib.register_parallel_backend("acme", AcmeBackend)
joblib.parallel_config.unregister = _ending_blocks(joblib.parallel_config.unregister)
