"""Local workers stay between maps, and yet new processes see no state of an earlier map."""

import concurrent.futures
import contextlib
import importlib
import io
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from unittest import mock

import cloudpickle
import numpy as np
from portable import TestCase

import acme_js
from acme_js import ParallelMap

cloudpickle.register_pickle_by_value(sys.modules[__name__])
Path = pathlib.Path


def results(function, inputs=(0,), **options):
    options = {"local": True, "n_workers": 1, "reuse_processes": False, **options}
    pmap = ParallelMap(function, inputs, **options)
    pmap.compute(verbose=False)
    return list(pmap.results)


def until(condition):
    deadline = time.monotonic() + 60
    while not (value := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return value


def read(path):
    try:
        return Path(path).read_text()
    except OSError:
        return ""


def descendants(pid):
    lists = Path(f"/proc/{pid}/task").glob("*/children")
    children = [int(child) for one in lists for child in read(one).split()]
    return children + [one for child in children for one in descendants(child)]


def with_command(words):
    return [one for one in descendants(os.getpid()) if words in read(f"/proc/{one}/cmdline")]


def spare(*others):
    """Waits until it has done its imports. ``others`` are the kept processes."""
    [pid] = until(lambda: set(with_command("acme-python.py\0calls")) - set(others))
    until(lambda: "numpy" in read(f"/proc/{pid}/maps") and ") S " in read(f"/proc/{pid}/stat"))
    return pid


def worker(_):
    return os.getppid()


class InFolder(TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        self.addCleanup(acme_js.cluster_cleanup)
        os.chdir(folder.name)


class Warm(InFolder):
    def test_a_later_map_gets_the_same_worker_and_a_spare_with_its_own_numbers(self):
        def draw(_):
            np.earlier = getattr(np, "earlier", 0) + 1
            np.log_file = open("unflushed", "a")
            np.log_file.write("x")
            return os.getppid(), os.getpid(), np.earlier, random.random(), np.random.rand()

        [first] = results(draw)
        self.assertEqual(read("unflushed"), "x")
        waiting = spare()
        [second], [third] = results(draw), results(draw)
        self.assertEqual(second[:3], (first[0], waiting, 1))
        self.assertEqual(len({*first[3:], *second[3:], *third[3:]}), 6)
        self.assertEqual(len(with_command("\0serve\0")), 1)
        waiting = spare()
        self.assertNotEqual(results(lambda _: os.getpid(), mem_per_worker="1 GB"), [waiting])
        results(worker, stop_client=True, write_worker_results=False)
        # Since Python 3.14, the thread pool of an earlier test leaves multiprocessing's tracker.
        self.assertEqual(descendants(os.getpid()), with_command("multiprocessing.resource_tracker"))

    def test_a_later_map_sees_the_present_data_module_variable_and_folder(self):
        def probe(_):
            import lab

            return read("data"), lab.K, os.environ.get("STUDY", ""), Path.cwd().name

        def prepare(folder, text):
            os.makedirs(folder, exist_ok=True)
            os.chdir(folder)
            Path("data").write_text(text)
            Path("lab.py").write_text(f"K = '{text}'")

        with mock.patch.object(sys, "path", ["", *sys.path]), mock.patch.dict(os.environ):
            options = {"output_dir": "out", "update": True, "pack": True}
            for folder, text in ("a", "1"), (".", "2"), ("../b", "3"):
                prepare(folder, text)
                self.assertEqual(results(probe, **options), [(text, text, "", Path.cwd().name)])
            shutil.rmtree("out")
            self.assertEqual(results(probe, **options), [("3", "3", "", "b")])
            Path("data").write_text("5")
            self.assertEqual(results(probe, **options), [("5", "3", "", "b")])
            os.environ["STUDY"] = "x"
            self.assertEqual(results(probe), [("5", "3", "x", "b")])

    def test_a_spare_is_discarded_when_a_package_has_changed(self):
        folder = Path("site-packages").absolute()
        folder.mkdir()
        (folder / "a_library.py").write_text("VERSION = 1")
        variable = {"PYTHONPATH": f"{folder}:{os.environ.get('PYTHONPATH', '')}"}
        with mock.patch.object(sys, "path", [str(folder), *sys.path]):
            library = importlib.import_module("a_library")
        with mock.patch.dict(os.environ, variable):
            self.assertEqual(results(lambda _: library.VERSION), [1])
            spare()
            (folder / "a_library.py").write_text("import os; VERSION = 20 + os.path.exists('more')")
            self.assertEqual(results(lambda _: library.VERSION), [20])
            spare()
            Path("more").touch()
            self.assertEqual(results(lambda _: library.VERSION), [21])

    def test_a_spare_imports_from_an_added_folder_and_serves_no_other_path(self):
        for version in 1, 2:
            os.makedirs(f"v{version}/site-packages")
            text = f"import os; K, PID = {version}, os.getpid()"
            Path(f"v{version}/site-packages/a_solver.py").write_text(text)
        self.addCleanup(sys.modules.pop, "a_solver")
        with mock.patch.object(sys, "path", [*sys.path, os.path.abspath("v1/site-packages")]):
            solver = importlib.import_module("a_solver")
            results(lambda _: solver.K)
            waiting = spare()
            self.assertEqual(results(lambda _: (solver.K, solver.PID)), [(1, waiting)])
            spare()
            sys.path.insert(0, os.path.abspath("v2/site-packages"))
            self.assertEqual(results(lambda _: solver.K), [2])

    def test_threads_do_not_wait_for_each_other(self):
        def wait(name):
            Path(f"{name}.begun").touch()
            return until(Path(f"{name}.go").exists)

        for name, options in ("own", {}), ("shared", {"local": None, "n_workers": None}):
            if options:
                acme_js.local_cluster_setup(2)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                slow = pool.submit(results, wait, [name], **options)
                until(Path(f"{name}.begun").exists)
                self.assertEqual(results(abs, [-2], **options), [2])
                Path(f"{name}.go").touch()
                self.assertEqual(slow.result(), [True])

    def test_a_killed_idle_worker_of_the_user_is_mentioned(self):
        options = {"local": None, "n_workers": None}
        acme_js.local_cluster_setup(1)
        [pid] = results(worker, **options)
        os.kill(pid, signal.SIGKILL)
        # The nanny logs the death before it starts a replacement; the scheduler may be late.
        until(lambda: set(with_command("worker-process")) - {pid})
        until(lambda: any("is gone" in read(f"/proc/{x}/fd/2") for x in with_command("serve")))
        with contextlib.redirect_stderr(io.StringIO()) as output:
            results(worker, **options)
        self.assertRegex(output.getvalue(), "acme: WARNING: .*The worker exited unexpectedly")
        self.assertNotIn("{", output.getvalue())

    def test_no_helper_outlives_a_killed_kernel(self):
        program = "import acme_js; acme_js.ParallelMap(abs, [1], local=True).compute(); input(1)"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen([sys.executable, "-c", program], **pipes) as kernel:
            kernel.stdout.read(1)
            until(lambda: len(with_command("acme-python.py\0calls")) == 2)
            helpers = set(descendants(kernel.pid))
            self.assertEqual(with_command("worker-process"), [])
            kernel.send_signal(signal.SIGKILL)
        until(lambda: not any(read(f"/proc/{one}/cmdline") for one in helpers))


class Idle(InFolder):
    def test_idle_helpers_use_under_one_percent_of_a_cpu(self):
        def seconds():
            tasks = (Path(f"/proc/{pid}/task").iterdir() for pid in descendants(os.getpid()))
            return sum(int(read(x / "schedstat").split()[0]) for one in tasks for x in one) / 1e9

        results(abs, range(8), n_workers=2, reuse_processes=None)
        time.sleep(20)
        before = seconds()
        # V8 compacts each heap once it is idle, at a time of its choice. Together that takes
        # up to a second, which would decide the outcome of a short measurement.
        duration = 180
        time.sleep(duration)
        self.assertLess((seconds() - before) / duration, 0.01)
