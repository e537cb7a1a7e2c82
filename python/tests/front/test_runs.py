"""Scripts that are run again, edited and moved, and runs that pass between Python and the shell."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import numpy as np

from acme_js import AcmeError, ParallelMap, open_run
from acme_js._node import acme_command

SCRIPT = """
import dataclasses, os, sys
import numpy as np
from acme_js import ParallelMap
import lab

@dataclasses.dataclass
class Fit:
    loss: float

def fit(subject, model, X):
    if os.path.exists(f"../fails-{subject}"):
        raise OSError("not now")
    assert isinstance(model, Fit)
    with open(f"data/{subject}.txt") as file:
        return Fit(lab.scale(float(file.read())) + X[-1, -1])

pmap = ParallelMap(fit, ["a", "b"], Fit(0), np.ones((400, 400)), output_dir="out", local=True)
pmap.compute(update="update" in sys.argv, n_workers=1)
assert all(type(one) is Fit for one in pmap.results)
print([float(one.loss) for one in pmap.results])
"""


def acme(*words):
    return subprocess.run([*acme_command(), *words], capture_output=True, text=True)


def script(*words):
    return subprocess.run([sys.executable, "code/run.py", *words], capture_output=True, text=True)


def write(path, text):
    pathlib.Path(path).parent.mkdir(exist_ok=True)
    pathlib.Path(path).write_text(text)


class Runs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        self.top = pathlib.Path(folder.name)
        (self.top / "project").mkdir()
        os.chdir(self.top / "project")
        write("code/run.py", SCRIPT)
        write("code/lab.py", "def scale(x):\n    return 10 * x\n")
        write("data/a.txt", "1")
        write("data/b.txt", "2")

    def assert_prints(self, ended, output, message=""):
        self.assertEqual(ended.stdout.strip(), output, ended.stderr)
        self.assertRegex(ended.stderr, message or ".")

    def test_edits_of_comments_data_and_modules(self):
        self.assert_prints(script(), "[11.0, 21.0]")
        write("code/run.py", "# A comment.\n" + SCRIPT)
        self.assert_prints(script(), "[11.0, 21.0]", "all 2 results already exist")
        write("data/b.txt", "30")
        self.assert_prints(script(), "", r"data/b.txt changed: call 1 .*update=True")
        self.assert_prints(script("update"), "[11.0, 301.0]", "1 kept, 0 new, 1 outdated")
        write("code/lab.py", "def scale(x):\n    return 100 * x\n")
        self.assert_prints(script(), "", r"code/lab.py changed.*update=True")
        self.assert_prints(script("update"), "[101.0, 3001.0]")
        write("code/run.py", SCRIPT.replace("np.ones", "np.zeros"))
        self.assert_prints(script(), "", "X changed")
        objects = pathlib.Path("out/.acme/.objects-fit")
        self.assertEqual(len(os.listdir(objects)), 4)
        self.assertEqual(acme("results", "out", "--tidy").returncode, 0)
        self.assertEqual(sorted(one.suffix for one in objects.iterdir()), [".bin", ".zip"])

    def test_a_stop_is_answered_in_a_terminal(self):
        script()
        write("code/lab.py", "def scale(x):\n    return 100 * x\n")
        self.assert_prints(script(), "", r"(?s)lab.py.* 2 calls took .* redo /.* accept /")
        folder = next(pathlib.Path().glob("*/.acme")).parent
        self.assertEqual(acme("accept", folder).returncode, 0)
        self.assert_prints(script("update"), "[11.0, 21.0]", r"\Aacme: all 2 results .*\n\Z")
        write("data/b.txt", "30")
        self.assert_prints(script(), "", r"call 1 \(subject=b\)")
        self.assertEqual(acme("redo", folder).returncode, 0)
        self.assert_prints(script(), "[11.0, 3001.0]")

    def test_a_map_that_cannot_write_its_pickles_releases_the_run(self):
        pmap = ParallelMap(lambda x: x, [1], output_dir="out", local=True, n_workers=1)
        pmap.compute()
        write = "acme_js._pickling._archive.ArchiveWriter.write"
        with mock.patch(write, side_effect=OSError("disk full")):
            self.assertRaisesRegex(OSError, "disk full", pmap.compute)
        tidied = acme("results", "out", "--tidy")
        self.assertEqual(tidied.returncode, 0, tidied.stderr)

    def test_a_module_keeps_its_values(self):
        write(
            "code/lab.py", "K = 10\nSEEN = {}\ndef scale(x):\n    SEEN[x] = 1\n    return K * x\n"
        )
        changes = "lab.K = 5\nlab.scale(1)\npmap.compute("
        write("code/run.py", SCRIPT.replace("pmap.compute(", changes))
        ended = script()
        self.assert_prints(ended, "[6.0, 11.0]")
        self.assertNotIn("SEEN", ended.stderr)

    def test_the_shell_resumes_a_moved_run_with_the_stored_code(self):
        write("../fails-b", "")
        self.assert_prints(script(), "", "OSError: not now")
        os.remove("../fails-b")
        write("code/lab.py", "def scale(x):\n    return -x\n")
        shutil.move(self.top / "project", self.top / "moved")
        os.chdir(self.top / "moved")
        resumed = acme("resume", "out")
        self.assertEqual(resumed.returncode, 0, resumed.stderr)
        rows = acme("results", "out", "--table").stdout.splitlines()
        self.assertRegex(rows[0], "^call,subject,input_loss,X,result_loss,status")
        self.assertRegex(rows[2], r'^1,b,0,"ndarray \(400, 400\)",21,done')
        self.assertEqual([one.loss for one in open_run("out").results], [11.0, 21.0])

    def test_runs_of_javascript_and_of_the_shell(self):
        write(
            "f.mjs",
            """import { existsSync } from "node:fs";
            export function f(x) {
              if (x === 2 && !existsSync("go")) throw new Error("not now");
              return [{ loss: 0.5, name: "a" }, new Float32Array([1, 2]), null][x];
            }""",
        )
        acme("map", "f.mjs#f", "-i", "0:3", "-o", "out", "--local", "-w", "1")
        write("g.py", "def g(x):\n    return x, [x, 2.5]\n")
        acme("map", "g.py#g", "-i", "7,8", "-o", "out", "--local", "-w", "1", "--pack")
        self.assertRaisesRegex(AcmeError, "holds runs of f, g", open_run, "out")
        number, array = open_run("out", "g").results[-1]
        self.assertEqual((number, array.tolist()), (8, [8, 2.5]))
        run = open_run("out", "f")
        self.assertEqual(run.table()["status"].tolist(), ["done", "done", "failed"])
        write("go", "")
        record, array, nothing = run.resume().results
        self.assertEqual((record, nothing), ({"loss": 0.5, "name": "a"}, None))
        self.assertEqual((array.dtype, array.flags.writeable), (np.float32, True))

    def test_the_pickles_of_another_user_need_trust(self):
        values = "[np.eye(2), (1, 2.5), {'a': 1}, np.matrix([[1]])]"
        write(
            "code/run.py",
            f"import numpy as np, acme_js\nvalues = {values}\n"
            "acme_js.ParallelMap(lambda x: x, values, output_dir='out', local=True).compute()",
        )
        self.assert_prints(script(), "")
        subprocess.run(["chown", "-R", "nobody", "out"], check=True)
        run = open_run("out")
        self.assertEqual((run.results[0].tolist(), run.results[1]), ([[1, 0], [0, 1]], (1, 2.5)))
        self.assertEqual(len(run.table()), 4)
        for refused in (lambda: run.results[2], lambda: run.results[3], run.resume):
            with self.assertRaisesRegex(AcmeError, "trust=True") as raised:
                refused()
            self.assertEqual(raised.exception.code, "OTHER_USERS_RUN")
        self.assertEqual(open_run("out", trust=True).results[2], {"a": 1})
