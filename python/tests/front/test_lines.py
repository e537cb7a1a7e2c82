"""The output, log records, names and end of a pool's processes are those of a standard pool."""

import re
import subprocess
import sys
import textwrap
from pathlib import Path

from test_warm import InFolder, read

HEAD = """\
import atexit, ctypes, logging, multiprocessing.util, os, signal, sys, threading, time
import acme_js

def meet(x, count=2):
    open(f"{x}.begun", "w").close()
    while not all(os.path.exists(f"{one}.begun") for one in range(count)):
        time.sleep(0.01)
"""
#: A module whose import gives a worker copies of the program's handlers.
STUDY = """\
import logging

logging.basicConfig(filename="study.log", filemode="w", level="INFO", format="%(message)s")
log, seen = logging.getLogger("study"), []

class Collector(logging.Handler):
    def emit(self, record):
        seen.append(record)

def prefix(record):
    record.msg = f"> {record.msg}"
    return True

log.addHandler(Collector())
log.addFilter(prefix)

def fit(x):
    log.debug("hidden")
    log.info("fit %s", x, extra={"subject": x, "local": lambda: 1})
    return x
"""


class WithPrograms(InFolder):
    #: Statements that choose the workers, and define ``options``.
    workers = "options = {'local': True}"

    def run_program(self, text, merges=False):
        parts = [HEAD, self.workers, textwrap.dedent(text)]
        Path("program.py").write_text("\n".join(parts))
        stderr = subprocess.STDOUT if merges else subprocess.PIPE
        command = [sys.executable, "program.py"]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=stderr, timeout=200)
        self.assertEqual(done.returncode, 0, (done.stderr or done.stdout)[-3000:])
        return [re.sub(rb"(?m)^acme: .*\n", b"", one or b"") for one in (done.stdout, done.stderr)]


class Quick(WithPrograms):
    def test_a_pool_prints_logs_and_ends_like_a_standard_one(self):
        Path("study.py").write_text(STUDY)
        out, err = self.run_program("""
            import study
            study.log.info("start")

            def begin():
                global number
                (number,) = multiprocessing.current_process()._identity
                multiprocessing.util.Finalize(None, print, ["finalized"], exitpriority=0)
                atexit.register(study.log.info, "exit")

            def rows(x):
                if x is None:
                    return kinds()
                meet(x)
                for _ in range(20):
                    print(*[x] * 20_000)
                study.fit(x)
                return number, multiprocessing.current_process().name

            def kinds():
                print("a", end="")
                sys.stdout.flush()
                ctypes.CDLL(None).printf(b"b")
                os.system("printf c > /dev/stdout; echo e > /dev/stderr")
                sys.stdout.buffer.write(b"\\xff\\0\\n")

            with acme_js.Executor(2, initializer=begin, **options) as pool:
                names = dict(pool.map(rows, [0, 1]))
                pool.submit(rows, None).result()
            print(sorted(names), all(name.endswith(f"-{k}") for k, name in names.items()))
            print(sorted(one.subject for one in study.seen if hasattr(one, "subject")))
        """)
        lines = out.splitlines()
        rows = [b" ".join([x] * 20_000) for x in (b"0", b"1") for _ in range(20)]
        self.assertTrue(sorted(lines[:40]) == rows)
        rest = [b"abc\xff\0", b"finalized", b"finalized", b"[1, 2] True", b"[0, 1]"]
        self.assertEqual((lines[40:], err), (rest, b"e\n"))
        logged = ["> exit", "> exit", "> fit 0", "> fit 1", "> start"]
        self.assertEqual(sorted(read("study.log").splitlines()), logged)


