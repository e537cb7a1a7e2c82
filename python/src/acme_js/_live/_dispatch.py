"""Decides which process gets which calls of a live pool. It has no I/O and no clock.

A "lease" is a call of a growing map, within which a process takes the pool's calls in "chunks".
acme schedules, limits and repeats a lease like any call. So what happens to a lease, such as a
crash or a retry, stands for the call that it was making.

Report events through the methods of ``Dispatch``, and then take the commands of ``step``.
"""

from __future__ import annotations

import collections
import dataclasses
import itertools
import math
from collections.abc import Iterable
from typing import Any, NamedTuple, Protocol

#: A chunk aims at this time, and has at most this many calls and bytes.
CHUNK_SECONDS, CHUNK_CALLS, CHUNK_BYTES = 0.05, 2000, 2**20
#: A chunk that has run for this long starts no further call.
RECALL_SECONDS = 0.15
#: A lease gets no chunk after this time, so that acme can end its job or measure its memory.
LEASE_SECONDS = 1.0
#: How long a lease waits for further calls.
IDLE_SECONDS = 0.25
#: The share of a function's estimated duration that remains after each quicker call.
DECAY = 0.5
#: How many functions have their durations remembered.
FUNCTIONS_MAX = 1000


class Call(Protocol):
    #: The id of the growing map whose processes suit it.
    map: int
    #: The copy of the program that it needs, and what stands for its function.
    copy: Any
    function: int
    size: int
    #: Its share of a task, as ``max_tasks_per_child`` counts them.
    weight: float

    def claim(self) -> bool:
        """Makes it count as running. Returns False if it was cancelled."""

    def release(self) -> None:
        """Makes it count as waiting again."""

    def is_cancelled(self) -> bool: ...


class Rules(NamedTuple):
    #: The most calls that may run at once.
    parallelism: float
    tasks_per_process: float
    #: Whether each call needs a lease of its own, as for a time limit.
    is_solo: bool


class Request(NamedTuple):
    """Asks a map for leases."""

    map: int
    leases: list[int]


class Chunk(NamedTuple):
    line: int
    lease: int
    #: None unless the files that the process has read must be compared first.
    round: int | None
    #: None if the process has that of the calls.
    copy: Any
    calls: list[Any]


class Recall(NamedTuple):
    line: int
    lease: int


class End(NamedTuple):
    line: int
    lease: int
    retires: bool


class Drop(NamedTuple):
    """Ends calls without an answer: with this error, or else as cancelled."""

    calls: list[Any]
    error: BaseException | None


Command = Request | Chunk | Recall | End | Drop


@dataclasses.dataclass
class _Process:
    #: The last submission for which its files are known to be unchanged.
    submitted: int
    lease: _Lease | None = None
    copy: Any = None
    tasks: float = 0
    #: Rises whenever its files must be compared again.
    round: int = 0
    #: How many recalls Node has yet to confirm.
    unsynced: int = 0


@dataclasses.dataclass(eq=False)
class _Lease:
    id: int
    map: int
    #: The last submission before it was requested.
    submitted: int
    #: The line of its process, while it is open.
    line: int | None = None
    opened_at: float | None = None
    #: When it got its last chunk, or became idle.
    changed_at: float = 0
    #: The calls without an answer. The first may be running.
    sent: collections.deque[Call] = dataclasses.field(default_factory=collections.deque)
    #: The call that its process was making when it failed or died.
    interrupted: Call | None = None
    is_recalling: bool = False
    #: Whether it gets no further chunk.
    is_spent: bool = False
    #: Set once the map has reported its end: to its error, or to True.
    outcome: BaseException | bool = False


