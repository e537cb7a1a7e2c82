"""Maps on one local cluster: what goes in comes out, with its exact type."""

import collections
import dataclasses
import datetime
import decimal
import enum
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import types
import unittest
import warnings

import cloudpickle
import numpy as np
import pandas as pd

import acme_js
from acme_js import AcmeError, MapError, ParallelMap, each, grid, shared
from acme_js._node import acme_command

# As those of a notebook, the functions and classes of this file travel by value.
cloudpickle.register_pickle_by_value(sys.modules[__name__])

Point = collections.namedtuple("Point", "x y")
Colour = enum.Enum("Colour", "RED GREEN")


@dataclasses.dataclass
class Fit:
    loss: float
    weights: tuple


VALUES = [
    *(None, True, 1, 1.0, -0.0, 2**53 + 1, 2**70, float("inf"), float("nan"), 1 + 2j),
    *("", "ä\u2028'", "a\0b", "\ud800", "x" * 300, b"", b"a\0", bytearray(b"b")),
    *((), [], (1,), [1], (1, 2.5), [1, 2.5, True], (2**53 + 1, 0.5), (1, "a"), ["a", "bc"]),
    *([0] + [0.5] * 5000, [np.float32(0.1)] * 5000, [[1, 2], [3]], [(1, 2), [3.0, 4]], (1, 2j)),
    *(np.float32(0.1), np.int8(3), np.True_, np.str_("s"), np.float16(0.5), np.uint64(2**63 + 1)),
    *(np.array(3), np.arange(6).reshape(2, 3).T, np.arange(3, dtype=">i2"), np.zeros((0, 2))),
    *(np.array(["a", "bc"]), np.array([True]), np.array([1j], "c8"), np.array([None, 1])),
    *(np.arange(300_000.0), np.arange(600_000.0)[::2], np.array(["2020-01-01"], "M8[D]")),
    *((np.eye(2), 1, "a"), [np.eye(2), np.arange(3)], (np.eye(2), {"a": 1.0}), np.ma.array([1, 2])),
    *({"a": 1.0, "b": (1, 2)}, {1: 2}, {"$float": "1"}, {1, 2}, range(3), decimal.Decimal("0.1")),
    *(Point(1, 2.0), Point(np.arange(9000.0), "y"), Fit(0.5, (1, 2)), Colour.RED),
    *(pathlib.Path("a"), datetime.datetime(2020, 1, 2, 3, 4, 5, 6), pd.Series({"a": 1.0})),
    *(b"text", b"\xff", np.array([b"a", b"bc"], "S5"), np.array([b"a\0b"]), (np.eye(2), b"a")),
    pd.DataFrame({"a": [1, 2], "b": pd.Categorical(["x", "y"])}),
]


def exactly(value):
    """Equal only for values of the same types."""
    if isinstance(value, (list, tuple)):
        return type(value).__name__, [exactly(one) for one in value]
    if isinstance(value, (np.ndarray, np.generic)):
        return type(value).__name__, value.dtype.str, value.shape, repr(value.tolist())
    return type(value).__name__, repr(value)


def setUpModule():
    folder = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(folder.cleanup)
    unittest.addModuleCleanup(os.chdir, os.getcwd())
    os.chdir(folder.name)
    unittest.addModuleCleanup(acme_js.local_cluster_setup(1).close)


