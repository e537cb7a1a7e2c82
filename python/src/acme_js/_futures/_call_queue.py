"""``CallQueue`` holds an executor's submitted calls until a worker is nearly free.

Calls are held back because one that has not been sent can still be cancelled, as in the standard
library. ``add`` queues calls, ``_send`` passes them to ``acme serve``, and ``on_events`` completes
their futures from its replies. Short calls are sent far ahead, and ``_withdraw`` takes them back if
one is to be cancelled.
"""

from __future__ import annotations

import binascii
import collections
import contextlib
import itertools
import sys
import threading
import weakref
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import BrokenExecutor, Future
from concurrent.futures._base import CANCELLED, PENDING
from concurrent.futures.process import BrokenProcessPool
from typing import Any, NamedTuple

from acme_js._errors import AcmeError
from acme_js._futures._batch import PickledCall
from acme_js._results._exceptions import error_of, exception_in
from acme_js._results._values import Values
from acme_js._serve._connection import Event

#: Short calls are sent ahead for this long per worker, and at most this many in all.
AHEAD_MS, AHEAD_MAX = 100, 2000
#: A call's duration is estimated as the longest of this many recent ones.
DURATIONS = 5
#: A request takes no further call once its entries have this size.
REQUEST_BYTES = 2**24


class Call(NamedTuple):
    id: int
    #: The id of its growing map.
    map: int
    #: The name of its function.
    name: str
    pickled: PickledCall
    positional: list[str]
    #: Differs between equal calls.
    repeat: int
    #: Where its large buffers are.
    folder: str
    future: _Future


class _Future(Future[Any]):
    """Is pending while its call is sent ahead, although it cannot be cancelled just like that."""

    def __init__(self, queue: CallQueue) -> None:
        super().__init__()
        self._queue = weakref.ref(queue)
        #: Guarded by the condition of the base class, like its state.
        self.is_ahead = False

    def cancel(self) -> bool:
        if self.is_ahead and (queue := self._queue()) is not None:
            queue.withdraw()
        with self._condition:
            if self.is_ahead:
                self.start()
            # The base class would call the callbacks while the condition is still held.
            is_new = self._state == PENDING
            if is_new:
                self._state = CANCELLED
                self._condition.notify_all()
        if is_new:
            self._invoke_callbacks()  # type: ignore[attr-defined]
        return self.cancelled()

    def send(self) -> bool:
        """Returns False if it was cancelled."""
        with self._condition:
            if self.cancelled():
                return self.set_running_or_notify_cancel()
            self.is_ahead = not self.running()
            return True

    def start(self) -> None:
        with self._condition:
            if self.is_ahead:
                self.is_ahead = False
                self.set_running_or_notify_cancel()


