"""A pool that stores nothing keeps what calls cache, and yet follows each change of the program."""

import concurrent.futures
import contextlib
import dataclasses
import decimal
import functools
import os
import random
import signal
import subprocess
import sys
import textwrap
import time
import warnings
import weakref
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path

import cloudpickle
import numpy as np
from test_warm import InFolder, read, until

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])
RATE, TABLE, LARGE = 1, {"a": [1]}, np.zeros(1_000_000)
RNG = np.random.default_rng(1)


@dataclasses.dataclass
class Point:
    x: float
    scale = 1


@functools.cache
def model():
    return os.urandom(8)


def predict(*_):
    return model(), RATE


def predict_point(point):
    return model(), Point(point.x * point.scale)


def first_of_large(*_):
    return LARGE[0]


def by_table():
    return TABLE["b"]()


def call_first(functions):
    return functions[0]()


def with_table(given):
    given["a"].append(2)
    return TABLE["a"]


def script(text, **keywords):
    Path("script.py").write_text(textwrap.dedent(text))
    command = [sys.executable, "script.py"]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **keywords)


class Quick(InFolder):
    def setUp(self):
        super().setUp()
        self.addCleanup(globals().update, RATE=1, TABLE={"a": [1]}, LARGE=np.zeros(1_000_000))
        self.pool = acme_js.Executor(1, local=True)
        self.addCleanup(self.pool.shutdown)

    def call(self, *args):
        return self.pool.submit(*args).result()

    def test_caches_stay_until_a_variable_changes(self):
        global RATE
        local = np.zeros(3)
        freed = weakref.ref(local)
        loaded, _ = self.call(predict, local)
        del local
        self.assertIsNone(freed())
        self.assertEqual(self.call(predict_point, Point(2)), (loaded, Point(2)))
        self.assertEqual([self.call(lambda: predict(x)) for x in "ab"], [(loaded, 1)] * 2)  # noqa: B023
        RATE = 2
        again, rate = self.call(predict)
        self.assertEqual((again == loaded, rate, self.call(predict)[0]), (False, 2, again))
        # An argument that is a variable too stays one object, and the write ends with its call.
        self.assertEqual([self.call(with_table, TABLE) for _ in "ab"], [[1, 2]] * 2)

    def test_changes_between_submissions_at_one_place_reach_the_calls(self):
        self.addCleanup(setattr, Point, "scale", 1)
        self.addCleanup(os.environ.pop, "SUBJECT")
        self.addCleanup(decimal.setcontext, decimal.Context(prec=28))

        def state():
            settings = os.environ["SUBJECT"], decimal.getcontext().prec
            return RATE, TABLE["a"][0], Point.scale, LARGE[5], *settings

        os.environ["SUBJECT"] = "s"
        changes = [
            lambda: None,
            lambda: globals().update(RATE=2),
            lambda: TABLE["a"].insert(0, 7),
            lambda: setattr(Point, "scale", 3),
            lambda: LARGE.fill(4),
            lambda: os.environ.update(SUBJECT="t"),
            lambda: setattr(decimal.getcontext(), "prec", 5),
        ]
        wanted, futures = [], []
        for change in changes:
            change()
            wanted.append(state())
            futures.append(self.pool.submit(state))
        self.assertEqual([one.result() for one in futures], wanted)

    def test_a_large_variable_that_changes_unseen_fails_the_calls_in_doubt(self):
        # It is also reached through the object in a variable, and through an argument.
        for function, *args in (by_table,), (call_first, [first_of_large]):
            TABLE["b"] = first_of_large
            for LARGE[0] in range(3):
                self.assertEqual(self.call(function, *args), LARGE[0])
        for value in 1, 2:
            LARGE[0] = value
            futures = [self.pool.submit(first_of_large) for _ in range(100)]
            concurrent.futures.wait(futures)
            LARGE[0] = -1
            self.assertEqual({one.result() for one in futures}, {value})
        futures = []
        for at in range(100):
            LARGE[0] = at // 90
            futures.append(self.pool.submit(first_of_large))
        for at, future in enumerate(futures):
            if error := future.exception():
                self.assertEqual((error.code, "LARGE" in str(error)), ("VARIABLE_CHANGED", True))
            else:
                self.assertEqual(future.result(), at // 90)

    def test_calls_that_were_sent_ahead_are_cancelled_or_survive_a_crash(self):
        def work(action):
            if action == "crash":
                os._exit(1)
            with open("calls.log", "a") as log:
                log.write("x")
            while action == "block" and not os.path.exists("go"):
                time.sleep(0.01)

        list(self.pool.map(work, range(200)))
        futures = self.pool._submit_rows(work, [[x] for x in (1, "crash", 2, "block", 3, 4)], {})
        until(lambda: len(read("calls.log")) == 203)
        self.assertEqual([one.cancel() for one in futures[3:]], [False, True, True])
        Path("go").touch()
        self.pool.shutdown()
        self.assertIsInstance(futures[1].exception(), BrokenProcessPool)
        self.assertEqual([futures[at].result() for at in (0, 2, 3)], [None] * 3)
        self.assertEqual(len(read("calls.log")), 203)


class Slow(InFolder):
    def test_generators_and_seeds_give_each_call_its_own_numbers(self):
        def draw(given):
            seen = subprocess.check_output("echo $ACME_SEED", shell=True, text=True).strip()
            assert seen == os.environ["ACME_SEED"]
            return RNG.random(), given.random(), np.random.random(), random.random(), int(seen)

        def draws(workers):
            global RNG
            RNG, given = np.random.default_rng(1), np.random.default_rng(2)
            np.random.seed(3)
            random.seed(4)
            with acme_js.Executor(workers, local=True, seed=5) as pool:
                return list(pool.map(draw, [given] * 20))

        first = draws(1)
        self.assertEqual(len({x for one in first for x in one}), 100)
        self.assertEqual(draws(2), first)

    def test_copies_of_a_generator_in_an_object_are_refused(self):
        holder = {"rng": np.random.default_rng(1)}
        with acme_js.Executor(1, local=True) as pool:
            futures = [pool.submit(lambda one: one["rng"].random(), holder) for _ in range(3)]
        self.assertEqual(futures[2].exception().code, "REPEATED_DRAWS")

    def test_options_of_each_call_apply_to_each(self):
        def flaky(name):
            if int(os.environ["ACME_ATTEMPT"]) < 2 or name == "never":
                raise KeyError(name)
            return name

        with acme_js.Executor(2, local=True, retries=2) as pool:
            self.assertEqual(list(pool.map(flaky, "abc")), list("abc"))
            self.assertIsInstance(pool.submit(flaky, "never").exception(), KeyError)
        with acme_js.Executor(1, local=True, time_limit=1.5) as pool:
            futures = [pool.submit(time.sleep, one) for one in (0.8, 0.8, 30, 0.8)]
            codes = [getattr(one.exception(), "code", None) for one in futures]
        self.assertEqual(codes, [None, None, "CALL_TIMEOUT", None])
        with acme_js.Executor(1, local=True, max_tasks_per_child=2) as pool:
            pids = list(pool.map(lambda _: os.getpid(), range(12), chunksize=3))
        self.assertEqual([pids.count(one) for one in dict.fromkeys(pids)], [6, 6])

    def test_calls_that_need_each_other_do_not_wait_in_one_chunk(self):
        def meet(name):
            if name:
                Path(name).touch()
                until(lambda: os.path.exists("a") and os.path.exists("b"))

        with acme_js.Executor(2, local=True) as pool:
            list(pool.map(meet, [""] * 500))
            list(pool.map(meet, ["a", "b", *[""] * 100], timeout=20))

    def test_a_setter_in_a_loop_and_a_module_reach_the_calls(self):
        Path("config.py").write_text("K = {'k': 1}\ndef times(x):\n    return K['k'] * x\n")
        with script("""
            import csv, acme_js, config
            def dialect(): return csv.get_dialect("own").delimiter
            with acme_js.Executor(1, local=True) as pool:
                futures = []
                for k, mark in (2, ";"), (3, "|"), (3, ";"):
                    config.K["k"] = k
                    csv.register_dialect("own", delimiter=mark)
                    futures += [pool.submit(config.times, 10), pool.submit(dialect)]
                print([one.result() for one in futures])
        """) as run:
            self.assertEqual(run.stdout.read(), "[20, ';', 30, '|', 30, ';']\n")

    def test_a_further_module_comes_as_it_was_and_needs_no_other_process(self):
        with script("""
            import importlib, os, pathlib, time, acme_js
            def write(factor):
                text = f"import os\\ndef times(x): return {factor} * x, os.getpid()"
                pathlib.Path("later.py").write_text(text)
            write(2)
            with acme_js.Executor(1, local=True) as pool:
                pid = pool.submit(os.getpid).result()
                pool.submit(time.sleep, 1)
                import later
                future = pool.submit(later.times, 10)
                write(300)
                print(future.result() == (20, pid))
                print(pool.submit(importlib.reload(later).times, 10).result()[0])
                # As IPython's autoreload does.
                write(4000)
                first = later.times
                first.__code__ = importlib.reload(later).times.__code__
                later.times = first
                print(pool.submit(first, 10).result()[0])
        """) as run:
            self.assertEqual(run.stdout.read(), "True\n3000\n40000\n")

    def test_a_definition_that_is_made_again_replaces_the_first(self):
        with script("""
            import acme_js
            with acme_js.Executor(1, local=True) as pool:
                for text in "1", "2", "2":
                    exec(f"def inner(): return {text}")
                    class Box: pass
                    def make(): return Box()
                    print(pool.submit(inner).result(), type(pool.submit(make).result()) is Box)
                def inner(): return 3
                pool.submit(make).result()
                def outer(): return inner()
                print(pool.submit(outer).result())
        """) as run:
            self.assertEqual(run.stdout.read(), "1 True\n2 True\n2 True\n3\n")

    def test_a_changed_file_costs_no_item_of_the_initializers_queue(self):
        with script("""
            import functools, multiprocessing, pathlib, acme_js
            def take(queue):
                global gpu
                gpu = queue.get(timeout=5)
            @functools.cache
            def load(): return pathlib.Path("data").read_text()
            def work(): return gpu, load()
            gpus = multiprocessing.Queue()
            gpus.put(7)
            with acme_js.Executor(1, None, take, [gpus], local=True) as pool:
                for text in "a", "bb", "ccc":
                    pathlib.Path("data").write_text(text)
                    print(*pool.submit(work).result())
        """) as run:
            self.assertEqual(run.stdout.read(), "7 a\n7 bb\n7 ccc\n")

    def test_an_initializer_may_read_a_file_that_it_then_changes(self):
        def count():
            Path("count").write_text(read("count") + "x")
            subprocess.run("cat count >/dev/null; sleep 0.1; echo >>count", shell=True, check=True)

        with acme_js.Executor(1, initializer=count, local=True) as pool:
            self.assertEqual([pool.submit(abs, -x).result(30) for x in range(3)], [0, 1, 2])

    def test_warnings_are_errors_only_while_the_program_says_so(self):
        errors = []
        with warnings.catch_warnings(), acme_js.Executor(1, local=True) as pool:
            for action in "error", "ignore":
                warnings.simplefilter(action, UserWarning)
                errors.append(type(pool.submit(warnings.warn, "late").exception()))
        self.assertEqual(errors, [UserWarning, type(None)])

    def test_a_pool_serves_threads_and_exit_handlers_after_the_script(self):
        with script("""
            import atexit, threading, time
            from acme_js import Pool
            local = threading.local()
            def begin(): local.mark = "x"
            def work(x):
                time.sleep(0.2)
                print(local.mark * x)
            def later():
                threading.main_thread().join()
                pool.apply(work, [1])
                pool.map_async(work, [2, 3])
            atexit.register(lambda: (pool.close(), pool.join()))
            pool = Pool(1, begin, local=True)
            pool.apply(abs, [1])
            threading.Thread(target=later).start()
        """) as run:
            self.assertEqual(run.stdout.read(), "x\nxx\nxxx\n")

    def test_a_module_keeps_what_its_import_has_read_from_the_environment(self):
        Path("modes.py").write_text("import os\nM = os.getenv('M', 'a')\ndef mode(): return M")
        with script("""
            import os, acme_js, modes
            with acme_js.Executor(1, local=True) as pool:
                print(pool.submit(modes.mode).result())
                os.environ["M"] = "b"
                print(pool.submit(modes.mode).result())
        """) as run:
            self.assertEqual(run.stdout.read(), "a\na\n")

    def test_ctrl_c_reaches_the_calls_unless_they_ignore_it(self):
        for initializer, wanted in ("None", "KeyboardInterrupt()"), ("ignore", "None"):
            text = f"""
                import signal, time, acme_js
                def ignore(): signal.signal(signal.SIGINT, signal.SIG_IGN)
                def work():
                    time.sleep(0.5)
                    print("begun", flush=True)
                    time.sleep(3)
                signal.signal(signal.SIGINT, signal.default_int_handler)
                with acme_js.Executor(1, initializer={initializer}, local=True) as pool:
                    for _ in range(2):
                        future = pool.submit(work)
                        try:
                            time.sleep(60)
                        except KeyboardInterrupt:
                            print(repr(future.exception()), flush=True)
            """
            with script(text, start_new_session=True) as run:
                for _ in range(2):
                    self.assertEqual(run.stdout.readline(), "begun\n")
                    os.killpg(run.pid, signal.SIGINT)
                    self.assertEqual(run.stdout.readline().strip(), wanted)

    def test_workers_are_terminated_or_killed(self):
        def stubborn(ignores):
            if ignores:
                signal.signal(signal.SIGTERM, signal.SIG_IGN)
            Path("pid").write_text(str(os.getpid()))
            time.sleep(60)

        for method in "terminate_workers", "kill_workers":
            with contextlib.suppress(FileNotFoundError):
                os.remove("pid")
            pool = acme_js.Executor(1, local=True)
            futures = [pool.submit(stubborn, method == "kill_workers") for _ in range(3)]
            pid, start = until(lambda: read("pid")), time.monotonic()
            getattr(pool, method)()
            self.assertIsInstance(futures[0].exception(), BrokenProcessPool)
            self.assertTrue(futures[2].cancelled())
            until(lambda: not read(f"/proc/{pid}/cmdline"))  # noqa: B023
            self.assertLess(time.monotonic() - start, 4)
            self.assertRaises(RuntimeError, pool.submit, abs, 1)
            pool.shutdown()
