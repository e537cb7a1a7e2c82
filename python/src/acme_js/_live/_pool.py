"""Runs the calls of an ``Executor`` or joblib block that stores nothing. Start at ``submit``."""

from __future__ import annotations

import itertools
import math
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any, NamedTuple

from acme_js._arguments import Row
from acme_js._display import Display
from acme_js._errors import warn
from acme_js._futures._batch import Origin
from acme_js._futures._server import Server
from acme_js._live._calls import Call, CallFuture
from acme_js._live._dispatch import Dispatch, Rules
from acme_js._live._dispatcher import Dispatcher
from acme_js._live._encoding import Encoded, Encoder, SeenGenerators
from acme_js._live._program_copy import Copies, Function, ProgramCopy
from acme_js._options import initializer_of, new_seed
from acme_js._sharing import may_be_shared

#: The most maps that stay open.
MAPS_MAX = 100
#: How often one submission may find further definitions in its arguments.
EXAMINATIONS_MAX = 20

#: The options that concern each call, which therefore needs a lease of its own.
_OF_EACH_CALL = ("time_limit", "retries", "checkpoints")


class _Map(NamedTuple):
    id: int
    context: str
    origin: Origin
    #: The sources that its processes have of the user's modules.
    texts: dict[str, str]

    def suits(self, copy: ProgramCopy) -> bool:
        is_alike = self.context == copy.examined.context and self.origin.suits(copy.examined)
        return is_alike and all(self.texts.get(k, one) == one for k, one in copy.texts.items())


