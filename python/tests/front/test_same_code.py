"""By default a map takes over the processes of the same code, and gives what new ones would."""

import atexit
import concurrent.futures
import contextlib
import decimal
import fcntl
import io
import os
import random
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest.mock
from pathlib import Path

import cloudpickle
import numpy as np
import test_reuse
from test_reuse import WithLibrary, pid
from test_warm import read, spare, until

import acme_js

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def results(function, inputs=(0,), **options):
    return test_reuse.results(function, inputs, **{"reuse_processes": None, **options})


def of_lab(x):
    import lab

    return os.getpid(), lab.value(x)


def write_lab(text):
    Path("lab.py").write_text(textwrap.dedent(text))


def is_running(process):
    return os.path.exists(f"/proc/{process}")


class SameCode(WithLibrary):
    def test_the_same_code_keeps_its_process_with_new_modules_and_seeds(self):
        def draw(x):
            numbers = random.random(), np.random.rand()
            random.seed(0)
            np.random.seed(0)
            return *of_lab(x), *numbers

        write_lab("""
            import dataclasses, functools, logging, tempfile, typing
            import a_library, numpy
            a_library.VERSION = 5
            seen, folder = [], tempfile.TemporaryDirectory()
            @dataclasses.dataclass
            class Model:
                rate: int
            @functools.cache
            def value(x, model: typing.Optional[Model] = None):
                seen.append(x)
                return len(seen)
        """)
        options = [*[{"write_worker_results": False}] * 2, {"output_dir": "a"}, {}]
        maps = [results(draw, [at], **one)[0] for at, one in enumerate(options)]
        processes, counts, *draws = zip(*maps, strict=True)
        self.assertEqual((len(set(processes)), counts), (1, (1, 1, 1, 1)))
        self.assertEqual([len(set(one)) for one in draws], [4, 4])
        self.assertNotEqual(results(pid), [processes[0]])
        self.assertFalse(is_running(processes[0]))

    def test_other_code_gets_a_spare_and_nothing_of_the_last_map(self):
        def version(_):
            import a_library

            a_library.VERSION += rate
            return os.getpid(), a_library.VERSION, np.pi

        rate = 1
        [(first, *_)] = results(version)
        waiting = spare(first)
        rate = 2
        self.assertEqual(results(version), [(waiting, 3, np.pi)])
        self.assertEqual(results(version, reuse_processes=False)[0][1], 3)
        self.assertEqual(results(version, reuse_processes=True)[0][1], 3)
        self.assertEqual(results(version)[0][1], 3)

    def test_a_change_between_two_maps_reaches_the_calls(self):
        def probe(_):
            import a_library
            import lab

            if not os.path.exists("made"):
                Path("made").write_text("0")
            files = [a_library.load(one) for one in paths]
            settings = decimal.getcontext().prec, os.environ.get("STUDY"), repr(np.ones(1) / 3)
            return *files, lab.TABLE, lab.K, a_library.VERSION, *settings

        paths = ["made", "data", ".cache/weights", os.path.abspath("site-packages/more/table")]
        for path in [*paths[1:], "table"]:
            Path(path).parent.mkdir(exist_ok=True)
            Path(path).write_text("0")
        module = "K, TABLE = {}, open('table').read()"
        write_lab(module.format(0))
        library = test_reuse.LIBRARY.replace("= 1,", "= 2,")
        changes = [(Path(one).write_text, "1", "1") for one in [*paths, "table"]]
        changes += [
            (write_lab, module.format(1), 1),
            (Path("site-packages/a_library.py").write_text, library, 2),
            (lambda digits: setattr(decimal.getcontext(), "prec", digits), 5, 5),
            (os.environ.update, {"STUDY": "x"}, "x"),
            (lambda digits: np.set_printoptions(precision=digits), 2, "array([0.33])"),
        ]
        with decimal.localcontext(), np.printoptions():
            [expected] = map(list, results(probe))
            for at, (change, argument, value) in enumerate(changes):
                expected[at] = value
                change(argument)
                self.assertEqual(results(probe), [tuple(expected)])

    def test_a_module_that_changes_a_library_does_so_once(self):
        changes = [
            "load = lib.load; lib.load = lambda x: load(x) + 1",
            "lib.VERSION += 1",
            "lib.add(1)",
            "lib.Model.rate += 1",
            "lib.weights += 1",
            "lib.config.options['rate'] += 1",
            "decimal.getcontext().prec += 1",
        ]
        Path("site-packages/lib.py").write_text(
            textwrap.dedent("""
            import numpy
            class Model: rate = 0
            VERSION, load, weights, _steps, config = 0, abs, numpy.zeros(1), [], Model()
            add, config.options = _steps.append, {"rate": 0}
            def total():
                return VERSION + load(0) + weights[0] + sum(_steps) + Model.rate
        """)
        )
        for change in changes:
            write_lab(f"""
                import decimal, lib
                {change}
                def value(x):
                    digits = decimal.getcontext().prec - 28
                    return lib.total() + lib.config.options["rate"] + digits
            """)
            with self.subTest(change):
                self.assertEqual([results(of_lab)[0][1] for _ in range(3)], [1, 1, 1])

    def test_an_initializer_that_changes_a_library_does_so_once(self):
        def initialize(step):
            import a_library

            a_library.VERSION += step
            with open("starts", "a") as file:
                file.write("x")

        def version(_):
            import a_library

            return os.getpid(), a_library.VERSION

        for step, process_count in (0, 1), (1, 4):
            options = {"initializer": initialize, "initargs": (step,)}
            maps = [results(version, **options)[0] for _ in range(4)]
            self.assertEqual([one for _, one in maps], [1 + step] * 4)
            self.assertEqual(len(set(maps)), process_count)
        # Only one repetition is wasted.
        self.assertEqual(len(read("starts")), 9)

    def test_what_a_call_leaves_behind_ends_with_its_map(self):
        def leave(kind):
            import a_library

            def write():
                Path(kind).write_text("done")

            def write_at_exit():
                threading.main_thread().join()
                write()

            if kind == "file":
                a_library.file = open(kind, "w")
                a_library.file.write("done")
            elif kind == "thread":
                threading.Thread(target=write_at_exit).start()
            elif kind == "handler":
                atexit.register(write)
            elif kind == "child":
                a_library.child = subprocess.Popen(["sleep", "60"])
            elif kind == "lock":
                a_library.file = open(__file__)
                fcntl.flock(a_library.file, fcntl.LOCK_SH)
            else:
                with concurrent.futures.ThreadPoolExecutor() as pool, tempfile.TemporaryDirectory():
                    pool.submit(write)
            return os.getpid()

        for kind in "file", "thread", "handler", "child", "lock", "nothing":
            with self.subTest(kind):
                if kind == "file":
                    # The exit of a reused process must flush it too.
                    results(leave, ["nothing"])
                [process] = results(leave, [kind], output_dir=f"of-{kind}")
                self.assertEqual(is_running(process), kind == "nothing")
                self.assertEqual(read(kind), "" if kind in ("child", "lock") else "done")
        [log] = Path("of-thread").rglob("leave_0.log")
        self.assertRegex(log.read_text(), "not reused, because .*file is still open for writing")

    def test_an_edit_outdates_only_what_it_would_in_one_long_map(self):
        def load(x, subject):
            import a_library

            with open("calls", "a") as file:
                file.write(subject)
            return os.getpid(), a_library.load(f"{subject}.txt")

        def run(folder, subject, **options):
            options = options or {"output_dir": folder, "update": True}
            maps = results(load, [0, 1], subject=subject, cpus_per_call=os.cpu_count(), **options)
            return maps[0]

        for subject in "abc":
            Path(f"{subject}.txt").write_text("old")
        run(None, "c", write_worker_results=False)
        runs = [("1", "a"), ("2", "b"), ("3", "a")]
        self.assertEqual(len({run(*one) for one in runs}), 1)
        for subject in "ac":
            Path(f"{subject}.txt").write_text("new")
        Path("calls").write_text("")
        self.assertEqual([run(*one)[1] for one in runs], ["new", "old", "new"])
        self.assertEqual(read("calls"), "aaaa")

    def test_a_process_whose_files_were_not_observed_is_not_kept(self):
        with unittest.mock.patch.dict(os.environ, ACME_MAP__OBSERVE="false"):
            with contextlib.redirect_stderr(io.StringIO()):
                self.assertFalse(is_running(results(pid)[0]))


