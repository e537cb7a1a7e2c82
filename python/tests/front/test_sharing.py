"""Calls share locks, queues and memory with the program, or an error says why they cannot."""

import concurrent.futures
import contextlib
import ctypes
import importlib
import mmap
import multiprocessing
import os
import queue
import subprocess
import sys
import textwrap
import threading
import time
import types
from multiprocessing.shared_memory import ShareableList, SharedMemory
from pathlib import Path

import cloudpickle
import numpy as np
from test_warm import InFolder, until

import acme_js
from _acme.sharing import link

cloudpickle.register_pickle_by_value(sys.modules[__name__])
FORK = multiprocessing.get_context("fork")


def executor(**options):
    return acme_js.Executor(2, local=True, **options)


def put(target, at=0, value=7):
    target[at] = value


def count(counter, times):
    for _ in range(times):
        with counter.get_lock():
            counter.value += 1


def count_in_file(lock, _=None):
    with lock:
        before = int(Path("count").read_text())
        time.sleep(0.01)
        Path("count").write_text(str(before + 1))


def keep(*given):
    global kept
    kept = given


@contextlib.contextmanager
def block_of(size):
    block = SharedMemory(create=True, size=size)
    try:
        yield block
    finally:
        block.unlink()


def run_script(text):
    Path("script.py").write_text(textwrap.dedent(text))
    return subprocess.run([sys.executable, "script.py"], capture_output=True, text=True, timeout=90)