class LivePool:
    """Connects to the server at the first ``submit``, and holds the workers until ``close``.

    ``options`` are those of a map. Without ``keeps_state``, as for joblib, each call gets fresh
    variables, and plain copies of random generators.
    """

    def __init__(self, options: dict[str, Any], display: Display, keeps_state: bool = True) -> None:
        options = dict(options)
        is_solo = any(options.get(one) for one in _OF_EACH_CALL)
        tasks = options.pop("calls_per_process", None) or math.inf
        parallelism = options.get("parallelism") or math.inf
        seed = options["seed"] = new_seed() if options.get("seed") is None else options["seed"]
        initializer = initializer_of(options)
        self._rules = {"seed": seed, "isSolo": is_solo, "keepsState": keeps_state}
        self._rules["keepsProcess"] = any(map(_hands_out_values, initializer[1]))
        workers = options.get("n_workers")
        slots = workers if isinstance(workers, int) else 1
        dispatch = Dispatch(Rules(parallelism, tasks, is_solo), slots)
        self._dispatcher = dispatcher = Dispatcher(dispatch, self._settle_after_pause)
        self.server = dispatcher.server = Server(options, display, dispatcher.on_events, dispatcher)
        self._copies = Copies(initializer, keeps_state)
        self._generators = SeenGenerators() if keeps_state else None
        #: Held while calls are pickled and maps are begun.
        self._lock = threading.RLock()
        self._maps: list[_Map] = []
        #: The copy of the latest calls, which holds its files, and the id of its map.
        self._latest: tuple[ProgramCopy, int] | None = None
        self._count = 0
        self._warnings: set[str] = set()

    def submit(
        self, submitted: Callable[..., Any], name: str, rows: Sequence[Row], chunksize: int = 1
    ) -> list[Future[Any]]:
        """Raises if the calls cannot be pickled, or might give other values than a loop.

        ``chunksize`` calls count as one task of a process.
        """
        dispatcher = self._dispatcher
        with self._lock, self.server.sharing.active():
            if dispatcher.lost is not None:
                raise dispatcher.lost
            if not self.server.is_connected:
                # Node starts while the program is examined.
                self.server.connect()
                dispatcher.thread.start()
            function = Function.of(submitted, name)
            encoder, encoded = self._encode(function, submitted, rows)
            copy, watch = encoder.copy, self._copies.watch
            assert watch is not None
            map_id, held = self._map_of(copy, len(rows)), self.server.sharing.take_held()
            calls = []
            for number, (_, keywords), one in zip(itertools.count(self._count), rows, encoded):
                calls.append(call := Call())
                call.map, call.copy, call.function = map_id, copy, function.key
                call.size, call.weight = one.size, 1 / chunksize
                call.doubt, call.held = watch.doubt if watch.has_skipped else None, held
                call.encoded = number, tuple(keywords), one.sent, one.is_fresh
                call.files = [*one.files, *copy.files] if one.files else copy.files
                call.future = CallFuture(self, call)
            if encoder.buffers or copy.files:
                self.server.buffers.hold([x for one in calls for x in one.files], encoder.buffers)
            futures: list[Future[Any]] = [one.future for one in calls]
            dispatcher.add(calls)
            self._count += len(calls)
            watch.note_submission()
            return futures

    def _encode(
        self, function: Function, submitted: Any, rows: Sequence[Row]
    ) -> tuple[Encoder, list[Encoded]]:
        copy, wanted = self._copies.current(function), []
        each = [[submitted, *args, *keywords.values()] for args, keywords in rows]
        for _ in range(EXAMINATIONS_MAX):
            encoder = Encoder(copy, self._generators, self.server.sent_bytes)
            unexamined = encoder.prepare(each)
            if not unexamined and self._copies.confirm(function, encoder.has_other_code):
                return encoder, list(map(encoder.encode, each))
            wanted += unexamined
            copy = self._copies.extend(function, wanted)
        raise TypeError(
            f"the arguments of {function.name} make a new class or function whenever they are "
            "pickled: define that once, at the top level"
        )

    def _map_of(self, copy: ProgramCopy, count: int) -> int:
        """Returns a map whose processes suit the copy, and starts one if there is none."""
        stopped, latest = self._dispatcher.stopped_maps, self._latest
        if latest is not None and latest[0] is copy and latest[1] not in stopped:
            return latest[1]
        examined = copy.examined
        for text in set(examined.pickled.warnings) - self._warnings:
            self._warnings.add(text)
            warn(text)
        # Workers may come at the next try.
        self._maps = [one for one in self._maps if one.id not in stopped]
        found = next((one for one in self._maps if one.suits(copy)), None)
        found = found or self._begin(copy, count)
        found.origin.stamps.update(examined.stamps)
        found.texts.update(copy.texts)
        self.server.buffers.hold(copy.files, copy.buffers)
        self.server.buffers.release(latest[0].files if latest else ())
        self._latest = copy, found.id
        self._copies.note_use()
        return found.id

    def _begin(self, copy: ProgramCopy, count: int) -> _Map:
        examined, server = copy.examined, self.server
        if self._maps and self._rules["keepsProcess"]:
            warn(
                "a setting, an environment variable or a value in a module has changed, so calls "
                "need new processes, and the initializer runs again: if it takes an item from a "
                "queue, put in further ones, or use a new pool"
            )
        if len(self._maps) >= MAPS_MAX:
            self._dispatcher.finish_when_idle(self._maps.pop(0).id)
        where = server.hand_over(examined.archive_of_map())
        where["pool"] = {**self._rules, "resultsFolder": where["resultsFolder"]}
        request = {**examined.request(examined.name, where), "count": count}
        if (generators := examined.pickled.generators) is not None:
            generators.count_map()
        number = server.grow(request, {"output": "memory"}, has_output=True)
        self._maps.append(_Map(number, examined.context, examined.origin(), {}))
        return self._maps[-1]

    def note_wait(self) -> None:
        watch = self._copies.watch
        if watch is not None and watch.large:
            self._settle()
            watch.note_wait()

    def _settle(self) -> None:
        with self._lock, self.server.sharing.active():
            if (watch := self._copies.watch) is not None and watch.doubt is not None:
                watch.settle()
                self._dispatcher.post(lambda: None)

    def _settle_after_pause(self) -> None:
        """A program that relies on callbacks never waits."""
        watch = self._copies.watch
        if watch is not None and watch.has_paused() and self._lock.acquire(blocking=False):
            try:
                self._settle()
            finally:
                self._lock.release()

    def recall(self, call: Call) -> None:
        self._dispatcher.cancel(call)

    def is_own_thread(self) -> bool:
        """Whether this is a callback, which would wait for itself in ``close``."""
        return threading.current_thread() is self._dispatcher.thread

    def cancel_waiting(self) -> None:
        self._dispatcher.cancel_waiting(self._count, is_whole=False)

    def stop(self) -> None:
        """Cancels the calls that wait, and stops those that run. Further calls may follow."""
        if self._dispatcher.cancel_waiting(self._count, is_whole=True):
            self._interrupt()

    def _interrupt(self) -> None:
        self._dispatcher.stopped_maps.update(one.id for one in self._maps)
        self.server.tell({"op": "interrupt"})

    def close(self) -> None:
        """Waits for all calls, and for the processes to end their work."""
        self._settle()
        dispatcher = self._dispatcher
        if dispatcher.thread.is_alive():
            dispatcher.begin_closing()
            dispatcher.drained.wait()
            # A lease that no process has taken may wait for a batch job.
            if dispatcher.dispatch.has_leases:
                self._interrupt()
        with self._lock:
            self.server.close(is_lost=dispatcher.lost is not None)
            dispatcher.post(None)
            self._copies.forget()
            self._latest = None
        if dispatcher.thread.is_alive():
            dispatcher.thread.join()


def _hands_out_values(argument: Any) -> bool:
    """Whether it is a shared queue or counter. An initializer takes its GPU's number from one, and
    would find none left in a process that replaces another.
    """
    return may_be_shared(argument) and any(hasattr(type(argument), x) for x in ("get", "value"))
