"""An Executor follows the standard library, gives a loop's values, and finds stored calls."""

import asyncio
import concurrent.futures
import contextlib
import functools
import importlib
import io
import os
import signal
import subprocess
import sys
import textwrap
import time
import warnings
from pathlib import Path
from unittest import mock

import cloudpickle
import numpy as np
from test_warm import InFolder, descendants, read, until

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])
RATE = 1


def executor(workers=2, **options):
    return acme_js.Executor(workers, local=True, **options)


def logged(x, *_):
    with open("calls.log", "a") as file:
        file.write(f"{x} ")
    return x


def calls():
    made = sorted(read("calls.log").split())
    Path("calls.log").write_text("")
    return made


def blocked(name):
    Path(f"{name}.began").touch()
    while not os.path.exists(name):
        time.sleep(0.01)
    return name


class Refusal(Exception):
    pass


def refuse(x):
    raise Refusal(x)


class Quick(InFolder):
    def test_calls_get_the_values_that_a_loop_would_give_them(self):
        global RATE
        self.addCleanup(globals().update, RATE=1)

        def reused():
            row = np.zeros(2)
            for row[0] in range(3):
                yield row

        with executor() as pool:
            settings, futures = {}, []
            for RATE in range(3):
                settings["n"] = RATE
                futures.append(pool.submit(lambda one: (one["n"], RATE), settings))  # noqa: B023
            self.assertEqual([one.result() for one in futures], [(0, 0), (1, 1), (2, 2)])
            self.assertEqual(list(pool.map(np.sum, reused())), [0, 1, 2])
            self.assertEqual(list(pool.map(pow, [2, 3, 4], [2, 2])), [4, 9])
            names = pool.submit(functools.partial(dict, b=1), self=2, fn=3).result()
            self.assertEqual(list(names), ["b", "self", "fn"])
            self.assertEqual(list(pool.map(abs, [])), [])
            with contextlib.redirect_stdout(io.StringIO()) as output:
                pool.submit(print, "apple").result()
            self.assertEqual((output.getvalue(), os.listdir()), ("apple\n", []))
            rng = np.random.default_rng(1)
            draws = [pool.submit(lambda one: one.random(), rng).result() for _ in range(4)]
            self.assertEqual(len(set(draws)), 4)
            self.assertEqual(draws[0], np.random.default_rng(1).random())

    def test_a_failure_concerns_one_call_and_keeps_its_type(self):
        with executor() as pool:
            futures = [pool.submit(refuse, 3), pool.submit(os._exit, 1), pool.submit(abs, -1)]
            futures.append(pool.submit(len, (x for x in "ab")))
            concurrent.futures.wait(futures)
            refused, crashed, fine, unsent = [one.exception() for one in futures]
            self.assertEqual((type(refused), refused.args), (Refusal, (3,)))
            self.assertIn("raise Refusal(x)", str(refused.__cause__))
            self.assertIsInstance(crashed, acme_js.AcmeError)
            self.assertIsNone(fine)
            self.assertIsInstance(unsent, TypeError)

            async def twice():
                first = await asyncio.get_running_loop().run_in_executor(pool, abs, -2)
                return await asyncio.wrap_future(pool.submit(pow, first, 3))

            self.assertEqual(asyncio.run(twice()), 8)
        self.assertRaises(RuntimeError, pool.submit, abs, 1)

    def test_waiting_calls_are_cancelled_and_running_ones_finish(self):
        with executor(1) as pool:
            first = pool.submit(blocked, "go")
            others = [pool.submit(logged, x) for x in range(5)]
            until(lambda: os.path.exists("go.began"))
            states = first.running(), first.cancel(), others[2].cancel()
            pool.shutdown(wait=False, cancel_futures=True)
            Path("go").touch()
        self.assertEqual(states, (True, False, True))
        self.assertEqual([one.cancelled() for one in others], [True] * 5)
        self.assertEqual((first.result(), calls()), ("go", []))

    def test_stored_calls_are_found_in_any_order_and_equal_ones_stay_separate(self):
        def search(inputs, **options):
            with executor(output_dir="out", **options) as pool:
                return list(pool.map(lambda x: (logged(x), os.urandom(8)), inputs))

        first = search([1, 2, 2])
        self.assertEqual((len(set(first)), calls()), (3, ["1", "2", "2"]))
        second = search([2, 3, 2, 1, 2])
        self.assertEqual([second[at] for at in (3, 0, 2)], first)
        self.assertEqual(calls(), ["2", "3"])
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            self.assertEqual(list(acme_js.open_run("out").table()["x"]), [1, 2, 2, 3, 2])


