"""What calls get from outside their function: modules, settings, an initializer, and debugging."""

import contextlib
import decimal
import importlib
import importlib.util
import logging
import os
import pathlib
import sys
import threading
import types

import cloudpickle
import numpy as np
import pandas as pd
from portable import TestCase
from test_maps import setUpModule  # noqa: F401

from acme_js import AcmeError, MapError, ParallelMap

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def write(path, text):
    pathlib.Path(path).parent.mkdir(exist_ok=True)
    pathlib.Path(path).write_text(text)
    importlib.invalidate_caches()


class InNotebook(TestCase):
    """Gives each test a ``__main__`` and a folder of its own."""

    def setUp(self):
        self.addCleanup(os.chdir, os.getcwd())
        os.mkdir(self.id())
        os.chdir(self.id())
        self.addCleanup(self.forget, os.getcwd(), sys.path[:], sys.modules["__main__"])
        sys.path.insert(0, os.getcwd())
        self.main = sys.modules["__main__"] = types.ModuleType("__main__")
        self.main._ih = []

    def forget(self, folder, path, main):
        sys.path[:], sys.modules["__main__"] = path, main
        for name, module in list(sys.modules.items()):
            if str(getattr(module, "__file__", "")).startswith(folder):
                del sys.modules[name]

    def cell(self, *lines):
        self.main._ih.append("\n".join(lines))
        exec("\n".join(lines), vars(self.main))

    def map(self, *args):
        return ParallelMap(self.main.f, *(args or [[1]]), output_dir="out")

    def results(self, *args, **options):
        pmap = self.map(*args)
        pmap.compute(**options)
        return list(pmap.results)


class Modules(InNotebook):
    def test_a_submodule_counts_only_once_a_call_uses_it(self):
        write("lab/__init__.py", "")
        write("lab/used.py", "K = 2")
        write("lab/other.py", "K = 3")
        self.cell("import lab.used, lab.other", "f = lambda name: getattr(lab, name).K")
        self.assertEqual(self.results(["used"]), [2])
        stored = {one.read_text() for one in pathlib.Path("out/.acme/.sources").iterdir()}
        self.assertLessEqual({"K = 2", "K = 3"}, stored)
        write("lab/other.py", "K = 30")
        self.cell("from importlib import reload", "reload(lab.other)")
        self.assertEqual(self.results(["used"]), [2])
        write("lab/used.py", "K = 20")
        self.cell("reload(lab.used)")
        self.assertRaisesRegex(AcmeError, "lab/used.py changed", self.results, ["used"])

    def test_a_module_from_another_file_is_a_change(self):
        write("model.py", "def f(x):\n    import config\n    return config.K")
        self.cell("from model import f")
        for factor in (1, 2, 3):
            write(f"v{factor}/config.py", f"K = {factor}")
            if factor < 3:
                sys.path.insert(0, os.path.abspath(f"v{factor}"))
            spec = importlib.util.spec_from_file_location("config", f"v{factor}/config.py")
            sys.modules["config"] = importlib.util.module_from_spec(spec)
            spec.loader.exec_module(sys.modules["config"])
            self.assertEqual(self.results(update=True), [factor])

    def test_an_object_of_a_module_stays_that_object(self):
        write("presets.py", "class C: pass\nUSUAL = C()\nf = lambda c: (c is USUAL, c.rate)")
        self.cell("from presets import *", "other = C()")
        self.main.USUAL.rate = self.main.other.rate = 2
        self.assertEqual(self.results([self.main.USUAL, self.main.other]), [(True, 2), (False, 2)])


