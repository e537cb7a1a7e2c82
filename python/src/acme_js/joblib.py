"""Registers the backend ``"acme"`` with joblib. It computes each ``Parallel`` call as one map.

>>> import acme_js.joblib, joblib
>>> with joblib.parallel_config(backend="acme", output_dir="search"):  # doctest: +SKIP
...     GridSearchCV(model, grid, n_jobs=-1).fit(X, y)

``docs/guide/from-joblib.md`` describes it.
"""

from __future__ import annotations

import binascii
import contextlib
import functools
import json
import multiprocessing
import os
import re
import threading
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import joblib
from joblib.parallel import ParallelBackendBase, get_active_backend

from acme_js import _clusters, _pool, _unfinished_fits
from acme_js._display import Display, SeriesDisplay
from acme_js._errors import AcmeError, MapError, warn
from acme_js._joblib_calls import Item, map_of, unseeded_objects
from acme_js._keywords import PER_CALL
from acme_js._map import ParallelMap
from acme_js._options import OF_ACME, OF_CODE, OURS, checked, refuse_unknown
from acme_js._values import Values

__all__ = ["AcmeBackend"]

#: The most calls of one ``Parallel``. All are collected before the first starts.
CALLS_MAX = 1_000_000
#: The file in ``output_dir`` with the number that ``n_jobs=-1`` stands for.
N_JOBS_FILE = "n_jobs.json"

#: These options would change what ``Parallel`` returns, or concern a single map.
_NOT_OPTIONS = """n_inputs write_worker_results cleanup_threshold_days result_shape result_dtype
    result_dims units dryrun setup_interactive stop_client""".split()
_OPTIONS = (OF_ACME | OURS).difference(_NOT_OPTIONS)


class _Submitted(threading.local):
    """The batches of each running ``Parallel``, with joblib's callbacks. Its generator may run
    another ``Parallel``, which comes on top.
    """

    def __init__(self) -> None:
        self.stack: list[list[tuple[Any, Any]]] = []


_submitted = _Submitted()


class AcmeBackend(ParallelBackendBase):
    """The backend that joblib creates for each ``parallel_config(backend="acme", ...)`` block.

    The block's keywords are options of :class:`acme_js.ParallelMap`, except those that would change
    what ``Parallel`` returns or that concern a single map, such as ``result_shape``. ``redo``
    can only be ``"doubtful"``.
    """

    supports_retrieve_callback = True

    def __init__(self, nesting_level: int | None = None, **options: Any) -> None:
        super().__init__(nesting_level=nesting_level)
        refuse_unknown(options, _OPTIONS, "the backend acme")
        if options.get("redo") not in (None, "doubtful"):
            raise TypeError('the backend acme takes only redo="doubtful", and no call numbers')
        for name in filter(lambda one: callable(options.get(one)), PER_CALL):
            raise TypeError(f"{name} is a function: the backend acme takes one value for all calls")
        self._options = dict(checked(options))
        folder = self._options.pop("output_dir", None)
        self._folder = folder and os.path.abspath(os.path.expanduser(folder))
        self._lock = threading.Lock()
        self._map_count = 0
        self._display: SeriesDisplay | None = None
        self._is_block = False
        #: Whether joblib has made the calls of a Parallel itself.
        self._has_run_here = False

    def __repr__(self) -> str:
        return "acme"

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs == 0 in Parallel has no meaning")
        if n_jobs is None or n_jobs > 0:
            return n_jobs or 1
        # With 1, joblib would make the calls itself, and store nothing.
        return max(self._all_jobs + 1 + n_jobs, 2)

    @functools.cached_property
    def _all_jobs(self) -> int:
        """Libraries cut their work by this number, so a run keeps it on any machine."""
        workers = self._options.get("n_workers")
        count: int = workers if isinstance(workers, int) else joblib.cpu_count()
        return _stored_count(self._folder, count) if self._folder else count

    def configure(self, n_jobs: int = 1, parallel: Any = None, **keywords: Any) -> int:
        count = self.effective_n_jobs(n_jobs)
        if parallel.return_generator and count > 1:
            raise ValueError(
                f"the backend acme does not support return_as={parallel.return_as!r}, since it "
                'computes all calls as one map: use return_as="list"'
            )
        for name in keywords.keys() & _OPTIONS - {"verbose", *OF_CODE}:
            raise TypeError(f'give {name} to parallel_config(backend="acme"), not to Parallel')
        # With "all", joblib would ignore an exception of the generator and return an empty list.
        parallel.pre_dispatch = CALLS_MAX + 1
        self._has_run_here |= count == 1
        self._is_block |= get_active_backend()[0] is self
        return count

    def start_call(self) -> None:
        _submitted.stack.append([])

    def stop_call(self) -> None:
        _submitted.stack.pop()

    def submit(self, func: Any, callback: Any = None) -> None:
        if callback.parallel.n_dispatched_tasks > CALLS_MAX:
            raise ValueError(
                f"the backend acme takes at most {CALLS_MAX:,} calls in one Parallel: let each "
                "call do more work, or split them over several"
            )
        _submitted.stack[-1].append((func, callback))

    #: The name of `submit` before joblib 1.5.
    apply_async = submit

    @contextlib.contextmanager
    def retrieval_context(self) -> Iterator[None]:
        """joblib enters this once it has submitted all calls, and then waits for callbacks."""
        batches = _submitted.stack[-1]
        parallel = batches[0][1].parallel if batches else None
        # It is aborting if its generator has raised.
        if parallel is not None and not parallel._aborting:
            values = iter(self._compute([x for batch, _ in batches for x in batch.items], parallel))
            for batch, callback in batches:
                callback([next(values) for _ in batch.items])
        yield

    def retrieve_result_callback(self, out: list[Any]) -> list[Any]:
        return out

    def terminate(self) -> None:
        if not self._is_block:
            self._end_block()

    def _warn_if_unused(self) -> None:
        if self._display is None and self._has_run_here:
            warn("with n_jobs=1 or None, joblib has not used the backend acme: give n_jobs=-1")

    def _end_block(self) -> None:
        display, self._display, self._is_block = self._display, None, False
        if display is not None:
            display.end()
            _pool.end_kept_jobs()

    def _compute(self, items: list[Item], parallel: Any) -> list[Any]:
        function, columns = map_of(items, self.get_nested_backend())
        with self._lock:
            number, self._map_count = self._map_count, self._map_count + 1
            self._display = self._display or SeriesDisplay(self._options.get("progress", True))
            pmap = _BlockMap(self._display, function, columns, n_inputs=len(items))
        options = {**self._defaults(parallel), **self._options}
        # From joblib 1.5 on, Parallel takes an initializer too.
        given = getattr(parallel, "_backend_kwargs", {})
        options.update({name: given[name] for name in OF_CODE if name in given})
        if self._folder:
            options["output_dir"] = os.path.join(self._folder, str(number))
        try:
            pmap.compute(write_worker_results=bool(self._folder), **options)
            return _unfinished_fits.values_of(pmap, options)
        except AcmeError as error:
            raise _for_joblib(error, parallel)  # noqa: B904

    def _defaults(self, parallel: Any) -> dict[str, Any]:
        defaults = {"verbose": False, "reuse_processes": True, "on_error": "fail-fast"}
        limits = {"time_limit": parallel.timeout}
        if parallel.n_jobs != -1:
            limits["parallelism"] = self.effective_n_jobs(parallel.n_jobs)
            limits["n_workers"] = None if _clusters.current() else limits["parallelism"]
        return {**defaults, **limits}