class CallQueue:
    """A call is first waiting, then sent, and then ended. Several threads may use the queue.

    ``tell`` sends a request to the server, and ``ask`` returns the answer to one. ``on_end`` gets
    each call that has ended or is cancelled.
    """

    def __init__(
        self,
        options: dict[str, Any],
        tell: Callable[[dict[str, Any]], None],
        on_end: Callable[[Call], None],
        ask: Callable[[dict[str, Any]], Any],
    ) -> None:
        self._tell, self._on_end, self._ask = tell, on_end, ask
        #: Held while calls are taken back, during which none is sent.
        self._withdrawing = threading.Lock()
        self._parallelism: int = options.get("parallelism", sys.maxsize)
        #: How many calls can run at once.
        self._slots: int = min(options.get("nWorkers", 1), self._parallelism)
        self._changed = threading.Condition()
        self._waiting: collections.deque[Call] = collections.deque()
        self._sent: dict[int, Call] = {}
        self._round = 0
        #: Recent durations of the function ``_measured``, to which the last ended call belongs.
        self._durations_ms: collections.deque[float] = collections.deque(maxlen=DURATIONS)
        self._measured = ""
        #: The number of calls that have not ended, by map.
        self.open: collections.Counter[int] = collections.Counter()
        #: The error of each stopped map. It is also in ``untold`` until a future has reported it.
        self.errors: dict[int, AcmeError] = {}
        self.untold: dict[int, AcmeError] = {}
        #: How many calls have got a value or an error, and how many of those a stored result.
        self.ended = self.replayed = 0
        #: Set when Ctrl-C has ended a call.
        self.was_interrupted = False
        #: Set once the server has ended.
        self.lost: BrokenExecutor | None = None

    @property
    def has_sent_calls(self) -> bool:
        return bool(self._sent)

    def open_identities(self) -> set[str]:
        with self._changed:
            calls = [*self._sent.values(), *self._waiting]
        return {call.pickled.identity for call in calls if not call.future.cancelled()}

    def new_future(self) -> _Future:
        return _Future(self)

    def add(self, calls: list[Call]) -> None:
        with self._changed:
            self.open.update(call.map for call in calls)
            self._waiting += calls
            self._round += 1
        self._send()

    def withdraw(self) -> None:
        """Takes back the calls that were sent ahead and have not started. The rest are running."""
        with self._withdrawing:
            with self._changed:
                has_ahead = any(call.future.is_ahead for call in self._sent.values())
            ids: list[int] = []
            with contextlib.suppress(AcmeError):
                ids = self._ask({"op": "withdraw"}) if has_ahead else []
            with self._changed:
                for number in sorted(self._sent.keys() & ids, reverse=True):
                    self._waiting.appendleft(self._sent.pop(number))
                    self._waiting[0].future.is_ahead = False
                for call in self._sent.values():
                    call.future.start()
                # More cancellations are likely to follow.
                self._durations_ms.append(AHEAD_MS)
        self._send()

    def cancel_waiting(self, withdraws: bool = True) -> None:
        """Without ``withdraws``, the calls that were sent ahead are left to run."""
        self._cancel_unsent()
        if withdraws:
            self.withdraw()
            self._cancel_unsent()

    def _cancel_unsent(self) -> None:
        with self._changed:
            # A call that was withdrawn may count as running already.
            waiting = [one for one in self._waiting if not one.future.running()]
            self._waiting = collections.deque(x for x in self._waiting if x.future.running())
        for call in waiting:
            call.future.cancel()
            call.future.set_running_or_notify_cancel()
            self._end(call)

    def wait(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: not self.open)

    def wait_until_stopped(self, maps: Collection[int]) -> None:
        """Waits until the server has ended these maps, and their calls have ended."""

        def have_stopped() -> bool:
            are_ended = self.lost is not None or self.errors.keys() >= set(maps)
            return are_ended and self.open.keys().isdisjoint(maps)

        with self._changed:
            self._changed.wait_for(have_stopped)

    def on_events(self, events: list[Event]) -> None:
        with self._changed:
            ended = [(call, event) for event in events for call in self._calls_ended_by(event)]
        # Workers need not wait while results are unpickled and callbacks run.
        self._send()
        values = Values()
        for call, event in ended:
            self._complete(call, event, values)

    def _calls_ended_by(self, event: Event) -> list[Call]:
        kind, ids = event["event"], []
        if kind in ("value", "failed"):
            ids = [event["position"]]
            self.ended += 1
            self.replayed += event.get("isReplayed", False)
            if (call := self._sent.get(ids[0])) and call.name != self._measured:
                self._measured = call.name
                self._durations_ms.clear()
            self._durations_ms.append(event.get("ms", 0 if kind == "value" else AHEAD_MS))
        elif kind == "slots":
            self._slots = min(event["count"], self._parallelism)
        elif kind == "stopped":
            error = error_of(event)
            self.errors[event["map"]] = self.untold[event["map"]] = error
            ids = [key for key, call in self._sent.items() if call.map == event["map"]]
            self._changed.notify_all()
        elif kind == "lost":
            self.lost = BrokenProcessPool(str(event["error"]))
            ids = list(self._sent)
            self._changed.notify_all()
        return [self._sent.pop(one) for one in ids if one in self._sent]

    def _limit(self, name: str) -> int:
        """How many calls may be sent and unfinished: one per slot, a spare, and more if short."""
        longest_ms = max(self._durations_ms if name == self._measured else (), default=AHEAD_MS)
        further = int(AHEAD_MS / max(longest_ms, AHEAD_MS / AHEAD_MAX)) - 1
        return self._slots + 1 + min(self._slots * max(further, 0), AHEAD_MAX)

    def _may_send(self, call: Call) -> bool:
        return len(self._sent) < self._limit(call.name) and not self._withdrawing.locked()

    def _send(self) -> None:
        by_map: dict[int, list[Call]] = {}
        dropped = []
        with self._changed:
            while self._waiting and self._may_send(self._waiting[0]):
                call = self._waiting.popleft()
                is_wanted = call.future.send()
                if is_wanted and self.lost is None and call.map not in self.errors:
                    self._sent[call.id] = call
                    by_map.setdefault(call.map, []).append(call)
                else:
                    dropped.append(call)
            for call in itertools.islice(self._sent.values(), self._slots + 1):
                call.future.start()
            # Sending under the lock keeps the calls in order, and before a later interrupt.
            for number, calls in by_map.items():
                for part in _parts_of(calls):
                    self._tell({**_request(part), "map": number, "round": self._round})
        for call in dropped:
            self._complete(call, {"event": "stopped"}, Values())

    def _complete(self, call: Call, event: Event, values: Values) -> None:
        try:
            call.future.start()
            if call.future.cancelled():
                return
            if event["event"] == "failed":
                error = exception_in(event.get("exception"))
                if error is None:
                    error = error_of(event)
                self.was_interrupted |= isinstance(error, KeyboardInterrupt)
                call.future.set_exception(error)
            elif event["event"] != "value":
                self.untold.pop(call.map, None)
                call.future.set_exception(self.errors.get(call.map) or self.lost)
            else:
                try:
                    value = values.of(event)
                except BaseException as error:
                    call.future.set_exception(error)
                else:
                    call.future.set_result(value)
        finally:
            self._end(call)

    def _end(self, call: Call) -> None:
        self._on_end(call)
        with self._changed:
            self.open[call.map] -= 1
            if self.open[call.map] == 0:
                del self.open[call.map]
                self._changed.notify_all()


def _parts_of(calls: list[Call]) -> Iterator[list[Call]]:
    """Splits calls into requests, since Node cannot read a line of any length."""
    start = size = 0
    for end, call in enumerate(calls, 1):
        size += sum(map(len, call.pickled.entries.values()))
        if size >= REQUEST_BYTES or end == len(calls):
            yield calls[start:end]
            start, size = end, 0


def _request(calls: list[Call]) -> dict[str, Any]:
    """Builds the ``submit`` request. Archive entries that several calls have are sent once."""
    indexes: dict[bytes, int] = {}
    described = [
        {
            "id": call.id,
            "key": call.pickled.identity and f"{call.pickled.identity}-{call.repeat}",
            "labels": call.pickled.labels,
            "variables": call.pickled.variables,
            "references": call.pickled.references,
            "positional": call.positional,
            "repeat": call.repeat,
            "folder": call.folder,
            "entries": {
                name: indexes.setdefault(data, len(indexes))
                for name, data in call.pickled.entries.items()
            },
        }
        for call in calls
    ]
    entries = [binascii.b2a_base64(data, newline=False).decode() for data in indexes]
    return {"op": "submit", "entries": entries, "calls": described}
