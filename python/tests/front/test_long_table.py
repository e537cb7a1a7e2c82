"""The long tables of ``table(frame)`` and ``--frame`` equal ``pd.concat`` over a plain loop."""

import contextlib
import dataclasses
import importlib.util
import io
import os
import subprocess
import sys
import tempfile
import unittest
import warnings

import cloudpickle
import numpy as np
import pandas as pd

import acme_js
from acme_js import ParallelMap
from acme_js._node import acme_command

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def typed(seed):
    times = pd.to_datetime(["2024-03-31 00:30:00.000000250", None, "1960-07-01 12:00:00.0"])
    columns = {
        "whole": [1.0, 2.0, seed],
        "float": [0.1, np.nan, -np.inf],
        "small": np.array([1, 2, 255], "u1"),
        "big": [2**62 + seed, 0, -1],
        "flag": [True, False, True],
        "text": ['ä, "b"', None, "line\nbreak"],
        "count": pd.array([seed, None, -5], "Int64"),
        "dose": pd.Categorical(["low", None, "high"], ["low", "high"], ordered=True),
        "day": times,
        "local": times.tz_localize("Europe/Berlin"),
        "wait": pd.to_timedelta([1.5, None, -60], unit="s"),
    }
    index = pd.MultiIndex.from_arrays([["a", "a", "b"], [1, 2, 1]], names=["site", "visit"])
    return pd.DataFrame(columns).set_index(index)


@dataclasses.dataclass
class Fit:
    table: pd.DataFrame


def loop(frames):
    return pd.concat(frames, names=["x"]).reset_index()


class LongTable(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.addClassCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        cls.addClassCleanup(acme_js.local_cluster_setup(1).close)

    def compute(self, values, **options):
        """The call with a value that is an exception fails."""

        def function(x):
            if isinstance(values[x], Exception):
                raise values[x]
            return values[x]

        self.pmap = ParallelMap(function, range(len(values)), progress=False, **options)
        with contextlib.redirect_stderr(io.StringIO()):
            self.pmap.compute(on_error="continue")

    def shell(self, *words):
        command = [*acme_command(), "results", self.pmap.run.folder, "--table", *words]
        return subprocess.run(command, capture_output=True, text=True)

    def assert_both(self, field, wanted, warning=None):
        """Compares the table with ``wanted``, which lacks our own columns, and the CSV with it."""
        with warnings.catch_warnings(record=True) as shown:
            warnings.simplefilter("always")
            table = self.pmap.table(field)
        pd.testing.assert_frame_equal(table.iloc[:, 1:-1], wanted, check_column_type=False)
        printed = self.shell("--frame", field)
        self.assertEqual([str(one.message) for one in shown], [warning] if warning else [])
        self.assertEqual(printed.stderr, f"acme: WARNING: {warning}\n" if warning else "")
        found = pd.read_csv(io.StringIO(printed.stdout))
        for name, column in table.items():
            if column.dtype.kind == "m":
                table[name] = column.dt.total_seconds()
            elif column.dtype.kind == "M":
                table[name] = [None if pd.isna(one) else one.isoformat() for one in column]
        pd.testing.assert_frame_equal(found, pd.read_csv(io.StringIO(table.to_csv(index=False))))

    def test_types_and_calls_without_rows(self):
        values = [pd.DataFrame(), typed(1), ValueError("no"), typed(3)[:0], None, typed(5)]
        for pack in (False, True):
            self.compute(values, pack=pack)
            reasons = "1 failed or did not finish, 1 returned no such frame"
            wanted = loop({1: typed(1), 5: typed(5)})
            self.assert_both("result_0", wanted, f"the table lacks 2 of 6 calls: {reasons}")
        self.assertIn("--frame result_0", self.shell().stderr)

    def test_fields_of_all_kinds(self):
        def result(x):
            frame = pd.DataFrame({"a": [x, 2, 3], **({"b": list("uvw")} if x else {})})
            return {
                "fit": Fit(frame.set_index("a")),
                "folds": [frame, frame[1:] if x else frame],
                "counts": frame["a"].value_counts(),
                "row": pd.Series({"u": 1.5, "v": x}, name=f"row {x}"),
                "records": [{"k": x, "t": "a"}, {"k": 7, "u": 0.5}],
                "levels": frame.groupby("a")[["a"]].agg(["min", "max"]),
                "none": frame[:0][["a"]],
            }

        self.compute([result(0), result(1)])

        def of(choose):
            return loop({x: choose(result(x)) for x in (0, 1)})

        self.assert_both("fit.table", of(lambda one: one["fit"].table))
        self.assert_both("folds.0", of(lambda one: one["folds"][0]).drop(columns="level_1"))
        self.assert_both("folds.1", of(lambda one: one["folds"][1].rename_axis("index")))
        self.assert_both("counts", of(lambda one: one["counts"]))
        self.assert_both("row", of(lambda one: one["row"].rename("values").rename_axis("index")))
        records = of(lambda one: pd.DataFrame(one["records"])).drop(columns="level_1")
        self.assert_both("records", records)
        flat = ["a.min", "a.max"]
        self.assert_both("levels", of(lambda one: one["levels"].set_axis(flat, axis=1)))
        self.assert_both("none", of(lambda one: one["none"]).drop(columns="level_1"))
        with self.assertRaisesRegex(ValueError, r'as "fits": choose from .*fit\.table'):
            self.pmap.table("fits")
        self.assertRegex(self.shell("--frame", "fits").stderr, r'"fits": choose from fit\.table')

    def test_names_that_clash(self):
        labels = ["x", "call", "status", "index", "a", "a", 0]
        self.compute([pd.DataFrame([range(7)], ["r"], labels)] * 2)
        names = ["input_x", "acme_index", "x", "call", "status", "index", "a", "a_2", 0]
        wanted = pd.DataFrame([[x, "r", *range(7)] for x in (0, 1)], columns=names)
        self.assert_both("result_0", wanted)
        self.assertEqual(self.pmap.table("result_0")["acme_call"].tolist(), [0, 1])
        best = self.shell("--frame", "result_0", "--sort=-input_x", "--head", "1").stdout
        self.assertEqual(best.splitlines()[1:], ["1,1,r,0,1,2,3,4,5,6,1"])

    def test_the_position_is_the_same_everywhere_after_an_update(self):
        for inputs in ([1, 2], [3, 2, 1]):
            self.pmap = ParallelMap(lambda x: [{"y": x}], inputs, output_dir="moved")
            self.pmap.compute(update=True, progress=False)
        printed = pd.read_csv(io.StringIO(self.shell("--frame", "result_0").stdout))
        for table in (self.pmap.table("result_0"), printed):
            self.assertEqual(table[["position", "y"]].to_numpy().tolist(), [[0, 3], [1, 2], [2, 1]])

    def test_objects_are_named_in_the_shell(self):
        self.compute([pd.Series([{1j}], name="model")])
        self.assertEqual(self.pmap.table("result_0")["model"][0], {1j})
        printed = self.shell("--frame", "result_0")
        self.assertIn("objects in the column model", printed.stderr)
        self.assertEqual(printed.stdout, "call,x,model,position\n0,0,,0\n")

    @unittest.skipUnless(importlib.util.find_spec("polars"), "needs Polars")
    def test_polars(self):
        import polars as pl

        columns = {"n": [1, 2], "share": [0.5, None]}
        self.compute([pl.DataFrame(columns)] * 2)
        wanted = loop({x: pd.DataFrame(columns) for x in (0, 1)}).drop(columns="level_1")
        self.assert_both("result_0", wanted)
