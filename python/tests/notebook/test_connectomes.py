"""The nilearn example as its reader runs it, compared with a plain loop."""

import re
import shutil
import unittest
from pathlib import Path

import nbformat
from kernel import KernelTest, jobs, until

ROOT = Path(__file__).parents[3]
EXAMPLE = ROOT / "examples/nilearn"
NOTEBOOK = nbformat.read(EXAMPLE / "connectomes.ipynb", 4)
CELLS = {one.id: one for one in NOTEBOOK.cells if one.cell_type == "code"}


class Guide(unittest.TestCase):
    def test_shows_only_code_of_the_notebook(self):
        guide = (ROOT / "docs/guide/connectomes.md").read_text()
        blocks = re.findall(r"^```python.*\n((?s:.*?))\n```$", guide, re.MULTILINE)
        self.assertTrue(blocks)
        for block in blocks:
            self.assertIn(block, [one.source for one in CELLS.values()])


class OnLaptop(KernelTest):
    first_cell = "pass"

    def test_equals_the_loop_and_recomputes_only_the_corrected_subject(self):
        shutil.copy(EXAMPLE / "simulated_study.py", self.folder)
        self.cells_left = list(CELLS)

        self.run_through("check")
        self.assertEqual(self.value("matrices.tolist()"), self.loop("correlation"))
        self.assertEqual(self.value("list(similarity.index[similarity < 0.8])"), ["sub-05"])
        before = self.result_times()
        self.assertEqual(len(before), 12)

        self.assertRegex(self.run_through("correct").printed, r"^11 kept.*sub-05_bold\.nii\.gz")
        self.run_through("update")
        changed = [name for name, time in self.result_times().items() if time != before[name]]
        self.assertEqual(changed, ["connectome_4.h5"])
        self.assertEqual(self.value("matrices.tolist()"), self.loop("correlation"))

        self.assertIn("image", self.run_through("plot").outputs)
        self.assertEqual(self.value("list(summary.index[summary['p'] < 0.01])"), ["default"])

        expected = self.loop("partial correlation")
        self.run_through("detach")
        self.restart()
        self.run_through("wait")
        self.assertEqual(self.value("[one.tolist() for one in run.results]"), expected)
        self.assertEqual(self.cells_left, [])

    def run_through(self, last):
        """Runs the next cells up to ``last``, none of which may warn, and returns that one."""
        while True:
            name = self.cells_left.pop(0)
            cell = self.start(CELLS[name].source)
            if self.uses_slurm and name in ("compute", "update", "detach"):
                until(jobs)
            self.assertNotRegex(cell.end().text, "(?i)warning")
            if name == last:
                return cell

    def loop(self, kind):
        return self.value(f"[connectome(subject, {kind!r}).tolist() for subject in subjects]")

    def result_times(self):
        files = self.folder.glob("connectomes/*payload/connectome_*")
        return {file.name: file.stat().st_mtime_ns for file in files}


class OnSlurm(OnLaptop):
    uses_slurm = True
