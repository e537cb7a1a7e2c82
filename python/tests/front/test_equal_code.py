"""Equal values and equal code keep their results, and their near misses do not."""

import importlib
import sys
import warnings
from pathlib import Path
from unittest import mock

from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook

from acme_js import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._spellings import Spellings
from acme_js._migrations._rules_0_6 import RulesOfIdentity
from acme_js._pickling._objects import PickledMap
from acme_js._program import _setters
from acme_js._program._surroundings import Surroundings

CONFIG = """
import dataclasses, enum, types
@dataclasses.dataclass(frozen=True)
class Config:
    gain: float = 2.5
    def twice(self): return 2 * self.gain
class Mode(enum.Enum):
    FAST = 1
def helper(): return 3
TABLE, FROZEN, SPACE, MODE = {"a": [1], "b": 2}, Config(), types.SimpleNamespace(a=1), Mode.FAST
def is_config(value): return isinstance(value, Config)
"""
HELPERS = "import sys\ndef peek(): return sys._getframe(1).f_locals"


class ProvisionalCompleterWarning(FutureWarning):
    __module__ = "IPython.core.completer"


class WithModules(InNotebook):
    def load(self, body):
        self.enterContext(mock.patch.object(sys, "dont_write_bytecode", True))
        Path("config.py").write_text(CONFIG)
        names = "TABLE, FROZEN, SPACE, MODE, helper"
        text = f"import config\nfrom config import {names}\ndef fit(x): {body}"
        Path("analysis.py").write_text(text)
        importlib.invalidate_caches()
        for name in ("config", "analysis"):
            sys.modules.pop(name, None)
        self.cell("import importlib, config, analysis", "f = analysis.fit")


class Reloads(WithModules):
    def changes(self, body, before="", after=""):
        """What counts as stored in modules after a reload, perhaps of an edited module."""
        self.load(body)
        Path("config.py").write_text(CONFIG.replace(before, after))
        self.cell("importlib.reload(config)", "id(analysis.TABLE)")
        found = Fingerprints()
        found.parts({"f": self.main.f})
        return sorted(Surroundings(found, self.main.f, None).state.parts)

    def test_equal_values_are_no_change(self):
        self.assertEqual(self.changes("return TABLE, FROZEN.twice(), SPACE, helper()"), [])
        self.assertEqual(self.changes("return TABLE, config.TABLE"), [])

    def test_what_calls_can_tell_apart_is_one(self):
        for name, *case in (
            ("TABLE", "return TABLE", '"b": 2', '"b": 2.0'),
            ("TABLE", "return TABLE", '"a": [1], "b": 2', '"b": 2, "a": [1]'),
            ("TABLE", "TABLE['b'] = 3; return config.TABLE"),
            ("FROZEN", "return FROZEN.twice()", "2 * self", "3 * self"),
            ("FROZEN", "return FROZEN == config.FROZEN"),
            ("FROZEN", "return config.is_config(FROZEN)"),
            ("MODE", "return MODE is config.Mode.FAST"),
            ("helper", "return helper()", "return 3", "return 4"),
        ):
            with self.subTest(case):
                self.assertIn(f"analysis.{name}", self.changes(*case))


class LocalNames(InNotebook):
    def spellings(self, *lines):
        self.cell(*lines)
        found = Fingerprints()
        found.parts({"f": self.main.f})
        return Spellings(found, ())

    def is_excused(self, body, old="tmp", new="root"):
        text = f"def f(x, t=0):\n    tmp = x + 1; b = 2\n    {body}"
        before = self.spellings(HELPERS, text).digests()
        return bool(self.spellings(text.replace(old, new)).renamed_since(before))

    def test_a_renamed_variable_is_no_change(self):
        for body in ("return tmp * b", "return [tmp + b + one for one in x], x.data"):
            self.assertTrue(self.is_excused(body))
            self.assertTrue(self.is_excused(body, "tmp", "a"))

    def test_names_that_can_matter(self):
        for case in (
            ("return tmp - b", "tmp - b", "b - tmp"),
            ("return tmp - b", "tmp", "b"),
            ("return tmp", "t=0", "u=0"),
            ("return [tmp for tmp in x], lambda: G", "tmp", "G"),
            ("return (lambda tmp: tmp)(**x)",),
            ("return f'{tmp=}'",),
            ("return locals()",),
            ("return x.query(t)",),
            ("return peek()",),
            ("return fit('y ~ I(x * t' 'mp)')",),
        ):
            with self.subTest(case):
                self.assertFalse(self.is_excused(*case))


class RenamedInRun(InNotebook):
    def test_results_and_their_classes_stay(self):
        text = "import os\nclass A:\n  def m(self): tmp = 2; return tmp\n"
        text += "def f(a): tmp = a.m(); return tmp, os.urandom(8), A()"
        self.cell(text)
        [(_, first, _)] = self.results([self.main.A()])
        for name in ("tmp", "root", "other"):
            self.cell(text.replace("tmp", name))
            [(_, again, made)] = self.results([self.main.A()])
            self.assertEqual((again, type(made)), (first, self.main.A))
        self.cell(text.replace("2", "3"))
        self.assertEqual(self.results([self.main.A()], update=True)[0][0], 3)


class EarlierRuns(WithModules):
    def test_a_run_in_which_a_reload_and_the_filter_of_ipython_counted(self):
        self.load("import os; return TABLE['b'], os.urandom(8)")
        self.cell("importlib.reload(config)")
        with warnings.catch_warnings():
            warnings.simplefilter("error", ProvisionalCompleterWarning)
            token = _setters.rules.set(RulesOfIdentity(with_filters=True))
            with mock.patch.object(PickledMap, "add_configs"):
                first = self.results([1])
            _setters.rules.reset(token)
            self.assertEqual([self.results([1]), self.results([1])], [first, first])
        self.assertEqual(self.results([1]), first)
        with warnings.catch_warnings():
            warnings.simplefilter("error", FutureWarning)
            self.assertRaisesRegex(AcmeError, "warnings that are errors", self.results, [1])
