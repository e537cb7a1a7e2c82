"""A call depends on the entries of a config that it uses. The reference is a plain loop.

Each case is a function `fit(s)` that uses `CFG`. After each edit, the calls whose value differs in
the loop must be outdated, and the table says for which further edits the rules may be cautious.
"""

import copy
import importlib
import json
import linecache
import subprocess
import sys
import textwrap
import warnings
from pathlib import Path
from unittest import mock

from test_warm import InFolder

from acme_js import AcmeError, ParallelMap, _node, each, open_run

SUBJECTS = ["s1", "s2"]
START = {"gain": 2, "dpi": 100, "filter": {"low": 1, "high": 40}, "bads": {"s1": [1], "s2": [2]}}
EDITS = {
    "gain": lambda config: config.update(gain=3),
    "dpi": lambda config: config.update(dpi=300),
    "new": lambda config: config.update(new=1),
    "low": lambda config: config["filter"].update(low=2),
    "s2": lambda config: config["bads"].update(s2=[7]),
    "s3": lambda config: config["bads"].update(s3=[]),
}
ALL, BADS = " ".join(EDITS), "s2 s3"

#: The code, and the edits that outdate all calls even if the loop gives the same values.
LOOKUPS = {
    "item": ("def fit(s): return CFG['gain'], CFG['filter']['high']", ""),
    "by argument": ("def fit(s): return CFG['bads'][s]", ""),
    "missing key": ("def fit(s): return CFG.get('new', 0), 'new' in CFG", ""),
    "local": ("def fit(s):\n    part = CFG['filter']\n    return part['high']", ""),
    "helper": (
        "def at(table, key): return table[key]\ndef fit(s): return at(at(CFG, 'bads'), key=s)",
        "",
    ),
    "getter": ("def part(name): return CFG[name]\ndef fit(s): return part('filter')['high']", ""),
    "method's namesake": ("import io\ndef fit(s): return CFG['bads'][s], hasattr(io, 'fit')", ""),
    "unused function": ("def plot(): return list(CFG)\ndef fit(s): return CFG['gain']", ""),
    "spread part": (
        "def band(low, high): return high\ndef fit(s): return band(**CFG['filter'])",
        "low",
    ),
    "method of a part": ("def fit(s): return len(CFG['bads'].items())", BADS),
    "in a lambda": ("def fit(s): return (lambda: CFG['bads'][s])()", ""),
    "fallback": (
        "def gain(cfg=None):\n    if cfg is None: cfg = CFG\n    return cfg['gain']\n"
        "def fit(s): return gain()",
        "",
    ),
}
OTHER_USES = {
    "iteration": ("def fit(s): return [str(CFG[key]) for key in CFG]", ALL),
    "method": ("def fit(s): return str(CFG.items())", ALL),
    "text": ("def fit(s): return f'{CFG}'", ALL),
    "library": ("import json\ndef fit(s): return json.dumps(CFG)", ALL),
    "library's namesake": (
        "import json\ndef dumps(x): return 0\ndef fit(s): return json.dumps(CFG)",
        ALL,
    ),
    "returned": ("def fit(s): return CFG", ALL),
    "in a list": ("def fit(s): return str([CFG][0])", ALL),
    "eval": ("def fit(s): return CFG['dpi'] * 0 + eval('CFG')['gain']", ALL),
    "locals": ("def fit(s):\n    cfg = CFG\n    return str(locals())", ALL),
    "frame": (
        "import sys\ndef look(): return str(sys._getframe(1).f_locals)\n"
        "def fit(s):\n    cfg = CFG\n    return look()",
        ALL,
    ),
    "computed key": ("def fit(s): return CFG['ga' + 'in'.lower()]", ALL),
    "reassigned argument": (
        "def fit(s):\n    s = s.replace('1', '2')\n    return CFG['bads'][s]",
        BADS,
    ),
    "argument of a loop": (
        "def fit(s):\n    for s in ['s2']: pass\n    return CFG['bads'][s]",
        BADS,
    ),
    "hidden argument": ("def fit(s): return [CFG['bads'][s] for s in ['s2']]", BADS),
    "other literal": ("def of(s): return CFG['bads'][s]\ndef fit(s): return of(s), of('s2')", ""),
    "helper as a value": (
        "def of(s): return CFG['bads'][s]\ndef fit(s): return of(s), list(map(of, ['s2']))",
        BADS,
    ),
    "helper in a list": (
        "def of(s): return CFG['bads'][s]\nSTEPS = [of]\ndef fit(s): return of(s), STEPS[0]('s2')",
        BADS,
    ),
    "function of itself": (
        "def fit(s): return CFG['bads'][s] + (fit('s2') if s == 's1' else [])",
        "",
    ),
    "replaced helper": (
        "def show(x): return 0\ndef swap():\n    global show\n    show = str\n"
        "def fit(s):\n    swap()\n    return show(CFG)",
        ALL,
    ),
    "decorated helper": (
        "def shown(f): return lambda x: str(x)\n@shown\ndef one(cfg): return 0\n"
        "def fit(s): return one(CFG)",
        ALL,
    ),
    "further arguments": ("def show(*args): return str(args)\ndef fit(s): return show(CFG)", ALL),
    "walk": (
        "def fit(s):\n    node = CFG\n    for _ in 'x': node = node['filter']\n    return node",
        ALL,
    ),
    "generator": ("def parts(): yield CFG\ndef fit(s): return str(next(parts()))", ALL),
    "object": (
        "class Model:\n    def __init__(self, cfg): self.cfg = cfg\n"
        "def fit(s): return str(Model(CFG).cfg)",
        ALL,
    ),
    "method of a class": (
        "class Model:\n    def run(self): return CFG['gain']\ndef fit(s): return Model().run()",
        "",
    ),
    "comparison": (f"def fit(s): return CFG == {START}", ALL),
    "update": (
        "def fit(s):\n    own = dict(CFG['filter'])\n    own['low'] += 1\n    return own",
        "low",
    ),
}
#: These have code at the top of the module, which runs only on workers.
OF_MODULES = {
    "derived": ("LOW, DPI = CFG['filter']['low'] * 2, 0\ndef fit(s): return LOW", ""),
    "unused alias": ("DPI = CFG['dpi']\nGAIN = CFG['gain']\ndef fit(s): return GAIN", ""),
    "test at the top": ("HAS_NEW = CFG.get('new') is not None\ndef fit(s): return HAS_NEW", ""),
    "default that is only listed": (
        "def of(cfg=CFG): pass\ndef fit(s): return str(of.__defaults__)",
        ALL,
    ),
    "default": ("def fit(s, cfg=CFG): return cfg['gain']", ""),
    "attribute": ("import config\ndef fit(s): return config.CFG['bads'][s]", ""),
    "late import": ("def fit(s):\n    from config import CFG as C\n    return C['gain']", ""),
    "star": ("from config import *\ndef fit(s): return CFG['gain']", ""),
    "globals": ("def fit(s): return globals()['CFG']['gain']", ALL),
    "module as a value": ("import config\ndef fit(s): return str(vars(config)['CFG'])", ALL),
    "computed attribute": (
        "import config\ndef fit(s): return str(getattr(config, 'cfg'.upper()))",
        ALL,
    ),
    "computed import": (
        "import importlib\ndef fit(s): return str(importlib.import_module('config').CFG)",
        ALL,
    ),
    "reference": ("import pkgutil as p\ndef fit(s): return str(p.resolve_name('config:CFG'))", ALL),
    "child process": (
        "import subprocess, sys\ndef fit(s):\n    code = 'import config; print(config.CFG)'\n"
        "    return subprocess.check_output([sys.executable, '-B', '-c', code], text=True)",
        ALL,
    ),
}
PARSERS = {
    "json": "import json\nwith open('config.json') as file:\n    CFG = json.load(file)\n",
    "path": (
        "import json\nfrom pathlib import Path\nROOT = Path(__file__).resolve().parent\n"
        "CFG: dict = json.loads((ROOT / 'config.json').read_text(encoding='utf-8'))\n"
    ),
    "yaml": "import yaml\nCFG = yaml.safe_load(open('config.json', 'rb')) or {}\n",
}
DATACLASS = """
from dataclasses import dataclass, field
@dataclass(frozen=True)
class Config:
{fields}
CFG = Config()
"""


