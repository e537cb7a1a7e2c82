"""Fingerprints stay the same in another process and cell, and change with all that a call sees."""

import copyreg
import json
import os
import pickle
import subprocess
import sys
import threading
import unittest
from unittest import mock

import numpy as np
import pandas as pd

from _acme import joblib_call, module_state
from _acme.pickling import pickler
from acme_js._fingerprints._fingerprint import Fingerprints

CELL = """
import dataclasses, enum, functools, re
import numpy as np
import pandas as pd

class Kind(enum.Enum):
    SLOW = 1

@dataclasses.dataclass
class Model:
    rate: float = 0.5
    def predict(self, x):
        return self.rate * x * SCALE

@functools.cache
def steps(n):
    return 1 if n < 2 else steps(n - 1)

def helper(x, power=2):
    return x ** power

SCALE, X, WORDS, PATTERN = 3, np.arange(6).reshape(2, 3), {"a", "b", "c"}, re.compile("a+")
FRAME = pd.DataFrame({"a": [1, 2], "b": ["x", "y"], "c": pd.Categorical(["u", "v"])})

def fit(x):
    # a comment
    class Local:
        size = 1
    inner = lambda: [helper(one) for one in X.flat if str(one) not in {"p", "q", "r"}]
    return Model().predict(x), inner(), WORDS, PATTERN, FRAME, Kind.SLOW, steps(3), Local
"""

PROGRAM = """
import json, sys
from acme_js._fingerprints._fingerprint import Fingerprints
exec(compile(sys.argv[1], sys.argv[2], "exec"))
print(json.dumps(Fingerprints().parts({"fit": fit})))
"""


def parts(cell):
    scope = {"__name__": "__main__"}
    exec(cell, scope)
    return Fingerprints().parts({"fit": scope["fit"]})


def of(value):
    return Fingerprints().of("value", value).digest


class Functions(unittest.TestCase):
    def test_comments_cells_processes_and_use_change_nothing(self):
        def in_process(cell, name, seed):
            command = [sys.executable, "-c", PROGRAM, cell, name]
            env = {**os.environ, "PYTHONHASHSEED": seed}
            return json.loads(subprocess.check_output(command, env=env))

        edited = "# moved\n\n" + CELL.replace("# a comment", "# two\n\n    # comments")
        used = edited + "import cloudpickle; cloudpickle.dumps(fit(1)[:7]); FRAME.describe()"
        self.assertEqual(in_process(CELL, "one.py", "1"), in_process(used, "two.py", "2"))

    def test_each_edit_changes_its_own_part_only(self):
        before = parts(CELL)
        edits = [
            ("steps(3)", "steps(4)", "fit"),
            ("size = 1", "size = 1.0", "fit"),
            ('"q"', '"s"', "fit"),
            ("x ** power", "x * power", "helper"),
            ("power=2", "power=3", "helper"),
            ("= 3,", "= 4,", "SCALE"),
            ("(2, 3)", "(3, 2)", "X"),
            ("= 0.5", "= 0.6", "Model"),
            ("self.rate * x", "self.rate + x", "Model"),
            ("SLOW = 1", "SLOW = 2", "Kind"),
            ("n < 2", "n < 3", "steps"),
            ('"a+"', '"a*"', "PATTERN"),
            ('"v"', '"w"', "FRAME"),
        ]
        for old, new, name in edits:
            after = parts(CELL.replace(old, new))
            self.assertEqual([one for one in before if before[one] != after[one]], [name], new)

    def test_a_script_equals_its_cells(self):
        cells = ["import math", "def fit(x):\n try: return x or math.sqrt(x)\n except: math.exp(1)"]
        scope = {"__name__": "__main__"}
        for cell in cells:
            exec(cell, scope)
        self.assertEqual(Fingerprints().parts({"fit": scope["fit"]}), parts("\n".join(cells)))

    def test_docstrings_count_only_for_code_that_reads_them(self):
        cell = "class Model:\n '{0}'\n @property\n def size(_): '{0}'\nfit = lambda: Model{1}"
        self.assertEqual(parts(cell.format("a", "")), parts(cell.format("b", "")))
        self.assertNotEqual(*(parts(cell.format(one, ".__doc__")) for one in "ab"))

    def test_closures_with_equal_code_are_told_apart(self):
        def constant(k):
            return lambda: k

        one, two = constant(1), constant(2)
        lists = [[one, two, one], [one, two, two], [two, one, two], [one, one, two]]
        found = {str(Fingerprints().parts({"f": lambda x=steps: x})) for steps in lists}
        self.assertEqual(len(found), len(lists))

    def test_the_state_of_global_generators_is_no_part(self):
        imports = "from random import gauss\nfrom numpy.random import rand\n"
        cell = f"{imports}fit = lambda: gauss() + rand()"
        before = parts(cell)
        exec(f"{cell}\ngauss(0, 1), rand()", {})
        self.assertEqual(parts(cell), before)

    def test_what_cannot_be_sent_is_named(self):
        lock = threading.Lock()
        with self.assertRaisesRegex(TypeError, "^lock cannot be sent"):
            Fingerprints().parts({"f": lambda: lock})


