"""Runs the calls of one joblib ``Parallel`` as a map whose results are stored.

A "block" is a ``with parallel_config(...)`` statement. Each ``Parallel`` in it is a "step", with
its own run in the block's ``output_dir``. Start at ``StoredCalls``, which collects the calls and
computes them as a ``_BlockMap``. ``_Stream`` delivers results if ``Parallel`` returns a generator.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from acme_js._display import Display, PartDisplay, SeriesDisplay
from acme_js._errors import AcmeError
from acme_js._joblib import _unfinished_fits
from acme_js._joblib._calls import Callback, Item, map_of, refuse_writable_files
from acme_js._joblib._errors import for_joblib
from acme_js._joblib._folder import BlockFolder
from acme_js._joblib._inputs import YieldedCalls
from acme_js._joblib._parallel import ParallelCalls
from acme_js._joblib._search import describe_search, record_search
from acme_js._map import ParallelMap
from acme_js._results._exceptions import remove_unread
from acme_js._run import VALUES_AT_ONCE, Run
from acme_js._serve import _pool
from acme_js._serve._connection import Connection

#: The most calls of one ``Parallel``. All are collected before the first starts.
CALLS_MAX = 1_000_000


class StoredCalls(ParallelCalls):
    """Collects all calls before the first starts."""

    def __init__(
        self,
        parallel: Any,
        folder: BlockFolder,
        options: dict[str, Any],
        nested: tuple[Any, int | None],
        series: Callable[[], SeriesDisplay],
    ) -> None:
        # With "all", joblib would ignore an exception of the generator and return an empty list.
        super().__init__(parallel, options, nested, series, pre_dispatch=CALLS_MAX + 1)
        self._folder = folder
        self._inputs = YieldedCalls(folder.path, self._is_generated)
        #: The callbacks that have not been called yet, by the position of their call.
        self._callbacks: dict[int, Callback] = {}
        self._stream: _Stream | None = None
        self._map: _BlockMap | None = None

    def add(self, items: Sequence[Item], callback: Callback) -> None:
        if len(self._callbacks) >= CALLS_MAX:
            raise ValueError(
                f"the backend acme takes at most {CALLS_MAX:,} calls in one Parallel: let each "
                "call do more work, or split them over several"
            )
        [item] = items
        self._inputs.add(item)
        self._callbacks[len(self._callbacks)] = callback

    def start(self) -> None:
        """Computes the calls. If ``Parallel`` returns a generator, they go on in a thread."""
        # `Parallel` is aborting if the generator of its inputs has raised.
        if not self._callbacks or self._parallel._aborting:
            return
        try:
            with self._inputs.finished() as items:
                pmap = self._map = self._map_of(items)
                if not self._parallel.return_generator:
                    pmap.compute()
                else:
                    self._suspend_timeout()
                    self._stream = _Stream(pmap, self._callbacks, self._raised)
                    return self._stream.start()
        except AcmeError as error:
            raise self._raised(error)  # noqa: B904
        values = pmap.all_results()
        if any(_unfinished_fits.is_unfinished(pmap, one) for one in values):
            try:
                _unfinished_fits.repeat(pmap)
            except AcmeError as error:
                raise self._raised(error)  # noqa: B904
            values = pmap.all_results()
        values = _unfinished_fits.unmarked(values, self._options)
        for value, callback in zip(values, self._callbacks.values(), strict=True):
            callback([value])

    def stop(self) -> None:
        """Cancels the calls that have not finished."""
        if self._stream is not None:
            self._stream.stop()
        self._inputs.close()
        self._restore_timeout()
        if self._map is not None:
            remove_unread(self._map.objects_folder)
        self._stream, self._map, self._callbacks = None, None, {}

    def _raised(self, error: AcmeError) -> BaseException:
        self._folder.note_error(error)
        return for_joblib(error, self._timeout)

    def _map_of(self, items: list[Item]) -> _BlockMap:
        function, columns = map_of(items, self._nested, self._folder.has_function)
        pmap = _BlockMap(self._series(), function, columns, n_inputs=len(items))
        pmap._options.update(self._options)
        pmap.search = describe_search(items)
        pmap.take_step(self._folder)
        return pmap


class _BlockMap(ParallelMap):
    """A map that shares its display, its batch jobs and its arrays with the others of its block."""

    #: With joblib's own backends, each call gets a copy in the same state.
    _splits_generators = False
    #: And a copy of each container, without an error.
    _refuses_lost_writes = False
    #: Its run, set once the map is written. Reads raise if another map has replaced it.
    step: Run

    def __init__(self, series: SeriesDisplay, /, *args: Any, **keywords: Any) -> None:
        super().__init__(*args, **keywords)
        self.display: Display = PartDisplay(self._name, series)
        #: Further options for Node.
        self.extras: dict[str, Any] = {"keepsJobs": True}
        self.on_written: Callable[[], None] = lambda: None
        self.search: dict[str, Any] | None = None
        self._prepared: Any = None

    def take_step(self, folder: BlockFolder) -> None:
        """Fingerprints the map, and has the stored run with its calls moved to its folder."""
        with folder.lock, _pool.borrowed(starts_workers=True) as connection:
            self._options["output_dir"] = folder.next_run()
            options = self._with({}, "the backend acme")
            pickled = self._pickled(self._calls, options, connection)
            answer = folder.arrange(connection, pickled.request, options)
            if answer["moves"]:
                pickled.request.pop("former", None)
                stored = connection.ask({"op": "stored", **self._place(options)}, Display())
                pickled.continue_from(stored, options["output_dir"])
        if answer["takesOtherInputs"] and not options.get("update"):
            self.extras["resume"] = {"update": True, "isRepeat": True}
        pickled.elsewhere = folder.arrays
        self._prepared = pickled

    @property
    def objects_folder(self) -> str:
        return str(self._prepared.request["pickled"]["folder"])

    def all_results(self) -> list[Any]:
        values: list[Any] = []
        while len(values) < self.n_inputs:
            values += self.results_from(len(values), self.n_inputs)
        return values

    def results_from(self, start: int, end: int) -> list[Any]:
        """Returns at least the first of these results, also while the map runs."""
        values = self.step.results._values(start, min(end, start + VALUES_AT_ONCE))
        # This raises if another process has put another run there meanwhile.
        len(self.step.results)
        return values

    def _submit(self, op: str, calls: Any, given: Any, options: Any, on_value: Any = None) -> Any:
        resume = {**options.get("resume", {}), **self.extras.get("resume", {})}
        options = {**options, **self.extras, **({"resume": resume} if resume else {})}
        return super()._submit(op, calls, given, options, on_value)

    def _pickled(self, *args: Any, **keywords: Any) -> Any:
        pickled = self._prepared or super()._pickled(*args, **keywords)
        refuse_writable_files(pickled)
        return pickled

    def _written(self, connection: Connection) -> None:
        # The version is not known earlier, since writing changes the request.
        version = connection.ask({"op": "versionOfMap", "map": self._prepared.request}, Display())
        step = Run(self._options["output_dir"], self._name)
        step._which["version"] = version
        self.step = step
        if self.search is not None:
            record_search(self.search, self._options["output_dir"], version)
        self.on_written()

    def _what_resumes(self, run: Any) -> str:
        return "running the same block again"

    def _new_display(self, shows_progress: bool) -> Display:
        return self.display


class _Cancelled(Exception):
    """Ends the request of a map whose generator was dropped."""


class _Stream(Display):
    """Computes a map in a thread, and calls back as its progress events list finished calls.

    A result is read from the run only when the generator gets to it, so results do not pile up in
    memory while their consumer is slow.
    """

    def __init__(
        self,
        pmap: _BlockMap,
        callbacks: dict[int, Callback],
        raised: Callable[[AcmeError], BaseException],
    ) -> None:
        super().__init__(shows_progress=False)
        self._map, self._callbacks, self._raised = pmap, callbacks, raised
        self._part, pmap.display = pmap.display, self
        self._is_written = threading.Event()
        pmap.on_written = self._is_written.set
        pmap.extras["listsFinished"] = True
        self._thread = threading.Thread(target=self._compute, name="acme map", daemon=True)
        self._must_cancel = False
        #: The positions whose results are stored, and have not been read.
        self._unread: set[int] = set()
        self._values: dict[int, Any] = {}

    def start(self) -> None:
        """Returns once the arguments are stored, so that the caller may change them."""
        self._thread.start()
        self._is_written.wait()

    def stop(self) -> None:
        self._must_cancel = True
        # A generator may be collected in any thread, or when no other thread runs any more.
        if self._thread is not threading.current_thread() and not sys.is_finalizing():
            self._thread.join()

    def poll(self) -> None:
        if self._must_cancel:
            self._must_cancel = False
            raise _Cancelled

    def log(self, text: str) -> None:
        self._part.log(text)

    def update(self, progress: dict[str, Any]) -> None:
        self.progress = progress
        self._part.update(progress)
        for position in progress["finished"]:
            # The last result waits for the end of the map, which may still fail.
            if len(self._callbacks) > 1:
                self._deliver(position)

    def _compute(self) -> None:
        try:
            self._map.compute()
            for position in list(self._callbacks):
                self._deliver(position)
        except BaseException as error:
            raised = self._raised(error) if isinstance(error, AcmeError) else error
            next(iter(self._callbacks.values()))(raised)
        finally:
            self._is_written.set()

    def _deliver(self, position: int) -> None:
        self._unread.add(position)
        self._callbacks.pop(position)(self._result_at(position))

    def _result_at(self, position: int) -> Iterator[Any]:
        if position not in self._values:
            end = position + 1
            while end in self._unread and end - position < VALUES_AT_ONCE:
                end += 1
            values = dict(enumerate(self._map.results_from(position, end), position))
            self._unread.difference_update(values)
            self._values.update(values)
        value = self._values.pop(position)
        if _unfinished_fits.is_unfinished(self._map, value):
            self._thread.join()
            _unfinished_fits.repeat(self._map)
            self._values.clear()
            [value] = self._map.results_from(position, position + 1)
        yield from _unfinished_fits.unmarked([value], self._map._options)