def as_dataclass(config):
    fields = (f"    {k}: object = field(default_factory=lambda: {x})" for k, x in config.items())
    return DATACLASS.format(fields="\n".join(fields))


class Study(InFolder):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(sys, "path", [str(Path.cwd()), *sys.path]))
        self.enterContext(mock.patch.object(sys, "dont_write_bytecode", True))
        self.addCleanup(self.restart)
        self.count = 0

    def restart(self):
        for name in ("config", "analysis"):
            sys.modules.pop(name, None)
        importlib.invalidate_caches()

    def cell(self, text, **variables):
        """Runs a text as a notebook does, and returns its variables."""
        self.count += 1
        name = f"<cell {self.count}>"
        linecache.cache[name] = len(text), None, text.splitlines(True), name
        scope = {"__name__": "__main__", **variables}
        exec(compile(text, name, "exec"), scope)
        return scope

    def in_module(self, code, config_text):
        self.restart()
        Path("config.py").write_text(config_text)
        Path("analysis.py").write_text(f"from config import CFG\n{code}\n")
        return importlib.import_module("analysis").fit, ()

    def literal(self, code, config):
        return self.in_module(code, f"CFG = {config}\n")

    def parsed(self, code, config, parser="json"):
        Path("config.json").write_text(json.dumps(config))
        return self.in_module(code, PARSERS[parser])

    def variable(self, code, config):
        return self.cell(code, CFG=config)["fit"], ()

    def argument(self, code, config):
        return self.cell(code.replace("def fit(s)", "def fit(s, CFG)"))["fit"], (config,)

    def new_map(self, fit, more=(), folder="out"):
        return ParallelMap(fit, each(SUBJECTS), *more, output_dir=folder, local=True, n_workers=1)

    def follow(self, make, code, cautious, edits=EDITS):
        """Checks which calls each edit outdates. Nothing is computed after the first map."""
        self.count += 1
        folder = f"out{self.count}"
        fit, more = make(code, copy.deepcopy(START))
        self.new_map(fit, more, folder).compute(verbose=False)
        before = [fit(s, *more) for s in SUBJECTS]
        for name in edits:
            EDITS[name](config := copy.deepcopy(START))
            fit, more = make(code, config)
            plan = self.new_map(fit, more, folder).plan()
            differing = [fit(s, *more) != old for s, old in zip(SUBJECTS, before, strict=True)]
            expected = 0 if name in cautious.split() else differing.count(False)
            self.assertEqual(plan["kept"], expected, f"after the edit of {name}: {plan}")
            outdated = {call for one in plan["outdated"] for call in one["calls"]}
            self.assertTrue(more or {at for at, one in enumerate(differing) if one} <= outdated)

    def follow_all(self, make, cases, **options):
        for name, (code, cautious) in cases.items():
            with self.subTest(name):
                self.follow(make, code, cautious, **options)

    def update(self, fit, *more, **options):
        """Returns how many calls an update makes, once its values equal those of the loop."""
        pmap = self.new_map(fit, more)
        calls = len(SUBJECTS) - pmap.plan()["kept"]
        pmap.compute(update=True, verbose=False, **options)
        self.assertEqual(list(pmap.results), [fit(s, *more) for s in SUBJECTS])
        return calls


