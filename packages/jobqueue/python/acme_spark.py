"""The Spark side of acme: turns the executors of a Spark application into places for acme's workers.

Started by spark-submit, in one of two ways:

    spark-submit ... acme_spark.py --control SOCKET --parent PID   by SparkCluster.start()
    spark-submit ... acme_spark.py PROGRAM.mjs ARGUMENTS...        by people; runs the program with node

Either way it listens on a private socket for lines of JSON, submits one Spark task for each worker, says
what becomes of it, and cancels it. It decides nothing else. Needs Python 3.8 and pyspark 3.3 or newer.
"""

import contextlib
import itertools
import json
import os
import pickle
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

from pyspark import SparkConf, SparkContext, SparkFiles, TaskContext

# Seconds for Spark to stop by itself, for a program to end after Spark has, and between two looks
# whether those that this process depends on are there.
STOP_SECONDS = 5
# For Spark to stop after a program of spark-submit that succeeded, which is to stay a success.
CALM_STOP_SECONDS = 60
PROGRAM_SECONDS = 4
WATCH_SECONDS = 0.5
# Of a worker's output, for who wants to know why it ended.
TAIL_BYTES = 65536
# The process that has started this one, and ends when Spark does.
SPARK = os.getppid()
# Names of settings whose values nobody else is to see.
SECRET = re.compile("secret|password|token|credential|[.]key", re.IGNORECASE)

# For Spark's own log, as Spark itself has it on the terminal.
LOG_SETTINGS = """
rootLogger.level = info
rootLogger.appenderRef.file.ref = file
appender.file.type = File
appender.file.name = file
appender.file.fileName = %s
appender.file.layout.type = PatternLayout
appender.file.layout.pattern = %%d{yy/MM/dd HH:mm:ss} %%p %%c{1}: %%m%%n%%ex
"""

# Runs beside each worker, in a session of its own, and ends it as soon as the task that holds the other
# end of its input is gone: Spark kills tasks, not what they have started.
GUARD = """
import contextlib, os, shutil, signal, subprocess, sys, threading
folder = sys.argv[1]
# A handler is not inherited, as ignoring would be.
signal.signal(signal.SIGTERM, lambda *_: None)
script = os.path.join(folder, "job.sh")
worker = subprocess.Popen(["bash", script], stdin=subprocess.DEVNULL)
def watch():
    sys.stdin.buffer.read()
    os.killpg(0, signal.SIGTERM)
    with contextlib.suppress(subprocess.TimeoutExpired):
        worker.wait(1)
    shutil.rmtree(folder, ignore_errors=True)
    os.killpg(0, signal.SIGKILL)
threading.Thread(target=watch, daemon=True).start()
code = worker.wait()
shutil.rmtree(folder, ignore_errors=True)
os._exit(code if code >= 0 else 128 - code)
"""


# ---- On an executor. What stands here travels with the task. ----


