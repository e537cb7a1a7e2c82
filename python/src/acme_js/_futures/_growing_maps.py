"""Runs the calls of an ``Executor`` that stores its results. Start at ``GrowingMaps.submit``.

Each call is added to a "growing map": a map in ``acme serve`` that accepts more calls while it
runs. These maps share their workers. Each is a run, and takes the calls of one function whose
processes need the same set-up.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import sys
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any, NamedTuple

from acme_js._arguments import Calls, Column, Row, positional_names
from acme_js._display import Display
from acme_js._errors import AcmeError, warn
from acme_js._futures._batch import GENERATORS_MAX, Batch, Origin, PickledCall, forget_oldest
from acme_js._futures._call_queue import Call, CallQueue
from acme_js._futures._replay import Run
from acme_js._futures._server import Server
from acme_js._migrations import _adoption
from acme_js._migrations._pool_runs import MigratingRuns
from acme_js._options import initializer_of
from acme_js._results._exceptions import remove_unread

#: The most runs of one pool.
MAPS_MAX = 100


class _Map(NamedTuple):
    id: int
    key: tuple[str, str]
    origin: Origin
    run: Run


class GrowingMaps:
    """Connects to the server at the first ``submit``, and holds the workers until ``close``.

    ``options`` are those of a map.
    """

    def __init__(self, options: dict[str, Any], display: Display) -> None:
        self._initializer = initializer_of(options)
        self._folder: str = os.path.abspath(os.path.expanduser(options["output_dir"]))
        self.server = server = Server(options, display, lambda ones: self._queue.on_events(ones))
        self._used_generators: dict[int, Any] = {}
        #: Held while calls are pickled and maps are begun.
        self._lock = threading.RLock()
        self._maps: list[_Map] = []
        #: Those of them that ``stop`` has told the server to end.
        self._stopped: list[_Map] = []
        self._runs = MigratingRuns(self._folder, self._stored, self._tags)
        self._ids = itertools.count()
        self._warnings: set[str] = set()
        self._queue: CallQueue = CallQueue(
            server.options,
            server.tell,
            lambda call: server.buffers.release(call.pickled.files),
            server.ask,
        )

    def submit(
        self, function: Callable[..., Any], name: str, rows: Sequence[Row], chunksize: int = 1
    ) -> list[Future[Any]]:
        """Raises if the calls cannot be pickled, or might give other values than a loop.

        All rows have the same keywords. Each call is a task, whatever the ``chunksize``.
        """
        with self.server.sharing.active():
            return self._submit(function, name, _calls_of(function, rows))

    def _submit(self, function: Callable[..., Any], name: str, calls: Calls) -> list[Future[Any]]:
        with self._lock:
            if self._queue.lost is not None:
                raise self._queue.lost
            self._settle_runs()
            # Node starts while the first calls are pickled.
            self.server.connect()
            used, stored = self._used_generators, self._stored
            batch = Batch(function, name, calls, self._initializer, used, stored, is_held=True)
            forget_oldest(used, GENERATORS_MAX)
            growing = self._map_for(batch)
            variant = growing.run.variant_of(batch)
            batch.advance_generators()
            for text in set(batch.pickled.warnings) - self._warnings:
                self._warnings.add(text)
                warn(text)
            pickled = [
                batch.call(at, growing.origin, variant, self.server.sent_bytes)
                for at in range(calls.count)
            ]
            files = [name for one in pickled for name in one.files]
            self.server.buffers.hold(files, batch.archive.buffers)
            added = [self._numbered(growing, one, batch) for one in pickled]
            self._queue.add(added)
            return [call.future for call in added]

    def is_own_thread(self) -> bool:
        """Whether this is a callback, which would wait for itself in ``close``."""
        return self.server.is_connected and self.server.connect().is_own_thread()

    def cancel_waiting(self) -> None:
        self._queue.cancel_waiting()

    def stop(self) -> None:
        """Cancels the calls that wait, and stops those that run."""
        self._queue.cancel_waiting(withdraws=False)
        if self._queue.has_sent_calls:
            self._stopped = list(self._maps)
            self.server.tell({"op": "interrupt"})

    def _settle_runs(self) -> None:
        """After an interrupt, lets the next calls find the results of the work that it has cut."""
        # A callback would wait for itself.
        if self._stopped and not self.is_own_thread():
            stopped, self._stopped = self._stopped, []
            self._queue.wait_until_stopped([one.id for one in stopped])
            for growing in stopped:
                self._maps.remove(growing)
                self._runs.release(growing.run)
        if self._queue.was_interrupted:
            self._queue.was_interrupted = False
            for growing in self._maps:
                growing.run.forget_recent(self._queue.open_identities())
        elif not self._queue.open:
            for growing in self._maps:
                growing.run.note_idle()

    def close(self) -> None:
        """Waits for all calls, finishes the runs, and gives up the workers.

        Raises if a map has stopped with an error that no call's future has reported.
        """
        self._queue.wait()
        with self._lock:
            self.server.close(is_lost=self._queue.lost is not None)
            self._tell_replayed()
        while self._queue.untold:
            _, error = self._queue.untold.popitem()
            if error.code != "INTERRUPTED":
                raise error

    def _tell_replayed(self) -> None:
        replayed, self._queue.replayed = self._queue.replayed, 0
        if replayed:
            calls = f"{replayed:,} of {self._queue.ended:,} call{'s' * (self._queue.ended > 1)}"
            # A closed stream must not fail the shutdown.
            with contextlib.suppress(OSError, ValueError):
                print(f"acme: replayed {calls} from {self._folder}", file=sys.stderr)

    def _stored(self, name: str) -> Any:
        """Returns the function of the run with this name, if there is one."""
        if not os.path.exists(self._folder):
            return None
        return self.server.ask({"op": "stored", "function": name, "outputDir": self._folder})

    def _tags(self, name: str) -> Any:
        return self.server.ask({"op": "tags", "function": name, "outputDir": self._folder})

    def _map_for(self, batch: Batch) -> _Map:
        """Returns a map that can take this batch, and starts one if there is none."""
        key = batch.name, batch.context
        growing = next((one for one in reversed(self._maps) if one.key == key), None)
        if growing is not None and growing.origin.suits(batch):
            return growing
        if len(self._maps) >= MAPS_MAX:
            raise AcmeError(
                f"an Executor stores at most {MAPS_MAX} runs, and needs one for each function and "
                "each state of modules, libraries and variables: pass what varies as an argument",
                "LIMIT_EXCEEDED",
            )
        run, stored = self._runs.choose(batch)
        batch.pickled.run_parts = run.parts
        _adoption.adopt(batch.pickled, stored, self._folder, {})
        number = self._begin(batch, run)
        self._maps.append(_Map(number, key, batch.origin(), run))
        return self._maps[-1]

    def _begin(self, batch: Batch, run: Run) -> int:
        server = self.server
        place = server.place(run.name, outputDir=self._folder)
        server.ending.callback(remove_unread, place["objects"])
        files = batch.archive_of_map().write(place["objects"], server.options.get("fsync", True))
        where = {"folder": place["objects"], "files": files, "replay": run.record._asdict()}
        request = batch.request(run.name, where)
        return server.grow(request, {"outputDir": place["folder"]}, has_output=False)

    def _numbered(self, growing: _Map, pickled: PickledCall, batch: Batch) -> Call:
        repeat, future = growing.run.next_repeat(pickled.identity), self._queue.new_future()
        number, folder, names = next(self._ids), self.server.buffers.folder, batch.calls.positional
        return Call(number, growing.id, batch.name, pickled, names, repeat, folder, future)


def _calls_of(function: Callable[..., Any], rows: Sequence[Row]) -> Calls:
    first, keywords = rows[0]
    positional = positional_names(function, len(first), keywords.keys())
    values = zip(*(args for args, _ in rows), strict=True)
    columns = dict(zip(positional, map(Column, map(list, values)), strict=True))
    columns.update({name: Column([one] * len(rows)) for name, one in keywords.items()})
    return Calls.of_columns(columns, positional, len(rows))