class Quick(Study):
    def test_each_place_of_a_config(self):
        for make in (self.literal, self.parsed, self.variable, self.argument):
            with self.subTest(make.__name__):
                self.follow(make, *LOOKUPS["helper"], edits=["new", "s2"])

    def test_another_opening_makes_the_file_count_whole(self):
        code = "def fit(s): return CFG['gain'], len(open('config.json').read())"
        self.follow(self.parsed, code, ALL, edits=["new"])

    def test_a_stop_names_the_key(self):
        code = LOOKUPS["item"][0]
        self.update(self.parsed(code, START)[0])
        fit, _ = self.parsed(code, {**START, "gain": 3, "dpi": 1})
        with self.assertRaisesRegex(AcmeError, r"CFG\['gain'\] in config.json changed") as caught:
            self.new_map(fit).compute(accept_new_code=True)
        self.assertNotIn("dpi", str(caught.exception))

    def test_a_call_that_drew_from_a_stream_depends_on_its_whole_argument(self):
        cell = (
            "import random\ndef fit(s, cfg): return cfg['gain'] + (s == 's2' and random.random())"
        )
        fit = self.cell(cell)["fit"]

        def values(config, folder):
            self.cell("import random\nrandom.seed(1)")
            pmap = self.new_map(fit, (config,), folder)
            kept = pmap.plan()["kept"]
            pmap.compute(update=True, verbose=False)
            return kept, list(pmap.results)

        values(START, "out")
        kept, updated = values({**START, "new": 1}, "out")
        self.assertEqual((kept, updated), (1, values({**START, "new": 1}, "fresh")[1]))