def hold_worker(order):
    """Runs one worker for as long as it lives, and tells how it ended."""
    host = socket.gethostname()
    try:
        node, entry = find_worker(order)
    except LookupError as error:
        return {"host": host, "missing": str(error)}
    folder = tempfile.mkdtemp(prefix="acme-spark-", dir=local_folder())
    os.mkdir(os.path.join(folder, "cluster"), 0o700)
    for name, text in {**order["files"], "job.sh": order["script"]}.items():
        with open(os.open(os.path.join(folder, name), os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
            file.write(text)
    variables = {
        "ACME_SPARK_APPLICATION": order["application"],
        "ACME_SPARK_JOB": order["id"],
        "ACME_SPARK_NODE": node,
        "ACME_SPARK_ENTRY": entry,
        "ACME_SPARK_FOLDER": folder,
        **home_variables(folder),
        **gpu_variables(),
    }
    # Programs of the user's are where they are used to be, if this machine has the place.
    cwd = order["cwd"] if os.path.isdir(order["cwd"]) else os.getcwd()
    return {"host": host, **run_guarded(folder, cwd, variables)}


def run_guarded(folder, cwd, variables):
    guard = subprocess.Popen(
        [sys.executable, "-I", "-c", GUARD, folder],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        cwd=cwd,
        env={**os.environ, **variables},
        start_new_session=True,
    )
    tail = bytearray()

    def read_output():
        for line in guard.stdout:
            tail.extend(line)
            del tail[:-TAIL_BYTES]
            # Into the executor's own log, where Spark's pages show it.
            sys.stderr.buffer.write(line)
            sys.stderr.buffer.flush()

    reader = threading.Thread(target=read_output, daemon=True)
    reader.start()
    code = guard.wait()
    # What is left if the guard was killed itself.
    with contextlib.suppress(OSError):
        os.killpg(guard.pid, signal.SIGKILL)
    reader.join(1)
    shutil.rmtree(folder, ignore_errors=True)
    return {"code": code, "tail": tail.decode("utf-8", "replace")}


def find_worker(order):
    """Node, and the file that it runs as a worker, on this machine. Raises LookupError."""
    root = os.path.abspath(SparkFiles.getRootDirectory())
    unpacked = [os.path.join(root, name) for name in sorted(os.listdir(root))]
    unpacked = [each for each in unpacked if os.path.isdir(os.path.join(each, "node_modules"))]
    nodes = [os.path.join(each, "node", "bin", "node") for each in unpacked]
    wanted = [order["node"]] if order["isNodeGiven"] else [*nodes, order["node"]]
    node = next((each for each in wanted if os.access(each, os.X_OK)), None)
    if node is None:
        raise LookupError(f"there is no node at {wanted[-1]}")
    if unpacked:
        return node, ask_node(node, unpacked[0], order["resolve"])
    if not os.path.exists(order["entry"]):
        raise LookupError(f"there is no acme at {order['entry']}")
    ask_node(node, "/", "process.version")
    return node, order["entry"]


def ask_node(node, folder, expression):
    words = [node, "-p", expression]
    try:
        printed = subprocess.run(words, cwd=folder, capture_output=True, check=True).stdout
        return printed.decode("utf-8").strip()
    except OSError as error:
        why = error.strerror
    except subprocess.CalledProcessError as error:
        why = error.stderr.decode("utf-8", "replace").strip()[:500]
    raise LookupError(f"{node} does not run: {why}")


def local_folder():
    """Where Spark itself keeps what goes with the application: large, and cleared by the system."""
    names = ["LOCAL_DIRS", "SPARK_EXECUTOR_DIRS", "SPARK_LOCAL_DIRS"]
    folders = re.split("[,:]", ",".join(os.environ.get(name, "") for name in names))
    return next((each for each in folders if os.access(each, os.W_OK)), None)


def home_variables(folder):
    """YARN's containers have a home that is nobody's."""
    home = os.environ.get("HOME", "")
    is_own = os.path.isdir(home) and os.access(home, os.W_OK)
    return {} if is_own or "ACME_HOME" in os.environ else {"ACME_HOME": folder}


def gpu_variables():
    gpu = TaskContext.get().resources().get("gpu")
    return {} if gpu is None else {"CUDA_VISIBLE_DEVICES": ",".join(gpu.addresses)}


# ---- In the driver ----


class Application:
    """The one SparkContext of this process, made for the first cluster and shared by those after it."""

    def __init__(self):
        SparkContext._ensure_initialized()
        self.lock = threading.Lock()
        self.context = None
        self.kind = None
        self.users = 0
        self.names = map("spark-{}".format, itertools.count(1))

    def log_to(self, path):
        """Keeps Spark's many lines from the terminal, unless somebody has said where they go."""
        log4j = SparkContext._jvm.org.apache.logging.log4j
        context = log4j.LogManager.getContext(False)
        place = str(context.getConfigLocation())
        if self.is_in_cluster() or not place.endswith("log4j2-defaults.properties"):
            return False
        settings = os.path.join(os.path.dirname(path), "log4j2-defaults.properties")
        with open(settings, "w") as file:
            file.write(LOG_SETTINGS % path)
        context.setConfigLocation(SparkContext._jvm.java.io.File(settings).toURI())
        return True

    def is_in_cluster(self):
        """Whether the program was taken along, so that its output is read elsewhere."""
        return SparkConf().get("spark.submit.deployMode", "client") == "cluster"

    def given(self):
        """What spark-submit and the site's files say."""
        settings = dict(SparkConf().getAll())
        if settings.get("spark.master") == "yarn":
            yarn = SparkContext._jvm.org.apache.hadoop.yarn.conf.YarnConfiguration()
            settings.update(yarn.getValByRegex("vmem-|maximum-allocation-mb"))
        return {name: value for name, value in settings.items() if not SECRET.search(name)}

    def open(self, settings, archive, log):
        # How many there are to be at first matters to the first cluster alone.
        kind = {name: value for name, value in settings.items() if not name.endswith(".instances")}
        with self.lock:
            if self.context is not None and kind != self.kind:
                self.renew()
            if self.context is None:
                conf = SparkConf().setAll(settings.items())
                # Spark 4 goes back to its own log settings there; only the level it takes from here.
                if log is not None and self.log_to(log):
                    conf.setIfMissing("spark.log.level", "WARN")
                self.context = SparkContext(conf=conf)
                self.kind = kind
            if log is not None:
                self.log_to(log)
            if archive is not None:
                self.context.addArchive(archive)
            self.users += 1

    def renew(self):
        if self.users > 0 or self.is_in_cluster():
            raise ValueError(
                "the executors of this application were started with other options: give the clusters "
                "of one program the same cores, memory, gpus and conf"
            )
        self.context.stop()
        self.context = None


class Job:
    """One worker: a Spark job of a single task."""

    def __init__(self, context, order):
        self.id = order["id"]
        self.tracker = context._jsc.sc().statusTracker()
        held = context.parallelize([order], 1).map(hold_worker)
        self.future = held._jrdd.collectAsync()
        self.number = self.future.jobIds()[0]
        self.stage = None
        self.ended = None

    def status(self):
        if self.ended is None and self.future.isDone():
            self.ended = self.ending()
        if self.ended is not None:
            return {"id": self.id, "state": "ended", **self.ended}
        return {"id": self.id, "state": "running" if self.is_running() else "pending"}

    def is_running(self):
        if self.stage is None:
            job = self.tracker.getJobInfo(self.number)
            if not job.isDefined():
                return False
            [self.stage] = job.get().stageIds()
        stage = self.tracker.getStageInfo(self.stage)
        return stage.isDefined() and stage.get().numActiveTasks() > 0

    def ending(self):
        try:
            [batch] = self.future.get()
            [result] = pickle.loads(batch)
            return result
        except Exception as error:
            return {"error": message_of(error)}


def message_of(error):
    """The words of Java's innermost exception, without the stacks of both languages."""
    cause = getattr(error, "java_exception", None)
    if cause is None:
        return f"{type(error).__name__}: {error}"
    while cause.getCause() is not None:
        cause = cause.getCause()
    return cause.toString()


def is_spark_gone(error):
    """Whether that is why Spark did not answer: then the end of this process says more than the error."""
    if hasattr(error, "java_exception"):
        return False
    time.sleep(WATCH_SECONDS)
    return os.getppid() != SPARK


class Cluster:
    """What one connection asks for; all of it ends with the connection."""

    def __init__(self, application, connection):
        self.application = application
        self.connection = connection
        self.common = None
        self.logs = None
        self.jobs = {}

    def serve(self):
        # For reading alone: one that also writes forgets what it has read ahead.
        lines = self.connection.makefile("r", encoding="utf-8", newline="\n")
        commands = {name: getattr(self, name) for name in ("open", "submit", "poll", "cancel")}

        def say(message):
            self.connection.sendall((json.dumps(message) + "\n").encode("utf-8"))

        # The jobs end first: the end of the connection tells the program that nothing of this is left.
        with self.connection, lines, contextlib.closing(self):
            # The program may be gone in the middle of a line.
            with contextlib.suppress(OSError, ValueError):
                say({"given": self.application.given()})
                for line in lines:
                    request = json.loads(line)
                    name, *arguments = request["argv"]
                    try:
                        reply = {"stdout": commands[name](arguments, request.get("stdin"))}
                    except Exception as error:
                        if is_spark_gone(error):
                            return
                        reply = {"error": message_of(error)}
                    say({"id": request["id"], **reply})

    def open(self, _, text):
        order = json.loads(text)
        self.application.open(*(order.pop(name) for name in ("settings", "archive", "log")))
        self.logs = order.pop("logs")
        name = self.application.context.applicationId
        self.common = {**order, "application": name}
        return name

    def submit(self, arguments, script):
        names = [next(self.application.names) for _ in range(int(arguments[0]))]
        for name in names:
            order = {**self.common, "id": name, "script": script}
            self.jobs[name] = Job(self.application.context, order)
        return "\n".join(names)

    def poll(self, names, _):
        statuses = [self.jobs[name].status() for name in names if name in self.jobs]
        for status in statuses:
            tail = status.pop("tail", "")
            if self.logs is not None and tail:
                with open(os.path.join(self.logs, status["id"] + ".out"), "w") as file:
                    file.write(tail)
            # Where there is no node it waits until its user has heard why, and cancels it.
            if status["state"] == "ended" and "missing" not in status:
                del self.jobs[status["id"]]
        return "\n".join(map(json.dumps, statuses))

    def cancel(self, names, _):
        for job in [self.jobs[name] for name in names if name in self.jobs]:
            job.future.cancel(True)
            if job.ended is not None:
                del self.jobs[job.id]
        return ""

    def close(self):
        if self.common is None:
            return
        # If Spark itself has ended, they have with it.
        with contextlib.suppress(Exception):
            self.cancel(list(self.jobs), None)
        with self.application.lock:
            self.application.users -= 1


def is_alive(pid):
    with contextlib.suppress(OSError):
        os.kill(pid, 0)
        return True
    return False


def when_gone(condition, act):
    """Acts as soon as the condition does not hold any more."""

    def watch():
        while condition():
            time.sleep(WATCH_SECONDS)
        act()

    threading.Thread(target=watch, daemon=True).start()


def stop_and_exit(application, code, patience=STOP_SECONDS):
    """Ends at once if Spark does not: whoever waits for this process ends the rest."""
    threading.Timer(patience, os._exit, [code or 1]).start()
    if application.context is not None:
        with contextlib.suppress(Exception):
            application.context.stop()
    os._exit(code)


def serve_one(path, program):
    """For a program that has started this process, and lives elsewhere on this machine."""
    # From then on its end shows in the connection, and Spark can be stopped in good order.
    is_connected = threading.Event()
    when_gone(lambda: os.getppid() == SPARK and (is_connected.is_set() or is_alive(program)), lambda: os._exit(1))
    server = socket.socket(socket.AF_UNIX)
    server.bind(path)
    server.listen()
    application = Application()
    connection, _ = server.accept()
    is_connected.set()
    Cluster(application, connection).serve()
    stop_and_exit(application, 0)


def run_program(arguments):
    """For a program that was handed to spark-submit."""
    folder = tempfile.mkdtemp(prefix="acme-spark-", dir="/tmp")
    path = os.path.join(folder, "control")
    server = socket.socket(socket.AF_UNIX)
    server.bind(path)
    server.listen()
    application = Application()
    sockets = [server]

    def serve():
        while True:
            connection, _ = server.accept()
            sockets.append(connection)
            threading.Thread(target=Cluster(application, connection).serve, daemon=True).start()

    threading.Thread(target=serve, daemon=True).start()
    variables = {**os.environ, **home_variables(folder), "ACME_SPARK_CONTROL": path}
    program = subprocess.Popen([node_here(), *arguments], env=variables)

    def end_program():
        """Spark is gone, which the program learns from its clusters; it may end by itself."""
        for each in sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
        try:
            program.wait(PROGRAM_SECONDS)
        except subprocess.TimeoutExpired:
            program.kill()

    when_gone(lambda: os.getppid() == SPARK, end_program)
    signal.signal(signal.SIGTERM, lambda number, _: program.send_signal(number))
    # Terminals send these to the program as well, for which a second one has a meaning of its own.
    for each in (signal.SIGINT, signal.SIGHUP):
        signal.signal(each, lambda *_: None)
    code = program.wait()
    shutil.rmtree(folder, ignore_errors=True)
    if code == 0 and application.context is None and application.is_in_cluster():
        # YARN counts an application that never had a context as failed.
        application.open({}, None, None)
    patience = STOP_SECONDS if code else CALM_STOP_SECONDS
    stop_and_exit(application, code if code >= 0 else 128 - code, patience)


def own_files():
    """YARN links to the program's files, and node looks for packages where a link leads."""
    for name in os.listdir("."):
        if os.path.islink(name) and os.path.isfile(name) and not name.endswith((".zip", ".jar")):
            shutil.copy(name, name + ".acme")
            os.replace(name + ".acme", name)


def node_here():
    """From an archive that came with the application, or of this machine."""
    for name in sorted(os.listdir(".")):
        node = os.path.abspath(os.path.join(name, "node", "bin", "node"))
        if os.access(node, os.X_OK):
            if not os.path.exists("node_modules"):
                os.symlink(os.path.join(name, "node_modules"), "node_modules")
            own_files()
            return node
    missing = f"acme: there is no node on the PATH of {socket.gethostname()}"
    return shutil.which("node") or sys.exit(missing)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--control"]:
        serve_one(sys.argv[2], int(sys.argv[4]))
    elif len(sys.argv) > 1:
        run_program(sys.argv[1:])
    else:
        sys.exit(__doc__)
