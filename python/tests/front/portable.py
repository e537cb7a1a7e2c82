"""A base class of tests that must also run on Python 3.10, which lacks ``enterContext``."""

import unittest


class TestCase(unittest.TestCase):
    def enterContext(self, manager):  # noqa: N802
        entered = manager.__enter__()
        self.addCleanup(manager.__exit__, None, None, None)
        return entered
