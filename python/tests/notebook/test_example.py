"""The example notebook, as its reader runs it. Cell tags say where to interrupt and restart."""

from ast import literal_eval
from pathlib import Path

import nbformat
from kernel import KernelTest, jobs

PATH = Path(__file__).parents[3] / "examples/notebook/parameter-study.ipynb"
CELLS = [one for one in nbformat.read(PATH, 4).cells if one.cell_type == "code"]
SETUP = [one for one in CELLS if "setup" in one.metadata.get("tags", [])]

FIRST = {(penalty, n) for penalty in (1, 10, 100, 1000) for n in (200, 500, 2000)}
ADDED = {(30, n) for n in (200, 500, 2000)}

PLAIN_LOOP = """
expected = {(p, n): fit(X, y, p, n) for p, n in frame.itertuples(index=False)}
print({key: {k: v.tolist() for k, v in one.items()} for key, one in expected.items()})
"""
#: For each finished call: when its file was written, its value, and its loss in the table.
STORED = """
import acme_js, pathlib
_run, _stored = acme_js.open_run("fits"), {}
for _at, _row in enumerate(_run.table().to_dict("records")):
    if _row["status"] == "done":
        [_file] = pathlib.Path("fits").glob(f"*payload/fit_{_row.get('task_id', _at)}.*")
        _value = {name: one.tolist() for name, one in _run.results[_at].items()}
        _stored[_row["penalty"], _row["n_train"]] = _file.stat().st_mtime_ns, _value, _row["loss"]
print(_stored)
"""


class OnSlurm(KernelTest):
    uses_slurm = True
    first_cell = "pass"

    def test_interrupted_resumed_extended_edited_detached_and_read(self):
        cells, stored = {}, {}
        for cell in CELLS:
            cells[cell.id] = self.follow(cell)
            if cell.id in ("compute", "resume", "extend", "edit", "wait"):
                stored[cell.id] = literal_eval(self.cell(STORED).printed)
            if cell.id == "detach":
                self.assertTrue(jobs())
            if cell.id == "edit":
                expected = literal_eval(self.cell(PLAIN_LOOP).printed)

        def computed(step, before):
            return {key for key, one in stored[step].items() if one != stored[before].get(key)}

        kept = set(stored["compute"])
        self.assertTrue(2 <= len(kept) < 12, kept)
        self.assertEqual(computed("resume", "compute"), FIRST - kept)
        self.assertEqual(computed("extend", "resume"), ADDED)
        self.assertEqual(stored["edit"], stored["extend"])
        self.assertEqual(computed("wait", "edit"), FIRST | ADDED)
        self.assertEqual(set(stored["extend"]), FIRST | ADDED)
        for step, calls in stored.items():
            names = ["loss", "weights", *["spread"] * (step == "wait")]
            for key, (_, value, loss) in calls.items():
                self.assertEqual(value, {name: expected[key][name] for name in names})
                self.assertEqual(loss, value["loss"])
        self.assertRegex(cells["edit"].printed, r"\bfit\b[^$]*update=True")
        self.assertIn("15/15 done", cells["wait"].shown)
        best = min(expected.values(), key=lambda one: one["loss"])
        self.assertEqual(self.value("run.results[best]['weights'].tolist()"), best["weights"])
        self.assertEqual(len(list(self.folder.glob("fits/**/*.bin"))), 2, "X and y, once each")

    def follow(self, cell):
        tags = cell.metadata.get("tags", [])
        if "restart" in tags or "restart-and-set-up" in tags:
            self.restart()
        for earlier in SETUP if "restart-and-set-up" in tags else []:
            self.cell(earlier.source)
        if "interrupt" not in tags:
            return self.cell(cell.source)
        running = self.start(cell.source).showing(r"\b[2-9]/12 done")
        self.assertTrue(jobs())
        return self.interrupt(running)


class OnLaptop(KernelTest):
    first_cell = "pass"

    def test_from_top_to_bottom(self):
        for cell in CELLS:
            self.assertEqual(cell.outputs, [])
            self.cell(cell.source)
        self.assertEqual(self.value("table['status'].tolist()"), ["done"] * 15)
        same = "fit(X, y, *frame.iloc[best].astype(int))['spread'] == table['spread'][best]"
        self.assertTrue(self.value(f"bool({same})"))
