"""A second stage waits for a first that is in progress, and runs say when they are outdated."""

import json
import os
import shutil
import subprocess
import sys
import threading
import time
import unittest
import warnings
from contextlib import redirect_stderr
from io import StringIO
from pathlib import Path
from unittest import mock

from test_stages import InFolder

from acme_js import AcmeError, Executor, ParallelMap, open_run

STUDY = """
import time
from pathlib import Path

def clean(subject, gain):
    while Path("hold.log").exists():
        time.sleep(0.05)
    value = int(Path(f"raw/{subject}").read_text())
    Path(f"clean/{subject}").write_text(str(gain * value))
"""
SUBJECTS = ["s1", "s2"]
OPTIONS = {"n_workers": 1, "progress": False, "local": True, "ignore": "*.log"}


class Study(InFolder):
    def setUp(self):
        super().setUp()
        self.enter(mock.patch.dict(os.environ, ACME_HOME=os.path.abspath(".home")))
        Path("project").mkdir()
        os.chdir("project")
        for folder in "raw", "clean", "measured":
            Path(folder).mkdir()
        for value, subject in enumerate(SUBJECTS, 1):
            Path(f"raw/{subject}").write_text(str(value))
        Path("study.py").write_text(STUDY)
        self.enter(mock.patch.object(sys, "path", [os.getcwd(), *sys.path]))
        self.addCleanup(sys.modules.pop, "study", None)
        self.addCleanup(Path("hold.log").absolute().unlink, missing_ok=True)

    def enter(self, patch):
        patch.start()
        self.addCleanup(patch.stop)

    def one(self, gain=1, folder="runs/one"):
        import study

        return ParallelMap(study.clean, SUBJECTS, gain, output_dir=folder, **OPTIONS)

    def two(self, offset=0, **options):
        def measure(subject):
            value = int(Path(f"clean/{subject}").read_text()) + offset
            Path(f"measured/{subject}").write_text(str(value))
            return value

        return ParallelMap(measure, SUBJECTS, output_dir="runs/two", **OPTIONS, **options)

    def three(self, **options):
        def negate(at):
            return -open_run("runs/two").results[at]

        return ParallelMap(negate, [0, 1], output_dir="runs/three", **OPTIONS, **options)

    def held(self, gain, **options):
        """Detaches the first stage, whose calls last until ``release``."""
        Path("hold.log").touch()
        return self.one(gain, **options).detach(update=True)

    def release(self):
        Path("hold.log").unlink(missing_ok=True)

    def counts(self, folder):
        run = open_run(folder).describe()
        return run["outdated"], run["doubtful"]

    def end_of(self, run):
        with redirect_stderr(StringIO()):
            return run.wait().describe()["detached"]


class Quick(Study):
    def test_a_change_is_shown_and_then_awaited(self):
        self.one().compute()
        self.two().compute()
        Path("study.py").write_text(STUDY + "# A comment.\n")
        self.assertEqual([self.counts("runs/one"), self.counts("runs/two")], [(0, 0), (0, 0)])
        Path("raw/s2").write_text("7")
        self.assertEqual(
            open_run("runs/two").describe()["changes"],
            [
                "1 result is outdated: the earlier stage runs/one is outdated "
                "(raw/s2 changed): call 1"
            ],
        )
        self.assertIn("1 outdated", repr(open_run("runs/one")))
        with redirect_stderr(StringIO()) as printed:
            self.two().compute()
        self.assertIn("runs/one is outdated", printed.getvalue())
        self.held(1)
        second = self.two().detach(update=True)
        self.assertEqual(second.describe()["detached"]["waitingFor"]["reason"], "stage")
        self.release()
        self.assertEqual(self.end_of(second)["state"], "done")
        self.assertEqual(list(second.results), [1, 7])


