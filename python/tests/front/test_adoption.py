"""A run of 0.6.0 keeps its results, although more of the program's state counts by now."""

import contextlib
import sys
from unittest import mock

import numpy as np
from test_maps import setUpModule  # noqa: F401
from test_packages import install
from test_set_up import LIBRARY
from test_surroundings import InNotebook

from acme_js import AcmeError
from acme_js._migrations._rules_0_6 import Rules06
from acme_js._pickling._objects import PickledMap
from acme_js._program import _setters


@contextlib.contextmanager
def as_in_0_6():
    """Stores runs as that release did. A real one would name its interpreter and packages."""
    write = PickledMap.write

    def without_settings(pickled, *args):
        write(pickled, *args)
        del pickled.request["pickled"]["settings"], pickled.request["pickled"]["seeds"]

    token = _setters.rules.set(Rules06(with_filters=True))
    with mock.patch.object(PickledMap, "write", without_settings):
        yield
    _setters.rules.reset(token)


class Adoption(InNotebook):
    def test_the_first_resume_adopts_set_up_and_seed(self):
        sys.path.append(install("group", tool=LIBRARY + "def set_theme(name): pass"))
        self.addCleanup(np.random.seed)
        self.cell(
            "import tool, numpy as np",
            "np.random.seed(0); tool.set_log_base(2); tool.prefs.depth = 3",
            "for name in 'ab': tool.set_theme(name)",
            "f = lambda x: (tool.value(x), np.random.rand())",
        )
        with as_in_0_6():
            first = self.results([1])
        with self.assertWarnsRegex(UserWarning, "began this run without tool.set_log_base"):
            self.assertEqual(self.results([1]), first)
        self.assertEqual(self.results([1]), first)
        self.cell("np.random.seed(1)")
        self.assertRaisesRegex(AcmeError, "the seed of numpy.random changed", self.results, [1])
        self.assertEqual(self.results([1], update=True)[0][0], self.main.f(1)[0])
        self.cell("tool.set_log_base(4)")
        self.assertRaisesRegex(TypeError, r"set_theme.*initializer=", self.results, [1])
