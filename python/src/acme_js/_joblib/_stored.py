"""Runs the calls of a joblib ``Parallel`` as a map whose results are stored.

A "block" is a ``with parallel_config(...)`` statement. Each ``Parallel`` in it is a "step", with
its own run in the block's ``output_dir``. Start at ``StoredRunner``, which computes a ``_BlockMap``
and reads its ``_Results``.

The map is an ordinary one, and not a growing map as for an ``Executor``. Only the whole list of
calls tells which stored run a step continues, and whether it must stop before any call runs.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

from acme_js._display import Display, PartDisplay, SeriesDisplay
from acme_js._joblib import _unfinished_fits
from acme_js._joblib._calls import Nested, map_of, refuse_writable_files
from acme_js._joblib._folder import BlockFolder
from acme_js._joblib._inputs import YieldedCalls
from acme_js._joblib._parallel import OnEnd
from acme_js._joblib._search import describe_search, record_search
from acme_js._map import ParallelMap
from acme_js._migrations._migration import continue_other_run
from acme_js._results._exceptions import remove_unread
from acme_js._run import VALUES_AT_ONCE, Run
from acme_js._serve import _pool
from acme_js._serve._connection import Connection


class StoredRunner:
    """A ``Runner``. With ``streams``, it delivers results while the map runs."""

    needs_all_calls = True

    def __init__(
        self,
        folder: BlockFolder,
        options: dict[str, Any],
        nested: Nested,
        series: Callable[[], SeriesDisplay],
        streams: bool,
    ) -> None:
        self._folder, self._options, self._nested, self._series = folder, options, nested, series
        self._streams = streams
        self.spill_folder: str | None = folder.path
        self._map: _BlockMap | None = None
        self._ending = contextlib.ExitStack()

    def submit(self, inputs: YieldedCalls, positions: range) -> None:
        self._ending.callback(inputs.close)
        items = self._ending.enter_context(inputs.finished())
        function, columns = map_of(items, self._nested, self._folder.has_function)
        pmap = _BlockMap(self._series(), function, columns, n_inputs=len(positions))
        pmap._options.update(self._options)
        pmap.search = describe_search(items)
        with self._folder.noting_refusal():
            pmap.take_step(self._folder)
        # The folder is known only once the map has been written.
        self._ending.callback(lambda: remove_unread(pmap.objects_folder))
        self._map = pmap

    def deliver(self, on_end: OnEnd, waits: bool) -> None:
        """Computes the whole map, since no further call can come."""
        assert self._map is not None
        pmap, results = self._map, _Results(self._map)
        undelivered = dict.fromkeys(range(pmap.n_inputs))

        def on_finished(position: int) -> None:
            # The last result waits for the end of the map, which may still fail.
            if len(undelivered) > 1:
                del undelivered[position]
                on_end(position, results.later(position))

        if self._streams:
            pmap.extras["listsFinished"] = True
            pmap.display.on_finished = on_finished
        try:
            with self._folder.noting_refusal():
                pmap.compute()
        finally:
            pmap.display.on_finished = None
            results.is_computed.set()
        outcomes = map(results.later, undelivered) if self._streams else results.now()
        for position, outcome in zip(undelivered, outcomes, strict=True):
            on_end(position, outcome)

    def cancel(self) -> None:
        if (pmap := self._map) is not None:
            pmap.display.must_cancel = True

    def close(self) -> None:
        self._map = None
        self._ending.close()


class _Results:
    """Reads the outcomes of a step's calls from its run."""

    def __init__(self, pmap: _BlockMap) -> None:
        self._map = pmap
        #: Set once the map has ended, so that calls can be repeated.
        self.is_computed = threading.Event()
        #: The positions whose results are stored, and have not been read.
        self._unread: set[int] = set()
        self._values: dict[int, Any] = {}

    def now(self) -> list[list[Any]]:
        """Returns the outcomes of all calls."""
        values: list[Any] = []
        while len(values) < self._map.n_inputs:
            values += self._read(len(values), self._map.n_inputs)
        return [[one] for one in _unfinished_fits.unmarked(values, self._map._options)]

    def later(self, position: int) -> Iterator[Any]:
        """Returns an outcome that is read only when joblib's generator gets to it, so that results
        do not pile up in memory while their consumer is slow.
        """
        self._unread.add(position)
        return self._outcome_at(position)

    def _outcome_at(self, position: int) -> Iterator[Any]:
        if position not in self._values:
            end = position + 1
            while end in self._unread and end - position < VALUES_AT_ONCE:
                end += 1
            values = dict(enumerate(self._read(position, end), position))
            self._unread.difference_update(values)
            self._values.update(values)
        yield from _unfinished_fits.unmarked([self._values.pop(position)], self._map._options)

    def _read(self, start: int, end: int) -> list[Any]:
        """Returns at least the first of these results. Unfinished fits are repeated first."""
        values = self._map.results_from(start, end)
        if not any(_unfinished_fits.is_unfinished(self._map, one) for one in values):
            return values
        self.is_computed.wait()
        _unfinished_fits.repeat(self._map)
        return self._map.results_from(start, end)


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
        self.display = _StepDisplay(self._name, series)
        #: Further options for Node.
        self.extras: dict[str, Any] = {"keepsJobs": True}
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
                stored = connection.ask({"op": "stored", **self._place(options)}, Display())
                continue_other_run(pickled, stored, options["output_dir"])
        if answer["takesOtherInputs"] and not options.get("update"):
            self.extras["resume"] = {"update": True, "isRepeat": True}
        pickled.elsewhere = folder.arrays
        self._prepared = pickled

    @property
    def objects_folder(self) -> str:
        return str(self._prepared.request["pickled"]["folder"])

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

    def _what_resumes(self, run: Any) -> str:
        return "running the same block again"

    def _new_display(self, shows_progress: bool) -> Display:
        return self.display


class _Cancelled(Exception):
    """Ends the request of a map whose generator was dropped."""


class _StepDisplay(PartDisplay):
    """Also reports the calls that progress events list as finished, and cancels the map."""

    def __init__(self, name: str, series: SeriesDisplay) -> None:
        super().__init__(name, series)
        #: None unless a generator waits for the map's results.
        self.on_finished: Callable[[int], None] | None = None
        self.must_cancel = False

    def poll(self) -> None:
        # Fits may be repeated after the map has ended, and after joblib has stopped its calls.
        if self.must_cancel and self.on_finished is not None:
            self.must_cancel = False
            raise _Cancelled

    def update(self, progress: dict[str, Any]) -> None:
        super().update(progress)
        if self.on_finished is not None:
            for position in progress["finished"]:
                self.on_finished(position)