class Uses(Study):
    def test_a_dict_in_a_module(self):
        self.follow_all(self.literal, {**LOOKUPS, **OTHER_USES, **OF_MODULES})

    def test_a_parsed_file(self):
        self.follow_all(self.parsed, {**LOOKUPS, **OF_MODULES}, edits=["gain", "new", "s2"])

    def test_a_variable(self):
        self.follow_all(self.variable, {**LOOKUPS, **OTHER_USES})

    def test_an_argument(self):
        cases = {**LOOKUPS, **OTHER_USES}.items()
        own = {k: x for k, x in cases if "CFG" not in x[0].partition("def fit")[0]}
        del own["function of itself"]
        self.follow_all(self.argument, own, edits=["gain", "new", "s2"])


class Forms(Study):
    def test_other_ways_to_parse(self):
        for parser in ("path", "yaml") if importlib.util.find_spec("yaml") else ("path",):
            with self.subTest(parser):
                self.follow(lambda *given, p=parser: self.parsed(*given, p), *LOOKUPS["helper"])

    def test_toml_with_a_comment(self):
        text = "import tomllib\nwith open('c.toml', 'rb') as f: CFG = tomllib.load(f)\n"
        for toml, calls in (("gain = 2", 2), ("# Note\ngain = 2\ndpi = 1", 0), ("gain = 2.0", 2)):
            Path("c.toml").write_text(toml)
            self.assertEqual(
                self.update(self.in_module("def fit(s): return CFG['gain']", text)[0]), calls
            )

    def test_dataclasses_and_namespaces(self):
        namespace = "from types import SimpleNamespace\nCFG = SimpleNamespace(**{})\n"

        def parsed(code, config):
            Path("config.json").write_text(json.dumps(config))
            return self.in_module(
                code, "import json\n" + namespace.format("json.load(open('config.json'))")
            )

        makers = [
            parsed,
            lambda code, config: self.in_module(code, as_dataclass(config)),
            lambda code, config: self.variable(code, self.cell(as_dataclass(config))["CFG"]),
            lambda code, config: self.argument(code, self.cell(namespace.format(config))["CFG"]),
        ]
        cases = {
            "field": ("def fit(s): return CFG.gain, CFG.bads[s]", ""),
            "all fields": ("def fit(s): return str(vars(CFG))", ALL),
            "missing field": ("def fit(s): return getattr(CFG, 'new', 0)", ALL),
        }
        for make in makers:
            self.follow_all(make, cases, edits=["gain", "new", "s2"])

    def test_a_method_of_a_dataclass_may_use_any_field(self):
        def make(code, config):
            method = "    def twice(self): return 2 * self.gain\nCFG ="
            text = "from dataclasses import dataclass\n@dataclass\nclass Config:\n    gain: int\n"
            return self.in_module(code, f"{text}{method} Config({config['gain']})\n")

        self.follow(make, "def fit(s): return CFG.twice()", "", edits=["gain"])

    def test_arguments_that_vary_count_whole(self):
        fit = self.cell("def fit(cfg): return cfg['gain']")["fit"]
        ParallelMap(fit, each([{"gain": 1}, {"gain": 2}]), output_dir="out").compute(verbose=False)
        pmap = ParallelMap(fit, each([{"gain": 1}, {"gain": 2, "dpi": 1}]), output_dir="out")
        self.assertEqual(pmap.plan()["kept"], 1)

    def test_keys_that_are_numbers(self):
        fit = self.cell("def fit(x, table): return table[x]")["fit"]

        def kept(table):
            pmap = ParallelMap(fit, each([1.0, True, 2]), table, output_dir="out")
            count = pmap.plan()["kept"]
            with warnings.catch_warnings(record=True) as warned:
                pmap.compute(update=True, verbose=False)
            self.assertEqual(warned, [])
            self.assertEqual(list(pmap.results), [table[1], table[1], table[2]])
            return count

        self.assertEqual([kept({1: "a", 2: "b"}), kept({1: "c", 2: "b"})], [0, 1])


