"""A stored call is found by its function, variables and arguments, whichever came first."""

import os
import shutil

from test_migration import InProject

ALL = "study((10, 0, 1), (20, 0, 1), (10, 5, 1), (10, 0, 2), (10, 0, 3), 7, 8)"
BACKWARDS = "study(8, 7, (10, 0, 3), (10, 0, 2), (10, 5, 1), (20, 0, 1), (10, 0, 1))"
TABLE = """
table = acme_js.open_run("out", name="{}").table()
print(*(list(map(int, table[name])) for name in {}))
"""


class InStudy(InProject):
    """Release 0.6.0 has computed ``ALL`` in this project, with Python 3.11. The paths of that
    installation were removed from the records, since they are missing here.
    """

    archive = "pool-0.6.0.tar.xz"

    def edit(self, old, new):
        path = self.folder / "study.py"
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))

    def check_any_order(self):
        results = "8 16 7 14 30 60 20 40 15 25 20 40 10 20"
        self.check(BACKWARDS, results, "", r"\Aacme: replayed 14 of 14 calls from \S+out\n\Z")


class Release06(InStudy):
    def test_calls_are_replayed_in_any_order(self):
        self.check_any_order()
        self.check("study((10, 5, 1), (30, 0, 1), accept_new_code=True)", "15 25 30 60", "1 2")
        # That release hashed a class's data together with its methods.
        self.check("study((10, 6, 1), accept_new_code=True)", "16 26", "1 2", "")
        self.check_any_order()

    def test_an_edit_stops_and_accepting_it_keeps_replicates_apart(self):
        self.edit("logged(x) * RATE", "RATE * logged(x)")
        self.check("study((20, 0, 1))", "", "", "(?s)simulate changed.*to keep them")
        self.check("study((40, 0, 1), (10, 0, 1), accept_new_code=True)", "40 80 10 20", "1 2")
        self.check("study((10, 6, 1), (10, 0, 1), (40, 0, 1))", "16 26 10 20 40 80", "1 2")


class Replicates(InStudy):
    def setUp(self):
        super().setUp()
        shutil.rmtree(self.folder / "out")

    def test_calls_are_replayed_in_any_order(self):
        self.check(ALL, "10 20 20 40 15 25 20 40 30 60 7 14 8 16", "1 " * 7 + "2 " * 7, r"\A\Z")
        self.check_any_order()
        self.check("study((10, 0, 4), (10, 0, 3))", "40 80 30 60", "1 2", "replayed 2 of 4")
        self.check(TABLE.format("simulate", ["RATE"]), "[10, 10, 20, 20, 10, 10]", "", "")
        self.check(TABLE.format("simulate_3", ["config_GAIN"]), "[3, 3]", "", "")

    def test_an_accepted_edit_keeps_the_results_of_equal_variables_only(self):
        three = "study((10, 5, 1), (20, 0, 1), (10, 0, 1), {})"
        self.check(three.format(""), "15 25 20 40 10 20", "1 1 1 2 2 2", "")
        self.edit("return x + self.shift", "return self.shift + x + 0 * sys.maxsize")
        self.edit("import config", "import config, sys")
        self.check("study((20, 0, 1))", "", "", "(?s)Prior.of changed.*to keep them")
        self.check("study((30, 0, 1), (20, 0, 1), accept_new_code=True)", "30 60 20 40", "1 2")
        self.check(three.format(""), "15 25 20 40 10 20", "")
        self.edit("RATE", "SPEED")
        self.check("study((20, 0, 1), accept_new_code=True)", "20 40", "1 2", "")

    def test_functions_in_variables_initargs_and_environments_differ(self):
        lines = """
import os
def start(value): global START; START = value
def double(x): return 2 * x
def square(x): return x * x
def model(x): return MODEL(logged(x)) + START + int(os.environ["OFFSET"])
def run(value, *replicates):
    global MODEL
    options = dict(initializer=start, initargs=(value,), accept_new_code=True)
    with acme_js.Executor(1, local=True, output_dir="out", **options) as pool:
        for MODEL, os.environ["OFFSET"] in replicates:
            print(pool.submit(model, 3).result(), end=" ")
    del os.environ["OFFSET"]
"""
        self.assertNotIn("OFFSET", os.environ)
        first = "run(0, (double, '0'), (square, '0'), (double, '100'))"
        self.check(lines + first, "6 9 106", "3 3 3", "")
        again = "run(0, (double, '100'), (square, '0')); run(10, (square, '0'))"
        self.check(lines + again, "106 9 19", "3")

    def test_a_second_definition_is_no_edit(self):
        second = "def simulate(x): return -logged(x)\n"
        lines = "pool = acme_js.Executor(1, local=True, output_dir='out')\n"
        call = "print(pool.submit(simulate, 1).result(), end=' ')\n"
        self.check(lines + call + second + call, "10 -1", "1 1", "")
        self.check(lines + second + call, "-1", "", "replayed 1 of 1 call ")