class Quick(InFolder):
    def test_locks_queues_and_memory_work(self):
        with executor() as pool:
            self.run_in = lambda *call: pool.submit(*call).result(60)
            for name in [one for one in dir(self) if one.startswith("check_")]:
                with self.subTest(name):
                    getattr(self, name)(pool)

    def check_counters_of_each_start_method(self, pool):
        for method in ("fork", "spawn"):
            counter = multiprocessing.get_context(method).Value("i")
            list(pool.map(count, [counter] * 4, [100] * 4))
            self.assertEqual(counter.value, 400)

    def check_who_owns_a_lock(self, _):
        lock, again = FORK.Lock(), FORK.RLock()
        with lock, again:
            tried = self.run_in(lambda: (lock.acquire(False), again.acquire(timeout=0.01)))
            self.assertEqual(tried, (False, False))
            with self.assertRaisesRegex(AssertionError, "not owned"):
                self.run_in(lambda: again.release())

        def twice():
            with again, again, concurrent.futures.ThreadPoolExecutor() as other:
                return other.submit(again.acquire, False).result()

        self.assertFalse(self.run_in(twice))

    def check_events_conditions_and_barriers(self, pool):
        event, condition, barrier = FORK.Event(), FORK.Condition(), FORK.Barrier(2)

        def meet():
            with condition:
                event.set()
                return condition.wait(60), barrier.wait(60)

        future = pool.submit(meet)
        self.assertTrue(event.wait(60))
        with condition:
            condition.notify()
        place = barrier.wait(60)
        self.assertEqual(future.result(), (True, 1 - place))

    def check_queues_and_pipes(self, pool):
        for items in (FORK.Queue(), FORK.SimpleQueue(), FORK.JoinableQueue()):
            self.run_in(lambda items: [items.put(x) for x in range(50)], items)
            got = []
            while not items.empty():
                got.append(items.get())
            self.assertEqual(got, list(range(50)))
        here, there = FORK.Pipe()
        future = pool.submit(lambda: there.send(there.recv() + 1))
        here.send(1)
        self.assertEqual((here.recv(), future.result()), (2, None))

    def check_a_full_pipe_does_not_hold_up_the_result(self, _):
        items = FORK.Queue()
        self.run_in(lambda: items.put(bytes(10**6)))
        self.assertEqual(len(items.get(timeout=60)), 10**6)

    def check_arrays_and_their_views(self, _):
        raw = FORK.RawArray("d", 6)
        table = np.frombuffer(raw).reshape(2, 3)
        self.run_in(put, raw)
        self.run_in(put, table[::-1, 1], 0, 8)
        self.run_in(put, np.ctypeslib.as_array(raw).view(np.recarray), 5, 9)
        self.assertEqual(table.tolist(), [[7, 0, 0], [0, 8, 9]])

        class Point(ctypes.Structure):
            _fields_ = [("x", ctypes.c_double * 2), ("y", ctypes.c_double)]

        points = FORK.Array(Point, 2)
        self.run_in(lambda: setattr(points[1], "y", 3))
        self.assertEqual(points[1].y, 3)

        def read():
            return table[0, 0]

        for value in (1, 2):
            table[0, 0] = value
            self.assertEqual(self.run_in(read), value)

    def check_memory_that_the_program_has_dropped(self, pool):
        def filled(x):
            return np.frombuffer(FORK.RawArray("d", [x]))

        futures = [pool.submit(np.sum, filled(x)) for x in range(5)]
        self.assertEqual([one.result() for one in futures], list(range(5)))

    def check_shared_memory(self, _):
        with block_of(5) as block:
            self.run_in(lambda: put(block.buf, 0))
            self.run_in(lambda x: put((own := SharedMemory(x)).buf, 1) or own.close(), block.name)
            self.run_in(put, np.ndarray(2, "u1", block.buf, 2))
            self.run_in(put, block.buf, 3)
            self.run_in(put, (ctypes.c_uint8 * 1).from_buffer(block.buf, 4))
            self.assertEqual(bytes(block.buf), b"\7" * 5)
        listed = ShareableList([1, "a"])
        self.run_in(put, listed)
        self.assertEqual(list(listed), [7, "a"])
        listed.shm.unlink()

    def check_files(self, _):
        rows = np.memmap("rows", "f8", "w+", offset=5000, shape=(2, 2))
        self.run_in(lambda row: put(row) or row.flush(), rows[1])
        self.assertEqual(np.fromfile("rows", offset=5000).tolist(), [0, 0, 7, 0])
        with open("rows", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
            self.run_in(put, mapped)
            self.assertEqual(mapped[0], 7)

    def check_memory_without_a_file(self, _):
        mapped = mmap.mmap(-1, 8)
        with self.assertRaisesRegex(TypeError, "shared mmap.*RawArray"):
            self.run_in(put, mapped)
        self.assertEqual(self.run_in(np.sum, np.frombuffer(mapped)), 0)
        with self.assertRaisesRegex(ValueError, "shared memory.*read-only.*RawArray"):
            self.run_in(put, np.frombuffer(mapped))

    def check_managers(self, _):
        with multiprocessing.get_context("spawn").Manager() as manager:
            items, state = manager.Queue(), manager.Namespace()
            self.run_in(lambda: items.put(1) or setattr(state, "own", manager.list([2])))
            self.assertEqual((items.get(), list(state.own)), (1, [2]))

    def check_what_is_gone_fails_only_the_calls_that_use_it(self, _):
        with FORK.Manager() as manager, block_of(1) as block:
            gone = manager.list(), block, FORK.Pipe()[0]
        block.close()
        gone[2].close()
        self.assertEqual(self.run_in(len, gone), 3)
        uses = {"manager's list": len, "SharedMemory": lambda x: x.buf, "Pipe": lambda x: x.poll()}
        for (name, use), one in zip(uses.items(), gone, strict=True):
            with self.assertRaisesRegex((RuntimeError, ValueError), name):
                self.run_in(use, one)

    def check_a_pool_among_the_variables(self, pool):
        tools = types.SimpleNamespace(map=pool.map, pool=pool, rate=2)
        self.assertEqual(self.run_in(lambda: tools.rate), 2)
        for use in (lambda: tools.map(abs, [1]), lambda: tools.pool.submit(abs, 1)):
            with self.assertRaisesRegex(RuntimeError, "uses the program's acme_js.Executor"):
                self.run_in(use)

    def test_an_object_on_another_machine_is_named(self):
        with self.assertRaisesRegex(RuntimeError, "a lock exists only .* local=True"):
            link.ask(link.Offer(os.path.abspath("nobody"), 1, "a lock"), "release")


class Live(InFolder):
    def test_initargs(self):
        counter, items = FORK.Value("i"), FORK.Queue()
        with executor(initializer=keep, initargs=(counter, items)) as pool:
            list(pool.map(lambda x: count(kept[0], 10) or kept[1].put(x), range(6)))
        self.assertEqual(counter.value, 60)
        self.assertEqual(sorted(items.get(timeout=5) for _ in range(6)), list(range(6)))
        self.assertRaises(queue.Empty, items.get_nowait)

    def test_advice_for_initargs_is_not_circular(self):
        with self.assertRaisesRegex(TypeError, "initializer itself.*multiprocessing.Lock"):
            with executor(initializer=keep, initargs=(threading.Lock(),)) as pool:
                pool.submit(abs, 1).result()

    def test_a_crash_frees_a_lock(self):
        lock = FORK.Lock()
        with executor() as pool:
            self.assertIsNotNone(pool.submit(lambda: lock.acquire() and os._exit(1)).exception())
            self.assertTrue(lock.acquire(timeout=10))

    def test_a_call_passes_them_to_its_own_processes(self):
        def start(items, method):
            child = multiprocessing.get_context(method).Process(target=items.put, args=(5,))
            child.start()
            child.join()

        items = FORK.Queue()
        with executor() as pool:
            list(pool.map(start, [items] * 2, ["fork", "spawn"]))
        self.assertEqual([items.get(timeout=5), items.get(timeout=5)], [5, 5])

    def test_the_variables_of_modules(self):
        Path("tally.py").write_text(
            "import multiprocessing, numpy\n"
            "calls = multiprocessing.Value('i')\n"
            "marks = numpy.frombuffer(multiprocessing.RawArray('d', 3))\n"
            "def mark(at):\n"
            "    marks[at] += 1\n"
            "    with calls.get_lock(): calls.value += 1\n"
        )
        sys.path.insert(0, os.getcwd())
        self.addCleanup(sys.path.remove, os.getcwd())
        self.addCleanup(sys.modules.pop, "tally")
        tally = importlib.import_module("tally")
        with executor() as pool:
            for _ in range(2):
                list(pool.map(tally.mark, range(3)))
        self.assertEqual((tally.calls.value, tally.marks.tolist()), (6, [2, 2, 2]))

    def test_blocks_last_as_long_as_the_program(self):
        done = run_script("""
            import os, time, acme_js
            from multiprocessing.shared_memory import SharedMemory
            def make(name):
                SharedMemory(name).close()
                return SharedMemory(create=True, size=1).name, os.getpid()
            own = SharedMemory(create=True, size=1)
            with acme_js.Executor(1, local=True, calls_per_process=1) as pool:
                made = list(pool.map(make, [own.name] * 2))
            time.sleep(1)
            for name in (own.name, made[0][0]):
                SharedMemory(name).unlink()
            print(made[1][0] * os.path.exists(f"/dev/shm/{made[1][0]}"))
        """)
        self.assertRegex(done.stdout, r"^psm_\w+\n$", done.stderr)
        self.assertNotIn("Traceback", done.stderr)
        until(lambda: not os.path.exists(f"/dev/shm/{done.stdout.strip()}"))

    def test_no_thread_stays(self):
        done = run_script("""
            import multiprocessing, threading, acme_js
            lock = multiprocessing.Lock()
            with acme_js.Executor(1, local=True) as pool:
                pool.submit(lambda: lock.acquire()).result()
            print(lock.acquire(False), "acme sharing" in [x.name for x in threading.enumerate()])
        """)
        self.assertEqual(done.stdout, "False False\n", done.stderr)


class Stored(InFolder):
    def test_locks_work_and_calls_are_replayed(self):
        script = """
            import multiprocessing, os, time, acme_js
            def keep(given):
                global lock
                lock = given
            def enter(x, limit):
                with lock, limit:
                    os.mkdir("inside"), time.sleep(0.02), os.rmdir("inside")
                    return time.time(), tools["rate"]
            options = dict(initializer=keep, initargs=(multiprocessing.Lock(),), local=True)
            with acme_js.Executor(2, output_dir="out", **options) as pool:
                tools = {"rate": 1, "map": pool.map}
                print(list(pool.map(enter, range(6), [multiprocessing.Semaphore(2)] * 6)))
        """
        first = run_script(script)
        self.assertEqual(first.returncode, 0, first.stderr)
        self.assertEqual(run_script(script).stdout, first.stdout)

    def test_what_carries_values_is_refused(self):
        with executor(output_dir="out") as pool, block_of(1) as block:
            for name, value in [
                ("Queue", FORK.Queue()),
                ("Event", FORK.Event()),
                ("Value", FORK.Value("i")),
                ("RawArray", FORK.RawArray("i", 1)),
                ("Connection", FORK.Pipe()[0]),
                ("SharedMemory", block),
            ]:
                with self.assertRaisesRegex(TypeError, f"target.*{name}.*without output_dir"):
                    pool.submit(put, value).result()
        with self.assertRaisesRegex(TypeError, "multiprocessing.Queue.*replayed"):
            acme_js.ParallelMap(put, [FORK.Queue()], output_dir="map").compute(local=True)

    def test_memory_is_read_only(self):
        array = np.frombuffer(FORK.RawArray("d", [1, 2]))
        with executor(output_dir="out") as pool, block_of(1) as block:
            self.assertEqual(pool.submit(np.sum, array).result(), 3)
            with self.assertRaisesRegex(ValueError, "shared memory in target is read-only"):
                pool.submit(put, array).result()

            def write(name):
                with contextlib.closing(SharedMemory(name)) as own:
                    own.buf[0] += 1

            with self.assertRaisesRegex(TypeError, "SharedMemory block .* is read-only"):
                pool.submit(write, block.name).result()


class Libraries(InFolder):
    def test_tensors(self):
        import torch

        model, raw = torch.nn.Linear(2, 1).share_memory(), FORK.RawArray("f", 2)
        tensor = torch.zeros(3).share_memory_()
        with executor() as pool:
            pool.submit(lambda: model.weight.data.fill_(3).sum().item()).result()
            pool.submit(put, tensor[1:]).result()
            pool.submit(put, tensor.numpy(), 2, 8).result()
            pool.submit(put, torch.from_numpy(np.frombuffer(raw, "f4")), 1).result()
        self.assertEqual(model.weight.tolist(), [[3, 3]])
        self.assertEqual((tensor.tolist(), raw[:]), ([0, 7, 8], [0, 7]))
        with executor(output_dir="out") as pool:
            self.assertEqual(pool.submit(lambda x: x.sum().item(), tensor).result(), 15)
            with self.assertRaisesRegex(ValueError, "written to a tensor.*shared memory"):
                pool.submit(put, tensor).result()

    def test_the_lock_of_tqdm(self):
        from tqdm import tqdm

        Path("count").write_text("0")
        with executor(initializer=tqdm.set_lock, initargs=(tqdm.get_lock(),)) as pool:
            list(pool.map(lambda _: count_in_file(tqdm.get_lock()), range(20)))
        self.assertEqual(Path("count").read_text(), "20")

    def test_joblib(self):
        from joblib import Parallel, delayed, parallel_config

        import acme_js.joblib  # noqa: F401

        rows, counter = np.memmap("rows", mode="w+", shape=3), FORK.Value("i")
        array = np.frombuffer(FORK.RawArray("d", 2))
        with parallel_config("acme", n_jobs=2, local=True):
            Parallel()(delayed(put)(rows, at, at + 1) for at in range(3))
            Parallel()(delayed(put)(array[at:], 0, 9) for at in range(2))
            Parallel()(delayed(count)(counter, 5) for _ in range(3))
        self.assertEqual((rows.tolist(), array.tolist(), counter.value), ([1, 2, 3], [9, 9], 15))
