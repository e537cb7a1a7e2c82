"""Edits of modules that a notebook's function uses cost a call only if they can matter."""

import importlib
import sys
from pathlib import Path
from unittest import mock

from test_warm import InFolder

from acme_js import ParallelMap

LAB = """
LIMIT = 5
def scale(x): return 2 * x
def shift(x): return x + 1
def plot(x): print(x)
class Model:
    def fit(self, x): return shift(x)
"""


def from_cell(cell, name):
    scope = {"__name__": "__main__"}
    exec(cell, scope)
    return scope[name]


class ModuleEdits(InFolder):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(sys, "path", [str(Path.cwd()), *sys.path]))
        self.enterContext(mock.patch.object(sys, "dont_write_bytecode", True))
        self.addCleanup(sys.modules.pop, "lab", None)
        self.text = LAB

    def update(self, cell, before="", after=""):
        """Returns how many calls an update makes after an edit, and their results."""
        self.text = self.text.replace(before, after, 1)
        Path("lab.py").write_text(self.text)
        sys.modules.pop("lab", None)
        importlib.invalidate_caches()
        function, argument = from_cell(cell, "call")
        pmap = ParallelMap(function, [argument], output_dir="out", local=True, n_workers=1)
        calls = 1 - pmap.plan()["kept"]
        pmap.compute(update=True, verbose=False)
        self.assertEqual(list(pmap.results), [function(argument)])
        return calls

    def follow(self, cell, before, after):
        self.assertEqual(self.update(cell), 1)
        self.assertEqual(self.update(cell, "def plot(x)", "# A note.\ndef plot(x, y: int)"), 0)
        self.assertEqual(self.update(cell, before, after), 1)
        self.assertEqual(self.update(cell, after, before), 0)

    def test_a_function_of_the_notebook_that_uses_the_module(self):
        self.follow("import lab\ncall = lambda x: lab.scale(x), 3", "2 * x", "5 * x")

    def test_a_function_of_the_module(self):
        self.follow("from lab import scale\ncall = scale, 3", "2 * x", "5 * x")

    def test_a_function_as_an_argument(self):
        self.follow("from lab import scale\ncall = lambda f: f(3), scale", "2 * x", "5 * x")

    def test_an_object_as_an_argument(self):
        self.follow("import lab\ncall = lambda m: m.fit(3), lab.Model()", "x + 1", "x + 7")

    def test_a_constant_of_a_module_that_is_handed_on(self):
        self.follow("import lab\ncall = lambda x: x.format(lab), '{0.LIMIT}'", "= 5", "= 6")

    def test_a_constant_of_a_module_in_an_argument(self):
        self.follow("import lab\ncall = lambda x: x[0].format(*x), ('{1.LIMIT}', lab)", "5", "6")

    def test_a_function_that_is_only_looked_at(self):
        cell = "from lab import scale\ncall = lambda f: f.__code__.co_code.hex(), scale"
        self.follow(cell, "2 * x", "-x")
