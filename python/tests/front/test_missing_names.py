"""Which of the kernel's variables a failure is blamed on."""

import importlib.util
import unittest
from typing import Any

import pandas as pd
from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook

from _acme.kernel.missing_names import names_involved
from acme_js import MapError

KERNEL = "tau trials data x zero name Table a In loading".split()
#: Stands for any installed package that evaluates texts.
LIBRARY = """
def fail(text, error): raise error
def wrap(text, error):
    try: raise error
    except Exception: raise RuntimeError("the model is invalid") from None
"""


def blamed(*lines: str) -> list[str]:
    library: dict[str, Any] = {"__file__": "/env/site-packages/library.py"}
    exec(LIBRARY, library)
    scope = {"pd": pd, "fail": library["fail"], "wrap": library["wrap"]}
    exec("def f():\n    " + "\n    ".join(lines), scope)
    try:
        scope["f"]()
    except Exception as error:
        error.__traceback__ = error.__traceback__.tb_next
        return names_involved(error, KERNEL)
    raise AssertionError("the code did not fail")


class Evidence(unittest.TestCase):
    def test_names_that_were_looked_up(self) -> None:
        table = "Table with name trials does not exist!\\nLINE 1: select sum(a) from trials"
        for name, *lines in [
            ("tau", "eval('2 * t' + 'au')"),
            ("tau", "wrap('', NameError(\"name 'tau' is not defined\"))"),
            ("tau", "wrap('', KeyError('The identifier \"tau\" could not be resolved.'))"),
            ("tau", "model = 'dv/dt = -x / tau'", "fail('', KeyError('tau'))"),
            ("tau", "fail('dv/dt = -v / tau', TypeError('bad operand'))"),
            ("trials", f"fail('select sum(a) from trials', ValueError('{table}'))"),
            ("trials", "fail('', ValueError('relation trials was not found'))"),
        ]:
            with self.subTest(lines):
                self.assertEqual(blamed(*lines), [name])

    def test_names_that_only_happen_to_occur(self) -> None:
        for lines in [
            ["model = 'y ~ x'", "1 / 0"],
            ["'Computes a + x.'", "fail('loading data', ValueError('bad data'))"],
            ["raise ValueError('data not found')"],
            ["label = 'x = 1'", "[][0]"],
            ["open('data/x = 1')"],
            ["float('x')"],
            ["{}['x']"],
            ["pd.DataFrame({'b': [1]})['x']"],
            ["pd.DataFrame({'b': [1]}).drop(columns='x')"],
            ["rows = pd.DataFrame({'x': [1]})", "fail('y ~ x', ValueError('singular matrix'))"],
            ["tau = 1", "fail('v / tau', ValueError('wrong units'))"],
            ["fail('select a from t', ValueError('Referenced column \"a\" not found'))"],
        ]:
            with self.subTest(lines):
                self.assertEqual(blamed(*lines), [])


class Libraries(InNotebook):
    def assert_advice_helps(self, library: str, name: str, setup: str, *body: str) -> None:
        if importlib.util.find_spec(library) is None:
            self.skipTest(f"needs {library}")
        self.cell("import pandas as pd", "a = x = y = v = name = data = None", setup)
        self.cell("def f(k):", *(f"    {line}" for line in body))
        with self.assertRaisesRegex(MapError, f"The notebook has {name}, but.*`_ = {name}`"):
            self.results()
        self.cell("def f(k):", f"    _ = {name}", *(f"    {line}" for line in body))
        self.assertEqual(self.results(update=True), [self.main.f(1)])

    def test_a_query_of_pandas(self) -> None:
        setup = "limit, query = 1, 'a > @limit'"
        body = "return len(pd.DataFrame({'a': [1, 2]}).query(query))"
        self.assert_advice_helps("pandas", "limit", setup, body)

    def test_a_table_of_duckdb(self) -> None:
        setup = "import duckdb\nspikes = pd.DataFrame({'a': [1, 2]})"
        body = "return duckdb.sql(f'select max(a) + {k} from spikes').fetchall()"
        self.assert_advice_helps("duckdb", "spikes", setup, body)

    def test_a_formula_of_statsmodels(self) -> None:
        setup = "from statsmodels.formula.api import ols\nscale = 2"
        rows = "rows = pd.DataFrame({'x': [1, 2, 4], 'y': [1, 3, 4]})"
        fit = "return round(ols('y ~ I(x * scale)', rows).fit().params.iloc[1], 6)"
        self.assert_advice_helps("statsmodels", "scale", setup, rows, fit)

    def test_an_equation_of_brian2(self) -> None:
        setup = "import brian2 as b\ntau, equation = 10 * b.ms, 'dv/dt = (1 - v) / tau : 1'"
        body = ["b.prefs.codegen.target = 'numpy'", "group = b.NeuronGroup(k, equation)"]
        body += ["b.Network(group).run(b.ms)", "return float(group.v[0])"]
        self.assert_advice_helps("brian2", "tau", setup, *body)
