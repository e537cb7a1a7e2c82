"""With reuse_processes, a map keeps the installed packages of the last one, and nothing stale."""

import contextlib
import decimal
import gc
import gzip
import importlib
import io
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import sysconfig
import textwrap
import warnings
import weakref
from pathlib import Path
from unittest import mock

import cloudpickle
import numpy as np
from test_warm import InFolder, descendants, read, until

import acme_js
from acme_js import ParallelMap

cloudpickle.register_pickle_by_value(sys.modules[__name__])

LIBRARY = """
import os
os.environ["SET_BY_LIBRARY"] = "1"
VERSION, held = 1, {}
def load(path):
    if path not in held:
        held[path] = open(path).read()
    return held[path]
"""

EXTENSION = """
#include <Python.h>
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, "fast", NULL, -1};
PyMODINIT_FUNC PyInit_fast(void) {
  PyObject *module = PyModule_Create(&definition);
  PyModule_AddIntConstant(module, "K", VALUE);
  return module;
}
"""


def results(function, inputs=(0,), **options):
    # With a worker per CPU each has one slot, and a map of one call starts only one of them.
    options = {"local": True, "n_workers": os.cpu_count(), "reuse_processes": True, **options}
    pmap = ParallelMap(function, list(inputs), **options)
    pmap.compute(verbose=False)
    return list(pmap.results)


def pid(_):
    return os.getpid()


class WithLibrary(InFolder):
    def setUp(self):
        super().setUp()
        folder = Path("site-packages").absolute()
        folder.mkdir()
        (folder / "a_library.py").write_text(LIBRARY)
        self.enterContext(mock.patch.object(sys, "path", ["", str(folder), *sys.path]))
        self.enterContext(mock.patch.dict(os.environ, PYTHONDONTWRITEBYTECODE="1"))


class Reuse(WithLibrary):
    def test_the_next_map_keeps_libraries_and_gets_everything_else_anew(self):
        def report(_):
            import a_library
            import lab.state

            main = vars(sys.modules["__main__"])
            variables = [os.environ.get(one) for one in ("SET_BY_CALL", "SET_BY_LIBRARY")]
            fresh = [len(lab.state.calls), "left" in main, *variables, "extra" in sys.path]
            seen = os.getpid(), len(a_library.held), fresh, random.random(), np.random.rand()
            a_library.held[len(a_library.held)] = main["left"] = os.environ["SET_BY_CALL"] = "x"
            lab.state.calls.append(1)
            sys.path.append("extra")
            os.chdir("/")
            random.seed(0)
            np.random.seed(0)
            return seen

        os.mkdir("lab")
        Path("lab/state.py").write_text("calls = []")
        options = [{}, {"write_worker_results": False}, {}]
        maps = [results(report, **one)[0] for one in options]
        pids, counts, fresh, *draws = zip(*maps, strict=True)
        self.assertEqual((len(set(pids)), counts), (1, (0, 1, 2)))
        self.assertEqual(fresh, ([0, False, None, "1", False],) * 3)
        self.assertEqual([len(set(one)) for one in draws], [3, 3])

        [other] = results(pid, reuse_processes=False)
        self.assertNotIn(other, pids)
        self.assertFalse(os.path.exists(f"/proc/{pids[0]}"))

    def test_the_kernel_does_not_keep_the_arguments_of_a_map(self):
        class Model:
            pass

        model = Model()
        reference = weakref.ref(model)
        results(lambda _, model: 0, model=model)
        del model
        gc.collect()
        self.assertIsNone(reference())

    def test_a_file_that_an_earlier_map_has_read_counts_and_replaces_the_process(self):
        def load(x):
            import a_library

            return x, a_library.load("atlas"), os.getpid()

        for number, first in enumerate([{}, {"write_worker_results": False}]):
            Path("atlas").write_text("old")
            [(_, _, process)] = results(load, **first)
            options = {"output_dir": f"out{number}", "update": True}
            self.assertEqual(results(load, [1], **options), [(1, "old", process)])
            Path("atlas").write_text("new")
            self.assertEqual(results(load, [1], **options)[0][1], "new")

    def test_a_change_that_a_reset_cannot_undo_replaces_the_process(self):
        def values(_):
            import a_library
            import lab

            return os.getpid(), (lab.K, a_library.VERSION, decimal.getcontext().prec)

        def expect(value, is_replaced=True, **options):
            [(process, found)] = results(values, **options)
            self.assertEqual((found, process not in processes), (value, is_replaced))
            processes.add(process)
            return process

        def initialize(precision):
            decimal.getcontext().prec = precision

        processes = set()
        Path("lab.py").write_text("K = 1")
        expect((1, 1, 28))
        Path("lab.py").write_text("K = 2")
        expect((2, 1, 28), output_dir="edited")
        [log] = Path("edited").rglob("values_0.log")
        self.assertRegex(log.read_text(), "not reused, because .*lab.py has changed")
        Path("site-packages/a_library.py").write_text("VERSION = 3")
        expect((2, 3, 28))
        with decimal.localcontext() as context:
            context.prec = 5
            expect((2, 3, 5))
            expect((2, 3, 5), is_replaced=False)
        expect((2, 3, 6), initializer=initialize, initargs=(6,))
        expect((2, 3, 6), is_replaced=False, initializer=initialize, initargs=(6,))
        os.kill(expect((2, 3, 28)), signal.SIGKILL)
        expect((2, 3, 28))
        expect((2, 3, 28), calls_per_process=1)