class Views(Study):
    def test_three_stages_in_a_copy_without_a_list_of_runs(self):
        for stage in self.one(), self.two(), self.three():
            stage.compute()
        shutil.copytree(".", "../copy")
        os.chdir("../copy")
        os.environ["ACME_HOME"] = os.path.abspath("../other-home")
        self.assertEqual(self.counts("runs/three"), (0, 0))
        Path("raw/s2").write_text("5")
        before = {path: path.stat().st_mtime_ns for path in Path("runs").rglob("*")}
        self.assertEqual(self.counts("runs/three"), (1, 0))
        self.assertEqual({one: one.stat().st_mtime_ns for one in Path("runs").rglob("*")}, before)
        self.assertEqual(self.counts("../project/runs/three"), (0, 0))

    def test_a_first_stage_elsewhere_and_an_edited_module(self):
        self.one(folder="../far/away/from/here").compute()
        self.two().compute()
        Path("study.py").write_text(STUDY.replace("gain * value", "gain + value") + "1 / 0\n")
        self.assertEqual(self.counts("runs/two"), (2, 0))
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            self.assertEqual(len(open_run("runs/two").table()), 2)
        self.assertRegex(str(caught[0].message), "2 results are outdated.*study.py")

    def test_a_lost_output_is_a_doubt_and_an_undone_edit_no_change(self):
        self.one().compute()
        Path("raw/s1").write_text("5")
        Path("clean/s2").unlink()
        self.assertEqual(self.counts("runs/one"), (1, 1))
        Path("raw/s1").write_text("1")
        self.assertEqual(self.counts("runs/one"), (0, 1))

    def test_the_variables_of_whoever_looks_do_not_count(self):
        def read(_):
            return os.environ["GAIN"], len(sys.argv[1:]), time.localtime(0).tm_hour

        with mock.patch.dict(os.environ, GAIN="2", DATA=os.path.abspath("raw")):
            ParallelMap(read, [0], output_dir="out", **OPTIONS).compute()
        look = "import acme_js, json; print(json.dumps(acme_js.open_run('out').describe()))"
        variables = {**os.environ, "TZ": "Asia/Tokyo", "GAIN": "3", "R_LIBS": "/"}
        printed = subprocess.check_output([sys.executable, "-c", look, "word"], env=variables)
        self.assertEqual((json.loads(printed)["outdated"], json.loads(printed)["changes"]), (0, []))

    def test_only_the_entries_of_a_config_that_calls_use_count(self):
        Path("config.json").write_text('{"gain": 2, "dpi": 100}')
        Path("study.py").write_text(
            'import json\nwith open("config.json") as file:\n    CFG = json.load(file)\n'
            + STUDY.replace("gain * value", "CFG['gain'] * value")
        )
        self.one().compute()
        self.two().compute()
        Path("config.json").write_text('{"gain": 2,\n "dpi": 300, "colour": "red"}')
        self.assertEqual([self.counts("runs/one"), self.counts("runs/two")], [(0, 0), (0, 0)])
        Path("config.json").write_text('{"gain": 3, "dpi": 300}')
        self.assertEqual([self.counts("runs/one"), self.counts("runs/two")], [(2, 0), (2, 0)])
        Path("hold.log").touch()
        sys.modules.pop("study")
        self.one().detach(update=True)
        second = self.two().detach(update=True)
        self.release()
        self.assertEqual((self.end_of(second)["state"], list(second.results)), ("done", [3, 6]))

    def test_the_run_of_an_executor(self):
        import study

        with Executor(1, output_dir="runs/one", local=True, progress=False) as pool:
            list(pool.map(study.clean, SUBJECTS, [1, 1]))
        self.assertEqual(self.counts("runs/one"), (0, 0))
        Path("raw/s2").write_text("5")
        self.assertEqual(self.counts("runs/one"), (1, 0))

    def test_a_first_run_warns_after_its_calls(self):
        self.one().compute()
        Path("raw/s1").write_text("5")
        with redirect_stderr(StringIO()) as printed:
            self.two().compute()
        self.assertEqual(printed.getvalue().count("runs/one is outdated"), 1)
        self.assertEqual(list(open_run("runs/two").results), [1, 2])


