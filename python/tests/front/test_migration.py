"""Runs of earlier releases keep their results, and their stored functions still run.

Each release wrote the project in its archive, with Python 3.11.
"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SHOW = """
results = list(open_run("out").results)
assert all(isinstance(one, Fit) for one in results)
print(*(one.loss for one in results))
"""


class InProject(unittest.TestCase):
    archive = last_lines = ""

    def setUp(self):
        archive = pathlib.Path(__file__).with_name(self.archive)
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        subprocess.run(["tar", "xf", archive, "--no-same-owner"], cwd=self.folder, check=True)

    def check(self, lines, results, calls, message="."):
        """Runs the project's script with further lines."""
        log = self.folder / "calls.log"
        log.write_text("")
        script = (self.folder / "study.py").read_text() + lines + self.last_lines
        command = [sys.executable, "-c", script]
        ended = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(ended.stdout.strip(), results, ended.stderr)
        self.assertEqual(sorted(log.read_text().split()), calls.split(), ended.stderr)
        self.assertRegex(ended.stderr, message or "^")


class Release03(InProject):
    """It computed ``study(1, 2, 3)``, and then ``study(1, 2, 4, update=True)``, whose last call
    failed. There is no dataclass or enum, whose fingerprints in that release differ between patch
    releases of Python.
    """

    archive, last_lines = "project-0.3.0.tar.xz", SHOW

    def test_the_stored_function_runs(self):
        resume = "import sys; open_run('out').resume(python=sys.executable, local=True)"
        self.check(resume, "12.0 22.0 42.0", "4")

    def test_results_stay_and_removed_inputs_return(self):
        self.check("OFFSET['value'] = 2; study(1, 2, 4)", "", "", r"\(OFFSET changed\)")
        setting = "np.seterr(all='raise')\n"
        self.check(
            setting + "study(1, 2, 4)", "12.0 22.0 42.0", "4", "0.3.0 began this run without"
        )
        self.check(setting + "study(3, 4, 1, update=True)", "32.0 42.0 12.0", "")
        self.check("OFFSET['value'] = 2; study(2, 3, update=True)", "23.0 33.0", "2 3")
        self.check(setting + "OFFSET['value'] = 2; study(2, 3)", "", "", "divide of numpy changed")


class Release04(InProject):
    """With ``mpmath.mp.dps = 30``, which it did not send, it computed ``size`` of the chains 2, 3
    and 4, ``third`` of 1, 2 and 4, ``level`` of 1 and 2, and ``gain`` of ``signal_of(1)``. The
    calls for 4 failed. The caches of the graphs were filled.
    """

    archive = "project-0.4.0.tar.xz"

    def test_the_stored_function_runs(self):
        resume = "import sys; run = open_run('size'); run.resume(python=sys.executable, local=True)"
        self.check(resume + "; print(*run.results)", "14 19 24", "4")

    def test_results_stay_although_their_fingerprints_had_caches(self):
        sizes = "study(size, *map(chain, {}), update={})"
        self.check("WEIGHTS[0] = 2; " + sizes.format((2, 3, 4), False), "", "", r"\(WEIGHTS")
        self.check(sizes.format((2, 4), True), "14 24", "4")
        self.check("GRAPH.in_degree; " + sizes.format((2, 3, 4), True), "14 19 24", "")

    def test_a_run_goes_on_without_new_settings_and_says_so(self):
        precise, message = "mpmath.mp.dps = 30\n", "0.4.0 began this run without .*mp.prec"
        self.check(precise + "study(third, 1, 2, 4)", "17 17 16", "4", message)
        self.check(precise + "study(third, 1, 2, 4)", "17 17 16", "", message)
        edited = precise + "def log(number): pass\n"
        self.check(edited + "study(third, 1, 2, update=True)", "32 32", "", r"\A(?!.*0\.4\.0)")
        self.check(edited + "study(third, 1, 2, 4, update=True)", "32 32 31", "")

    def test_state_that_was_ignored_is_named_as_the_reason(self):
        reason = "acme 0.4.0 ignored part of the state of the Signal in "
        self.check("study(level, 1, 2)", "", "", reason + "SIGNAL")
        self.check("SIGNAL.gain = 5; study(level, 1, 2, update=True)", "5 10", "1 2", reason)
        self.check("study(level, 1, 2)", "", "", r"\(SIGNAL changed\)")
        self.check("study(gain, signal_of(1))", "", "", reason + "signal")
        self.check("study(gain, signal_of(7), update=True)", "7", "7", reason)
