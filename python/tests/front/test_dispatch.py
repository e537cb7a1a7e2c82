"""Simulates processes, their lines and a map around ``Dispatch``, with delays and crashes."""

import collections
import functools
import math
import random
import unittest

from acme_js._live._dispatch import Chunk, Dispatch, Drop, End, Recall, Request, Rules

STEP_SECONDS = 0.01


class Call:
    size, weight, function, copy = 1, 1, 0, "copy"

    def __init__(self, map_id, steps, crashes):
        self.map, self.steps, self.crashes = map_id, steps, crashes
        self.state, self.starts, self.outcomes = "waiting", 0, []

    def claim(self):
        self.state = self.state if self.state == "cancelled" else "running"
        return self.state == "running"

    def release(self):
        self.state = "waiting"

    def is_cancelled(self):
        return self.state == "cancelled"


class Process:
    """Follows ``lease.py``, and takes one step of a call at a time."""

    def __init__(self, line):
        self.line, self.lease = line, None
        self.mail, self.up = collections.deque(), collections.deque()
        self.calls, self.left, self.count = [], None, 0
        #: The syncs that Node has yet to answer.
        self.echoes = 0


class World:
    def __init__(self, seed, slots, tasks=math.inf, is_solo=False):
        self.random, self.now = random.Random(seed), 0.0
        self.is_solo, self.tasks = is_solo, tasks
        self.dispatch = Dispatch(Rules(slots, tasks, is_solo), slots)
        self.processes = [Process(line) for line in range(slots)]
        self.lines = list(self.processes)
        self.down, self.leases, self.outcomes = (collections.deque() for _ in range(3))
        self.order, self.most_calls = [], 0

    def turn(self):
        self.now += STEP_SECONDS
        while self.down and self.random.random() < 0.7:
            self.relay(self.down.popleft())
        for at, process in enumerate(self.processes):
            for _ in range(self.random.randrange(6)):
                self.work(at, self.processes[at])
            if process.echoes and self.random.random() < 0.05:
                process.echoes -= 1
                process.up.append(functools.partial(self.dispatch.on_synced, process.line))
            self.most_calls = max(self.most_calls, process.count)
        for events in (*(one.up for one in self.lines), self.outcomes):
            while events and self.random.random() < 0.8:
                events.popleft()()
        for command in self.dispatch.step(self.now):
            if isinstance(command, Request):
                self.leases += command.leases
            elif isinstance(command, Drop):
                for call in command.calls:
                    is_failed = command.error is not None and call.claim()
                    call.outcomes.append("failed" if is_failed else "cancelled")
            else:
                self.down.append(command)

    def relay(self, command):
        process = self.lines[command.line]
        process.mail.append(command)
        if isinstance(command, Recall):
            process.echoes += 1

    def work(self, at, process):
        dispatch, line = self.dispatch, process.line
        if process.lease is None and self.leases:
            lease = process.lease = self.leases.popleft()
            process.up.append(lambda: dispatch.on_opened(line, lease, self.now))
        elif process.calls:
            self.advance(at, process)
        elif process.lease is not None and process.mail:
            command = process.mail.popleft()
            if command.lease != process.lease:
                return
            if isinstance(command, Chunk):
                process.calls = list(command.calls)
                self.start(process)
            elif isinstance(command, Recall):
                process.up.append(lambda: dispatch.on_recalled(line, self.now))
            elif isinstance(command, End):
                self.close(process)
                if command.retires:
                    self.replace(at)

    def start(self, process):
        call = process.calls[0]
        call.starts, process.left, process.count = call.starts + 1, call.steps, process.count + 1
        self.order.append(call)

    def advance(self, at, process):
        call, lease = process.calls[0], process.lease
        process.left -= 1
        if process.left > 0:
            return
        if call.crashes == "lost" and call.starts == 1:
            self.leases.append(lease)
            return self.replace(at)
        if call.crashes == "always":
            self.outcomes.append(lambda: self.dispatch.on_outcome(lease, OSError()))
            return self.replace(at)
        process.up.append(lambda: self.answer(process.line, call))
        process.calls = [] if process.mail else process.calls[1:]
        if process.calls:
            self.start(process)
        elif self.is_solo:
            self.close(process)

    def answer(self, line, call):
        answered = self.dispatch.on_answer(line, call.steps * STEP_SECONDS / 10, self.now)
        # A lease may begin again before the last answers of its lost process have come.
        if answered is not None:
            answered.outcomes.append("answered" if answered is call else "another's answer")

    def close(self, process):
        lease, process.lease = process.lease, None
        process.up.append(lambda: self.dispatch.on_closed(process.line, False))
        self.outcomes.append(lambda: self.dispatch.on_outcome(lease, None))

    def replace(self, at):
        line = self.processes[at].line
        self.processes[at].up.append(lambda: self.dispatch.on_end(line))
        self.processes[at] = Process(len(self.lines))
        self.lines.append(self.processes[at])

    def run(self, kinds, cancels=False):
        calls = []
        for _ in range(8):
            map_id = self.random.randrange(2)
            steps = [self.random.choice([1, 1, 1, 1, 60]) for _ in range(self.random.randrange(20))]
            added = [Call(map_id, one, self.random.choice(kinds)) for one in [1, *steps]]
            self.dispatch.add(added)
            calls += added
            for _ in range(self.random.randrange(40)):
                self.turn()
                if cancels and (call := self.random.choice(calls)).state == "waiting":
                    call.state = "cancelled"
                elif cancels and self.random.random() < 0.3:
                    self.dispatch.recall()
        self.dispatch.is_closing = True
        while self.dispatch.has_leases or not all(one.outcomes for one in calls):
            self.turn()
            assert self.now < 1000, "it hangs"
        return calls


class Simulated(unittest.TestCase):
    def test_each_call_runs_once_and_only_its_own_crash_fails_it(self):
        for seed in range(150):
            world = World(seed, 1 + seed % 3, is_solo=seed % 5 == 0)
            for call in world.run([None] * 9 + ["always"], cancels=True):
                if call.state == "cancelled":
                    self.assertEqual((call.outcomes, call.starts), (["cancelled"], 0), seed)
                else:
                    outcome = "failed" if call.crashes else "answered"
                    self.assertEqual((call.outcomes, call.starts), ([outcome], 1), seed)

    def test_a_lost_process_costs_no_call(self):
        for seed in range(30):
            for call in World(seed, 1 + seed % 3).run([None] * 9 + ["lost"]):
                self.assertEqual(call.outcomes, ["answered"], seed)

    def test_one_process_takes_the_calls_in_order(self):
        for seed in range(10):
            world = World(seed, 1)
            self.assertEqual(world.run([None]), world.order, seed)

    def test_no_process_makes_more_calls_than_it_may(self):
        for seed in range(10):
            world = World(seed, 2, tasks=3)
            self.assertEqual({one.starts for one in world.run([None])}, {1}, seed)
            self.assertEqual(world.most_calls, 3)