class Dispatch:
    def __init__(self, rules: Rules, slots: int) -> None:
        self._rules = rules
        self.slots = slots
        self.is_closing = False
        self._waiting: collections.deque[Call] = collections.deque()
        self._leases: dict[int, _Lease] = {}
        self._idle: dict[int, _Lease] = {}
        self._busy: dict[int, _Lease] = {}
        #: How many leases of each map will open and can then take a call.
        self._coming: collections.Counter[int] = collections.Counter()
        self._processes: dict[int, _Process] = {}
        #: The maps of which a lease has opened.
        self._proven: set[int] = set()
        self._stopped: dict[int, BaseException] = {}
        self._lost: BaseException | None = None
        self._seconds: dict[int, float] = {}
        self._submitted = 0
        self._ids = itertools.count()
        self._next_check = 0.0
        self._out: list[Command] = []

    @property
    def has_open_leases(self) -> bool:
        return bool(self._idle or self._busy)

    @property
    def has_leases(self) -> bool:
        return bool(self._leases)

    @property
    def has_processes(self) -> bool:
        return bool(self._processes)

    def add(self, calls: list[Any]) -> None:
        """All calls must be of one map."""
        if error := self._stopped.get(calls[0].map, self._lost):
            self._out.append(Drop(calls, error))
        else:
            self._waiting += calls
            self._submitted += 1

    def recall(self, call: Call | None = None) -> bool:
        """Takes back what was sent ahead, in all chunks or in that of one call.

        Returns whether a recall is under way.
        """
        leases = [x for x in self._busy.values() if call is None or call in x.sent]
        for lease in leases:
            self._recall(lease)
        return any(one.is_recalling and len(one.sent) > 1 for one in leases)

    def on_opened(self, line: int, lease_id: int, now: float) -> None:
        lease = self._leases.get(lease_id)
        if lease is None:
            self._out.append(End(line, lease_id, False))
            return
        # The end of a lost process may be reported after its lease has begun again elsewhere.
        self._detach(lease, was_running=True)
        if lease.opened_at is None:
            self._coming[lease.map] -= 1
        self._proven.add(lease.map)
        # A file that always counts as changed would otherwise replace one process after another.
        self._processes.setdefault(line, _Process(lease.submitted)).lease = lease
        lease.line, lease.opened_at, lease.changed_at, lease.is_spent = line, now, now, False
        self._idle[lease.id] = lease

    def on_answer(self, line: int, seconds: float, now: float) -> Call | None:
        """Returns the call that was answered, unless it has been given up."""
        process = self._processes.get(line)
        if process is None or (lease := process.lease) is None:
            return None
        call = lease.sent.popleft()
        process.tasks += call.weight
        self._seconds[call.function] = max(seconds, self._seconds.get(call.function, 0) * DECAY)
        if not lease.sent and not lease.is_recalling:
            self._become_idle(lease, now)
        return call

    def on_synced(self, line: int) -> None:
        """The process has the recall, and no earlier answer is on its way."""
        if process := self._processes.get(line):
            process.unsynced -= 1
            # The process may have answered an earlier recall before Node has confirmed it.
            if not process.unsynced and process.lease and process.lease.is_recalling:
                self._take_back(process.lease, 1)

    def on_recalled(self, line: int, now: float) -> None:
        if lease := self._lease_on(line):
            self._take_back(lease, 0)
            lease.is_recalling = False
            self._become_idle(lease, now)

    def on_closed(self, line: int, has_raised: bool) -> None:
        if lease := self._lease_on(line):
            if has_raised and lease.sent:
                self._processes[line].tasks += lease.sent[0].weight
            elif lease.sent:
                # It has not read the chunk.
                self._processes[line].copy, self._processes[line].submitted = None, -1
            self._detach(lease, was_running=has_raised)
            self._settle(lease)

    def on_end(self, line: int) -> None:
        if lease := self._lease_on(line):
            self._detach(lease, was_running=True)
            self._settle(lease)
        self._processes.pop(line, None)

    def on_outcome(self, lease_id: int, error: BaseException | None) -> None:
        if lease := self._leases.get(lease_id):
            lease.outcome = True if error is None else error
            self._settle(lease)

    def on_stopped(self, maps: Iterable[int], error: BaseException) -> None:
        """These maps have ended, and report no further outcome."""
        stopped = dict.fromkeys(maps, error)
        self._stopped.update(stopped)
        for lease in [one for one in self._leases.values() if one.map in stopped]:
            self._detach(lease, was_running=True)
            lease.outcome = error
            self._settle(lease)
        self._fail_waiting(stopped.keys(), error, math.inf)

    def on_lost(self, error: BaseException) -> None:
        """The server has ended."""
        self._lost = error
        self.on_stopped(self.maps_in_use(), error)

    def waiting(self, is_whole: bool) -> list[Any]:
        """Without ``is_whole``, it leaves out the calls for which a process is free."""
        free = min(len(self._processes), self._usable_slots()) - len(self._busy)
        return list(itertools.islice(self._waiting, 0 if is_whole else max(free, 0), None))

    def maps_in_use(self) -> set[int]:
        return {one.map for calls in (self._waiting, self._leases.values()) for one in calls}

    def step(self, now: float) -> list[Command]:
        if now >= self._next_check:
            self._next_check = now + RECALL_SECONDS / 10
            for lease in self._busy.values():
                if now - lease.changed_at > RECALL_SECONDS:
                    self._recall(lease)
            if len(self._seconds) > FUNCTIONS_MAX:
                self._seconds.clear()
        self._drop_cancelled()
        share = math.ceil(len(self._waiting) / max(len(self._idle) + len(self._busy), 1))
        for lease in list(self._idle.values()):
            self._serve(lease, share, now)
        self._request_leases()
        out, self._out = self._out, []
        return out

    def _serve(self, lease: _Lease, share: int, now: float) -> None:
        assert lease.line is not None and lease.opened_at is not None
        process = self._processes[lease.line]
        # The weights of a whole task may add up to a little less than 1.
        tasks_left = self._rules.tasks_per_process - process.tasks - 1e-9
        is_over = lease.is_spent or now - lease.opened_at > LEASE_SECONDS or tasks_left <= 0
        if lease.interrupted is not None:
            calls, lease.interrupted = [lease.interrupted], None
            # The map may have given it more memory for this call.
            lease.is_spent = True
        elif is_over or len(self._busy) >= self._rules.parallelism:
            calls = []
        else:
            calls = self._next_calls(lease.map, 1 if self._rules.is_solo else share, tasks_left)
        if calls:
            self._send(lease, process, calls, now)
            return
        is_wanted = not (self._waiting or self.is_closing or self._rules.is_solo)
        if is_over or not is_wanted or now - lease.changed_at > IDLE_SECONDS:
            del self._idle[lease.id]
            self._out.append(End(lease.line, lease.id, tasks_left <= 0))

    def _next_calls(self, map_id: int, most: int, tasks_left: float) -> list[Call]:
        waiting = self._waiting
        # Only calls whose turn has come may overtake those of other maps.
        ahead = enumerate(itertools.islice(waiting, self._usable_slots()))
        at = next((at for at, one in ahead if one.map == map_id), None)
        if at is None:
            return []
        first = waiting[at]
        seconds = self._seconds.get(first.function, math.inf)
        count = max(1, min(most, CHUNK_CALLS, int(CHUNK_SECONDS / max(seconds, 1e-9))))
        calls: list[Call] = []
        room = CHUNK_BYTES
        while at < len(waiting) and len(calls) < count and room > 0 and tasks_left > 0:
            call = waiting[at]
            if call.function != first.function or call.copy is not first.copy or call.map != map_id:
                break
            del waiting[at]
            if call.claim():
                calls.append(call)
                room, tasks_left = room - call.size, tasks_left - call.weight
            else:
                self._out.append(Drop([call], None))
        return calls

    def _send(self, lease: _Lease, process: _Process, calls: list[Call], now: float) -> None:
        assert lease.line is not None
        self._busy[lease.id] = self._idle.pop(lease.id)
        lease.sent += calls
        lease.changed_at = now
        lease.is_spent |= self._rules.is_solo
        is_checked = process.submitted != self._submitted
        process.round, process.submitted = process.round + is_checked, self._submitted
        copy = None if process.copy is calls[0].copy else calls[0].copy
        process.copy = calls[0].copy
        round_ = process.round if is_checked else None
        self._out.append(Chunk(lease.line, lease.id, round_, copy, calls))

    def _request_leases(self) -> None:
        slots = self._usable_slots()
        free = slots - len(self._leases)
        if free <= 0 or not self._waiting:
            return
        needed = collections.Counter(one.map for one in itertools.islice(self._waiting, slots))
        for map_id, count in (needed - self._coming).items():
            ids = [next(self._ids) for _ in range(min(count, free))]
            free -= len(ids)
            self._coming[map_id] += len(ids)
            self._leases.update({one: _Lease(one, map_id, self._submitted) for one in ids})
            self._out += [Request(map_id, ids)] if ids else []

    def _usable_slots(self) -> int:
        return int(max(min(self.slots, self._rules.parallelism), 1))

    def _drop_cancelled(self) -> None:
        cancelled = []
        while self._waiting and self._waiting[0].is_cancelled():
            cancelled.append(self._waiting.popleft())
        self._out += [Drop(cancelled, None)] if cancelled else []

    def _lease_on(self, line: int) -> _Lease | None:
        process = self._processes.get(line)
        return process.lease if process else None

    def _become_idle(self, lease: _Lease, now: float) -> None:
        self._idle[lease.id] = self._busy.pop(lease.id)
        lease.changed_at = now

    def _recall(self, lease: _Lease) -> None:
        if len(lease.sent) > 1 and not lease.is_recalling and lease.line is not None:
            lease.is_recalling = True
            self._processes[lease.line].unsynced += 1
            # The estimate was too low, and no answer may come to correct it.
            self._seconds.pop(lease.sent[0].function, None)
            self._out.append(Recall(lease.line, lease.id))

    def _take_back(self, lease: _Lease, kept: int) -> None:
        while len(lease.sent) > kept:
            call = lease.sent.pop()
            call.release()
            self._waiting.appendleft(call)

    def _detach(self, lease: _Lease, was_running: bool) -> None:
        if lease.line is None:
            return
        self._take_back(lease, int(was_running))
        if lease.sent:
            lease.interrupted = lease.sent.pop()
        self._processes[lease.line].lease = None
        lease.line, lease.is_recalling = None, False
        self._idle.pop(lease.id, None)
        self._busy.pop(lease.id, None)

    def _settle(self, lease: _Lease) -> None:
        """Ends a lease once both its line and its map have said all."""
        if lease.outcome is False or lease.line is not None:
            return
        del self._leases[lease.id]
        error = lease.outcome if isinstance(lease.outcome, BaseException) else None
        if lease.interrupted is not None and error is not None:
            self._out.append(Drop([lease.interrupted], error))
        elif lease.interrupted is not None:
            self._waiting.appendleft(lease.interrupted)
        if lease.opened_at is None:
            self._coming[lease.map] -= 1
            if error is not None:
                # If no process has started, the cause is the map's. Else it may be one machine's.
                most = 1 if lease.map in self._proven else math.inf
                self._fail_waiting([lease.map], error, most)

    def _fail_waiting(self, maps: Iterable[int], error: BaseException, most: float) -> None:
        failed: list[Call] = []
        others: collections.deque[Call] = collections.deque()
        for call in self._waiting:
            (failed if call.map in maps and len(failed) < most else others).append(call)
        self._waiting = others
        self._out += [Drop(failed, error)] if failed else []
