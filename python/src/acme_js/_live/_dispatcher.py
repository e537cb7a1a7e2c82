"""The thread of a live pool that carries out the decisions of ``Dispatch``, and completes futures.

Other threads only post work to it, so an interrupt of the program leaves no state half changed.
"""

from __future__ import annotations

import collections
import concurrent.futures.process
import functools
import marshal
import queue
import threading
import time
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, _base
from typing import Any

from _acme.pooling import messages
from acme_js._errors import AcmeError
from acme_js._futures._server import Server
from acme_js._live._calls import Call
from acme_js._live._dispatch import Chunk, Command, Dispatch, Drop, End, Recall, Request
from acme_js._results._exceptions import error_of, exception_from, exception_in
from acme_js._results._values import Values
from acme_js._serve._connection import Event

#: How often the clock is read while leases are open.
TICK_SECONDS = 0.02
#: How long a cancellation waits for the calls that were sent ahead.
CANCEL_SECONDS = 2
#: The most states of copied generators that are remembered.
DRAWS_MAX = 100_000


class _LeaseError(Exception):
    """Its exception is read only for a call, whose copy of the program has the classes."""

    def __init__(self, event: Event) -> None:
        self._event = event
        self._error: BaseException | None = None

    def of(self, call: Call) -> BaseException:
        if self._error is None:
            self._error = exception_in(self._event.get("exception"), Values(call.copy.known))
        return error_of(self._event) if self._error is None else self._error


