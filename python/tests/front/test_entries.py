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
import unittest
import warnings
from pathlib import Path
from unittest import mock

from entry_cases import ALL, EDITS, LOOKUPS, OF_MODULES, OTHER_USES, PARSERS, START, as_dataclass
from test_warm import InFolder

from acme_js import AcmeError, ParallelMap, _node, each, open_run

SUBJECTS = ["s1", "s2"]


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

    @unittest.skipIf(sys.version_info < (3, 11), "it has no tomllib")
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

    def test_a_map_that_waits_has_the_file_as_it_was_submitted(self):
        wait = (
            "import os, time\ndef fit(s):\n    while not os.path.exists('go.log'): time.sleep(0.05)"
        )
        first = self.new_map(self.cell(wait)["fit"], folder="first").detach(verbose=False)
        Path("config.py").write_text(PARSERS["json"])
        Path("config.json").write_text(json.dumps(START))
        Path("late.py").write_text("from config import CFG\ndef fit(s): return CFG['gain']\n")
        words = [*_node.acme_command(), "map", "late.py#fit", "-i", "1,2", "-o", "out", "--local"]
        subprocess.run([*words, "--detach", "--after", "first"], check=True, capture_output=True)
        Path("config.json").write_text(json.dumps({**START, "gain": 3}))
        Path("go.log").touch()
        first.wait()
        self.assertEqual(list(open_run("out").wait().results), [2, 2])
        self.assertEqual(open_run("out").describe()["outdated"], 2)
        Path("config.json").write_text(json.dumps({**START, "dpi": 1}))
        described = open_run("out").describe()
        self.assertEqual((described["outdated"], described["warnings"]), (0, []))

    def test_a_look_sees_the_file_behind_a_variable_or_argument(self):
        for make in (self.variable, self.argument):
            self.parsed("fit = None", START)
            fit, more = make(LOOKUPS["by argument"][0], sys.modules["config"].CFG)
            self.new_map(fit, more, make.__name__).compute(verbose=False)
            for edit, outdated in ({"dpi": 1}, 0), ({"bads": {"s1": [1], "s2": []}}, 1):
                Path("config.json").write_text(json.dumps(START | edit))
                self.assertEqual(open_run(make.__name__).describe()["outdated"], outdated)

    def test_a_reload_of_the_config_alone(self):
        fit, _ = self.literal(LOOKUPS["item"][0], START)
        self.update(fit)
        Path("config.py").write_text(f"CFG = {START | {'dpi': 1}}\n")
        importlib.reload(sys.modules["config"])
        self.assertEqual(self.update(fit), 0)

    def test_a_program_that_stores_in_the_config(self):
        Path("config.py").write_text(PARSERS["json"] + "FIRST = CFG['gain'] * 2\n")
        code = "def fit(s): return CFG['gain'], CFG['filter']['high'], FIRST"
        Path("analysis.py").write_text(f"from config import CFG, FIRST\n{code}\n")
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
        edits = [{}, {}, {"dpi": 7}, {"filter": {"high": 50}}, {"gain": 9}]
        for at in range(len(edits)):
            config = {key: one for edit in [START, *edits[: at + 1]] for key, one in edit.items()}
            Path("config.json").write_text(json.dumps(config))
            outdated = at and open_run("out").describe()["outdated"]
            command = [sys.executable, "-B", "study.py"]
            printed = subprocess.check_output(command, input=str(at), text=True)
            said.append(f"{outdated} {printed.strip()}")
        self.assertEqual(said, ["0 0 True", "0 1 True", "0 1 True", "1 0 True", "1 0 True"])