class _BlockMap(ParallelMap):
    """A map that shares its display and its batch jobs with the others of its block."""

    #: With joblib's own backends, each call gets a copy in the same state.
    _splits_generators = False

    def __init__(self, display: SeriesDisplay, /, *args: Any, **keywords: Any) -> None:
        super().__init__(*args, **keywords)
        self._display = display.for_map(self._name)

    def _submit(self, op: str, calls: Any, given: Any, options: Any, on_value: Any = None) -> Any:
        return super()._submit(op, calls, given, {**options, "keepsJobs": True}, on_value)

    def _pickled(self, *args: Any, **keywords: Any) -> Any:
        pickled = super()._pickled(*args, **keywords)
        # With joblib's own backends, such an array is a common way to return results.
        for name in pickled.found.writable_files:
            raise TypeError(
                f"{name} holds a np.memmap that is open for writing, but with the backend acme "
                'calls write to a copy: return their results instead, or open it with mode="r"'
            )
        return pickled

    def _what_resumes(self, run: Any) -> str:
        return "running the same block again"

    def _new_display(self, shows_progress: bool) -> Display:
        return self._display


class _RemoteTraceback(Exception):
    """Shows where on the worker an exception was raised."""


def _for_joblib(error: AcmeError, parallel: Any) -> BaseException:
    """Returns what joblib's own backends would raise, or else the error with fitting advice."""
    first = error._first_error if isinstance(error, MapError) else {}
    if first.get("code") == "CALL_TIMEOUT" and parallel.timeout is not None:
        return multiprocessing.TimeoutError(f"a call took longer than {parallel.timeout} s")
    # A crash leaves no exception, and some cannot be unpickled.
    with contextlib.suppress(Exception):
        original: BaseException
        original, text = Values().of({"pickle": binascii.a2b_base64(first["pickle"])})
        original.__cause__ = _RemoteTraceback(f"\n{text.rstrip()}")
        return original
    # The user has no map whose methods could be called.
    message = re.sub(r" \(plan\(\) shows what\)|\n+to debug: .*", "", str(error))
    if error.code == "INPUTS_CHANGED" and (names := list(unseeded_objects())):
        message += f"\n{names[0]} has no seed, so its calls always differ: give it a random_state"
    error.args = (message,)
    return error


def _stored_count(folder: str, count: int) -> int:
    path = os.path.join(folder, N_JOBS_FILE)
    with contextlib.suppress(FileNotFoundError, ValueError), open(path) as file:
        return int(json.load(file))
    os.makedirs(folder, exist_ok=True)
    temporary = f"{path}.{uuid.uuid4().hex}.tmp"
    with open(temporary, "w") as file:
        print(count, file=file, flush=True)
        os.fsync(file.fileno())
    os.replace(temporary, path)
    return count


def _ending_blocks(unregister: Callable[[Any], None]) -> Callable[[Any], None]:
    """Wraps the end of a ``parallel_config`` block, of which joblib does not inform a backend."""

    @functools.wraps(unregister)
    def ending(config: Any) -> None:
        unregister(config)
        backend = config.parallel_config["backend"]
        if isinstance(backend, AcmeBackend) and get_active_backend()[0] is not backend:
            backend._warn_if_unused()
            backend._end_block()

    return ending


joblib.register_parallel_backend("acme", AcmeBackend)
joblib.parallel_config.unregister = _ending_blocks(joblib.parallel_config.unregister)
