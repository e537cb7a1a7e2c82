"""Studies of two stages, whose second reads the results of the first or writes beside its data."""

import functools
import os
import tempfile
import unittest
from pathlib import Path

from acme_js import AcmeError, ParallelMap, open_run


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)

    def stage(self, function, inputs, folder="second"):
        return ParallelMap(
            function, inputs, output_dir=folder, n_workers=1, progress=False, local=True
        )

    def first(self, values, wrap=int, **options):
        """Computes the run ``first``, whose results are the numbers in the files ``in/<call>``."""
        Path("in").mkdir(exist_ok=True)
        for at, value in enumerate(values):
            Path(f"in/{at}").write_text(value)

        def load(at):
            return wrap(int(Path(f"in/{at}").read_text()))

        self.stage(load, range(len(values)), "first").compute(update=True, **options)

    def assert_outdated(self, pmap, calls, reason=""):
        plan = pmap.plan()
        self.assertEqual([at for one in plan["outdated"] for at in one["calls"]], calls, plan)
        self.assertEqual(plan["doubtful"], [])
        self.assertRegex(" ".join(one["reason"] for one in plan["outdated"]), reason or "^")

    def update(self, pmap):
        pmap.compute(update=True)
        return list(pmap.results)


class ReadResults(InFolder):
    def test_a_call_depends_on_the_value_that_it_has_read(self):
        self.first(["1", "2"])
        second = self.stage(lambda at: open_run("first").results[at] * 10, [0, 1])
        self.assertEqual(self.update(second), [10, 20])
        self.first(["01", "2", "3"])
        self.assert_outdated(second, [])
        self.first(["01", "5", "3"])
        self.assert_outdated(second, [1], "result 1 of the run first changed")
        self.assertEqual(self.update(second), [10, 50])


class OtherReads(InFolder):
    def test_ways_to_read(self):
        ways = {
            "all": (lambda run: sum(run.results), True, 10),
            "last": (lambda run: run.results[-1], True, 3),
            "table": (lambda run: int(run.table()["result_0"].sum()), True, 10),
            "slice": (lambda run: sum(run.wait().results[:2]), False, 7),
        }
        self.first(["1", "2"])
        maps = {
            name: self.stage(lambda _, read=read: read(open_run("first")), ["a"], name)
            for name, (read, _, _) in ways.items()
        }
        for one in maps.values():
            one.compute()
        self.first(["01", "2"])
        for one in maps.values():
            self.assert_outdated(one, [])
        self.first(["01", "2", "3"])
        for name, (_, reads_all, _) in ways.items():
            self.assert_outdated(maps[name], [0] * reads_all)
        self.first(["5", "2", "3"])
        for name, (_, _, value) in ways.items():
            self.assertEqual(self.update(maps[name]), [value])

    def test_objects_in_packs(self):
        def first(*values):
            self.first(values, lambda x: {"loss": x, "tags": {"a"}}, pack=True)

        first("1", "2")
        second = self.stage(lambda at: open_run("first").results[at]["loss"], [0, 1])
        second.compute()
        first("01", "3")
        self.assert_outdated(second, [1])

    def test_a_result_that_a_cache_holds(self):
        @functools.cache
        def load(at):
            return open_run("first").results[at]

        self.first(["1", "2", "3"])
        second = self.stage(lambda at: load(at) - load(0), [0, 1, 2])
        self.assertEqual(self.update(second), [0, 1, 2])
        self.first(["0", "2", "3"])
        self.assertEqual(self.update(second), [0, 2, 3])

    def test_a_run_that_was_missing(self):
        def read(at):
            try:
                return open_run("first").results[at]
            except (AcmeError, IndexError):
                return -1

        second = self.stage(read, [1])
        self.assertEqual(self.update(second), [-1])
        self.first(["1"])
        self.assertEqual(self.update(second), [-1])
        self.first(["1", "2"])
        self.assertEqual(self.update(second), [2])
        os.rename("first", "old")
        self.assertEqual(self.update(second), [-1])

    def test_a_run_that_is_gone_is_a_doubt(self):
        self.first(["1"])
        second = self.stage(lambda at: open_run("first").results[at], [0])
        second.compute()
        os.rename("first", "old")
        self.assertEqual(second.plan()["doubtful"][0]["reason"], "the run first is gone")

    def test_a_container_that_the_call_opens_itself(self):
        def read(_):
            return len(Path(open_run("first").results_container).read_bytes())

        self.first(["1"])
        second = self.stage(read, ["a"])
        second.compute()
        self.first(["1"])
        self.assert_outdated(second, [])
        self.first(["2"])
        self.assert_outdated(second, [0], "load.h5 changed")
