"""Runs calls that are submitted over time, as by an ``Executor``. Start at ``GrowingMaps.submit``.

Each call is added to a "growing map": a map in ``acme serve`` that accepts more calls while it
runs. These maps share their workers. One map takes all calls whose processes need the same set-up.
If results are stored, each map is a run and has only one function.
"""

from __future__ import annotations

import binascii
import collections
import contextlib
import functools
import gc
import itertools
import os
import shutil
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any, NamedTuple

from acme_js._arguments import Calls
from acme_js._clusters import connected
from acme_js._display import Display
from acme_js._errors import AcmeError, warn
from acme_js._futures._batch import Batch, Origin, PickledCall
from acme_js._futures._buffer_files import BufferFiles
from acme_js._futures._call_queue import Call, CallQueue
from acme_js._futures._replay import Run, Runs
from acme_js._options import for_node, initializer_of, new_seed
from acme_js._pickling._archive_stores import MemoryArchive
from acme_js._pickling._objects import PickledMap
from acme_js._results._exceptions import remove_unread
from acme_js._serve._channel import Channel
from acme_js._sharing import Sharing

#: The most maps that stay open.
MAPS_MAX = 100
#: The most random generators that are remembered as used.
GENERATORS_MAX = 1000
#: Pickles of this size reach the workers through files. The workers of a cluster on other
#: machines may not see those, so they are sent all that fits into a message.
SENT_BYTES, SENT_TO_CLUSTER_BYTES = 2**20, 2**26


class _Map(NamedTuple):
    id: int
    key: tuple[str, str]
    origin: Origin
    #: How often each call has been submitted, if calls are stored.
    repeats: collections.Counter[str]
    run: Run | None


