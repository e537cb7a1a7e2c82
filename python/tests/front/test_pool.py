"""A Pool behaves as that of multiprocessing. CPython's own tests are in tests/executor."""

import itertools
import multiprocessing
import multiprocessing.pool
import os
import queue
import signal
import sys
import threading
import time
from pathlib import Path

import cloudpickle
import numpy as np
from test_sharing import run_script
from test_warm import InFolder, until

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def inverse(x):
    return 1 / x


def blocked(name):
    while not os.path.exists(name):
        time.sleep(0.01)
    return name


class Quick(InFolder):
    def test_the_methods(self):
        with acme_js.Pool(2, local=True) as pool:
            for name in [one for one in dir(self) if one.startswith("check_")]:
                with self.subTest(name):
                    getattr(self, name)(pool)
            self.assertRaisesRegex(ValueError, "still running", pool.join)
            late = pool.apply_async(blocked, ["never"], error_callback=self.fail)
        self.assertRaisesRegex(ValueError, "terminated before", late.get, 60)
        self.assertRaisesRegex(ValueError, "not running", pool.map, abs, [])
        pool.join()

    def check_values(self, pool):
        self.assertIsInstance(pool, multiprocessing.pool.Pool)
        self.assertEqual(pool._processes, 2)
        self.assertEqual(pool.map(abs, range(-300, 0), 7), list(range(300, 0, -1)))
        self.assertEqual(pool.starmap(pow, [(2, 3), [2, 3, 5], (3, 2)]), [8, 3, 9])
        self.assertEqual(pool.apply(int, ["11"], {"base": 2}), 3)
        self.assertEqual(sorted(pool.imap_unordered(abs, iter([-1, -2, -3]), 2)), [1, 2, 3])
        self.assertEqual((pool.map(abs, []), list(pool.imap(abs, []))), ([], []))

    def check_callbacks(self, pool):
        seen = []

        def note(value):
            seen.append((type(value), threading.current_thread() is threading.main_thread()))

        self.assertEqual(pool.map_async(inverse, [1], callback=note).get(), [1])
        failed = pool.map_async(inverse, [1, 0], error_callback=note)
        self.assertRaises(ZeroDivisionError, failed.get)
        self.assertEqual(seen, [(list, False), (ZeroDivisionError, False)])
        self.assertFalse(failed.successful())

    def check_timeouts(self, pool):
        result, results = pool.apply_async(blocked, ["go"]), pool.imap(blocked, ["go"])
        self.assertRaises(multiprocessing.TimeoutError, result.get, 0.01)
        self.assertRaises(multiprocessing.TimeoutError, results.next, 0.01)
        self.assertRaises(ValueError, result.successful)
        Path("go").touch()
        self.assertEqual((result.get(), list(results)), ("go", ["go"]))

    def check_errors_come_in_place(self, pool):
        results = pool.imap(inverse, (int(one) for one in "102x4"))
        self.assertEqual(next(results), 1)
        self.assertRaises(ZeroDivisionError, next, results)
        self.assertEqual(next(results), 0.5)
        self.assertRaisesRegex(ValueError, "'x'", next, results)
        self.assertEqual(list(results), [])

    def check_inputs_that_depend_on_results(self, pool):
        inputs = queue.SimpleQueue()
        inputs.put(0)
        for value in pool.imap(lambda x: x + 1, iter(inputs.get, 3)):
            inputs.put(value)
        self.assertEqual(value, 3)


class Slow(InFolder):
    def test_an_endless_iterable_is_read_only_so_far_ahead(self):
        made = itertools.count()
        arrays = (np.full(2**21, next(made)) for _ in itertools.count())
        with acme_js.Pool(2, local=True) as pool:
            results = pool.imap(lambda x: blocked("go") and x[0], arrays)
            time.sleep(3)
            self.assertLess(next(made), 12)
            Path("go").touch()
            self.assertEqual(list(itertools.islice(results, 3)), [0, 1, 2])
        self.assertRaisesRegex(ValueError, "terminated", list, results)

    def test_join_waits_for_iterables_and_callbacks(self):
        pool, seen = acme_js.Pool(2, local=True, maxtasksperchild=1), []
        pids = pool.imap(lambda _: os.getpid(), (time.sleep(0.1) for _ in range(4)))
        pool.apply_async(abs, [-1], callback=lambda x: time.sleep(0.5) or seen.append(x))
        pool.close()
        pool.join()
        self.assertEqual((seen, len(set(pids))), ([1], 4))

    def test_a_large_variable_may_change_between_maps(self):
        done = run_script("""
            import numpy, acme_js
            table = numpy.zeros(10**6)
            def look(at):
                return int(table[at])
            with acme_js.Pool(2, local=True) as pool:
                for table[5] in range(3):
                    print(pool.map(look, [5]), *pool.imap(look, [5]))
        """)
        self.assertEqual(done.stdout, "[0] 0\n[1] 1\n[2] 2\n", done.stderr)

    def test_an_interrupt_cancels_the_rest_of_a_map(self):
        with acme_js.Pool(1, local=True) as pool:
            pool.apply(abs, [1])
            threading.Timer(0.5, os.kill, [os.getpid(), signal.SIGINT]).start()
            self.assertRaises(KeyboardInterrupt, pool.map, time.sleep, [2] * 100)
            self.assertEqual(pool.apply_async(abs, [-1]).get(30), 1)

    def test_an_initializer_may_do_all_the_work(self):
        def consume(inputs, outputs):
            for x in iter(inputs.get, None):
                time.sleep(x)
                outputs.put(x)

        inputs, outputs = multiprocessing.Queue(), multiprocessing.Queue()
        pool = acme_js.Pool(2, consume, (inputs, outputs), local=True)
        inputs.put(0)
        self.assertEqual(outputs.get(timeout=60), 0)
        for x in (2, None, None):
            inputs.put(x)
        pool.close()
        pool.join()
        self.assertEqual(outputs.get(timeout=5), 2)

    def test_a_callback_terminates_the_pool(self):
        pool = acme_js.Pool(2, local=True)
        pool.apply_async(time.sleep, [600])
        pool.apply_async(abs, [1], callback=lambda _: pool.terminate())
        pool.close()
        pool.join()

    def test_python_exits_without_finishing_calls(self):
        done = run_script("""
            import time, acme_js
            pool = acme_js.Pool(2, local=True)
            pool.apply_async(time.sleep, [600])
            print(pool.apply(abs, [-1]))
        """)
        self.assertEqual((done.stdout, done.stderr, done.returncode), ("1\n", "", 0))

    def test_a_with_block_leaves_a_complete_run(self):
        def stamp(_):
            return time.time()

        values = []
        for _ in range(2):
            with acme_js.Pool(2, local=True, output_dir="out") as pool:
                values.append(pool.map(stamp, range(3)) + list(pool.imap(stamp, iter([3, 4]))))
            self.assertEqual(list(acme_js.open_run("out").results), values[0])
        self.assertEqual(values[1], values[0])

    def test_a_run_keeps_what_has_ended_before_terminate(self):
        Path("go").touch()
        with acme_js.Pool(2, local=True, output_dir="out") as pool:
            results = [pool.apply_async(blocked, [one]) for one in ("go", "never")]
            until(results[0].ready)
        self.assertEqual(acme_js.open_run("out").results[0], "go")
