"""A pool with ``output_dir`` stops promptly, can go on afterwards, and holds on to nothing."""

import concurrent.futures
import gc
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import weakref
from pathlib import Path

import cloudpickle
import joblib
import numpy as np
from test_executor import blocked, calls, executor, logged
from test_warm import InFolder, until

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def work(name):
    return logged(name) if isinstance(name, int) else blocked(logged(name))


class Model:
    def size(self):
        return 1


class Quick(InFolder):
    def test_calls_that_were_sent_ahead_can_be_cancelled(self):
        with executor(1, output_dir="out") as pool:
            self.assertEqual(list(pool.map(work, range(50))), list(range(50)))
            calls()
            futures = [pool.submit(work, f"go{x}") for x in range(20)]
            cancelled = [one.cancel() for one in futures[10:15]]
            Path("go0").touch()
            futures[0].result()
            pool.shutdown(wait=False, cancel_futures=True)
            for x in range(20):
                Path(f"go{x}").touch()
        self.assertEqual(cancelled, [True] * 5)
        self.assertEqual(len(concurrent.futures.wait(futures, 0).done), 20)
        ran = [one.result() for one in futures if not one.cancelled()]
        self.assertLessEqual(len(ran), 5)
        self.assertEqual(calls(), ran)


class Stored(InFolder):
    def test_withdrawn_calls_run_once_and_are_stored(self):
        for turn in range(2):
            with executor(output_dir="out") as pool:
                list(pool.map(work, range(-20, 0)))
                futures = pool._submit_rows(work, [[x] for x in range(3000)], {})
                dropped = {x for x in range(2990, 0, -199) if not turn and futures[x].cancel()}
                got = [one.result() for one in futures if not one.cancelled()]
            self.assertEqual(got, [x for x in range(3000) if x not in dropped])
            if not turn:
                self.assertEqual(sorted(map(int, calls())), [*range(-20, 0), *got])
                left = dropped
        self.assertEqual(sorted(map(int, calls())), sorted(left))

    def test_an_interrupted_pool_goes_on_with_its_finished_results(self):
        with executor(1, output_dir="out") as pool:
            drawn = pool.submit(os.urandom, 8).result()
            time.sleep(0.1)
            results = pool.map(work, [1, 2, "go", 3, 4, 5])
            until(lambda: os.path.exists("go.began"))
            self.assertEqual([next(results), next(results)], [1, 2])
            pool._maps.stop()
            calls()
            self.assertNotEqual(pool.submit(os.urandom, 8).result(), drawn)
            Path("go").touch()
            self.assertEqual(list(pool.map(work, [1, 2, "go", 3])), [1, 2, "go", 3])
            self.assertEqual(calls(), ["3", "go"])
        self.assertEqual({one.stem for one in Path("out").glob("*.h5")}, {"urandom", "work"})

    def test_work_that_ctrl_c_has_cut_finds_its_results(self):
        with executor(1, output_dir="out") as pool:
            results = pool.map(work, [1, 2, "go"])
            until(lambda: os.path.exists("go.began"))
            pool._maps.server.signal(signal.SIGINT)
            self.assertRaises(KeyboardInterrupt, list, results)
            calls()
            Path("go").touch()
            self.assertEqual(list(pool.map(work, [1, 2, "go"])), [1, 2, "go"])
            self.assertEqual(calls(), ["go"])
        self.assertEqual(list(acme_js.open_run("out").results), [1, 2, "go"])

    def test_working_directories_may_be_deleted(self):
        home = os.getcwd()
        for options in {}, {"output_dir": "out"}:
            with executor(1, **options) as pool:
                for turn in range(3):
                    with tempfile.TemporaryDirectory(dir=home) as folder:
                        os.chdir(folder)
                        got = pool.submit(np.negative, np.full(500_000, turn)).result()
                        self.assertEqual(got.sum(), -500_000 * turn)
            os.chdir(home)

    def test_arguments_are_freed_without_the_collector(self):
        self.addCleanup(gc.enable)
        gc.disable()
        with executor(1, output_dir="out") as pool:
            for _ in range(2):
                values = [np.ones(300_000), Model()]
                references = list(map(weakref.ref, values))
                pool.submit(lambda data, model: data.size * model.size(), *values).result()
                del values
                self.assertEqual([one() is None for one in references], [True, True])

    def test_joblib_may_be_outside_a_site(self):
        ignored = shutil.ignore_patterns("__pycache__", "test")
        shutil.copytree(os.path.dirname(joblib.__file__), "libs/joblib", ignore=ignored)
        script = """
import joblib, acme_js.joblib
def square(x): return sum(joblib.Parallel(1)(joblib.delayed(abs)(x) for _ in range(x)))
for folder in None, "out":
    with joblib.parallel_config("acme", local=True, progress=False, output_dir=folder):
        print(*joblib.Parallel(2)(joblib.delayed(square)(x) for x in range(4)))
"""
        Path("squares.py").write_text(script)
        path = [os.path.abspath("libs"), str(Path(acme_js.__file__).parents[1])]
        variables = {**os.environ, "PYTHONPATH": os.pathsep.join(path)}
        printed = subprocess.check_output([sys.executable, "squares.py"], env=variables, text=True)
        self.assertEqual(printed, "0 1 4 9\n" * 2)
