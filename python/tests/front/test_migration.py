"""A run of version 0.3.0 keeps its results, and its stored function still runs.

That version wrote the project in the archive, with Python 3.11. It computed ``study(1, 2, 3)``, and
then ``study(1, 2, 4, update=True)``, whose last call failed. It has no dataclass or enum, whose
fingerprints in that version differ between patch releases of Python.
"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

ARCHIVE = pathlib.Path(__file__).with_name("project-0.3.0.tar.xz")
SHOW = """
results = list(open_run("out").results)
assert all(isinstance(one, Fit) for one in results)
print(*(one.loss for one in results))
"""


class Migration(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        subprocess.run(["tar", "xf", ARCHIVE, "--no-same-owner"], cwd=self.folder, check=True)

    def check(self, lines, results, calls, message="."):
        """Runs the project's script with further lines."""
        log = self.folder / "calls.log"
        log.write_text("")
        command = [sys.executable, "-c", (self.folder / "study.py").read_text() + lines + SHOW]
        ended = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(ended.stdout.strip(), results, ended.stderr)
        self.assertEqual(sorted(log.read_text().split()), calls.split(), ended.stderr)
        self.assertRegex(ended.stderr, message)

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