class Local(WithPrograms):
    def test_streams_and_records_keep_their_order(self):
        out, _ = self.run_program(
            """
            def talk():
                for at in range(0, 300, 3):
                    print(at)
                    print(at + 1, file=sys.stderr)
                    logging.getLogger("talk").warning("%d", at + 2)

            with acme_js.Executor(1, **options) as pool:
                pool.submit(talk).result()
            """,
            merges=True,
        )
        self.assertEqual(out.split(), [b"%d" % at for at in range(300)])

    def test_records_of_all_kinds(self):
        _, err = self.run_program("""
            import logging.handlers, queue
            records = queue.SimpleQueue()
            logging.basicConfig(filename="all.log", format="%(processName)s %(message)s")
            apart = logging.getLogger("apart")
            apart.propagate = False
            apart.addHandler(logging.handlers.QueueHandler(records))
            apart.addFilter(lambda record: record.msg != "filtered")

            def begin():
                logging.getLogger("own").addHandler(logging.FileHandler("own.log"))
                logging.getLogger("own").addHandler(logging.FileHandler("all.log"))

            def work():
                logging.warning("lock %s", type("Lock", (), {"__repr__": lambda _: "held"})())
                logging.getLogger("own").warning("twice")
                for text in ("filtered", "queued"):
                    logging.getLogger("apart").warning(text)
                try:
                    1 / 0
                except ZeroDivisionError:
                    logging.exception("failed")
                if os.fork() == 0:
                    logging.getLogger("own").warning("forked")
                    os._exit(0)
                os.wait()

            with acme_js.Executor(1, initializer=begin, **options) as pool:
                pool.submit(work).result()
            assert (records.get_nowait().msg, records.empty()) == ("queued", True)
        """)
        text = read("all.log")
        self.assertEqual(re.findall(r"Worker\w+-\d (.*)", text), ["lock held", "twice", "failed"])
        self.assertEqual((text.count("twice"), text.count("ZeroDivisionError")), (1, 1))
        self.assertEqual(read("own.log"), "twice\nforked\n")
        self.assertNotIn(b"held", err)

    def test_stored_calls_log_to_the_program_and_to_their_own_logs(self):
        _, err = self.run_program("""
            logging.basicConfig(handlers=[logging.FileHandler("all.log"), logging.StreamHandler()])

            def work(x):
                logging.getLogger("study").warning("call %d", x)
                return multiprocessing.current_process().name

            with acme_js.ParallelMap(work, [1, 2], output_dir="map", **options) as pmap:
                pmap.compute()
            assert open("all.log").read().count("call") == 2
            with acme_js.Executor(1, output_dir="pool", **options) as pool:
                assert pool.submit(work, 3).result() != "MainProcess"
        """)
        lines = sorted(read("all.log").splitlines())
        self.assertEqual(lines, [f"WARNING:study:call {x}" for x in (1, 2, 3)])
        self.assertNotIn(b"call 1", err)
        stored = b"".join(one.read_bytes() for one in Path("map").rglob("*") if one.is_file())
        self.assertIn(b"call 1", stored)
        self.assertNotIn(b"isPool", stored)

    def test_a_process_outlasts_a_pause_and_takes_its_time_to_end(self):
        out, _ = self.run_program("""
            def begin():
                print("begun")
                done = threading.Event()
                finish = lambda: (done.wait(), time.sleep(6), print("saved"))
                threading.Thread(target=finish).start()
                multiprocessing.util.Finalize(None, lambda: done.set(), exitpriority=0)

            with acme_js.Executor(1, initializer=begin, **options) as pool:
                first = pool.submit(os.getpid).result()
                time.sleep(11)
                print(pool.submit(os.getpid).result() == first)
            print("end")
        """)
        self.assertEqual(out.split(), [b"begun", b"True", b"saved", b"end"])

    def test_only_a_running_call_is_interrupted(self):
        out, _ = self.run_program("""
            def wait():
                open("pid", "w").write(str(os.getpid()))
                try:
                    meet(0, 1), time.sleep(60)
                except KeyboardInterrupt:
                    return "interrupted"

            with acme_js.Executor(1, **options) as pool:
                pid = pool.submit(os.getpid).result()
                os.kill(pid, signal.SIGINT)
                time.sleep(0.2)
                future = pool.submit(wait)
                while not os.path.exists("0.begun"):
                    time.sleep(0.01)
                os.kill(pid, signal.SIGINT)
                print(future.result())
        """)
        self.assertEqual(out, b"interrupted\n")

    def test_a_slow_reader_holds_up_the_calls(self):
        out, _ = self.run_program("""
            class Slow:
                count, gate = 0, threading.Event()
                def write(self, text):
                    self.gate.wait()
                    self.count += len(text)
                def flush(self):
                    pass

            def flood():
                meet(0, 1)
                for _ in range(100):
                    print("x" * (2**20 - 1))
                open("flooded", "w").close()

            with acme_js.Executor(1, **options) as pool:
                pool.submit(abs, 1).result()
                sys.stdout = slow = Slow()
                pool.submit(flood)
                time.sleep(3)
                was_held = os.path.exists("0.begun") and not os.path.exists("flooded")
                slow.gate.set()
            print(was_held, slow.count / 2**20, file=sys.__stdout__)
        """)
        self.assertEqual(out, b"True 100.0\n")

    def test_a_crash_shows_the_last_output(self):
        out, _ = self.run_program("""
            with acme_js.Executor(1, **options) as pool:
                error = pool.submit(lambda: (print("last", "words"), os.abort())).exception()
            assert "last words" in str(error), error
        """)
        self.assertEqual(out, b"last words\n")


class OnCluster(Quick, Local):
    workers = "acme_js.local_cluster_setup(n_workers=2); options = {}"


class Refusals(WithPrograms):
    def test_a_module_that_starts_a_pool_when_imported(self):
        Path("study.py").write_text(
            "import acme_js\n"
            "def square(x): return x * x\n"
            "with acme_js.Executor(1, local=True) as pool: pool.submit(square, 3).result()\n"
        )
        out, _ = self.run_program("""
            def nested():
                with acme_js.Executor(1, local=True) as pool:
                    return pool.submit(abs, -3).result()

            try:
                import study
            except Exception as error:
                print(error)
            with acme_js.Executor(1, **options) as pool:
                assert pool.submit(nested).result() == 3
        """)
        self.assertRegex(out, rb'study.py starts a pool or map in line 3 .* __name__ == "__main__"')

    def test_the_death_of_the_server_promises_no_results(self):
        out, _ = self.run_program("""
            try:
                with acme_js.Executor(1, **options) as pool:
                    server = pool.submit(os.getppid).result()
                    pool.submit(lambda: (os.kill(server, signal.SIGKILL), time.sleep(9))).result()
            except Exception as error:
                print(error)
        """)
        self.assertIn(b"ended unexpectedly", out)
        self.assertNotIn(b"kept", out)
