"""Runs CPython's own tests of executors, as far as they are written for any executor.

They come from Debian's libpython3.11-testsuite, whose folder `test` CPYTHON_TESTS names. Its other
classes look into the standard executors, or expect a crash to break the whole pool.
"""

import os
import unittest

import test

import acme_js

test.__path__.append(os.environ["CPYTHON_TESTS"])
from test import test_concurrent_futures as standard  # noqa: E402


class Ours(standard.ExecutorMixin):
    executor_type = acme_js.Executor
    executor_kwargs = {"local": True}

    def setUp(self):
        super().setUp()
        # The tests allow less time than five workers need to start.
        list(self.executor.map(standard.time.sleep, [0.3] * 2 * self.worker_count))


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
            script.replace("concurrent.futures import", "acme_js import"),
            PYTHONPATH=os.pathsep.join(standard.sys.path),
            PATH=os.environ["PATH"],
        )
