"""Tables, reports and failures show inputs and results as they were."""

import dataclasses
import datetime
import decimal
import enum
import fractions
import functools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import cloudpickle
import numpy as np
import pandas as pd

import acme_js
from acme_js import MapError, ParallelMap, each, shared
from acme_js._arguments import Calls
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._node import acme_command
from acme_js._pickling._labels import describe_arguments
from acme_js._results._table import frame_of

cloudpickle.register_pickle_by_value(sys.modules[__name__])

Colour = enum.Enum("Colour", "RED GREEN")


@dataclasses.dataclass
class Adam:
    rate: float


class Sgd(Adam):
    pass


class Model:
    def __init__(self, depth):
        self.depth = depth


def labels(values):
    """The labels of each column that one argument gives."""
    calls = Calls(lambda x: x, [each(values)], {}, "auto")
    references = {"x": [Fingerprints().of("x", one).digest for one in calls.columns["x"].values]}
    return {one["name"]: one["labels"] for one in describe_arguments(calls, references)}


class Labels(unittest.TestCase):
    def test_constant_inputs_follow_the_results(self):
        rows = [{"call": at, "rate": 2, "x": x, "loss": 0.5} for at, x in enumerate([1, 1.0])]
        frame = frame_of(rows, ["call", "rate", "x", "loss", "status"], ["rate", "x"])
        self.assertEqual(list(frame), ["call", "x", "loss", "rate", "status"])

    def test_they_say_how_objects_differ(self):
        values = [np.mean, functools.partial(round, ndigits=1), Model(1), Model(2), lambda v: -v]
        values += [np.arange(2), np.ones(2), np.ones(3)]
        self.assertEqual(
            labels(values)["x"],
            ["mean", "round(ndigits=1)", "Model(depth=1)", "Model(depth=2)", "lambda v: -v"]
            + ["ndarray [0, 1]", "ndarray [1.0, 1.0]", "ndarray (3,)"],
        )

    def test_an_object_with_a_short_text_is_labelled_by_it(self):
        class Hours(np.ndarray):
            def __str__(self):
                return f"{np.asarray(self)} h"

        class Named(Model):
            def __str__(self):
                return self.depth.replace("ID", hex(id(self)))

        def label(value):
            return labels([value])["x"][0]

        hours = [np.array(one).view(Hours) for one in (1.5, [1, 2], range(13))]
        self.assertEqual(labels(hours)["x"], ["1.5 h", "[1 2] h", "Hours (13,)"])
        self.assertEqual(label(fractions.Fraction(1, 3)), "1/3")
        self.assertEqual(label(Named("deep")), "deep")
        # These texts would differ between processes.
        self.assertEqual(label(Named("tags {'b', 'a'} at 0x7f3a")), "tags {'a', 'b'}")
        for unsuitable in "model ID", "two\nlines", "x" * 81, "":
            self.assertEqual(label(Named(unsuitable)), "Named")

    def test_only_equal_values_share_one(self):
        makers = [
            lambda k: np.full(500, k),
            lambda k: {"weights": [np.full(500, k)]},
            lambda k: Adam(lambda v: v * k),
            lambda k: "x" * 20_000 + str(k),
            lambda k: [0] * 200 + [k],
            lambda k: [Adam, Sgd][k](0.1),
            lambda k: {1: k, "1": 0},
            lambda k: [ValueError, TypeError][k]("the same text"),
        ]
        for make in makers:
            first, second, third = labels([make(0), make(1), make(0)])["x"]
            self.assertNotEqual(first, second)
            self.assertEqual(first, third)

    def test_paths_and_numbers_stay_and_their_types_get_a_column(self):
        self.assertEqual(
            labels(["a", pathlib.Path("a"), 1, "1"]),
            {"x": ["a", "a", 1, "1"], "x_type": ["str", "PosixPath", "int", "str"]},
        )

    def test_an_index_is_shown_unless_it_counts_the_rows(self):
        self.assertEqual(labels(pd.Series([5, 6], [0, 1])), {"x": [5, 6]})
        self.assertEqual(labels(pd.Series({"a": 5})), {"x": [5], "index": ["a"]})
        frame = pd.DataFrame({"x": [5], "run": [2]}).set_index(["x", "run"], drop=False)
        self.assertEqual(labels(frame[["x"]]), {"x": [5], "run": [2]})

    def test_a_column_that_the_function_does_not_take(self):
        with self.assertRaisesRegex(TypeError, r"column 'note'.*each\(frame\[\['x'\]\]\)$") as got:
            labels(pd.DataFrame({"x": [1], "note": ["a"]}))
        self.assertEqual(len(got.exception._render_traceback_()), 1)


