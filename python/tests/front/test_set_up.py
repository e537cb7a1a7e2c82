"""What the program has done to installed libraries reaches calls, or stops the map."""

import calendar
import os
import pathlib
import random
import subprocess
import sys
import warnings

import numpy as np
import pandas as pd
from test_maps import setUpModule  # noqa: F401
from test_packages import install
from test_surroundings import InNotebook, write

from acme_js import AcmeError, MapError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._program._surroundings import Surroundings

LIBRARY = """
import random, types
options = {"rate": 1}
prefs = types.SimpleNamespace(depth=1)
names = []
def set_rate(rate): options["rate"] = rate + 0
def choose(rate): options["rate"] = rate
def set_log_level(level): options["level"] = level
def set_weight(thing, weight): thing.weight += weight
def save(path): options["saved"] = open(path, "w").close()
def set_log_base(base): options["rate"] = base
def set_seed(seed): options["seed"] = seed
def seed_all(seed): random.seed(seed)
def write_precision(digits): options["digits"] = int(digits)
def cosmology(name):
    global _cosmology
    _cosmology = name
def register(name):
    assert name not in names
    names.append(name)
def value(x): return x * options["rate"] * prefs.depth
"""


class WithLibrary(InNotebook):
    def setUp(self):
        super().setUp()
        sys.path.append(install("group", tool=LIBRARY, wrapper="from tool import value"))
        self.cell("import tool, types", "f = lambda x: tool.value(x)")

    def surroundings(self, initializer=None):
        found = Fingerprints()
        found.parts({"f": self.main.f})
        return Surroundings(found, self.main.f, initializer)

    def labels(self):
        return [step[0] for step in self.surroundings().set_up.steps]


class Search(WithLibrary):
    def test_settings_are_found_however_they_are_made(self):
        self.cell(
            "from tool import prefs, set_rate as rate",
            "options = tool.options",
            "prefs.depth = 2; rate(2); tool.choose(3); options['rate'] = 4; options.update(rate=5)",
        )
        labels = ["prefs.depth", "rate(…)", "tool.choose(…)", "options['rate']"]
        self.assertEqual(self.labels(), [*labels, "options.update(…)"])

    def test_a_part_of_a_name_excuses_nothing(self):
        names = ["set_log_base", "set_seed", "write_precision", "cosmology"]
        self.cell(*(f"tool.{name}(2)" for name in [*names, "seed_all"]))
        self.addCleanup(random.seed)
        self.cell("tool.prefs.log_transform = True")
        labels = [*(f"tool.{name}(…)" for name in names), "tool.prefs.log_transform"]
        self.assertEqual(self.labels(), labels)

    def test_the_standard_library_counts_unless_it_concerns_the_process(self):
        self.cell(
            "import atexit, logging, os, sys, xml.etree.ElementTree as tree",
            "f = lambda x: (atexit, logging, os, sys, tree)",
            "atexit.unregister(f); sys.path.append('x'); os.environ.pop('NO_SUCH', 0)",
            "logging.getLogger().setLevel(logging.WARNING); os.makedirs('made')",
            "tree.register_namespace('lab', 'urn:lab')",
        )
        self.assertEqual(self.labels(), ["tree.register_namespace(…)"])

    def test_other_statements_are_left_alone(self):
        self.cell(
            "thing, own, DEBUG = types.SimpleNamespace(weight=0), {}, False",
            "tool.set_log_level('info'); tool.set_weight(thing, 1); tool.save('file')",
            "tool.value(1)",
            "own[1] = 1; own.update(); thing.weight = 2",
            "if DEBUG: tool.set_rate(0)",
            "def unused(): tool.set_rate(2)",
            "def f(x):\n    tool.set_rate(x)\n    return tool.value(x)",
            "f(3)",
        )
        self.assertEqual((self.labels(), self.surroundings().refusals), ([], []))

    def test_only_a_library_that_the_code_reaches_counts(self):
        self.cell("for rate in (2, 3): tool.set_rate(rate)", "f = lambda x: x")
        self.assertEqual(self.surroundings().refusals, [])
        write("model.py", "def fit(x):\n    import wrapper\n    return wrapper.value(x)")
        self.cell("import wrapper", "from model import fit as f")
        [refusal] = self.surroundings().refusals
        self.assertRegex(refusal, r"tool.set_rate\(…\) has set up.*initializer=")
        self.assertEqual(self.surroundings(initializer=int).refusals, [])

    def test_a_variable_that_was_bound_again_is_not_trusted(self):
        self.cell("rate = 2", "tool.set_rate(rate)")
        self.assertEqual(self.surroundings().refusals, [])
        self.cell("rate = 3")
        self.assertEqual(len(self.surroundings().refusals), 1)

    def test_running_a_cell_again_changes_nothing(self):
        self.cell("tool.set_rate(2)")
        parts = self.surroundings().parts
        self.cell("tool.set_rate(2)  # again")
        self.assertEqual((self.surroundings().parts, list(parts)), (parts, ["the set-up of tool"]))

    def test_functions_and_imports_of_the_program_are_followed(self):
        write("prepare.py", "import tool\ntool.set_rate(2)")
        write("helpers.py", "def start(n, on=True):\n import tool\n if on: tool.choose(n)")
        self.cell("import prepare, helpers", "helpers.start(3)", "helpers.start(4, on=False)")
        self.assertEqual(self.labels(), ["import prepare", "tool.choose(…)"])

    def test_a_search_of_globals_is_refused(self):
        for body in ("globals().get(f'm_{x}')", "list(globals().items())", "x in globals()"):
            self.cell(f"f = lambda x: {body}")
            self.assertRegex(self.surroundings().refusals[0], r"searches globals\(\)")
        for body in ("globals()[x]", "globals().get('rate', 1)", "'rate' in globals()"):
            self.cell(f"f = lambda x: {body}")
            self.assertEqual(self.surroundings().refusals, [])


