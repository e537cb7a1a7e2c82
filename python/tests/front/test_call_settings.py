"""Seeds, styles and print options count for the calls that they concern, and only for those."""

import importlib.util
import pathlib
import random
import subprocess
import sys
import unittest

import numpy as np
import pandas as pd
from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook, write

from _acme.exemptions.settings import OF_FIGURES, OF_TEXTS
from _acme.kernel.call_settings import counts_for
from acme_js import AcmeError, ParallelMap
from acme_js._program._history import History
from acme_js._program._seeds import GlobalSeeds

DRAWS = """
import random, numpy as np
def f(kind):
    if kind == "own": np.random.seed(5)
    if kind == "first": np.random.seed(np.random.randint(10**9))
    return 0 if kind == "none" else random.gauss(0, 1) if kind == "random" else np.random.randn()
"""


def needs(package):
    return unittest.skipUnless(importlib.util.find_spec(package), f"{package} is not installed")


class WithSeeds(InNotebook):
    def setUp(self):
        super().setUp()
        for seed in (random.seed, np.random.seed):
            seed()
            self.addCleanup(seed)

    def in_memory(self, *args, **options):
        return ParallelMap(self.main.f, *args).compute(write_worker_results=False, **options)

    def outdated(self, *args):
        return sorted(at for one in self.map(*args).plan()["outdated"] for at in one["calls"])


class Search(WithSeeds):
    def origins(self, *lines):
        self.cell("import random, numpy as np", *lines)
        history = History(lambda _: False)
        history.add_program()
        return {k: one.origin for k, one in GlobalSeeds(history, "f", {}).seeds.items()}

    def test_a_seed_is_found_in_the_state_however_it_was_set(self):
        self.assertEqual(self.origins("random.random(); np.random.rand()"), {})
        for seed in (7, [7, 8]):
            np.random.seed(seed)
            random.seed(str(seed))
            fresh = self.origins()
            self.assertLessEqual({"random", "numpy.random"}, fresh.keys())
            drawn = "np.random.rand(10**5); random.choices('ab', k=1000)"
            self.assertEqual(self.origins(drawn), fresh)

    def test_a_statement_decides_what_the_state_cannot(self):
        self.assertNotIn("numpy.random", self.origins("SEED = None", "np.random.seed(SEED)"))
        self.assertNotIn("random", self.origins("random.seed(dict().get('seed'))"))
        self.cell("np.random.seed()", "saved = np.random.get_state()")
        self.assertIn("numpy.random", self.origins("np.random.set_state(saved)"))

    def test_what_is_only_a_figure_or_a_text(self):
        for value, wanted in (
            (None, (True, False)),
            (["s01.png", pathlib.Path("a 1.pdf")], (True, False)),
            ("ok", (True, False)),
            ({"table": "a  0.33"}, (True, True)),
            (("s01.png", 0.5), (False, False)),
        ):
            self.assertEqual((counts_for(OF_FIGURES, value), counts_for(OF_TEXTS, value)), wanted)


class Quick(WithSeeds):
    def test_streams_follow_from_the_seed_and_outdate_the_calls_that_drew(self):
        kinds = ["numpy", "numpy", "random", "none", "own", "first"]
        self.cell(DRAWS)
        unseeded = self.results(kinds)
        self.assertEqual(self.outdated(kinds), [])
        self.cell("np.random.seed(0); random.seed(0)")
        self.assertRaisesRegex(AcmeError, "the seed of numpy.random changed", self.results, kinds)
        self.assertEqual(self.outdated(kinds), [0, 1, 2, 5])
        first = self.results(kinds, update=True)
        self.assertEqual((len(set(first)), first[3:5]), (6, unseeded[3:5]))
        expected = np.random.RandomState(0).rand(), random.Random(0).random()
        self.assertEqual((np.random.rand(), random.random()), expected)
        pmap = self.map(kinds)
        pmap.compute()
        self.assertEqual([pmap.debug(0), pmap.debug(2)], [first[0], first[2]])
        self.assertEqual(set(self.in_memory(kinds[:3])) & set(first), set())
        self.cell("np.random.seed(0); random.seed(0)")
        self.assertEqual(self.in_memory(kinds), first)
        self.cell("random.seed(1)")
        self.assertEqual(self.outdated(kinds), [2])

    def test_print_options_count_for_texts(self):
        self.cell("import pandas", "f = lambda x: pandas.Series([1 / 3]).to_string() if x else 0.5")
        self.results([0, 1])
        with pd.option_context("display.precision", 2):
            self.assertEqual(self.outdated([0, 1]), [1])
            self.assertEqual(self.results([0, 1], update=True), [0.5, self.main.f(1)])
        with pd.option_context("display.precision", 3):
            self.assertRaisesRegex(AcmeError, "options of pandas changed", self.results, [0, 1])


