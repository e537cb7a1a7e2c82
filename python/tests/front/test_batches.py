"""A Python process gets many short calls at once. What happens in one is still charged to it."""

import collections
import os
import pathlib
import sys
import time
import unittest

import cloudpickle
from test_maps import setUpModule  # noqa: F401

from acme_js import ParallelMap

cloudpickle.register_pickle_by_value(sys.modules[__name__])
CALLS = 400
# Calls are batched once their duration is known. If Python is slow to start, a map of this size has
# sent them all singly by then, unless a limit on the tasks in flight holds them back.
BATCHED = {"parallelism": 2}


def note(name, x):
    with open(name, "a") as file:
        print(x, file=file)


def noted(name):
    return collections.Counter(map(int, pathlib.Path(name).read_text().split()))


def batch_size():
    frame = sys._getframe()
    while "steps" not in frame.f_locals:
        frame = frame.f_back
    return len(frame.f_locals["steps"])


class Batches(unittest.TestCase):
    def test_crashes_time_limits_and_output_belong_to_their_call(self):
        def f(x):
            note("begun", x)
            if x % 3 == 0:
                os.write(1, b"call %d" % x)
            if x == 150:
                os._exit(3)
            time.sleep(600 if x == 201 else 0)
            return x // (x != 250), batch_size()

        pmap = ParallelMap(f, range(CALLS), output_dir="charged", verbose=False)
        pmap.compute(time_limit=3, retries=0, on_error="continue", **BATCHED)
        table = pmap.table()
        done = table[table["status"] == "done"]
        self.assertEqual(sorted({*range(CALLS)} - {*done["call"]}), [150, 201, 250])
        self.assertEqual(done["result_0"].tolist(), done["call"].tolist())
        self.assertGreater(done["result_1"].max(), 2)
        self.assertEqual(noted("begun"), dict.fromkeys(range(CALLS), 1))
        logs = {one.name: one.read_text() for one in pathlib.Path("charged").rglob("f_*.log")}
        self.assertEqual(logs, {f"f_{x}.log": f"call {x}" for x in range(0, CALLS, 3)})

    def test_a_result_does_not_wait_for_the_next_call(self):
        def f(x):
            before, sys.last_call = getattr(sys, "last_call", None), x
            while x % 50 == 49 and not os.path.exists(f"prompt/f_payload/f_{before}.h5"):
                time.sleep(0.01)
            return x

        pmap = ParallelMap(f, range(CALLS), output_dir="prompt", verbose=False)
        pmap.compute(time_limit=30, retries=0, parallelism=1)
        self.assertEqual(list(pmap.results), list(range(CALLS)))

    def test_a_process_is_replaced_in_the_middle_of_a_task(self):
        pmap = ParallelMap(lambda x: note("replaced", x) or os.getpid(), range(CALLS), **BATCHED)
        pids = pmap.compute(calls_per_process=77, write_worker_results=False, verbose=False)
        self.assertEqual(max(collections.Counter(pids).values()), 77)
        self.assertEqual(noted("replaced"), dict.fromkeys(range(CALLS), 1))

    def test_the_file_of_each_call_is_its_own(self):
        paths = [pathlib.Path(f"data-{x}.txt") for x in range(CALLS)]
        for path in paths:
            path.write_text("1")
        pmap = ParallelMap(lambda path: path.read_text(), paths, output_dir="read", verbose=False)
        pmap.compute(**BATCHED)
        paths[222].write_text("22")
        self.assertEqual([one["calls"] for one in pmap.plan()["outdated"]], [[222]])