class Tables(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.addClassCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        cls.addClassCleanup(acme_js.local_cluster_setup(1).close)

    def assert_columns(self, table, **wanted):
        for name, values in wanted.items():
            self.assertEqual(repr(table[name].tolist()), repr(values), name)

    def test_values_keep_their_types_beside_none_and_failed_calls(self):
        def fit(depth, **others):
            return {"loss": 0 / (depth != 0), "id": 2**60 + 1, "best": depth, "ok": True}

        inputs = {"depth": [None, 2, 0], "share": [1, 1.0, True], "key": [2**70, -1, 2**53 + 1]}
        inputs |= {"fill": [None, np.nan, 1e20]}
        pmap = ParallelMap(fit, **inputs, rate=[0, 0.5, 1])
        self.assertRaises(MapError, pmap.compute)
        table = pmap.table()
        self.assert_columns(table, **inputs, rate=[0.0, 0.5, 1.0], loss=[0.0, 0.0, np.nan])
        self.assert_columns(table, id=[2**60 + 1] * 2 + [pd.NA], best=[pd.NA, 2, pd.NA])
        self.assert_columns(table, ok=[True, True, None])
        self.assertEqual((table["loss"].idxmin(), table["best"].idxmin()), (0, 1))
        pmap.report("report.html")
        self.assertTrue('["1","1.0 (float)","True"]' in pathlib.Path("report.html").read_text())

    def test_a_single_value_is_a_column_or_is_named(self):
        cases = {
            "decimal": (decimal.Decimal("0.1"), 0.1),
            "fraction": (fractions.Fraction(1, 4), 0.25),
            "complex": (np.complex64(1 + 2j), "(1+2j)"),
            "colour": (Colour.RED, "Colour.RED"),
            "stamp": (pd.Timestamp("2020-01-02"), "2020-01-02T00:00:00"),
            "day": (np.datetime64("2020-01-02"), "2020-01-02"),
            "date": (datetime.date(2020, 1, 2), "2020-01-02"),
            "naive": (datetime.datetime(2020, 1, 2, 23, 0, 0, 5), "2020-01-02T23:00:00.000005"),
            "span": (datetime.timedelta(seconds=90), "0:01:30"),
            "nothing": (pd.NA, None),
        }
        result = {name: value for name, (value, _) in cases.items()}
        result |= {"f1": {0: 0.5}, "n": {np.str_("a"): 3}, "model": Model(1), "curve": np.ones(3)}
        pmap = ParallelMap(lambda path: {**result, "path": path / "b"}, [pathlib.Path("a")])
        pmap.compute()
        with self.assertWarnsRegex(UserWarning, "leaves out model:"):
            table = pmap.table()
        self.assert_columns(table, **{name: [cell] for name, (_, cell) in cases.items()})
        self.assert_columns(table, path=["a"], result_path=["a/b"], **{"f1.0": [0.5], "n.a": [3]})

    def test_an_object_among_numbers_leaves_its_cell_empty(self):
        pmap = ParallelMap(lambda x: {"cut": slice(x) if x else 3}, [0, 1])
        pmap.compute()
        with self.assertWarnsRegex(UserWarning, "leaves out cut for some calls:"):
            table = pmap.table()
        self.assertEqual(table["cut"][0], 3)
        self.assertTrue(pd.isna(table["cut"][1]))

    def test_an_index_is_no_part_of_a_call(self):
        def score(age):
            return age / 2, age > 20, 2**60 + 1, 1j if age > 20 else 0

        people = pd.DataFrame({"age": [30, 20]}, pd.Index(["s1", "s2"], name="subject"))
        pmap = ParallelMap(score, each(people), output_dir="people")
        pmap.compute()
        table = pmap.table()
        self.assert_columns(table, subject=["s1", "s2"], result_0=[15.0, 10.0])
        self.assert_columns(table, result_1=[True, False], result_2=[2**60 + 1] * 2)
        # Other inputs would be refused.
        ParallelMap(score, each(people.reset_index(drop=True)), output_dir="people").compute()

    def test_a_failed_call_is_shown_as_python(self):
        def fit(model, data, window, *, gain):
            return 1 / model.depth

        models, data = [Model(0), Model(1)], np.ones((50, 2))
        others = {"data": data, "window": shared((None, True)), "gain": np.float32(0.5)}
        ParallelMap(fit, models[1:], **others, output_dir="fits").compute()
        with mock.patch.dict(vars(sys.modules["__main__"]), models=models, X=data, np=np):
            with self.assertRaises(MapError) as raised:
                ParallelMap(fit, models, **others, output_dir="fits").compute(update=True)
        call = "fit(models[0], data=X, window=(None, True), gain=np.float32(0.5))"
        self.assertIn(f"task_id 1 at results[0], {call}", str(raised.exception))
        self.assertIn("pmap.debug(0)", str(raised.exception))
        [failure] = json.loads(pathlib.Path("fits/failures.json").read_text())["failures"]
        self.assertIn("window=[None, True]", failure["arguments"])
        shown = subprocess.run([*acme_command(), "results", "fits"], capture_output=True, text=True)
        self.assertIn("window: [None, True]", shown.stdout + shown.stderr)
