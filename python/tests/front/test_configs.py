"""An OmegaConf config, as Hydra makes them, counts by its resolved values."""

import dataclasses
import importlib.util
import itertools
import os
import unittest
from unittest import mock

from test_stages import InFolder

from acme_js import ParallelMap, shared
from acme_js._fingerprints import _omegaconf
from acme_js._fingerprints._fingerprint import Fingerprints

if HAS_OMEGACONF := importlib.util.find_spec("omegaconf") is not None:
    from omegaconf import OmegaConf


def digest(config):
    config = OmegaConf.create(config) if isinstance(config, str) else config
    return Fingerprints().of("cfg", config).digest


@unittest.skipUnless(HAS_OMEGACONF, "needs omegaconf")
class Values(unittest.TestCase):
    def test_the_same_values(self):
        self.assertEqual(digest("{a: 1, b: [1]}"), digest("{a: 1, b: ['${a}']}"))

    def test_other_values(self):
        texts = ["a: 1", "a: 1.0", "a: true", "a: '1'", "a: [1]", "a: ???", "a: null", "b: 1"]
        texts += ["{a: 1, b: 2}", "{b: 2, a: 1}", "a: ${x}", "a: ${y}", "a: {b: '${a}'}"]
        self.assertEqual(len(set(map(digest, texts))), len(texts))

    def test_a_part_counts_without_the_rest(self):
        def model(rate, other):
            whole = {"rate": rate, "other": other, "model": {"rate": "${rate}"}}
            return digest(OmegaConf.create(whole).model)

        self.assertEqual(model(1, 1), model(1, 2))
        self.assertNotEqual(model(1, 1), model(2, 1))

    def test_what_a_call_may_resolve_later_counts_with_the_rest(self):
        def model(root):
            whole = {"root": root, "name": "???", "model": {"path": "${root}/${name}"}}
            return digest(OmegaConf.create(whole).model)

        self.assertNotEqual(model("a"), model("b"))

    def test_the_cache_of_resolvers_does_not_count(self):
        counter = itertools.count()
        OmegaConf.register_new_resolver("tick", lambda: next(counter), use_cache=True, replace=True)

        def started():
            config = OmegaConf.create({"rate": 1, "started": "${tick:}"})
            config.pop("started")
            return config

        self.assertEqual(digest(started()), digest(started()))

    def test_flags_and_schemas_count(self):
        strict = OmegaConf.create({"a": 1})
        OmegaConf.set_struct(strict, True)
        typed = OmegaConf.structured(dataclasses.make_dataclass("Typed", [("a", int, 1)]))
        self.assertEqual(len({digest("a: 1"), digest(strict), digest(typed)}), 3)


@unittest.skipUnless(HAS_OMEGACONF, "needs omegaconf")
class Runs(InFolder):
    def check(self, make_map):
        """A run that counted the config's pickle goes on, and then notices a resolved value."""

        def new_map():
            return make_map(OmegaConf.create({"rate": "${oc.env:STUDY_RATE}"}))

        with mock.patch.dict(os.environ, STUDY_RATE="1"):
            with mock.patch.object(_omegaconf, "resolved", lambda _: None):
                new_map().compute()
            self.assertEqual(new_map().plan()["kept"], 2)
            new_map().compute()
            self.assertEqual(new_map().plan()["kept"], 2)
        with mock.patch.dict(os.environ, STUDY_RATE="2"):
            self.assertEqual(self.update(new_map()), ["2", "22"])

    def test_an_argument(self):
        options = {"output_dir": "out", "n_workers": 1, "progress": False, "local": True}
        self.check(lambda cfg: ParallelMap(lambda n, c: n * c.rate, [1, 2], shared(cfg), **options))

    def test_a_captured_config(self):
        self.check(lambda cfg: self.stage(lambda n: n * cfg.rate, [1, 2]))
