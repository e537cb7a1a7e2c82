"""A map sees the program's later changes, and stops where the program would not see the calls'."""

import decimal
import functools
import subprocess
import sys
import unittest

import numpy as np
import pandas as pd
from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook, write

from acme_js import AcmeError, ParallelMap, each, grid, shared
from acme_js._pickling._objects import PickledMap


class LostWrites(InNotebook):
    def written(self, *lines, args=([1, 2],)):
        self.cell(*lines)
        calls = ParallelMap(self.main.f, *args)._calls
        return PickledMap.of(self.main.f, "f", calls, (None, ())).only_written()

    def setUp(self):
        super().setUp()
        self.cell("import numpy as np", "seen, by, tags, out = [], {}, set(), np.zeros(3)")

    def test_each_way_of_writing_is_found(self):
        for line, name in (
            ("if x: seen.append(x)", "seen"),
            ("by[x] = 1", "by"),
            ("by.setdefault(x, []).append(x)", "by"),
            ("by[x] = by.get(x, 0) + 1", "by"),
            ("tags.add(x)", "tags"),
            ("out[x] += 1", "out"),
            ("note(x)", "seen"),
        ):
            found = self.written("def note(x): seen.extend([x])", f"def f(x):\n    {line}")
            self.assertEqual(found, [name], line)

    def test_arguments_closures_and_modules_count_too(self):
        args = ([1, 2], shared([]))
        self.assertEqual(self.written("def f(x, bad): bad.append(x)", args=args), ["bad"])
        closure = "def make(own):\n    def f(x): own.append(x)\n    return f\nf = make([])"
        self.assertEqual(self.written(closure), ["own"])
        text = "rejected = []\ndef f(x): rejected.append(x)\ndef report(): return len(rejected)"
        write("lab.py", text)
        self.assertEqual(self.written("from lab import f"), [])
        self.assertEqual(self.written("import lab", "lab.report()"), ["rejected"])

    def test_what_the_code_reads_is_left_alone(self):
        self.cell("import types", "model = types.SimpleNamespace(options=by)", "view = out[1:]")
        for body in (
            "seen.append(x); return len(seen)",
            "seen = []; seen.append(x)",
            "by[x] = 1; return model.options",
            "by[x] = 1; return read()",
            "out[1] = x; return view.sum()",
            "return by.setdefault(x, 1)",
        ):
            self.assertEqual(self.written("def read(): return by", f"def f(x): {body}"), [], body)

    def test_only_a_map_with_calls_to_compute_stops(self):
        self.cell("def f(x):\n    seen.append(x)\n    return x")
        with self.assertRaisesRegex(AcmeError, "only writes to seen.*return the value") as raised:
            self.results([1])
        self.assertEqual(raised.exception.code, "CHANGES_VARIABLE")
        earlier = self.map([1])
        earlier._refuses_lost_writes = False
        earlier.compute()
        self.assertEqual(self.results([1]), [1])
        self.assertRaisesRegex(AcmeError, "only writes", self.results, [1, 2], update=True)


class Changes(InNotebook):
    @unittest.skipIf(sys.version_info < (3, 11), "frames have no column")
    def test_a_setter_on_the_line_of_the_map_has_run(self):
        lines = [
            "import calendar, acme_js",
            "def f(month): return calendar.monthcalendar(2020, month)[0].count(0)",
            "pmap = acme_js.ParallelMap(f, [1], output_dir='out', n_workers=1, progress=False)",
            "calendar.setfirstweekday(2); pmap.compute(); calendar.setfirstweekday(5); pass",
            "print(pmap.results[0])",
        ]
        write("week.py", "\n".join(lines))
        ended = subprocess.run([sys.executable, "week.py"], capture_output=True, text=True)
        self.assertEqual(ended.stdout, "0\n", ended.stderr)

    def test_compute_sees_lists_as_they_are_now(self):
        self.cell("def f(x, y=1): return x * y")
        xs = [1, 2]
        pmap = self.map(xs)
        xs.append(3)
        pmap.compute()
        self.assertEqual((list(pmap.results), pmap.n_inputs), ([1, 2, 3], 3))

    def test_so_do_markers(self):
        xs, array, frame = [1, 2], np.array([1, 2]), pd.DataFrame({"x": [1, 2]})
        markers = (each(xs), grid(x=xs, y=iter([1])), array, each(frame), each(iter([5, 2])))
        maps = [ParallelMap(lambda x, y=1: x * y, one) for one in markers]
        xs[0] = array[0] = frame.loc[0, "x"] = 5
        for pmap in maps:
            pmap._catch_up()
            self.assertEqual(pmap._calls.columns["x"].values, [5, 2])

    def test_a_function_that_was_defined_again_stops_its_map(self):
        self.cell("def f(x): return x")
        maps = [self.map([1]), ParallelMap(functools.partial(self.main.f), [1])]
        self.cell("def f(x):  # the same\n    return x")
        self.assertEqual(maps[0].plan()["new"], 1)
        self.cell("def f(x): return -x")
        for pmap in maps:
            self.assertRaisesRegex(AcmeError, "f was defined again.*new ParallelMap", pmap.compute)

    def test_each_round_of_a_loop_keeps_its_function(self):
        self.cell(
            "from acme_js import ParallelMap\nmaps = []",
            "for k in (2, 3):\n    def f(x, k=k): return k * x\n    maps += [ParallelMap(f, [1])]",
        )
        self.assertEqual([one.compute(debug=True) for one in self.main.maps], [[2], [3]])

    def test_a_context_of_decimal_in_a_module_arrives(self):
        write("money.py", "import decimal\nC = decimal.Context(3)\nf = lambda x: C.divide(x, 3)")
        self.cell("import money", "f = money.f", "money.C.prec = 5")
        self.assertEqual(self.results(), [decimal.Decimal("0.33333")])
