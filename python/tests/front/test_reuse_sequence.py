"""Three kernels take the same random steps, one for each value of reuse_processes."""

import contextlib
import importlib
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from test_reuse import LIBRARY
from test_warm import read, until, with_command

STEPS = 200
SEED = 7
SUBJECTS = ["s1", "s2", "s3", "s4", "s5"]

#: Each function has another kind of state or input. `{k}` is what an edit of its cell changes.
CELLS = {
    "own_file": "return {k} * int(open(f'data/{{x}}.txt').read())",
    "own_file_through_library": "import a_library; return {k}, a_library.load(f'data/{{x}}.txt')",
    "shared_file_through_library": "import a_library; return {k}, a_library.load('data/atlas.txt')",
    "cache_in_module": "import lab; return {k}, lab.K, lab.atlas()",
    "file_of_import": "import tables_of_lab; return {k}, tables_of_lab.TABLE",
    "state_of_module": "import lab; lab.seen.append(x); return {k}, lab.seen.count(x)",
    "setting": "import decimal; return {k}, str(decimal.Decimal(1) / 3)",
    "variable": "return {k} * RATE",
    "environment": "return {k}, os.environ['STUDY']",
    "program": "return {k}, subprocess.check_output(['cat', f'data/{{x}}.txt'], text=True)",
}

CELL = """
def {name}(x):
    with open("calls.log", "a") as log:
        log.write(x + " ")
    while os.path.exists("hold"):
        time.sleep(0.01)
    {body}
"""

MODULE = """
import functools
K, seen = {k}, []
@functools.cache
def atlas():
    return open("data/atlas.txt").read()
"""


class Kernel:
    def __init__(self, reuses):
        self.reuses, self.random = reuses, random.Random(SEED)
        self.last = "variable"
        self.scope = vars(sys.modules["__main__"])
        exec("import os, subprocess, time; RATE = 1", self.scope)
        # A shell's background job ignores interrupts.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        os.environ["STUDY"] = "a"
        os.mkdir("data")
        os.mkdir("site-packages")
        sys.path[:0] = ["", os.path.abspath("site-packages")]
        Path("site-packages/a_library.py").write_text(LIBRARY)
        Path("tables_of_lab.py").write_text("TABLE = open('data/table.txt').read()")
        Path("lab.py").write_text(MODULE.format(k=0))
        for name in [*SUBJECTS, "atlas", "table"]:
            Path(f"data/{name}.txt").write_text("0")
        for name in CELLS:
            self.edit_cell(name)

    def number(self):
        return self.random.randrange(100)

    def edit_cell(self, name=None):
        name = name or self.random.choice(list(CELLS))
        exec(CELL.format(name=name, body=CELLS[name].format(k=self.number())), self.scope)

    def edit_module(self):
        Path("lab.py").write_text(MODULE.format(k=self.number()))

    def edit_data(self):
        name = self.random.choice([*SUBJECTS, "atlas", "atlas", "table"])
        Path(f"data/{name}.txt").write_text(str(self.number()))

    def change_setting(self):
        importlib.import_module("decimal").getcontext().prec = self.random.choice([5, 28])

    def change_variable(self):
        self.scope["RATE"] = self.number()

    def change_environment(self):
        os.environ["STUDY"] = str(self.number())

    def kill_python(self):
        for pid in with_command("acme-python.py\0calls"):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def compute(self, name, inputs, **options):
        from acme_js import ParallelMap

        pmap = ParallelMap(self.scope[name], inputs, local=True, n_workers=1, verbose=False)
        # With one process, it does not depend on timing which files count for which calls.
        pmap.compute(reuse_processes=self.reuses, cpus_per_call=os.cpu_count(), **options)
        return list(pmap.results)

    def interrupt(self):
        def send():
            until(lambda: read("calls.log"))
            os.kill(os.getpid(), signal.SIGINT)

        Path("hold").touch()
        threading.Thread(target=send).start()
        try:
            self.compute(self.random.choice(list(CELLS)), SUBJECTS)
        except KeyboardInterrupt:
            os.remove("hold")

    def map(self):
        # By default only a map of the same function reuses a process.
        name = self.last = self.random.choice([*CELLS, *[self.last] * 2 * len(CELLS)])
        inputs = SUBJECTS[: self.random.choice([4, 5, 5])]
        options = {"output_dir": f"out/{name}", "update": True}
        # A changed environment variable outdates no stored result, so it needs a new run.
        if name == "environment" or self.random.random() < 0.2:
            options = {"write_worker_results": self.random.random() < 0.5}
        values = self.compute(name, inputs, **options)
        return {"name": name, "values": values, "calls": read("calls.log").split()}

    def steps(self):
        changes = [self.edit_cell, self.edit_module, self.edit_data, self.edit_data]
        changes += [self.change_setting, self.change_variable]
        rare = [self.change_environment, self.kill_python, self.interrupt]
        for _ in range(STEPS):
            Path("calls.log").write_text("")
            [step] = self.random.choices([self.map, *changes, *rare], [36, *[2] * 6, *[1] * 3])
            outcome = step() or {}
            processes = with_command("acme-python.py\0calls")
            yield {"step": step.__name__, **outcome, "processes": processes}


def trace(reuses):
    program = (
        "import json, test_reuse_sequence as test\n"
        f"print(json.dumps(list(test.Kernel({reuses}).steps())))"
    )
    with tempfile.TemporaryDirectory() as folder:
        return json.loads(subprocess.check_output([sys.executable, "-c", program], cwd=folder))


class Sequence(unittest.TestCase):
    def test_reuse_gives_the_same_results_and_recomputes_at_least_the_same_calls(self):
        fresh = trace(False)
        self.assertEqual(len({one["step"] for one in fresh}), 9)
        for reuses, new_share in (None, 0.9), (True, 0.5):
            with self.subTest(reuses=reuses):
                self.compare(trace(reuses), fresh, new_share)

    def compare(self, reused, fresh, new_share):
        for at, (ours, theirs) in enumerate(zip(reused, fresh, strict=True)):
            with self.subTest(at=at, name=ours.get("name")):
                self.assertEqual(ours.get("values"), theirs.get("values"))
                self.assertLessEqual({*theirs.get("calls", ())}, {*ours.get("calls", ())})
        maps = [one for one in reused if one.get("calls")]
        processes = {pid for one in maps for pid in one["processes"]}
        counts = [sum(len(one.get("calls", ())) for one in steps) for steps in (reused, fresh)]
        print(f"{len(maps)} maps in {len(processes)} processes; calls: {counts}", file=sys.stderr)
        self.assertLess(len(processes), new_share * len(maps))
