"""Runs CPython's own tests of executors, as far as they are written for any executor.

They come from Debian's libpython3.11-testsuite, and must be on PYTHONPATH. Its other classes look
into the standard executors, or expect a crash or a failed initializer to break the whole pool.
"""

import os
import unittest

import test_concurrent_futures as standard

import acme_js

LOCAL = "import acme_js; Executor = lambda max_workers: acme_js.Executor(max_workers, local=True)"


class Ours(standard.ExecutorMixin):
    executor_type = acme_js.Executor
    executor_kwargs = {"local": True}

    def setUp(self):
        super().setUp()
        # The tests allow less time than five workers need to start.
        list(self.executor.map(standard.sleep_and_print, [0.3] * 10, [""] * 10))


class Calls(Ours, standard.ExecutorTest, unittest.TestCase):
    pass


class Waiting(Ours, standard.WaitTests, unittest.TestCase):
    pass


class AsCompleted(Ours, standard.AsCompletedTests, unittest.TestCase):
    pass


class Initializer(standard.InitializerMixin, unittest.TestCase):
    executor_type = acme_js.Executor


class Shutdown(Ours, standard.ExecutorShutdownTest, unittest.TestCase):
    def setUp(self):
        super().setUp()
        # Three tests write a script that imports the class from concurrent.futures by its name.
        run = standard.assert_python_ok
        self.addCleanup(setattr, standard, "assert_python_ok", run)
        standard.assert_python_ok = lambda flag, script: run(
            flag,
            script.replace("from concurrent.futures import Executor", LOCAL).replace("test.t", "t"),
            PYTHONPATH=os.pathsep.join(standard.sys.path),
            PATH=os.environ["PATH"],
        )
