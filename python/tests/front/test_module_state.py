"""What a program has stored in its own modules reaches the calls, and counts as code."""

import json
import os
import re
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from module_state_cases import CASES, FIT, OF_BUSY, USUAL
from portable import TestCase

HEAD = "import importlib, json, pathlib, sys\nN = int(sys.argv[1])\n"
TOOLS = """
from acme_js import ParallelMap
def report(**options):
    pmap = ParallelMap(work, [1, 2], output_dir="out", local=True, n_workers=1, verbose=False)
    kept = pmap.plan(**options)["kept"]
    pmap.compute(update=True, **options)
    print(json.dumps([kept, list(pmap.results), [work(1), work(2)]]))
"""


def edit(old, new):
    return f"p = pathlib.Path('model.py'); p.write_text(p.read_text().replace{old, new})\n"


class Project(TestCase):
    def create(self, files, script, end="report()"):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {**files, "study.py": f"{HEAD}{script}\n{TOOLS}{end}\n"}.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(text)

    def start(self, number=5):
        command = [sys.executable, "study.py", str(number)]
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True)

    def kept(self, number=5):
        """Checks that each map equals the loop, and returns how many results each has kept."""
        ended = self.start(number)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertNotIn("warn", ended.stderr.lower())
        reports = [json.loads(one) for one in re.findall(r"(?m)^\[\d, \[.*", ended.stdout)]
        for _, results, loop in reports:
            self.assertEqual(results, loop)
        return [kept for kept, _, _ in reports]

    def follow(self, name):
        files, script = CASES[name]
        self.create(files, script)
        self.assertEqual(self.kept(), [0])
        self.assertEqual(self.kept(), [2])
        if re.search(r"\bN\b", script):
            self.assertEqual(self.kept(7), [0])


class Quick(Project):
    def test_what_the_function_reaches_is_sent_and_private(self):
        self.create(*CASES["assignment"], "report()\nconfig.RATE = 7\nreport()")
        self.assertEqual(self.kept(), [0, 0])
        [archive] = self.folder.glob("out/**/*.zip")
        self.assertEqual(os.stat(archive).st_mode & 0o077, 0)
        with zipfile.ZipFile(archive) as zipped:
            self.assertNotIn(b"secret", zipped.read("process") + zipped.read("shared"))


class Refusal(Project):
    def test_it_names_a_value_that_was_not_stored_before(self):
        files, _ = CASES["assignment"]
        script = "import config, model\nwork = model.fit\nif N == 7: config.RATE = N"
        self.create(files, script, 'ParallelMap(work, [1], output_dir="out").compute(local=True)')
        self.assertEqual(self.start(5).returncode, 0)
        self.assertRegex(self.start(7).stderr, r"another version of fit .*config\.RATE changed")


class Cases(Project):
    """Has a test for each of ``CASES``."""


for case in CASES:
    setattr(Cases, f"test_{case}", lambda self, case=case: self.follow(case))


class Rules(Project):
    def test_a_file_that_the_import_reads_stays_watched(self):
        self.create(*CASES["beside_what_the_import_makes"])
        self.assertEqual(self.kept(), [0])
        (self.folder / "table.txt").write_text("1 2 30")
        self.assertEqual(self.kept(), [0])

    def test_an_ordinary_map_imports_its_module_only_on_workers(self):
        files = {**OF_BUSY, "busy.py": OF_BUSY["busy.py"] + "open('imports', 'a').write('x')"}
        self.create(files, "import busy\nwork = busy.fit\nwork(3)", "ParallelMap(work, [1]).plan()")
        self.assertEqual(self.start().stderr, "")
        self.assertEqual((self.folder / "imports").read_text(), "x")

    def test_a_connection_of_the_program_needs_an_initializer(self):
        script = "import busy, sqlite3\nwork = busy.fit\n"
        script += "def connect(): busy.db = sqlite3.connect(':memory:')\nconnect()"
        self.create(OF_BUSY, script)
        self.assertRegex(self.start().stderr, "busy.db cannot be sent.*initializer")
        self.create(OF_BUSY, script, "report(initializer=connect)")
        self.assertEqual(self.kept(), [0])

    def test_a_reused_process_forgets_the_last_map(self):
        again = "report(reuse_processes=True)\n"
        end = f"{again}model.setup(N)\n{again}model.setup(0)\n{again}"
        self.create(USUAL, FIT, end)
        self.assertEqual(len(self.kept()), 3)

    def test_calls_run_a_module_as_it_was_before_an_edit(self):
        edits = edit("offset = value", "offset = -value") + edit("offset = 0", "offset = 10")
        edits += edit("TWICE = 2 *", "TWICE = 20 *") + edit("return x", "return -x")
        reload = "work = importlib.reload(model).fit\n"
        self.create(USUAL, FIT, f"{edits}report()\n{reload}report()")
        self.assertEqual(self.kept(), [0, 0])

    def test_an_edit_that_cannot_be_undone_stops_the_map(self):
        decorate = edit("def helper", "@__import__('functools').cache\ndef helper")
        self.create(USUAL, FIT, f"{decorate}report()")
        self.assertRegex(self.start().stderr, "model.helper was edited.*reload")

    def test_a_module_generator_of_the_program_gives_streams(self):
        files = {"lab.py": "import random\nrng = random.Random(0)\nfit = lambda x: rng.random()"}
        end = "pmap = ParallelMap(lab.fit, [1, 2], local=True, n_workers=2, verbose=False)\n"
        end += "pmap.compute()\nprint(*pmap.results)"
        self.create(files, "import lab\nlab.rng.seed(N)", end)
        first, again, other = (self.start(number).stdout.split() for number in (5, 5, 7))
        self.assertEqual(first, again)
        self.assertEqual(len({*first, *other}), 4)

    def test_a_detached_run_and_the_joblib_backend(self):
        end = """
run = ParallelMap(work, [1, 2], output_dir="out", local=True, n_workers=1, verbose=False).detach()
run.wait()
print(json.dumps([0, list(run.results), [work(1), work(2)]]))
import acme_js.joblib, joblib
with joblib.parallel_config("acme", local=True, progress=False):
    values = joblib.Parallel(2)(joblib.delayed(work)(x) for x in (1, 2))
print(json.dumps([0, values, [work(1), work(2)]]))
"""
        self.create(*CASES["assignment"], end)
        self.assertEqual(self.kept(), [0, 0])