class Values(unittest.TestCase):
    def test_values_that_a_call_can_tell_apart_differ(self):
        frame = pd.DataFrame({"a": [1, 2]})
        values = [
            *(1, 1.0, True, "1", b"1", [1], (1,), {1}, [[1]], {1: 1}, 0.0, -0.0, np.float64(1)),
            *({"a": 1, "b": 2}, {"b": 2, "a": 1}, ["a", "b"], ["a b"], bytearray(b"1")),
            *(np.zeros(2), np.zeros(2, int), np.zeros((1, 2)), np.zeros(2, "M8[s]")),
            *(np.array([[1, 2], [3, 4]]), np.array([[1, 2], [3, 4]]).T, np.array([1], object)),
            *(np.ma.array([1], mask=True), np.ma.array([1], mask=False)),
            *(
                frame,
                frame.astype(float),
                frame.add_prefix("x"),
                frame.set_axis([1, 2]),
                frame["a"],
            ),
            *(frame.astype("category"), frame.astype(pd.CategoricalDtype([2, 1]))),
            *(pd.to_datetime([0]).tz_localize("UTC"), pd.to_datetime([0]), np.sin, np.cos),
        ]
        self.assertEqual(len(set(map(of, values))), len(values))

    def test_how_a_value_was_made_changes_nothing(self):
        grown = pd.DataFrame({"a": [1.0]})
        grown["b"] = 2.0
        self.assertEqual(of(grown), of(pd.DataFrame([[1.0, 2.0]], columns=["a", "b"])))
        self.assertEqual(of(np.arange(6)[::2]), of(np.array([0, 2, 4])))
        row = ((1,),)
        self.assertEqual(of([row, row]), of([tuple([tuple([1])]) for _ in "ab"]))

    def test_one_list_twice_is_not_two_lists(self):
        self.assertNotEqual(of([[0]] * 2), of([[0], [0]]))

    def test_windows_differ_by_their_step_and_their_data(self):
        def windows(data):
            return np.lib.stride_tricks.sliding_window_view(data, 5)

        signal = np.arange(20)
        values = [windows(signal), windows(signal)[::-1], windows(signal + 1), windows(signal).T]
        self.assertEqual(len(set(map(of, values))), len(values))


class Gained(np.ndarray):
    def __array_finalize__(self, parent):
        self.gain = getattr(parent, "gain", 1)


class Integers(pd.arrays.IntegerArray):
    pass


class Trials(pd.DataFrame):
    _gain = 1


class Signal(np.ma.MaskedArray):
    def __reduce__(self):
        return Signal, ([self._gain],)


class Subclasses(unittest.TestCase):
    def test_state_that_a_subclass_adds_counts(self):
        makers = {
            "gain": lambda: np.zeros(2).view(Gained),
            "_gain": lambda: Integers(np.array([1]), np.array([False])),
        }
        others = [lambda: Trials({"a": [1]}), lambda: Signal([1.0])]
        for name, make in [*makers.items(), *(("_gain", one) for one in others)]:
            first, same, other = values = make(), make(), make()
            for value, gain in zip(values, (2, 2, 3), strict=True):
                object.__setattr__(value, name, gain)
            self.assertEqual(of(first), of(same), type(first))
            self.assertNotEqual(of(first), of(other), type(first))

    def test_attributes_that_a_pickle_would_lose_are_sent(self):
        array, frame = np.zeros(2).view(Gained), Trials({"a": [1]})
        array.gain, array.lock, frame._gain = 5, threading.Lock(), 7
        hard = np.ma.array([1], hard_mask=True)
        array, frame, hard = pickle.loads(pickler.dumps([array, frame, hard]))
        self.assertEqual([array.gain, frame._gain, frame.a[0], hard.hardmask], [5, 7, 1, True])

    def test_a_registered_reducer_counts(self):
        series = pd.Series([1])
        before = of(series)
        with mock.patch.dict(copyreg.dispatch_table, {pd.Series: lambda _: (int, (1,))}):
            self.assertNotEqual(of(series), before)


class StoredNames(unittest.TestCase):
    def test_what_stored_runs_name_is_defined_where_it_was(self):
        """Moving one of these would break stored pickles, and change fingerprints."""
        import acme_js

        homes = {
            joblib_call.JoblibCall: "_acme.joblib_call",
            joblib_call.Absent: "_acme.joblib_call",
            module_state.assign: "_acme.module_state",
            acme_js.ParallelMap: "acme_js._map",
            acme_js.open_run: "acme_js._run",
            acme_js.each: "acme_js._arguments",
            acme_js.MapError: "acme_js._errors",
            acme_js.Executor: "acme_js._executor",
        }
        self.assertEqual({one: one.__module__ for one in homes}, homes)