class Stored(InFolder):
    def run_calls(self, function, inputs, **options):
        with executor(output_dir="out", **options) as pool:
            return list(pool.map(function, inputs))

    def test_an_edit_stops_the_replay_until_it_is_updated(self):
        self.assertEqual(self.run_calls(scaled, [1, 2, 3]), [1, 2, 3])
        self.addCleanup(setattr, scaled, "__code__", scaled.__code__)
        scaled.__code__ = (lambda x: logged(x) * RATE * 10).__code__
        with self.assertRaisesRegex(acme_js.AcmeError, "scaled changed.*update=True"):
            self.run_calls(scaled, [1, 2])
        self.assertEqual(self.run_calls(scaled, [2, 4], update=True), [20, 40])
        calls()
        self.assertEqual(self.run_calls(scaled, [4, 3, 2, 1]), [40, 30, 20, 10])
        self.assertEqual(calls(), ["1", "3"])
        self.assertEqual(list(acme_js.open_run("out").results), [10, 20, 30, 40])
        self.assertEqual(acme_js.open_run("out").describe()["missing"], 0)

    def test_only_the_calls_that_read_a_changed_file_run_again(self):
        for name in "ab":
            Path(name).write_text(name)
        self.run_calls(text_of, "ab")
        calls()
        Path("b").write_text("new")
        self.assertRaisesRegex(acme_js.AcmeError, "b changed", self.run_calls, text_of, "ab")
        self.assertEqual(self.run_calls(text_of, "ab", update=True), ["a", "new"])
        self.assertEqual(calls(), ["b"])
        with executor(output_dir="out") as pool:
            self.assertEqual(pool.submit(text_of, "a").result(), "a")
            Path("b").write_text("newer")
            self.assertEqual(pool.submit(text_of, "b").result(), "newer")
        self.assertEqual(calls(), ["b"])

    def test_results_keep_their_types_and_failed_calls_run_again(self):
        values = [None, 1, True, [1], (1.5, "a"), {"a": np.arange(3)}, np.ones((2, 2), "f4"), b"\0"]
        for options in {}, {}, {"pack": False, "output_dir": "files"}:
            with executor(**{"output_dir": "out", **options}) as pool:
                got = list(pool.map(lambda x: x, values))
                self.assertIsInstance(pool.submit(text_of, "none").exception(), FileNotFoundError)
            self.assertEqual(repr(got), repr(values))
        self.assertEqual(calls(), ["none"] * 3)

    def test_a_killed_search_replays_to_where_it_stopped(self):
        script = """
            import acme_js, os, sys, numpy as np
            def cost(point):
                with open("calls.log", "a") as log: log.write("x ")
                return float((point ** 2).sum())
            rng, best = np.random.default_rng(1), np.ones(2)
            with acme_js.Executor(2, local=True, output_dir="out") as pool:
                mapping = map if sys.argv[1:] == ["loop"] else pool.map
                for step in range(10):
                    points = best + rng.normal(size=(4, 2))
                    best = points[np.argmin(list(mapping(cost, points)))]
                    if step == 5 and not os.path.exists("stopped"):
                        open("stopped", "w").close(); sys.stdin.read()
            print(best)
        """
        Path("search.py").write_text(textwrap.dedent(script))
        command = [sys.executable, "search.py"]
        with subprocess.Popen(command, stdin=subprocess.PIPE) as first:
            until(lambda: os.path.exists("stopped"))
            pids = [first.pid, *descendants(first.pid)]
            for pid in pids:
                os.kill(pid, signal.SIGKILL)
            until(lambda: not any(read(f"/proc/{pid}/cmdline") for pid in pids))
        self.assertEqual(len(calls()), 24)
        resumed = subprocess.check_output(command)
        self.assertEqual(len(calls()), 16)
        self.assertEqual(resumed, subprocess.check_output([*command, "loop"]))


