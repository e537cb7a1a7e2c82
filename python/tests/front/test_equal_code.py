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
from acme_js._migrations._rules_0_6 import RulesOfIdentity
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


class EarlierRuns(WithModules):
    def test_a_run_in_which_a_reload_and_the_filter_of_ipython_counted(self):
        self.load("import os; return TABLE['b'], os.urandom(8)")
        self.cell("importlib.reload(config)")
        with warnings.catch_warnings():
            warnings.simplefilter("error", ProvisionalCompleterWarning)
            token = _setters.rules.set(RulesOfIdentity(with_filters=True))
            first = self.results([1])
            _setters.rules.reset(token)
            self.assertEqual([self.results([1]), self.results([1])], [first, first])
        self.assertEqual(self.results([1]), first)
        with warnings.catch_warnings():
            warnings.simplefilter("error", FutureWarning)
            self.assertRaisesRegex(AcmeError, "warnings that are errors", self.results, [1])
