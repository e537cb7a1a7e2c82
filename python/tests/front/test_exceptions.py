"""A call's exception keeps its type, however large it is and whatever it holds."""

import dataclasses
import json
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import cloudpickle
import joblib
import numpy as np
from test_warm import InFolder

import acme_js
import acme_js.joblib
from _acme.kernel.exceptions import dumps
from acme_js._results._exceptions import exception_from

cloudpickle.register_pickle_by_value(sys.modules[__name__])


class Diverged(Exception):
    def __init__(self, step, *, state):
        super().__init__(f"diverged at {step}")
        self.state = state


class Missing(FileNotFoundError):
    def __init__(self, path):
        super().__init__(2, "no subject", path)


@dataclasses.dataclass(frozen=True)
class Frozen(Exception):
    code: int


class Unreadable:
    def __reduce__(self):
        return int, ("no number",)


def diverge(size):
    raise Diverged(3, state={"x": np.arange(size), "lock": threading.Lock()})


def sent(error):
    return exception_from(dumps(error))


class Pickles(unittest.TestCase):
    def test_constructors_do_not_matter(self):
        errors = [Missing("s1"), Frozen(3), KeyError("k"), StopIteration(4), SystemExit(2)]
        errors += [subprocess.CalledProcessError(1, "ls"), json.JSONDecodeError("bad", "{", 1)]
        errors += [UnicodeDecodeError("utf-8", b"\xff", 0, 1, "bad"), OSError("plain")]
        errors += [ImportError("gone", name="a"), SyntaxError("bad", ("f.py", 1, 2, "x y"))]
        for error in errors:
            got = sent(error)
            self.assertEqual((type(got), str(got), got.args), (type(error), str(error), error.args))
        self.assertEqual((sent(errors[0]).errno, sent(errors[3]).value), (2, 4))

    def test_only_what_cannot_be_pickled_is_replaced(self):
        deep = []
        for _ in range(100_000):
            deep = [deep]
        with open(__file__) as file:
            held = [threading.Lock(), (x for x in "a"), file, 7]
            self.assertEqual(repr(sent(Diverged(1, state=held)).state), repr(held))
        got = sent(ValueError(deep, {"n": 1}))
        self.assertEqual((type(got), got.args[1]), (ValueError, {"n": 1}))
        got = sent(Diverged(2, state=Unreadable()))
        self.assertEqual((type(got), str(got)), (Diverged, "diverged at 2"))
        self.assertIn("no number", str(got.__cause__))
        got.state = got
        got = sent(got)
        self.assertIs(got.state, got)

    @unittest.skipIf(sys.version_info < (3, 11), "it has no exception groups")
    def test_groups_keep_their_members(self):
        for state in threading.Lock(), Unreadable():
            got = sent(ExceptionGroup("two", [Diverged(1, state=state), Missing("s")]))  # noqa: F821
            self.assertEqual([type(one) for one in got.exceptions], [Diverged, Missing])


class Stored(InFolder):
    def check(self, error, size):
        self.assertEqual((type(error), len(error.state["x"])), (Diverged, size))
        self.assertIn("raise Diverged", str(error.__cause__))
        self.assertNotIn("_acme", str(error.__cause__))

    def test_large_ones_reach_futures_and_joblib_and_leave_nothing(self):
        with acme_js.Executor(1, local=True, output_dir="out", retries=1) as pool:
            for size in 10, 10**6:
                self.check(pool.submit(diverge, size).exception(), size)
            error = pool.submit(lambda: {}["k" * 10**7]).exception()
            self.assertEqual((type(error), len(error.args[0])), (KeyError, 10**7))
        # With "throw" all three calls end, so two of their exceptions are sure to stay unread.
        for on_error in "fail-fast", "throw":
            options = {"output_dir": on_error, "progress": False, "on_error": on_error}
            block = joblib.parallel_config("acme", local=True, **options)
            with block, self.assertRaises(Diverged) as raised:
                joblib.Parallel(2)(joblib.delayed(diverge)(10**6) for _ in range(3))
            self.check(raised.exception, 10**6)
        sizes = {one: one.stat().st_size for one in Path().rglob("*") if one.is_file()}
        self.assertLess(max(sizes.values()), 10**6, sizes)

    def test_an_initializer_is_named(self):
        options = {"initializer": diverge, "initargs": (1,), "output_dir": "out"}
        with self.assertRaisesRegex(Exception, "initializer diverge raised Diverged: diverged at"):
            with acme_js.Executor(1, local=True, **options) as pool:
                pool.submit(abs, 1).result()