class Waits(Study):
    def test_a_chain_of_first_runs_and_then_of_updates(self):
        first = self.held(2)
        second = self.two(needs="clean/{subject}").detach(after=first)
        third = self.three().detach(after="runs/two")
        self.release()
        self.assertEqual(self.end_of(third)["state"], "done")
        self.assertEqual(list(third.results), [-2, -4])
        self.held(3)
        second = self.two(offset=10).detach(update=True)
        threading.Timer(2, self.release).start()
        self.three().compute(update=True)
        self.assertEqual((list(second.results), list(third.results)), ([13, 16], [-13, -16]))

    def test_a_stage_that_does_not_finish_ends_the_map(self):
        for stage in self.one(), self.two(), self.three():
            stage.compute()
        first = self.held(2)
        second, third = self.two().detach(update=True), self.three().detach(update=True)
        first.cancel()
        self.assertRegex(self.end_of(second)["cause"], "stage .*one was cancelled")
        self.assertRegex(self.end_of(third)["cause"], "stage .*two has died")
        self.assertEqual(self.counts("runs/two"), (0, 2))
        Path("raw/s2").write_text("no number")
        self.held(2)
        threading.Timer(2, self.release).start()
        for options in {}, {"after": first}:
            with self.assertRaisesRegex(AcmeError, "stage .*one has failed calls"):
                self.two().compute(update=True, **options)

    def test_without_update_the_changes_stop_the_map_after_the_wait(self):
        self.one().compute()
        self.two().compute()
        self.held(2)
        with self.assertRaises(AcmeError) as refusal:
            self.two(offset=1).detach()
        self.assertEqual(refusal.exception.code, "CODE_CHANGED")
        second = self.two().detach()
        self.release()
        self.assertRegex(self.end_of(second)["cause"], "clean/s1 changed")
        self.assertEqual(self.counts("runs/two"), (2, 0))

    def test_cycles_unrelated_runs_and_cancelling(self):
        other = ParallelMap(lambda one: Path(f"raw/{one}").read_text(), SUBJECTS, **OPTIONS)
        other.compute(output_dir="runs/other")
        first = self.held(2)
        other.compute(output_dir="runs/other", redo=[0])
        second = self.two().detach(after=first)
        with self.assertRaisesRegex(AcmeError, "is this run or waits for it"):
            other.compute(output_dir="runs/other", after="runs/other")
        with self.assertRaisesRegex(AcmeError, "holds a detached run"):
            self.one(2).detach(after=second)
        with self.assertRaisesRegex(AcmeError, "holds no run to wait for"):
            other.compute(write_worker_results=False, after="runs/typo")
        self.assertEqual(self.end_of(second.cancel())["state"], "cancelled")
        self.release()
        self.assertEqual(self.end_of(first)["state"], "done")
        self.assertEqual(os.listdir("measured"), [])

    def test_runs_that_only_this_program_can_end(self):
        import study

        with Executor(1, output_dir="runs/one", local=True, progress=False) as pool:
            list(pool.map(study.clean, SUBJECTS, [1, 1]))
            self.two().compute()
            self.two().compute()
            with self.assertRaisesRegex(AcmeError, "still open in this program"):
                self.two().compute(after="runs/one")

        def outer(subject):
            Path(f"measured/own-{subject}").write_text(subject)
            inner = ParallelMap(
                lambda one: Path(f"measured/own-{one}").read_text(), [subject], **OPTIONS
            )
            for _ in range(2):
                inner.compute(output_dir="runs/inner")
            return inner.compute(output_dir="runs/inner", after="runs/outer")

        with self.assertRaisesRegex(AcmeError, "one of its own calls"):
            ParallelMap(outer, ["s1"], output_dir="runs/outer", **OPTIONS).compute()

    def test_the_command_after_a_run_may_start_the_next_stage(self):
        self.one().compute()
        Path("next.py").write_text(
            "from acme_js import ParallelMap\n"
            "read = lambda one: open(f'clean/{one}').read()\n"
            "ParallelMap(read, ['s2'], output_dir='next', local=True).compute(update=True)\n"
        )
        subprocess.run([sys.executable, "next.py"], check=True, capture_output=True)
        self.end_of(self.one(3).detach(update=True, then=f"{sys.executable} next.py"))
        self.assertEqual(list(open_run("next").results), ["6"])


if __name__ == "__main__":
    unittest.main()