class SpecialCases(WithLibrary):
    def test_an_edit_that_removes_a_setting_from_the_function_takes_effect(self):
        def divide(_, strictness):
            strictness()
            try:
                return str(np.float64(1) / 0)
            except (FloatingPointError, RuntimeWarning):
                return "raised"

        for strict in lambda: np.seterr(all="raise"), lambda: warnings.simplefilter("error"):
            with contextlib.redirect_stderr(io.StringIO()):
                values = [results(divide, strictness=one) for one in (strict, bool)]
            self.assertEqual(values, [["raised"], ["inf"]])

    def test_files_that_a_module_keeps_open_get_each_line_once(self):
        def write(x):
            import lab

            lab.plain.write(x)
            lab.packed.write(x)
            lab.log.error(x)
            return os.getpid()

        text = """
            import gzip, logging
            plain, packed = open("plain", "a"), gzip.open("packed", "at")
            log = logging.getLogger("lab")
            log.addHandler(logging.FileHandler("log"))
            def cycle(): pass
        """
        Path("lab.py").write_text(textwrap.dedent(text))
        self.assertEqual(len({results(write, x)[0] for x in "abc"}), 1)
        results(pid, stop_client=True)
        packed = gzip.decompress(Path("packed").read_bytes())
        self.assertEqual([read("plain"), packed, read("log")], ["abc", b"abc", "a\nb\nc\n"])

    def test_joblibs_pool_stays_if_it_has_no_module_of_the_users(self):
        def nested(k):
            import joblib

            return os.getpid(), joblib.Parallel(2)([joblib.delayed(lambda: k)()])

        [(first, _)] = results(nested, [1])
        self.assertEqual(results(nested, [2]), [(first, [2])])

    def test_a_module_that_cannot_be_imported_twice_gets_a_new_process(self):
        def late(x):
            import once

            return x + once.K

        Path("once.py").write_text("import sys\nassert not hasattr(sys, 'mark')\nsys.mark = K = 1")
        self.assertEqual([results(late, [1, 2, 3]), results(late, [4])], [[2, 3, 4], [5]])
        options = {"initializer": lambda: multiprocessing.set_start_method("spawn")}
        self.assertNotEqual(results(pid, **options), results(pid, **options))

    def test_a_process_is_replaced_if_a_library_or_a_pool_may_hold_a_module(self):
        def through_library(is_first):
            if is_first:
                import lab  # noqa: F401
            import plugin_host

            return os.getpid(), plugin_host.K

        def with_pool(_):
            import a_library

            a_library.pool = multiprocessing.Pool(1)
            return os.getpid()

        def unpickle(_):
            import joblib

            return os.getpid(), joblib.load("model").__name__

        Path("lab.py").write_text("K = 1\nclass Model: pass")
        Path("model").write_bytes(b"clab\nModel\n.")
        self.assertEqual(results(unpickle), results(unpickle))
        Path("site-packages/plugin_host.py").write_text("from lab import K")
        processes = {results(through_library, [one])[0][0] for one in (True, False, False)}
        self.assertEqual(len(processes), 3)
        self.assertNotEqual(results(with_pool), results(pid))

    def test_a_rebuilt_extension_module_replaces_the_process(self):
        def constant(_):
            return os.getpid(), importlib.import_module("fast").K

        def build(value):
            options = ["-shared", "-fPIC", f"-I{sysconfig.get_path('include')}", f"-DVALUE={value}"]
            subprocess.run(["cc", *options, "fast.c", "-o", "fast.so"], check=True)

        if not Path(sysconfig.get_path("include"), "Python.h").exists():
            self.skipTest("Python's headers are not installed")
        Path("fast.c").write_text(EXTENSION)
        build(1)
        options = {"output_dir": "out", "update": True}
        self.assertEqual(results(constant), results(constant, **options))
        build(2)
        self.assertEqual(results(constant, **options)[0][1], 2)

    def test_a_process_that_keeps_much_memory_is_replaced(self):
        def keep(is_in_library):
            import a_library
            import lab

            (a_library if is_in_library else lab).data = np.ones(40_000_000)
            return os.getpid()

        Path("lab.py").write_text("def cycle(): pass")
        first, *others = (results(keep, [one], mem_per_worker="600 MB") for one in (0, 1, 0))
        self.assertEqual([one == first for one in others], [True, False])

    def test_workers_of_a_setup_function_reuse_processes_if_configured(self):
        def warn(_):
            warnings.warn("careful", stacklevel=1)
            return os.getpid()

        options = {"local": None, "n_workers": None, "reuse_processes": None}
        # Each slot of the worker has a process of its own.
        names = [*map(str, range(os.cpu_count())), "b"]
        with mock.patch.dict(os.environ, ACME_MAP__REUSE_PROCESSES="true"):
            acme_js.local_cluster_setup(1)
            processes = [results(warn, output_dir=name, **options)[0] for name in names]
        self.assertLess(len(set(processes)), len(processes))
        [log] = Path("b").rglob("warn_0.log")
        self.assertEqual(log.read_text().count("UserWarning: careful"), 1)
        acme_js.cluster_cleanup()
        until(lambda: not os.path.exists(f"/proc/{processes[0]}"))