class Libraries(WithSeeds):
    def test_the_seed_of_the_program_replaces_that_of_an_import(self):
        write("noise.py", "import numpy as np\nnp.random.seed(0)\nf = lambda x: np.random.rand()")
        self.cell("from noise import f, np")
        first = self.results([0, 1])
        self.cell("np.random.rand(5)")
        self.assertEqual(self.outdated([0, 1]), [])
        self.cell("np.random.seed(1)")
        self.assertEqual(len({*first, *self.results([0, 1], update=True)}), 4)

    def test_a_result_may_hold_the_global_generator(self):
        self.cell("import numpy as np", "np.random.seed(0)", "f = lambda x: np.random.mtrand._rand")
        self.assertIs(type(self.in_memory([0])[0]), np.random.RandomState)

    @needs("matplotlib")
    def test_a_style_counts_for_figures(self):
        self.cell(
            "import io, matplotlib.pyplot as plt",
            "def f(kind):\n    plt.close()\n    counts = plt.hist([1, 2, 3])[0]",
            "    plt.savefig(target := io.BytesIO() if kind == 'bytes' else f'{kind}.png')",
            "    if kind == 'bytes': return target.getvalue()",
            "    return {'path': target, 'values': len(counts)}.get(kind)",
        )
        self.addCleanup(self.main.plt.rcdefaults)
        kinds = ["none", "path", "bytes", "values"]
        self.results(kinds)
        self.cell("plt.style.use('dark_background'); plt.xscale('log'); plt.clf()")
        self.assertEqual(self.outdated(kinds), [0, 1, 2])
        self.results(kinds, update=True)
        self.assertEqual(self.main.plt.imread("path.png")[0, 0, :3].tolist(), [0, 0, 0])
        self.cell("plt.rcParams['hist.bins'] = 7")
        self.assertEqual(self.results(kinds, update=True)[3], 7)

    @needs("scipy")
    def test_a_quasi_random_sampler_fails_unless_calls_choose_their_position(self):
        self.cell("from scipy.stats import qmc", "sampler = qmc.Halton(2, seed=1)")
        self.cell("f = lambda at: sampler.random(4).tolist()")
        self.assertRaisesRegex(AcmeError, "generator 'sampler'", self.in_memory, [0, 1])
        self.cell("f = lambda at: sampler.reset().fast_forward(4 * at).random(4).tolist()")
        self.assertEqual(self.in_memory([0, 1]), [self.main.f(0), self.main.f(1)])

    @needs("torch")
    def test_seeds_of_torch_reach_all_devices(self):
        draw = (
            "def f(x):\n    [*_, (seeding, _)] = torch.cuda._lazy_seed_tracker.get_calls()\n"
            "    return torch.rand(1).item(), seeding.__closure__[0].cell_contents\n"
        )
        start = "import sys, torch\ntorch.manual_seed(202401011200)\n"
        write("noise.py", start + draw)
        end = (
            "from acme_js import ParallelMap\n"
            "pmap = ParallelMap(f, [0, 1], calls_per_process=1, progress=False)\n"
            "print(*sum(pmap.compute(write_worker_results=False), ()))"
        )
        for script in (f"from noise import f\n{end}", start + draw + end):
            first, again = (subprocess.check_output([sys.executable, "-c", script]) for _ in "12")
            self.assertEqual((len(set(first.split())), first), (4, again))
