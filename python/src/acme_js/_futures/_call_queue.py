"""``CallQueue`` holds an executor's submitted calls until a worker is nearly free.

Calls are held back because one that has not been sent can still be cancelled, as in the standard
library. ``add`` queues calls, ``_send`` passes them to ``acme serve``, and ``on_events`` completes
their futures from its replies.
"""

from __future__ import annotations

import binascii
import collections
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Future
from typing import Any, NamedTuple

from acme_js._errors import AcmeError
from acme_js._futures._batch import PickledCall
from acme_js._results._exceptions import exception_in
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
    future: Future[Any]


class CallQueue:
    """A call is first waiting, then sent, and then ended. Several threads may use the queue.

    ``tell`` sends a request to the server. ``on_end`` gets each call that has ended or is
    cancelled.
    """

    def __init__(
        self,
        options: dict[str, Any],
        tell: Callable[[dict[str, Any]], None],
        on_end: Callable[[Call], None],
    ) -> None:
        self._tell, self._on_end = tell, on_end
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
        #: Set once the server has ended.
        self.lost: BrokenExecutor | None = None

    @property
    def has_sent_calls(self) -> bool:
        return bool(self._sent)

    def add(self, calls: list[Call]) -> None:
        with self._changed:
            self.open.update(call.map for call in calls)
            self._waiting += calls
            self._round += 1
        self._send()

    def cancel_waiting(self) -> None:
        with self._changed:
            waiting, self._waiting = self._waiting, collections.deque()
        for call in waiting:
            call.future.cancel()
            call.future.set_running_or_notify_cancel()
            self._end(call)

    def wait(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: not self.open)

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
            error = AcmeError(event["message"], event["code"])
            self.errors[event["map"]] = self.untold[event["map"]] = error
            ids = [key for key, call in self._sent.items() if call.map == event["map"]]
        elif kind == "lost":
            self.lost = BrokenExecutor(str(event["error"]))
            ids = list(self._sent)
        return [self._sent.pop(one) for one in ids if one in self._sent]

    def _limit(self, name: str) -> int:
        """How many calls may be sent and unfinished: one per slot, a spare, and more if short."""
        longest_ms = max(self._durations_ms if name == self._measured else (), default=AHEAD_MS)
        further = int(AHEAD_MS / max(longest_ms, AHEAD_MS / AHEAD_MAX)) - 1
        return self._slots + 1 + min(self._slots * max(further, 0), AHEAD_MAX)

    def _send(self) -> None:
        by_map: dict[int, list[Call]] = {}
        dropped = []
        with self._changed:
            while self._waiting and len(self._sent) < self._limit(self._waiting[0].name):
                call = self._waiting.popleft()
                is_wanted = call.future.set_running_or_notify_cancel()
                if is_wanted and self.lost is None and call.map not in self.errors:
                    self._sent[call.id] = call
                    by_map.setdefault(call.map, []).append(call)
                else:
                    dropped.append(call)
            # Sending under the lock keeps the calls in order, and before a later interrupt.
            for number, calls in by_map.items():
                for part in _parts_of(calls):
                    self._tell({**_request(part), "map": number, "round": self._round})
        for call in dropped:
            self._complete(call, {"event": "stopped"}, Values())

    def _complete(self, call: Call, event: Event, values: Values) -> None:
        try:
            if call.future.cancelled():
                return
            if event["event"] == "failed":
                error = exception_in(event.get("exception"))
                if error is None:
                    error = AcmeError(event["message"], event["code"])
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
