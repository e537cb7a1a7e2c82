"""Calls get the values that the program's import took from a file, even after an edit of it."""

import unittest

import test_module_state

HEAD = """
import configparser, dataclasses, functools, json, os, random, threading, types
from pathlib import Path
import numpy as np
HERE = Path(__file__).parent
def load(name="c.json"):
    with open(HERE / "conf" / name) as file:
        return json.load(file)
"""
#: Each module's ``high()`` gives a value that depends on a file.
MODULES = {
    "directly": "with open('conf/c.json') as f:\n    CFG = json.load(f)\nvalue = CFG['high']",
    "helper": "CFG = load()\nTWICE = 2 * CFG['high']\nvalue = [TWICE]",
    "computed": "NAME = 'c'\nvalue = json.loads((HERE / f'conf/{NAME}.json').read_text())",
    "frozen": "@dataclasses.dataclass(frozen=True)\nclass C:\n    high: int\nvalue = C(**load())",
    "namespace": "value = types.SimpleNamespace(lock=None, **load())",
    "of_class": "class C:\n    K = load()['high']\nhigh = lambda: C.K",
    "default": "CFG = load()\ndef high(k=CFG['high']): return k",
    "filled": "value = {}\nvalue.update(load())",
    "by_global": "def init():\n    global value\n    value = load()\ninit()",
    "dynamic": "globals().update({'value': load()})",
    "parser": "P = configparser.ConfigParser()\nP.read('c.ini')\nhigh = lambda: P.get('a', 'k')",
    "weights": "W = np.loadtxt(os.path.join(HERE, 'w.txt'))\ndef high(): return np.sum(W)",
    "indirect": "P = load('paths.json')\nW = np.loadtxt(P['table'])\ndef high(): return W.sum()",
    "listed": "value = sorted(one.name for one in (HERE / 'data').iterdir())",
    "nested": "value = [one.read_text() for one in (HERE / 'conf').rglob('*.json')]",
    "optional": "value = open('gone.txt').read() if os.path.exists('gone.txt') else 0",
    "getter": "@functools.cache\ndef get(): return load()\nget()\ndef high(): return get()",
    "alias": "from directly import CFG as C\nK = C['high'] + 1\ndef high(): return K, C",
    "of_module": "import helper\nvalue = np.arange(helper.CFG['high'])",
}
FILES = {
    **{f"{k}.py": f"{HEAD}def high(): return value\n{one}\n" for k, one in MODULES.items()},
    "conf/c.json": '{"high": 8}',
    "conf/paths.json": '{"table": "w.txt"}',
    "c.ini": "[a]\nk = 8",
    "w.txt": "1 8",
    "gone.txt": "8",
    "data/s01": "",
}
EDIT = """
for name in "conf/c.json", "c.ini", "w.txt":
    path = pathlib.Path(name)
    path.write_text(path.read_text().replace("8", "30"))
pathlib.Path("data/s02").touch()
pathlib.Path("gone.txt").unlink()
"""


def script_with(names):
    results = ", ".join(f"{one}.high()" for one in names)
    return f"import {', '.join(names)}\ndef work(x): return str([{results}])\n"


class Quick(test_module_state.Project):
    def test_calls_get_the_values_of_the_program(self):
        self.create(FILES, script_with(MODULES) + EDIT)
        self.assertEqual(self.kept(), [0])


class Rules(test_module_state.Project):
    def test_each_way_of_reading_is_noticed_by_itself(self):
        for name in MODULES:
            with self.subTest(name):
                self.create(FILES, script_with([name]) + EDIT)
                self.assertEqual(self.kept(), [0])

    def test_a_second_edit_and_a_reload(self):
        edit = "pathlib.Path('conf/c.json').write_text('{\"high\": %d}')\n"
        end = f"report()\n{edit % 9}report()\nimportlib.reload(directly)\nreport()\n"
        end += f"{edit % 10}report()\nimportlib.reload(alias)\nreport()"
        self.create(FILES, script_with(["directly", "alias"]), end)
        self.assertEqual(len(self.kept()), 5)

    def test_a_table_of_pandas(self):
        try:
            import pandas  # noqa: F401
        except ImportError:
            raise unittest.SkipTest("needs pandas") from None
        text = "import pandas as pd\nT = pd.read_csv('w.txt', sep=' ', names=['a', 'b'])\n"
        files = {**FILES, "table.py": text + "def high(): return T.query('a == 1').b.sum()"}
        self.create(files, script_with(["table"]) + EDIT)
        self.assertEqual(self.kept(), [0])

    def test_a_value_that_cannot_be_sent_stops_the_map(self):
        text = "CFG = load()\nG = (x for x in range(CFG['high']))\nhigh = lambda: list(G)"
        self.create({**FILES, "lazy.py": HEAD + text}, script_with(["lazy"]) + EDIT)
        self.assertRegex(self.start().stderr, r"conf/c\.json has changed .* lazy\.G .*reload")

    def test_the_first_import_of_a_package_is_no_change_of_its_folder(self):
        text = "def load():\n    try: return int(open('absent.txt').read())\n"
        text += "    except OSError: return 3\n"
        text += "N = load()\nG = (x for x in range(N))\nimport os\nAT = N, os.urandom(9)\n"
        text += "def high(): return bool(G), AT[0]"
        script = "import sys; sys.dont_write_bytecode = False\n" + script_with(["fresh"])
        self.create({"fresh/__init__.py": text}, script)
        self.assertEqual(self.kept(), [0])

    def test_outputs_that_a_module_names_cost_no_import(self):
        text = "CFG = load()\nLOG = HERE / 'calls.log'\nopen('imports', 'a').write('x')\n"
        text += "def high(): return CFG['high'], LOG.write_text('x'), np.loadtxt('w.txt').size\n"
        text += "STEPS = {'high': high}\nif __name__ == '__main__': CFG = open('w.txt').read()"
        script = script_with(["quiet"]) + "work(1)\npathlib.Path('w.txt').write_text('1 2')"
        self.create({**FILES, "quiet.py": HEAD + text}, script, "ParallelMap(work, [1]).plan()")
        self.assertEqual(self.start().stderr, "")
        self.assertEqual((self.folder / "imports").read_text(), "x")