class Dispatcher:
    """``on_tick`` is called in its thread, while calls are held back."""

    def __init__(self, dispatch: Dispatch, on_tick: Callable[[], None]) -> None:
        self.dispatch, self._on_tick = dispatch, on_tick
        self.server: Server
        self._work: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self.thread = threading.Thread(target=self._run, name="acme-pool", daemon=True)
        #: Set once the pool is closing, all calls have ended, and no process has a lease.
        self.drained = threading.Event()
        self.stopped_maps: set[int] = set()
        self.lost: BrokenExecutor | None = None
        self._open_count = 0
        #: The calls below this number are cancelled if they are taken back from a process.
        self._cancelled_below = 0
        self._cancels_whole = False
        self._cancellers: list[threading.Event] = []
        #: Further such calls, each with what tells its canceller that the attempt has ended.
        self._unwanted: dict[Call, threading.Event] = {}
        #: The maps that are to be finished once they have no work.
        self._surplus: set[int] = set()
        self._answered: list[tuple[Call, int, Any]] = []
        #: Outcomes that wait until their doubt is settled.
        self._held: collections.deque[tuple[Call, bool, Any]] = collections.deque()
        self._draws: dict[tuple[str, str], None] = {}
        self._repeats: dict[int, AcmeError] = {}

    def post(self, work: Callable[[], None] | None) -> None:
        """None ends the thread."""
        self._work.put(work)

    # What other threads call.

    def add(self, calls: list[Call]) -> None:
        self.post(functools.partial(self._add, calls))

    def cancel_waiting(self, count: int, is_whole: bool) -> bool:
        """Cancels those of the first calls that have not begun. Returns whether others run.

        Without ``is_whole``, a call for which a process is free counts as begun, as in any pool.
        """
        self._await(functools.partial(self._cancel_below, count, is_whole))
        return self._open_count > 0

    def cancel(self, call: Call) -> None:
        """Cancels a call that was sent ahead, unless it has begun."""
        if threading.current_thread() is not self.thread:
            self._await(functools.partial(self._cancel_if_taken_back, call))

    def finish_when_idle(self, map_id: int) -> None:
        self.post(lambda: self._surplus.add(map_id))

    def begin_closing(self) -> None:
        self.post(functools.partial(setattr, self.dispatch, "is_closing", True))

    def _await(self, work: Callable[[threading.Event], None]) -> None:
        done = threading.Event()
        if threading.current_thread() is self.thread:
            work(done)
            self.post(done.set)
        elif self.thread.is_alive():
            self.post(functools.partial(work, done))
            # A callback may hold up the thread.
            done.wait(CANCEL_SECONDS)
            done.set()

    def on_messages(self, received: list[tuple[int, bytes]]) -> None:
        self.post(functools.partial(self._take_messages, received))

    def on_synced(self, line: int) -> None:
        self.post(functools.partial(self.dispatch.on_synced, line))

    def on_end(self, line: int) -> None:
        self.post(functools.partial(self.dispatch.on_end, line))

    def on_events(self, events: list[Event]) -> None:
        self.post(functools.partial(self._take_events, events))

    # What runs in this thread.

    def _add(self, calls: list[Call]) -> None:
        self._open_count += len(calls)
        self.dispatch.add(calls)

    def _cancel_below(self, count: int, is_whole: bool, done: threading.Event) -> None:
        self._cancellers.append(done)
        self._cancelled_below, self._cancels_whole = count, is_whole
        self._cancel_waiting()

    def _cancel_waiting(self) -> None:
        for call in self.dispatch.waiting(self._cancels_whole):
            if call.encoded[0] < self._cancelled_below:
                _cancel(call)
        if not self.dispatch.recall():
            self._cancelled_below = 0

    def _cancel_if_taken_back(self, call: Call, done: threading.Event) -> None:
        self._unwanted[call] = done

    def _run(self) -> None:
        while True:
            is_timed = self.dispatch.has_open_leases or self._held
            try:
                works = [self._work.get(timeout=TICK_SECONDS if is_timed else None)]
            except queue.Empty:
                works = []
            works += [self._work.get() for _ in range(self._work.qsize())]
            if None in works:
                return
            try:
                self._turn(works)
            except Exception as error:
                self._break(error)
            del works

    def _break(self, error: Exception) -> None:
        """Fails all calls, which would otherwise wait forever for this thread."""
        if self.lost is not None:
            return
        self.lost = concurrent.futures.process.BrokenProcessPool(f"the pool has failed: {error!r}")
        self.lost.__cause__ = error
        self.server.tell({"op": "interrupt"})
        self.post(functools.partial(self.dispatch.on_lost, self.lost))

    def _turn(self, works: list[Any]) -> None:
        for work in works:
            work()
        self._cancel_unwanted()
        # Processes need not wait while results are unpickled and callbacks run.
        commands = self.dispatch.step(time.monotonic())
        for command in commands:
            self._send(command)
        answered, self._answered = self._answered[::-1], []
        while answered:
            self._deliver(*answered.pop())
        for calls, error in (one for one in commands if isinstance(one, Drop)):
            for call in calls:
                self._drop(call, error)
        if self._held:
            self._on_tick()
        while self._held and (doubt := self._held[0][0].doubt) and doubt.is_settled:
            self._complete(*self._held.popleft())
        while self._cancellers and not self._cancelled_below:
            self._cancellers.pop().set()
        for map_id in self._surplus and self._surplus - self.dispatch.maps_in_use():
            self._surplus = self._surplus - {map_id}
            self.server.tell({"op": "finish", "map": map_id})
        is_waiting = self.dispatch.has_leases and self.dispatch.has_processes
        if self.dispatch.is_closing and not self._open_count and not is_waiting:
            self.drained.set()

    def _cancel_unwanted(self) -> None:
        if self._cancelled_below:
            self._cancel_waiting()
        for call, done in list(self._unwanted.items()):
            if not self.dispatch.recall(call):
                del self._unwanted[call]
                # Whoever has asked may have given up by now.
                if not done.is_set():
                    _cancel(call)
                done.set()

    def _send(self, command: Command) -> None:
        lines = self.server.lines
        match command:
            case Chunk(line, lease, round_, copy, calls):
                sent = copy and copy.sent()
                encoded = [one.encoded for one in calls]
                folder = self.server.buffers.folder
                message = messages.CHUNK, lease, round_ is not None, sent, folder, encoded
                lines.send(line, marshal.dumps(message), round=round_)
            case Recall(line, lease):
                lines.send(line, marshal.dumps((messages.RECALL, lease)))
                lines.sync(line)
            case End(line, lease, retires):
                lines.send(line, marshal.dumps((messages.END, lease, retires)))
            case Request(map_id, leases):
                calls = [_lease_call(one) for one in leases]
                request = {"op": "submit", "map": map_id, "round": 0, "entries": [], "calls": calls}
                self.server.tell(request)

    def _take_messages(self, received: list[tuple[int, bytes]]) -> None:
        dispatch, now = self.dispatch, time.monotonic()
        for line, data in received:
            kind, *fields = marshal.loads(data)
            if kind <= messages.RAISED:
                call: Any = dispatch.on_answer(line, fields[0], now)
                if self._repeats and (repeat := self._repeats.pop(line, None)):
                    kind, fields[1] = -1, repeat
                if call is not None:
                    assert call.encoded[0] == fields[2], "an answer is that of another call"
                    self._answered.append((call, kind, fields[1]))
            elif kind == messages.OPENED:
                dispatch.on_opened(line, fields[0], now)
            elif kind == messages.CLOSED:
                dispatch.on_closed(line, fields[0])
            elif kind == messages.RECALLED:
                dispatch.on_recalled(line, now)
            else:
                self._note_draws(line, fields[0])

    def _note_draws(self, line: int, digests: dict[str, str]) -> None:
        for draw in digests.items():
            if draw in self._draws:
                self._repeats[line] = _repeated_draws(draw[0])
            elif len(self._draws) < DRAWS_MAX:
                self._draws[draw] = None

    def _take_events(self, events: list[Event]) -> None:
        dispatch = self.dispatch
        for event in events:
            kind = event["event"]
            if kind == "value":
                dispatch.on_outcome(event["position"], None)
            elif kind == "failed":
                dispatch.on_outcome(event["position"], _LeaseError(event))
            elif kind == "slots":
                dispatch.slots = event["count"]
            elif kind == "stopped":
                self.stopped_maps.add(event["map"])
                dispatch.on_stopped([event["map"]], error_of(event))
            elif kind == "lost":
                self.lost = concurrent.futures.process.BrokenProcessPool(str(event["error"]))
                dispatch.on_lost(self.lost)

    def _deliver(self, call: Call, kind: int, data: Any) -> None:
        has_failed = kind not in (messages.PLAIN, messages.RETURNED)
        try:
            if kind == messages.RETURNED:
                data = Values(call.copy.known).of({"parts": [data]})
            elif kind == messages.RAISED:
                data = exception_from(data, Values(call.copy.known))
        except BaseException as error:
            has_failed, data = True, error
        if call.doubt is not None and (self._held or not call.doubt.is_settled):
            self._held.append((call, has_failed, data))
        else:
            self._complete(call, has_failed, data)
        # The traceback of an error has this frame.
        del call, data

    def _drop(self, call: Call, error: BaseException | None) -> None:
        if error is not None and call.claim():
            self._complete(call, True, error.of(call) if type(error) is _LeaseError else error)
        else:
            call.future.set_running_or_notify_cancel()
            self._end(call)

    def _complete(self, call: Call, has_failed: bool, outcome: Any) -> None:
        if call.doubt is not None and call.doubt.error is not None:
            has_failed, outcome = True, call.doubt.error
        future = call.future
        self._end(call)
        try:
            future.set_exception(outcome) if has_failed else future.set_result(outcome)
        except BaseException:
            # A callback has raised something that `Future` lets through.
            _base.LOGGER.exception("exception calling callback for %r", future)

    def _end(self, call: Call) -> None:
        self._open_count -= 1
        call.future._call = None
        if call.files:
            self.server.buffers.release(call.files)


def _cancel(call: Call) -> None:
    concurrent.futures.Future.cancel(call.future)


def _lease_call(number: int) -> dict[str, Any]:
    """The ``SubmittedCall`` of a lease."""
    empty: dict[str, Any] = {"key": "", "labels": {}, "positional": [], "folder": "", "entries": {}}
    return {**empty, "id": number, "repeat": 0, "references": {messages.LEASE: str(number)}}


def _repeated_draws(generator: str) -> AcmeError:
    return AcmeError(
        f"this call has drawn the same random numbers as another, from its copy of {generator}: "
        "make that, or the object that holds it, in the function from the seed "
        'int(os.environ["ACME_SEED"]). If all calls should draw the same numbers, let each use a '
        "copy.deepcopy() of the object",
        "REPEATED_DRAWS",
    )