class GrowingMaps:
    """Connects to the server at the first ``submit``, and holds the workers until ``close``.

    ``options`` are those of a map. ``examine`` sees each pickled batch, and may raise to refuse it.
    """

    def __init__(
        self,
        options: dict[str, Any],
        display: Display,
        examine: Callable[[PickledMap], None] = lambda _: None,
        splits_generators: bool = True,
    ) -> None:
        self._display, self._examine = display, examine
        self._initializer = initializer_of(options)
        folder = options.get("output_dir")
        self._folder = folder and os.path.abspath(os.path.expanduser(folder))
        self._options = {"python": sys.executable, **for_node(options)}
        self._options |= {"onError": "continue", "keepsJobs": True}
        self._options.pop("outputDir", None)
        if not folder:
            self._options.update(output="memory", seed=self._options.get("seed", new_seed()))
        self._used_generators: dict[int, Any] | None = {} if splits_generators else None
        #: Held while calls are pickled and maps are begun.
        self._lock = threading.RLock()
        self._maps: list[_Map] = []
        self._runs = Runs(self._folder, self._stored, self._tags) if self._folder else None
        self._ids = itertools.count()
        self._warnings: set[str] = set()
        self._ending = contextlib.ExitStack()
        #: To be active whenever something is pickled for these maps.
        self.sharing = Sharing(bool(folder), self._is_local)
        self._ending.callback(self.sharing.close)
        self._channel: Channel | None = None
        #: Whether the workers are those of a cluster that other machines may have joined.
        self._has_remote_cluster = False
        self._buffers = BufferFiles(lambda: self._place(isTemporary=True)["objects"])
        self._queue = CallQueue(
            self._options,
            lambda request: self._connect().tell(request),
            lambda call: self._buffers.release(call.pickled.files),
        )

    def submit(self, function: Callable[..., Any], name: str, calls: Calls) -> list[Future[Any]]:
        """Raises if the calls cannot be pickled, or might give other values than a loop."""
        with _freeing_cycles(), self.sharing.active():
            return self._submit(function, name, calls)

    def _submit(self, function: Callable[..., Any], name: str, calls: Calls) -> list[Future[Any]]:
        with self._lock:
            if self._queue.lost is not None:
                raise self._queue.lost
            # Node starts while the first calls are pickled.
            self._connect()
            used, stored = self._used_generators, self._stored
            batch = Batch(function, name, calls, self._initializer, used, stored, is_held=True)
            self._examine(batch.pickled)
            used = used or {}
            for key in list(itertools.islice(used, max(len(used) - GENERATORS_MAX, 0))):
                del used[key]
            growing = self._map_for(batch)
            variant = growing.run.variant_of(batch) if growing.run else None
            batch.advance_generators()
            for text in set(batch.pickled.warnings) - self._warnings:
                self._warnings.add(text)
                warn(text)
            pickled = [
                batch.call(at, growing.origin, variant, self._sent_bytes)
                for at in range(calls.count)
            ]
            self._buffers.hold([x for one in pickled for x in one.files], batch.archive.buffers)
            added = [self._numbered(growing, one, batch) for one in pickled]
            self._queue.add(added)
            return [call.future for call in added]

    def cancel_waiting(self) -> None:
        self._queue.cancel_waiting()

    def stop(self) -> None:
        """Cancels the calls that wait, and stops those that run."""
        self._queue.cancel_waiting()
        if self._channel is not None and self._queue.has_sent_calls:
            self._channel.tell({"op": "interrupt"})

    def close(self) -> None:
        """Waits for all calls, finishes the runs, and gives up the workers.

        Raises if a map has stopped with an error that no call's future has reported.
        """
        self._queue.wait()
        with self._lock, self._ending:
            channel = self._channel
            if channel is not None and self._queue.lost is None:
                channel.ask({"op": "endMaps"}, is_last=True)
                channel.join()
            self._channel = None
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

    def _connect(self) -> Channel:
        if self._channel is None:
            connection = self._ending.enter_context(connected("compute", self._options))
            display = self._ending.enter_context(self._display)
            connection.begin()
            connection.lines.attach()
            self._ending.callback(connection.lines.detach)
            address = str(connection.cluster or self._options.get("client") or "")
            self._has_remote_cluster = bool(address) and "://127.0.0.1:" not in address
            self._channel = Channel(connection, display, self._queue.on_events)
        return self._channel

    def _is_local(self) -> bool:
        """Whether all calls run on this machine."""
        channel = self._connect()
        if self._options.get("local") or self._has_remote_cluster:
            return bool(self._options.get("local"))
        return bool(channel.ask({"op": "isLocal", "options": self._options})[1])

    def _place(self, function: str = "", **wish: Any) -> Any:
        """Asks the server for a folder in which to store pickles."""
        request = {"op": "place", "function": function, "isHeld": True, **wish}
        return self._connect().ask(request)[1]

    def _stored(self, name: str) -> Any:
        """Returns the function of the run with this name, if there is one."""
        if not self._folder or not os.path.exists(self._folder):
            return None
        return self._connect().ask({"op": "stored", "function": name, "outputDir": self._folder})[1]

    def _tags(self, name: str) -> Any:
        return self._connect().ask({"op": "tags", "function": name, "outputDir": self._folder})[1]

    def _map_for(self, batch: Batch) -> _Map:
        """Returns a map that can take this batch, and starts one if there is none."""
        key = batch.name if self._folder else "", batch.context
        growing = next((one for one in reversed(self._maps) if one.key == key), None)
        if growing is not None and growing.origin.suits(batch):
            has_told = growing.id in self._queue.errors and growing.id not in self._queue.untold
            # A refused run stays refused, whereas workers may come at the next try.
            if self._folder or not has_told:
                return growing
        if len(self._maps) >= MAPS_MAX:
            self._finish_idle()
        run = None
        if self._runs is not None:
            run, stored = self._runs.choose(batch)
            batch.pickled.run_parts = run.parts
            batch.pickled.adopt(stored, str(self._folder), {})
        number = self._begin(batch, run)
        self._maps.append(_Map(number, key, batch.origin(), collections.Counter(), run))
        return self._maps[-1]

    def _finish_idle(self) -> None:
        if self._folder:
            raise AcmeError(
                f"an Executor stores at most {MAPS_MAX} runs, and needs one for each function and "
                "each state of modules, libraries and variables: pass what varies as an argument",
                "LIMIT_EXCEEDED",
            )
        for growing in [one for one in self._maps if one.id not in self._queue.open]:
            self._maps.remove(growing)
            self._connect().tell({"op": "finish", "map": growing.id})

    def _begin(self, batch: Batch, run: Run | None) -> int:
        name, options = run.name if run else batch.name, self._options
        archive = batch.archive_of_map()
        where: dict[str, Any]
        if run is not None:
            place = self._place(name, outputDir=self._folder)
            self._ending.callback(remove_unread, place["objects"])
            options = {**options, "outputDir": place["folder"]}
            files = archive.write(place["objects"], options.get("fsync", True))
            where = {"folder": place["objects"], "files": files, "replay": run.record._asdict()}
        else:
            where = self._hand_over(archive)
        request = batch.request(name, where)
        if not self._folder:
            request["pickled"]["line"] = {"output": True}
        return self._connect().ask({"op": "grow", "map": request, "options": options})[0]

    def _hand_over(self, archive: MemoryArchive) -> dict[str, Any]:
        """Makes the archive of a map that stores nothing available to workers, and locates it."""
        zipped, name = archive.zipped(), f"{os.urandom(16).hex()}.zip"
        where: dict[str, Any] = {"files": [name]}
        if len(zipped) >= self._sent_bytes:
            archive.buffers[name] = memoryview(zipped)
        else:
            where = {"files": [], "archive": binascii.b2a_base64(zipped, newline=False).decode()}
        self._buffers.hold(list(archive.buffers), archive.buffers)
        return {**where, "folder": self._buffers.folder, "resultsFolder": self._results_folder}

    @property
    def _sent_bytes(self) -> int:
        return SENT_TO_CLUSTER_BYTES if self._has_remote_cluster else SENT_BYTES

    @functools.cached_property
    def _results_folder(self) -> str:
        """Where workers leave large results. One that cannot write there sends them instead.

        It exists before any is known to be large, so it is in the working directory, where the
        program would see it, only if workers may be on other machines.
        """
        may_use_jobs = any(map(shutil.which, ("sbatch", "qsub")))
        is_local = self._options.get("local") or not (self._has_remote_cluster or may_use_jobs)
        with contextlib.suppress(AcmeError):
            return str(self._place(isTemporary=True, isLocal=is_local)["objects"])
        return ""

    def _numbered(self, growing: _Map, pickled: PickledCall, batch: Batch) -> Call:
        repeat = number = next(self._ids)
        if self._folder:
            repeat = growing.repeats[pickled.identity]
            growing.repeats[pickled.identity] += 1
        folder, positional = self._buffers.folder, batch.calls.positional
        return Call(number, growing.id, batch.name, pickled, positional, repeat, folder, Future())


@contextlib.contextmanager
def _freeing_cycles() -> Iterator[None]:
    """Frees the reference cycles that the block creates, as soon as it ends.

    Fingerprints refer to each other and to the arguments, which a program expects to be freed.
    Pausing the collector keeps them in the youngest generation, whose collection is quick.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
        gc.collect(0)
