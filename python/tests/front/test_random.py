"""Each call draws its own random numbers, or the map fails."""

import copy
import functools
import importlib
import os
import pathlib
import random
import sys
import tempfile
import types
import unittest
from unittest import mock

import cloudpickle
import numpy as np

import acme_js
from acme_js import AcmeError, ParallelMap, each

# As those of a notebook, the functions of this file travel by value.
cloudpickle.register_pickle_by_value(sys.modules[__name__])

KINDS = (np.random.default_rng, np.random.RandomState, random.Random)


def setUpModule():
    folder = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(folder.cleanup)
    unittest.addModuleCleanup(os.chdir, os.getcwd())
    os.chdir(folder.name)
    sys.path.insert(0, folder.name)
    unittest.addModuleCleanup(sys.path.remove, folder.name)
    unittest.addModuleCleanup(acme_js.local_cluster_setup(1).close)


def mapped(*args, **keywords):
    return ParallelMap(*args, progress=False, **keywords).compute(write_worker_results=False)


def stored(*args, **keywords):
    pmap = ParallelMap(*args, progress=False, **keywords)
    pmap.compute()
    return list(pmap.results)


def drawing(seed):
    """Returns a function that draws from a generator of each kind."""
    first, second, third = (kind(seed) for kind in KINDS)
    return lambda x: (first.random(), second.random(), third.random())


def module_with(name, text):
    pathlib.Path(f"{name}.py").write_text(text)
    importlib.invalidate_caches()
    return importlib.import_module(name)


class Quick(unittest.TestCase):
    def assert_distinct(self, rows):
        self.assertEqual(len(set(np.ravel(rows))), np.size(rows), rows)

    def test_streams_follow_from_the_generator_and_the_arguments(self):
        draw = drawing(1)
        first, second = mapped(draw, ["a", "a", "b"]), mapped(draw, ["a", "a", "b"])
        self.assert_distinct(first + second)
        reordered = mapped(drawing(1), ["c", "b", "a", "a"])
        self.assertEqual(reordered[1:], [first[2], *first[:2]])

    def test_a_folder_keeps_its_child_until_the_generator_is_seeded_anew(self):
        rng = random.Random(1)
        pmap = ParallelMap(lambda x, rng: rng.random(), [0, 0], rng, output_dir="kept")
        pmap.plan()
        self.assertEqual(rng.getstate(), random.Random(1).getstate())
        pmap.compute(progress=False)
        first = list(pmap.results)
        rng.random()
        before = rng.getstate()
        pmap.compute(progress=False)
        self.assertEqual((list(pmap.results), rng.getstate()), (first, before))
        self.assertEqual([pmap.debug(0), pmap.debug(1)], first)
        rng.seed(2)
        self.assertRaises(AcmeError, pmap.compute, progress=False)

    def test_a_generator_inside_an_object_fails_the_map_until_calls_seed_it(self):
        sampler = types.SimpleNamespace(rng=np.random.RandomState(0))
        trials = [types.SimpleNamespace(number=at, sampler=sampler) for at in range(2)]
        for _ in range(2):
            with self.assertRaisesRegex(AcmeError, r"'trial.sampler.rng'.*ACME_SEED") as raised:
                stored(lambda trial: trial.sampler.rng.rand(), trials, output_dir="trials")
            self.assertEqual(raised.exception.code, "REPEATED_DRAWS")

        def seeded(trial):
            trial.sampler.rng.seed(int(os.environ["ACME_SEED"]))
            return trial.sampler.rng.rand()

        self.assert_distinct(stored(seeded, trials, output_dir="trials", update=True))

    def test_clones_and_generators_of_single_calls_give_the_values_of_a_loop(self):
        model, rng = types.SimpleNamespace(rng=np.random.RandomState(0)), np.random.RandomState(1)

        def fit(own):
            return copy.deepcopy(model).rng.rand(), copy.deepcopy(rng).rand(), own.random()

        wanted = [fit(random.Random(2)) for _ in range(2)]
        for _ in range(2):
            self.assertEqual(mapped(fit, [random.Random(2), random.Random(2)]), wanted)

    def test_modules_give_streams_also_if_a_call_imports_them(self):
        pathlib.Path("late.py").write_text("import numpy as np\nnp.random.seed(0)")
        text = (
            "import random, numpy as np\nrandom.seed(0)\nrng = np.random.default_rng(0)\n"
            "def draw(x):\n    import late\n"
            "    return random.random(), rng.random(), np.random.rand()"
        )
        draw = module_with("early_seeder", text).draw
        self.assert_distinct(mapped(draw, [0, 0], calls_per_process=1) + mapped(draw, [0, 0]))


class Further(unittest.TestCase):
    assert_distinct = Quick.assert_distinct

    def test_every_way_to_name_a_generator_gives_streams(self):
        rngs = [np.random.default_rng(seed) for seed in range(6)]
        normal, parent = rngs[0].normal, rngs[5]

        def draw(listed, shared, given, default=rngs[1]):
            drawn = [one.random() for one in (listed, shared, given, default)]
            child = np.random.default_rng(parent.bit_generator._seed_seq.spawn(1)[0])
            return [*drawn, normal(), child.random()]

        partial = functools.partial(draw, given=rngs[2])
        self.assert_distinct(mapped(partial, each([rngs[3]] * 3), rngs[4]))

    def test_a_map_that_computes_nothing_takes_its_child_too(self):
        def script():
            draw = drawing(3)
            return stored(draw, [0, 1], output_dir="one") + stored(draw, [0, 1], output_dir="two")

        first = script()
        self.assert_distinct(first)
        self.assertEqual(script(), first)

    def test_results_from_copies_are_doubtful_also_in_a_second_map(self):
        def script(**options):
            draw = drawing(4)
            return [stored(draw, [0, 1], output_dir=one, **options) for one in ("old", "older")]

        # Without streams, a run is stored as version 0.5.0 did.
        with mock.patch.object(ParallelMap, "_splits_generators", False):
            script()
        self.assertRaisesRegex(AcmeError, "copies of the random generator first", script)
        redone = script(redo="doubtful")
        self.assert_distinct(redone)
        self.assertEqual(script(), redone)

    def test_a_call_that_seeds_a_variable_gets_the_value_of_a_loop(self):
        rng = np.random.RandomState(0)

        def draw(seed):
            rng.seed(seed)
            return rng.rand()

        self.assertEqual(mapped(draw, [1, 1, 2]), [draw(1), draw(1), draw(2)])

    def test_cloning_a_generator_and_then_advancing_it_fails(self):
        rng = np.random.RandomState(0)
        with self.assertRaisesRegex(AcmeError, "same random numbers.*'rng'"):
            mapped(lambda x: (copy.deepcopy(rng).rand(), rng.rand()), [0, 1])

    def test_an_object_of_a_module_fails_only_if_processes_repeat_it(self):
        text = (
            "import copy, random, types\nrng = random.Random(0)\n"
            "model = types.SimpleNamespace(noise=types.SimpleNamespace(source=rng))\n"
            "def draw(x): return model.noise.source.random()\n"
            "def clone(x): return copy.deepcopy(model).noise.source.random()"
        )
        module = module_with("holder", text)
        self.assertEqual(mapped(module.clone, [0, 1]), [module.clone(0)] * 2)
        with self.assertRaisesRegex(AcmeError, "same random numbers"):
            mapped(module.draw, [0, 1], calls_per_process=1)