class Settings(InNotebook):
    def test_settings_arrive_and_only_those_of_values_count(self):
        self.cell(
            "def f(x):",
            "    import decimal, logging, numpy",
            "    assert 'study' not in logging.root.manager.loggerDict",
            "    logging.getLogger('study.fit').info('converged')",
            "    return str(decimal.Decimal(1) / 3), numpy.geterr()['divide']",
        )
        with decimal.localcontext() as context, np.errstate(divide="raise"):
            context.prec = 3
            logging.getLogger("study").setLevel(logging.INFO)
            self.assertEqual(self.results(), [("0.333", "raise")])
            logs = [one.read_text() for one in pathlib.Path("out").rglob("*.log")]
            self.assertIn("converged", "".join(logs))
            logging.getLogger("study").setLevel(logging.NOTSET)
            with pd.option_context("display.max_rows", 3):
                self.assertEqual(self.map().plan()["kept"], 1)
        self.assertRaisesRegex(AcmeError, "the setting prec of decimal changed", self.results)

    def test_an_initializer_runs_once_and_counts_as_code(self):
        self.main.threading = threading
        self.cell(
            "STATE, seen = {'starts': 0}, []",
            "def start(k):\n    global LOCK, K\n    LOCK, K = threading.Lock(), k",
            "    STATE['starts'] += 1",
            "def f(x):\n    seen.append(x)",
            "    with LOCK: return K * x, STATE['starts'], len(seen)",
            "LOCK = threading.Lock()",
        )
        self.assertRaisesRegex(TypeError, "^LOCK cannot be sent.*initializer=", self.results)
        start = {"initializer": self.main.start}
        self.assertEqual(self.results([1, 2], **start, initargs=(5,)), [(5, 1, 1), (10, 1, 1)])
        with self.assertRaisesRegex(AcmeError, "initargs changed"):
            self.results([1, 2], **start, initargs=(6,))

    def test_what_calls_cannot_have_is_explained(self):
        self.addCleanup(delattr, pd.DataFrame, "trials")
        self.cell(
            "import pickle, pandas",
            "class Saved: pass",
            "saved = pickle.dumps(Saved())",
            "setattr(pandas.DataFrame, 'trials', 1)",
            "f = lambda x: pickle.loads(saved) if x else pandas.DataFrame().trials",
        )
        with self.assertRaisesRegex(MapError, r"(?s)assigns trials.*initializer=.*`_ = Saved`"):
            self.results([0, 1])


class Refusals(InNotebook):
    def test_they_name_the_attribute_the_type_and_the_update(self):
        self.main.model = types.SimpleNamespace(rate=1, tree={"depth": 2})
        self.cell("f = lambda x: x * model.rate * model.tree['depth']")
        self.results([0.0, 1.0])
        with self.assertRaisesRegex(AcmeError, "x changed its type from float to numpy.float64"):
            self.results(np.linspace(0, 1, 3))
        self.results([0.0], update=True)
        with self.assertRaisesRegex(AcmeError, "1 earlier input added again.*2 kept, 0 new"):
            self.results([0.0, 1.0])
        self.main.model.tree["depth"] = 3
        with self.assertRaisesRegex(AcmeError, r"\(model.tree\['depth'\] changed\).* 1 outdated"):
            self.results([0.0])


class Debugging(InNotebook):
    def test_a_call_here_has_the_variables_of_its_worker(self):
        self.cell(
            "import os\nseen = []\ndef f(x):\n    seen.append(x)",
            "    names = ('SEED', 'SEED31', 'TASK_ID', 'ATTEMPT', 'OUTPUT_DIR')",
            "    return 1 / x, len(seen), [os.environ[f'ACME_{one}'] for one in names]",
        )
        self.results([1])
        pmap = self.map([2, 0, 1])
        with contextlib.suppress(MapError):
            pmap.compute(update=True)
        self.assertEqual([pmap.debug(0), pmap.debug(2)], [pmap.results[0], pmap.results[2]])
        self.assertRaises(ZeroDivisionError, pmap.debug, 1)
        self.assertEqual((self.main.seen, os.environ.get("ACME_SEED")), ([], None))
        self.assertEqual(pmap.compute(debug=True, redo=[0]), [pmap.results[2]])
        self.assertRaisesRegex(ValueError, "call 7", pmap.compute, debug=True, redo=[7])
        self.assertEqual(
            pmap.compute(write_worker_results=False, on_error="continue")[0], pmap.debug(0)
        )