class Maps(unittest.TestCase):
    maxDiff = 2000

    def assert_exactly(self, got, wanted):
        for one, other in zip(got, wanted, strict=True):
            self.assertEqual(exactly(one), exactly(other))

    def test_arguments_and_results_keep_their_types_also_after_tidy(self):
        pmap = ParallelMap(lambda x: x, VALUES, output_dir="same")
        pmap.compute()
        self.assert_exactly(pmap.results, VALUES)
        tidy = [*acme_command(), "results", "same", "--tidy", "--verify"]
        subprocess.run(tidy, check=True, capture_output=True)
        self.assert_exactly(acme_js.open_run("same").results, VALUES)
        self.assertEqual(pmap.table()["status"].tolist(), ["done"] * len(VALUES))

    def test_inputs_that_look_alike_stay_what_they_are(self):
        def step(model, other):
            model.encoder += 1
            return float(model.decoder.sum() + other.weights.sum())

        def inputs():
            tied, own, kind = np.zeros(3), np.zeros(3), types.SimpleNamespace
            models = [kind(encoder=tied, decoder=tied), kind(encoder=own, decoder=np.zeros(3))]
            models.append(kind(encoder=np.zeros(3), decoder=np.zeros(3)))
            return models, [kind(weights=one) for one in (np.zeros(3), own, np.zeros(3))]

        pmap = ParallelMap(step, *inputs(), output_dir="alike")
        pmap.compute()
        self.assertEqual(list(pmap.results), list(map(step, *inputs())))
        self.assertEqual(ParallelMap(step, *inputs(), output_dir="alike").plan()["kept"], 3)

    def test_keywords_keep_their_order_and_results_count_as_a_list(self):
        first = ParallelMap(lambda **named: list(named), z=[1, 2], a=5, m=[3, 4], output_dir="zam")
        first.compute()
        self.assertEqual(list(first.results), [["z", "a", "m"]] * 2)
        second = ParallelMap(lambda at, names: names[at], [0, 2], first.results, output_dir="zm")
        second.compute()
        self.assertEqual(list(second.results), ["z", "m"])

    def test_packed_runs_and_memory_keep_them_too(self):
        packed = ParallelMap(lambda x: x, VALUES, pack=True)
        self.assertEqual(packed.compute(), packed.results_container)
        self.assert_exactly(packed.results, VALUES)
        values = ParallelMap(lambda x: x, VALUES, write_worker_results=False).compute()
        self.assert_exactly(values, VALUES)
        self.assertEqual(list(pathlib.Path().glob(".acme-objects*")), [])

    def test_stacked_results_keep_them_too(self):
        values = [np.int16([1, 2]), [3, 4.5], (np.float32([5, 6]), {"a": (1,)}, "text")]
        values += [pd.Series({"a": 7.0, "b": 8.0}), np.ones((1, 2))]
        pmap = ParallelMap(lambda x: x, values, result_shape=(2, None), cleanup_payload=True)
        pmap.compute()
        self.assert_exactly(pmap.results, values)

    def test_the_table_has_inputs_and_scalar_results(self):
        def fit(data, rate, depth):
            return rate * depth, len(data)

        pmap = ParallelMap(fit, np.ones((5, 2)), grid(rate=np.array([0.5, 1.0]), depth=[3]))
        pmap.compute()
        table = pmap.table()
        self.assertEqual(
            table.iloc[1, :7].to_dict(),
            {"call": 1, "data": "ndarray (5, 2)", "rate": 1.0, "depth": 3}
            | {"result_0": 3.0, "result_1": 5, "status": "done"},
        )
        self.assertGreater(table["peak_bytes"].min(), 1e6)

    def test_no_call_sees_the_changes_of_another(self):
        captured, seen = np.zeros(200_000), []

        def change(i, array, frame):
            seen.append(i)
            array += 1
            captured[:] += 1
            frame.iloc[0, 0] += 1
            return [array.sum(), captured.sum(), frame.iloc[0, 0], len(seen)]

        frame = pd.DataFrame(np.zeros((200_000, 2)))
        pmap = ParallelMap(change, range(3), shared(np.zeros(200_000)), frame, output_dir="own")
        pmap.compute()
        self.assertEqual(list(pmap.results), [[200_000, 200_000, 1, 1]] * 3)
        # The two equal arrays share a file.
        self.assertEqual(len(list(pathlib.Path("own/.acme").glob(".objects-change/*.bin"))), 2)

    def test_an_update_keeps_what_it_can_and_a_refusal_names_the_change(self):
        def scale(x, X):
            with open("calls", "a") as file:
                print(x, file=file)
            return x * X.sum() + offset

        offset = 0
        first = ParallelMap(scale, [1, 2], np.ones((2, 2)), output_dir="scaled")
        first.compute()
        earlier = first.results
        other = ParallelMap(scale, [1, 2], np.eye(2), output_dir="scaled")
        self.assertRaisesRegex(AcmeError, "X changed.*update=True", other.compute)
        self.assertRaisesRegex(AcmeError, "has stored no results", other.table)
        more = ParallelMap(scale, [0, 1, 2], np.ones((2, 2)), output_dir="scaled")
        more.compute(update=True)
        self.assertEqual(sorted(pathlib.Path("calls").read_text().split()), ["0", "1", "2"])
        self.assertEqual([more.results[at] for at in more.table()["call"]], [0, 4, 8])
        self.assertRaisesRegex(AcmeError, "another map has since updated", list, earlier)
        self.assertRaisesRegex(AcmeError, "another map has since updated", first.table)
        offset = 1
        self.assertRaisesRegex(AcmeError, r"\(offset changed\)", more.compute)
        self.assertEqual(len(more.plan()["outdated"][0]["calls"]), 3)
        more.compute(update=True)
        self.assertEqual(more.results[::-1], [9, 5, 1])
        self.assertEqual(len(os.listdir("scaled/.acme/.objects-scale")), 1)

    def test_a_report_shows_itself_in_a_notebook(self):
        pmap = ParallelMap(lambda x: {"loss": x, "w": np.eye(2)}, [1, 2], output_dir="shown")
        pmap.compute()
        report = pmap.report()
        self.assertEqual(os.fspath(report), os.path.abspath("shown/report.html"))
        self.assertTrue('"values":[1,0,0,1]' in pathlib.Path(report).read_text())
        self.assertRegex(report._repr_html_(), '^<iframe [^<]*srcdoc="&lt;!doctype[^<]*</iframe>$')
        self.assertEqual(acme_js.open_run("shown").report("a.html").path, os.path.abspath("a.html"))

    def test_a_refusal_names_a_shared_argument_that_is_new(self):
        def power(x, k=1):
            return x**k

        ParallelMap(power, [2, 3], output_dir="powers").compute()
        squares = ParallelMap(power, [2, 3], k=2, output_dir="powers")
        self.assertRaisesRegex(AcmeError, "k changed", squares.compute)

    def test_a_failure_raises_with_the_inputs_and_the_traceback(self):
        def invert(x, unit):
            return 1 / x

        pmap = ParallelMap(invert, each(pd.DataFrame({"x": [1, 0], "unit": ["m", "s"]})))
        shown = r"invert\(x=0, unit='s'\)[\s\S]*return 1 / x"
        with self.assertRaisesRegex(MapError, shown) as raised:
            pmap.compute(output_dir="inverted")
        self.assertEqual((raised.exception.failed, pmap.results[0]), ([1], 1.0))
        self.assertRaisesRegex(AcmeError, "ZeroDivisionError", list, pmap.results)
        [failure] = json.loads(pathlib.Path("inverted/failures.json").read_text())["failures"]
        self.assertEqual(failure["arguments"], "x=0, unit='s'")
        self.assertRaises(ZeroDivisionError, pmap.compute, debug=True)

    def test_imported_generators_and_the_environment_are_the_workers_own(self):
        draws, environ = (random.uniform, np.random.uniform), os.environ
        pmap = ParallelMap(lambda i: (*(one(0, 1) for one in draws), environ["ACME_SEED"]), [0, 1])
        first, second = pmap.compute(write_worker_results=False)
        self.assertEqual(len({*first, *second}), 6)

    def test_a_large_global_is_named(self):
        large = np.zeros(101_000_000, "u1")
        with warnings.catch_warnings(record=True) as caught:
            ParallelMap(lambda i: large[i], [0, 1]).plan()
        texts = " ".join(str(one.message) for one in caught)
        self.assertRegex(texts, r"variable large \(101 MB\)")
