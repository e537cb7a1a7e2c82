"""Any value that is stored reads back equal, whatever the other calls returned."""

import os
import pathlib
import pickle
import random
import subprocess
import sys
import tempfile
import unittest

import numpy as np
import pandas as pd

from acme_js import ParallelMap, open_run
from acme_js._node import acme_command

SCALARS = [
    [0, -3, 2**53 + 1, 2**70],
    [1.0, -0.0, 0.5, float("nan"), float("inf")],
    [True, False],
    ["", "a", " ä ", "a\0"],
    [None, b"", b"ab", b"\xff", 1j, np.float32(1.5), np.bool_(True), np.int8(3)],
]


def random_value(rng, depth=0):
    kind, length = rng.choice(SCALARS), rng.randrange(3)
    makers = [
        lambda: rng.choice(kind),
        lambda: rng.choices(kind, k=length),
        lambda: np.arange(length).astype(rng.choice(["i2", "f8", "?"])),
        lambda: [random_value(rng, depth + 1) for _ in range(length)],
        lambda: tuple(random_value(rng, depth + 1) for _ in range(length)),
        lambda: {name: random_value(rng, depth + 1) for name in "ab"[:length]},
        lambda: pd.Series(rng.choices(kind[:2], k=length), name=rng.choice(["x", 0, None])),
    ]
    return rng.choice(makers if depth < 3 else makers[:3])()


class StoredValues(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)

    def test_random_values(self):
        rng = random.Random(1)
        values = [random_value(rng) for _ in range(300)]
        # Each call would copy all values if the function captured them.
        pickles = [pickle.dumps(one) for one in values]
        pmap = ParallelMap(lambda one: pickle.loads(one), pickles, n_workers=1, progress=False)
        pmap.compute()
        self.assertEqual(list(map(repr, pmap.results)), list(map(repr, values)))

    def test_lists_of_a_function_in_a_file(self):
        values = [["a"], [], "a", 5, ["a", "b"], [["a"]], [[], ["a"]], ("a",), ("a", []), "a\0"]
        pathlib.Path("pick.py").write_text(f"def pick(at):\n    return {values!r}[at]\n")
        arguments = ["map", "pick.py#pick", "-i", f"at=0:{len(values)}", "-o", "out"]
        command = [*acme_command(), *arguments, "--python", sys.executable]
        subprocess.run(command, check=True, capture_output=True)
        self.assertEqual(list(map(repr, open_run("out").results)), list(map(repr, values)))
