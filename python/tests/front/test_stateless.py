"""A function without state is loaded once, and layouts of results are derived once. No call can
tell.
"""

import contextlib
import datetime
import sys
import types
from unittest import mock

import numpy
from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook

from _acme import results
from _acme.kernel import archive, notebook
from _acme.observing import context_reads
from _acme.storing import pickled
from acme_js._arguments import Calls
from acme_js._futures._batch import Batch

SPEC = {"pickled": {"folder": ""}}
#: Each function returns 1 in a fresh copy, and more in one that has been called.
WITH_STATE = {
    "global": "n = 0\ndef f(x):\n global n; n += 1; return n",
    "globals()": "def f(x):\n g = globals(); g['m'] = g.get('m', 0) + 1; return g['m']",
    "list": "seen = ([],)\ndef f(x):\n seen[0].append(x); return len(seen[0])",
    "default": "def f(x, seen=[]):\n seen.append(x); return len(seen)",
    "new default": "def f(x, n=1):\n f.__defaults__ = (n + 1,); return n",
    "keyword default": "def f(x, *, n=1):\n f.__kwdefaults__['n'] += 1; return n",
    "attribute": "def f(x):\n f.n = getattr(f, 'n', 0) + 1; return f.n",
    "helper": "def g(): 'a'\ndef f(x):\n g.__doc__ += 'a'; return len(g.__doc__) - 1",
    "cell": "def make(n):\n def f(x):\n  nonlocal n; n += 1; return n\n return f\nf = make(0)",
    "class": "class C: n = 0\ndef f(x):\n C.n += 1; return C.n",
    "array": "import numpy\na = numpy.zeros(1)\ndef f(x):\n a[0] += 1; return a[0]",
    "partial": "import functools\ndef g(x, n):\n f.keywords['n'] += 1; return n\n"
    "f = functools.partial(g, n=1)",
}


class Stateless(InNotebook):
    def calls(self, source, count=3):
        """Makes the calls as a worker does, but in this process."""
        sys.modules["__main__"] = self.main
        self.cell(source)
        batch = Batch(self.main.f, "f", Calls(self.main.f, ([0],), {}, "auto"), (None, ()), None)
        files = batch.archive.write(".", syncs=False)
        spec = batch.request("f", {"folder": ".", "files": files})
        function = notebook.Function(spec, types.SimpleNamespace(), contextlib.nullcontext, ())
        function.find()
        self.addCleanup(function.close)
        return (function.call({"x": f"={x}"}) for x in range(count))

    def test_no_call_sees_the_changes_of_another(self):
        for name, source in WITH_STATE.items():
            with self.subTest(name):
                self.assertEqual(list(self.calls(source)), [1, 1, 1])

    def test_a_function_without_state_is_kept(self):
        source = "import numpy\nK = (1, 'a')\ndef g(x: int = 2): return numpy.pi, K\n"
        first, *others = self.calls(source + "def f(x): g(); return f")
        self.assertEqual(others, [first, first])

    def test_each_call_of_a_kept_function_depends_on_the_time_zone(self):
        calls = self.calls("import time\ndef f(x): return time.localtime(0)")
        with mock.patch.object(context_reads, "_note") as note:
            list(calls)
        self.assertEqual(note.call_count, 3)

    def test_literals_keep_their_types(self):
        for value in (0, -12, 10**30, -0.0, 2.5, 1e-7, "", "a b", "it's", "\\n\n", "ü", None, b"x"):
            self.assertEqual(repr(archive._literal(repr(value))), repr(value))

    def test_a_known_layout_gives_what_a_new_one_does(self):
        one, two = numpy.ones(2), numpy.zeros(2)
        values = [1, -2, 2**53 + 1, 2**63, True, 0.5, numpy.float64(2), "", "ab", "a\0", (1, 2.5)]
        values += [(2**60, 0.5), [1, 2.5], [True, 1], one, one.astype(">i2"), numpy.ones((2, 1))]
        values += [(one, two), (one, one), [one, two], (one, 1), (), datetime.date.min]
        known = pickled.Results(results, SPEC)
        for value in values * 2:
            expected = pickled.Results(results, SPEC).stored(value, "datasets")
            self.assertEqual(repr(known.stored(value, "datasets")), repr(expected))