class Memory(WithLibrary):
    reuses = True

    def test_memory_and_descriptors_are_level_over_a_thousand_maps(self):
        """It begins after as many, which fill the workers' cache of loaded functions."""

        class Model:
            def __init__(self):
                self.weights, self.itself = np.ones(20_000), self

        def fit(x, model):
            import a_library
            import lab

            a_library.last = model
            return os.getpid(), x * lab.K

        def usage():
            pids = [os.getpid(), *descendants(os.getpid())]
            statuses = {one: read(f"/proc/{one}/status") for one in pids}
            kilobytes = {k: int(x.split("RssAnon:")[1].split()[0]) for k, x in statuses.items()}
            return kilobytes, sum(len(os.listdir(f"/proc/{one}/fd")) for one in pids)

        Path("lab.py").write_text("K = 2; TABLE = list(range(10_000))\ndef cycle(): pass")
        processes, samples = set(), []
        for number in range(2000):
            pmap = ParallelMap(fit, [number, 1], Model(), output_dir=f"out/{number}", local=True)
            pmap.compute(n_workers=1, reuse_processes=self.reuses, verbose=False)
            processes.update(process for process, _ in pmap.results)
            self.assertEqual(pmap.results[0][1], 2 * number)
            samples += [usage()] if number % 20 == 19 else []
        process = pmap.results[0][0]
        self.assertLessEqual(len(processes), os.cpu_count())
        early, late = samples[50:65], samples[85:]
        for name, size, growth in ("Python", lambda x: x[process], 1.15), ("all", total, 1.2):
            before, after = (min(size(sizes) for sizes, _ in part) for part in (early, late))
            print(f"{name}: {before} kB, then {after} kB", file=sys.stderr)
            self.assertLess(after, growth * before)
        self.assertLessEqual(min(one for _, one in late), min(one for _, one in early))


class MemoryByDefault(Memory):
    reuses = None


def total(sizes):
    return sum(sizes.values())
