"""Runs CPython's own tests of ProcessPoolExecutor and multiprocessing.Pool on acme's classes.

They come from Debian's libpython3.11-testsuite, and must be on PYTHONPATH. Their scripts get
another import, and nothing else is changed.
"""

import concurrent.futures
import multiprocessing
import os
import re
import shutil
import sys
import tempfile
import unittest

import _test_multiprocessing as pools
import test_concurrent_futures as executors
from test.support import script_helper

import acme_js

#: Why tests do not apply, and their classes and names without `test_`.
NOT_APPLICABLE = {
    "it examines the standard pool's private processes, threads or queues": """
        Calls.killed_child Calls.saturation Calls.idle_process_reuse_one
        Calls.idle_process_reuse_multiple Calls.max_tasks_per_child
        Calls.max_tasks_per_child_defaults_to_spawn_context Shutdown.processes_terminate
        Shutdown.context_manager_shutdown Shutdown.del_shutdown Shutdown.shutdown_no_wait
        Deadlock.shutdown_deadlock_pickle PoolLifetime.pool_worker_lifetime
    """,
    "it expects the pool to break, where only the call fails, with the error that was raised": """
        FailingInitializer.initializer Deadlock.error_at_task_unpickle
        Deadlock.exit_at_task_unpickle Deadlock.error_during_result_unpickle_in_result_handler
        Deadlock.exit_during_result_unpickle_in_result_handler
    """,
    "sys.exit in a call gives a RuntimeError": "Deadlock.exit_during_func_exec_on_worker",
    "its result is a lambda, which can be returned": "PoolErrors.unpickleable_result",
}


def with_acme(flag, script):
    for before, after in [
        ("from concurrent.futures import", "import multiprocessing; from acme_js import"),
        ("from multiprocessing import Pool", "from acme_js import Pool"),
        ("from test.test_", "from test_"),
    ]:
        script = script.replace(before, after)
    paths = {"PYTHONPATH": os.pathsep.join(sys.path), "PATH": os.environ["PATH"]}
    return assert_python_ok(flag, script, **paths)


def setUpModule():
    # Some of the tests allow less time than a job needs to start. Without its commands, SLURM is
    # neither used nor mentioned on stderr. Not at import, which workers repeat.
    commands = tempfile.mkdtemp(dir=".")
    os.symlink(shutil.which("node"), os.path.join(commands, "node"))
    os.environ["PATH"] = os.path.abspath(commands)


assert_python_ok = script_helper.assert_python_ok
executors.assert_python_ok = script_helper.assert_python_ok = with_acme
multiprocessing.Pool = acme_js.Pool
concurrent.futures.ProcessPoolExecutor = acme_js.Executor


class OfExecutor(executors.ProcessPoolSpawnMixin, unittest.TestCase):
    executor_type = acme_js.Executor


class Started(OfExecutor):
    def setUp(self):
        super().setUp()
        # These tests allow less time than five workers need to start.
        barrier = multiprocessing.Barrier(self.worker_count)
        list(self.executor.map(barrier.wait, [60] * self.worker_count))


class OfPool(pools.ProcessesMixin):
    Pool = acme_js.Pool


BASES = {
    "Calls": (executors.ProcessPoolExecutorTest, Started),
    "Waiting": (executors.WaitTests, Started),
    "AsCompleted": (executors.AsCompletedTests, Started),
    "Initializer": (executors.InitializerMixin, OfExecutor),
    "FailingInitializer": (executors.FailingInitializerMixin, OfExecutor),
    "Shutdown": (executors.ProcessPoolShutdownTest, Started),
    "Deadlock": (executors.ExecutorDeadlockTest, OfExecutor),
    "PoolCalls": (pools._TestPool, OfPool, unittest.TestCase),
    "PoolErrors": (pools._TestPoolWorkerErrors, OfPool, unittest.TestCase),
    "PoolLifetime": (pools._TestPoolWorkerLifetime, OfPool, unittest.TestCase),
    "PoolInitializer": (pools.TestInitializers,),
}
globals().update({name: type(name, one, {"__module__": __name__}) for name, one in BASES.items()})
# That one tests managers.
globals()["PoolInitializer"].test_manager_initializer = None
for reason, names in NOT_APPLICABLE.items():
    for kind, name in re.findall(r"(\w+)\.(\w+)", names):
        assert hasattr(globals()[kind], f"test_{name}"), name
        setattr(globals()[kind], f"test_{name}", unittest.skip(reason)(lambda _: None))