class OnSharedWorkers(WithLibrary):
    def setUp(self):
        super().setUp()
        acme_js.local_cluster_setup(1)
        self.options = {"local": None, "n_workers": None}

    def test_maps_that_take_turns_start_few_processes(self):
        def with_rate(rate):
            def slow(x):
                import a_library

                a_library.file = open("log", "a")
                time.sleep(0.1)
                return os.getpid(), rate

            return slow

        def run(at):
            return results(with_rate(rates[at]), [(at, x) for x in range(30)], **self.options)

        rates = [1, 1, 2, 3]
        with concurrent.futures.ThreadPoolExecutor(len(rates)) as pool:
            maps = list(pool.map(run, range(len(rates))))
        self.assertEqual([{rate for _, rate in one} for one in maps], [{one} for one in rates])
        self.assertLessEqual(max(len(set(one)) for one in maps), 2 * os.cpu_count())

    def test_an_idle_process_stays_unless_it_must_end(self):
        def write(is_left_open):
            import a_library

            if is_left_open:
                a_library.file = open("log", "w")
                a_library.file.write("done")
            return os.getpid()

        options = {"cpus_per_call": os.cpu_count(), **self.options}
        processes = {results(write, [False], **options)[0] for _ in range(2 * os.cpu_count())}
        time.sleep(11)
        self.assertLessEqual(set(results(write, [True], **options)), processes)
        until(lambda: read("log") == "done")