class Surroundings(InFolder):
    def test_modules_settings_and_variables_may_change_between_calls(self):
        Path("knobs.py").write_text("K = 1\ndef times(x):\n    return K * x\n")
        sys.path.insert(0, os.getcwd())
        self.addCleanup(sys.path.remove, os.getcwd())
        self.addCleanup(sys.modules.pop, "knobs")
        knobs = importlib.import_module("knobs")
        with executor() as pool:
            slow, futures = pool.submit(blocked, "go"), []
            for value in 2, 3, 2:
                knobs.K = value
                futures.append(pool.submit(knobs.times, 10))
            with mock.patch.dict(os.environ, SUBJECT="s1"), np.errstate(divide="raise"):
                futures.append(pool.submit(lambda: (os.environ["SUBJECT"], np.geterr()["divide"])))
            Path("knobs.py").write_text("K = 1\ndef times(x):\n    return K + x + 100\n")
            futures.append(pool.submit(importlib.reload(knobs).times, 10))
            Path("go").touch()
            self.assertEqual([x.result() for x in futures], [20, 30, 20, ("s1", "raise"), 111])
            self.assertEqual(slow.result(), "go")

    def test_a_process_that_may_have_cached_a_changed_file_is_replaced(self):
        Path("loader.py").write_text(
            "import functools\n@functools.cache\ndef load(): return open('data').read()\n"
            "def text(_): return load()\n"
        )
        sys.path.insert(0, os.getcwd())
        self.addCleanup(sys.path.remove, os.getcwd())
        self.addCleanup(sys.modules.pop, "loader")
        loader = importlib.import_module("loader")
        in_script = functools.cache(lambda: Path("data").read_text())
        for function, reuses in (loader.text, None), (lambda _: in_script(), False):
            with executor(1, reuse_processes=reuses) as pool:
                for text in "old", "newer", "newest":
                    Path("data").write_text(text)
                    self.assertEqual(set(pool.map(function, range(20))), {text})
                self.assertEqual(pool.submit(os.getpid).result(), pool.submit(os.getpid).result())

    def test_large_arrays_are_copies_and_leave_no_files(self):
        data = np.zeros(500_000)
        with executor() as pool:
            futures = []
            for data[0] in range(6):
                futures.append(pool.submit(np.sum, data))
            self.assertEqual([one.result() for one in futures], list(range(6)))
            self.assertEqual(os.listdir(), [])
        self.assertEqual(os.listdir(), [])

    def test_a_lost_worker_costs_no_call(self):
        def once(x):
            if x == 3 and not os.path.exists("killed"):
                Path("killed").touch()
                os.kill(os.getppid(), signal.SIGKILL)
                time.sleep(30)
            return x

        # Only the workers of a cluster are processes of their own.
        acme_js.local_cluster_setup(2)
        self.addCleanup(acme_js.cluster_cleanup)
        with acme_js.Executor() as pool:
            self.assertEqual(list(pool.map(once, range(8))), list(range(8)))

    def test_a_callback_may_submit_and_an_interrupt_stops_running_calls(self):
        with self.assertRaises(KeyboardInterrupt), executor() as pool:
            later = []
            pool.submit(abs, 1).add_done_callback(lambda _: later.append(pool.submit(blocked, "x")))
            until(lambda: os.path.exists("x.began"))
            raise KeyboardInterrupt
        self.assertEqual(later[0].exception().code, "INTERRUPTED")
        with executor() as pool:
            self.assertEqual(pool.submit(abs, -1).result(), 1)


class Memory(InFolder):
    def test_memory_is_level_over_100_000_submissions(self):
        def megabytes():
            pids = [os.getpid(), *descendants(os.getpid())]
            return sum(int(read(f"/proc/{one}/statm").split()[1]) for one in pids) * 4096 / 1e6

        sizes = []
        with executor() as pool:
            for _ in range(100):
                futures = [pool.submit(abs, -x) for x in range(1000)]
                self.assertEqual([one.result() for one in futures], list(range(1000)))
                sizes.append(megabytes())
        self.assertLess(min(sizes[-20:]), min(sizes[20:40]) + 50, sizes)


def scaled(x):
    return logged(x) * RATE


def text_of(name):
    return Path(logged(name)).read_text()