class Quick(WithLibrary):
    def test_set_up_arrives_and_counts_as_code(self):
        self.addCleanup(calendar.setfirstweekday, 0)
        self.cell(
            "import calendar",
            "tool.set_rate(5); tool.prefs.depth = 2; calendar.setfirstweekday(6)",
            "f = lambda x: tool.value(x) + calendar.firstweekday()",
        )
        self.assertEqual(self.results([1, 2]), [16, 26])
        self.cell("tool.set_rate(7)")
        self.assertRaisesRegex(AcmeError, "the set-up of tool changed", self.results, [1, 2])
        self.cell("for rate in (2, 3): tool.set_rate(rate)")
        self.assertRaisesRegex(TypeError, "initializer=", self.results, [1, 2])
        start = {"initializer": self.main.tool.set_rate, "initargs": (3,)}
        self.assertEqual(self.results([1, 2], update=True, **start), [12, 18])


class Calls(WithLibrary):
    def test_a_registration_is_made_once_in_each_process(self):
        self.cell("tool.register('a')", "f = lambda x: tool.names")
        for again in ([0], [0, 1]):
            self.assertEqual(self.results(again, update=True, reuse_processes=True)[-1], ["a"])
        self.cell("def start(): tool.register('a')")
        self.assertEqual(self.results(update=True, initializer=self.main.start), [["a"]])

    def test_a_statement_that_fails_on_a_worker_names_the_remedy(self):
        self.main._ih.append("tool.set_rate('text')")
        with self.assertRaisesRegex(AcmeError, r"(?s)set_rate\(…\) has failed.*initializer="):
            self.results()
        self.cell("tool.set_rate(2)")
        self.assertEqual(self.results(update=True), [2])

    def test_a_script_counts_up_to_its_map(self):
        write(
            "study.py",
            "import sys, tool\nfrom acme_js import ParallelMap\n"
            "def main(rates):\n    for rate in rates:\n        tool.set_rate(rate)\n"
            "        pmap = ParallelMap(tool.value, [2])\n"
            "        print(pmap.compute(write_worker_results=False, progress=False))\n"
            "    tool.set_rate(0)\nmain([3, 4])\ntool.prefs.depth = 9",
        )
        path = os.pathsep.join([sys.path[-1], os.environ["PYTHONPATH"]])
        env = {**os.environ, "PYTHONPATH": path}
        printed = subprocess.check_output([sys.executable, "study.py"], env=env)
        self.assertEqual(printed, b"[6]\n[8]\n")

    def test_a_method_that_was_added_to_a_class_arrives(self):
        self.addCleanup(delattr, pd.DataFrame, "trials")
        self.cell("import pandas", "pandas.DataFrame.trials = lambda frame: len(frame)")
        self.cell("f = lambda x: pandas.DataFrame([x, x]).trials()")
        self.assertEqual(self.results(), [2])

    def test_subclasses_and_functions_in_texts_arrive(self):
        self.cell(
            "class Model: pass\nclass Tree(Model): pass\nclass Net(Model): pass",
            "def abs(x): return 7",
            "def f(text):\n    names = [x.__name__ for x in Model.__subclasses__()]",
            "    return names, Net.__name__, eval(text)",
        )
        self.assertEqual(self.results(["abs(1)"]), [(["Tree", "Net"], "Net", 7)])

    def test_a_view_shows_what_is_written_to_its_array(self):
        self.main.whole = np.zeros((2, 3))
        self.main.column = self.main.whole[::-1, 1]
        self.cell("def f(row):\n    row += 5\n    return column.tolist(), whole.sum()")
        self.assertEqual(self.results(list(self.main.whole)), [([0, 5], 15), ([5, 0], 15)])

    def test_a_write_to_a_memmap_fails_and_a_read_does_not(self):
        self.main.rows = np.memmap("rows", mode="w+", shape=2)
        self.cell("def f(x):\n    if x: rows[0] = x\n    return int(rows[1])")
        self.assertEqual(self.results([0]), [0])
        with self.assertRaisesRegex(MapError, "memmap in rows is read-only.*Return the values"):
            self.results([0, 1], update=True)
        self.assertEqual(pathlib.Path("rows").read_bytes(), bytes(2))

    def test_warnings_that_are_errors_raise_in_calls(self):
        self.cell(
            "import numpy",
            "def f(x):\n    try: return float(numpy.log(x))",
            "    except RuntimeWarning: return 'bad'",
        )
        with warnings.catch_warnings():
            warnings.simplefilter("error", RuntimeWarning)
            self.assertEqual(self.results([0, 1]), ["bad", 0])
        self.assertRaisesRegex(AcmeError, "warnings that are errors", self.results, [0, 1])

    def test_an_upgrade_without_a_restart_stops_the_map_that_uses_it(self):
        install("group", early="__version__ = '1.0'")
        self.cell("import early")
        install("group", early="__version__ = '2.0.1'")
        self.assertEqual(self.results(), [1])
        self.cell("f = lambda x: early.__version__")
        self.assertRaisesRegex(TypeError, "early 1.0 is loaded.* 2.0.1 is installed", self.results)