class Histories(Study):
    def test_an_entry_that_later_code_uses(self):
        for make in (self.parsed, self.argument):
            steps = [("gain", 100), ("gain", 300), ("dpi", 300), ("dpi", 100), ("gain", 7)]
            calls = []
            for key, dpi in steps:
                fit, more = make(f"def fit(s): return CFG['{key}']", {**START, "dpi": dpi})
                calls.append(self.update(fit, *more))
            self.assertEqual(calls[1:4], [0, 2, 2])

    def test_results_return_with_an_earlier_argument(self):
        fit, _ = self.argument(LOOKUPS["item"][0], START)
        calls = [self.update(fit, {**START, "gain": gain}) for gain in (1, 2, 3, 4, 1)]
        self.assertEqual(calls, [2, 2, 2, 2, 0])

    def test_a_variable_that_an_object_of_a_module_holds_too(self):
        module = (
            "class Model: pass\nMODEL = Model()\nMODEL.cfg = {}\ndef of(): return str(MODEL.cfg)"
        )
        self.in_module(f"{module}\nfit = of", "CFG = 0")
        settings = sys.modules["analysis"].MODEL.cfg
        cell = "import analysis\ndef fit(s): return settings['gain'], analysis.of()"
        for dpi in (1, 2):
            settings.update(gain=2, dpi=dpi)
            self.assertEqual(self.update(self.cell(cell, settings=settings)["fit"]), 2)

    def test_an_entry_that_becomes_none(self):
        code = "IS_SET = CFG['gain'] is not None\ndef fit(s): return IS_SET"
        calls = [self.update(self.literal(code, {"gain": one})[0]) for one in (2, None)]
        self.assertEqual(calls, [2, 2])

    def test_an_accepted_change_hides_no_later_one(self):
        code = LOOKUPS["item"][0]
        self.update(self.parsed(code, START)[0])
        self.new_map(self.parsed(code, {**START, "gain": 3})[0]).compute(accept_changes=True)
        self.new_map(self.parsed(code, {**START, "gain": 3, "dpi": 1})[0]).compute()
        self.assertEqual(self.update(self.parsed(code, {**START, "gain": 4})[0]), 2)

    def test_a_harmless_edit_after_an_answer(self):
        code = LOOKUPS["item"][0]
        self.update(self.parsed(code, START)[0])
        edited = code.replace("return", "return 1,")
        with self.assertRaises(AcmeError):
            self.new_map(self.parsed(edited, {**START, "gain": 3})[0]).compute()
        subprocess.run([*_node.acme_command(), "accept", "out"], check=True, capture_output=True)
        fit, _ = self.parsed(f"# A note.\n{edited}", {**START, "gain": 3, "dpi": 1})
        self.assertEqual(self.new_map(fit).plan()["kept"], 2)

    def test_a_detached_map_has_the_file_as_it_was_submitted(self):
        wait = (
            "import os, sys, time\n"
            "while '_acme.wire' in sys.modules and not os.path.exists('go.log'): time.sleep(0.05)\n"
        )
        Path("config.json").write_text(json.dumps(START))
        fit, _ = self.in_module("def fit(s): return CFG['gain']", wait + PARSERS["json"])
        run = self.new_map(fit).detach(verbose=False)
        Path("config.json").write_text(json.dumps({**START, "gain": 3}))
        Path("go.log").touch()
        self.assertEqual(list(run.wait().results), [2, 2])
        with self.assertRaisesRegex(AcmeError, "gain"):
            open_run("out").resume()
        open_run("out").resume(update=True)
        self.assertEqual(list(open_run("out").results), [3, 3])

    def test_a_program_that_stores_in_the_config(self):
        Path("config.py").write_text(PARSERS["json"])
        Path("analysis.py").write_text(f"from config import CFG\n{LOOKUPS['item'][0]}\n")
        Path("study.py").write_text(
            textwrap.dedent("""
                import sys, analysis, config
                from acme_js import ParallelMap
                config.CFG["gain"], config.CFG["dpi"] = 5, sys.stdin.read()
                pmap = ParallelMap(analysis.fit, ["s1"], output_dir="out", local=True)
                kept = pmap.plan()["kept"]
                pmap.compute(update=True, verbose=False)
                print(kept, pmap.results[0] == analysis.fit("s1"))
            """)
        )
        said = []
        for high, dpi in ((40, "1"), (40, "2"), (50, "2")):
            Path("config.json").write_text(json.dumps({**START, "filter": {"high": high}}))
            command = [sys.executable, "-B", "study.py"]
            said.append(subprocess.check_output(command, input=dpi, text=True).strip())
        self.assertEqual(said, ["0 True", "1 True", "0 True"])
