"""A stored joblib block finds its calls wherever they stand, and streams inputs and results."""

import os
import random
import sys
import time
from pathlib import Path
from unittest import mock

import cloudpickle
import numpy as np
from joblib import Parallel, delayed
from test_joblib import block
from test_warm import InFolder, read

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def draw(x, *_):
    with open("calls", "a") as file:
        file.write(x)
    return x, random.random()


def other(x):
    return draw(x)


def scaled(factor):
    return lambda x: (draw(x)[0], factor)


def held(x):
    while x and os.path.exists("hold"):
        time.sleep(0.02)
    return 1 / (3 - x)


def script(*steps, **options):
    """Returns the calls that were made, and the results. A step is a text, or a pair."""
    Path("calls").write_text("")
    results = []
    with block(output_dir="out", ignore="calls", **options):
        for step in steps:
            function, inputs = (draw, step) if isinstance(step, str) else step
            results.append(Parallel(2)(delayed(function)(x) for x in inputs))
            assert [x for x, _ in results[-1]] == list(inputs)
            assert list(acme_js.open_run(f"out/{len(results) - 1}").results) == results[-1]
    return "".join(sorted(read("calls"))), results


class Steps(InFolder):
    def test_another_order_needs_no_update(self):
        _, (abc, de, f) = script("abc", "de", (other, "f"))
        self.assertEqual(script((other, "f"), "ed", "cba"), ("", [f, de[::-1], abc[::-1]]))
        self.assertEqual(script("abc"), ("", [abc]))
        self.assertEqual(script("abc", "de", (other, "f")), ("", [abc, de, f]))
        self.assertEqual(sorted(os.listdir("out")), ["0", "1", "2"])

    def test_an_added_step_keeps_equal_steps_apart_and_in_order(self):
        _, before = script("ab", "ab")
        self.assertNotEqual(*before)
        for added in "x", (other, "x"):
            with self.assertRaisesRegex(acme_js.AcmeError, "update=True"):
                script(added, "ab", "ab")
        self.assertEqual(sorted(os.listdir("out")), ["0", "1"])
        calls, after = script("x", "ab", "ab", update=True)
        self.assertEqual((calls, after[1:]), ("x", before))
        self.assertEqual(script("x", "ab", "ab"), ("", after))
        calls, last = script((other, "y"), "x", "ab", "ab", "ab", update=True)
        self.assertEqual((calls, last[1:4]), ("aby", after))

    def test_a_step_that_has_some_calls_of_a_later_one(self):
        for options in {}, {"pack": True}, {"single_file": True}:
            with self.subTest(options):
                _, [abc] = script("abc", **options)
                calls, (a, later) = script("a", "abc", update=True, **options)
                self.assertEqual((calls, a + later[1:]), ("a", abc))
                self.assertNotEqual(later[0], a[0])
                self.assertEqual(script("a", "abc", **options), ("", [a, later]))
            os.rename("out", f"out-{len(os.listdir())}")

    def test_a_refused_block_puts_its_runs_back(self):
        _, before = script("a", "b", "c")
        with self.assertRaisesRegex(acme_js.AcmeError, "update=True"):
            script("c", "a", "x")
        self.assertEqual(sorted(os.listdir("out")), ["0", "1", "2"])
        self.assertEqual([list(acme_js.open_run(f"out/{k}").results) for k in range(3)], before)

    def test_a_moved_run_resumes_by_itself(self):
        script("a", "b")
        script("b", "a")
        acme_js.open_run("out/0").resume(redo=[0], local=True, progress=False)
        self.assertEqual((read("calls"), acme_js.open_run("out/0").results[0][0]), ("b", "b"))

    def test_a_split_step(self):
        _, [abcd] = script("abcd")
        self.assertEqual(script("ab", "cd"), ("", [abcd[:2], abcd[2:]]))

    def test_an_added_step_with_the_same_arguments_and_other_code(self):
        _, [two] = script((scaled(2), "ab"))
        steps = (scaled(3), "ab"), (scaled(2), "ab")
        with self.assertRaisesRegex(acme_js.AcmeError, "update=True"):
            script(*steps)
        self.assertEqual(script(*steps, update=True), ("ab", [[("a", 3), ("b", 3)], two]))
        self.assertEqual(script(*steps)[0], "")

    def test_calls_of_several_functions_in_another_order(self):
        calls = [delayed(draw)("a"), delayed(other)("b")]
        with block(output_dir="out"):
            first = Parallel(2)(calls)
        with block(output_dir="out"):
            self.assertEqual(Parallel(2)(calls[::-1]), first[::-1])

    def test_few_runs_stay_aside(self):
        for number in range(13):
            function = scaled(number)
            function.__name__ = f"step{number}"
            script((function, "a"), update=True)
        self.assertEqual(len(list(Path("out").glob(".set-aside-*"))), 10)

    def test_a_run_in_use_is_not_moved(self):
        Path("hold").touch()
        with block(output_dir="out"):
            running = Parallel(2, return_as="generator")(map(delayed(held), [0, 1]))
            next(running)
            with self.assertRaises(acme_js.AcmeError) as raised:
                script("a", update=True)
            os.remove("hold")
            self.assertEqual((raised.exception.code, list(running)), ("RUN_IN_USE", [0.5]))

    def test_an_array_is_stored_once_if_there_are_hard_links(self):
        def count_after(folder):
            with block(output_dir=folder):
                for x in "ab":
                    Parallel(2)([delayed(draw)(x, data)])
            return len({one.stat().st_ino for one in Path(folder).rglob("*.bin")})

        data = np.ones(200_000)
        self.assertEqual(count_after("linked"), 1)
        with mock.patch("os.link", side_effect=PermissionError):
            self.assertEqual(count_after("copied"), 2)


class Generators(InFolder):
    def test_results_come_while_the_map_runs(self):
        for kind, inputs in ("generator", [0, 1, 2]), ("generator_unordered", [1, 0, 2]):
            Path("hold").touch()
            with block(output_dir=kind, n_workers=2):
                results = Parallel(2, return_as=kind)(map(delayed(held), inputs))
                self.assertEqual(next(results), 1 / 3)
            os.remove("hold")
            self.assertEqual(sorted(results), [0.5, 1])

    def test_a_dropped_generator_cancels_and_resumes(self):
        def results(inputs):
            return Parallel(2, return_as="generator")(map(delayed(held), inputs))

        Path("hold").touch()
        with block(output_dir="out"), self.assertWarnsRegex(UserWarning, "cancelled"):
            next(results([0, 1, 2]))
        self.assertEqual(acme_js.open_run("out/0").describe()["done"], 1)
        os.remove("hold")
        with block(output_dir="out"):
            pairs = zip(results([0, 1, 2]), results([2, 1, 0]), strict=True)
            self.assertEqual(list(pairs), [(1 / 3, 1), (0.5, 0.5), (1, 1 / 3)])
            with self.assertRaises(ZeroDivisionError):
                list(results([0, 3]))
        with block(output_dir="out"), self.assertRaisesRegex(acme_js.AcmeError, "update=True"):
            list(results([4, 5]))
        with block(output_dir="out", update=True):
            self.assertEqual(list(results([4, 0, 5])), [-1, 1 / 3, -0.5])
