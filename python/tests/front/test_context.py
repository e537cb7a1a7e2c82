"""Calls get the command line, variables, directory and time zone of their program."""

import os
import sys
from unittest import mock

from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook, write

from acme_js import AcmeError, ParallelMap, local_cluster_setup

OPTIONS = """import argparse
parser = argparse.ArgumentParser()
parser.add_argument("--scale", type=int, default=1)
scale = parser.parse_known_args()[0].scale
"""


class Context(InNotebook):
    def compute(self, name, *argv):
        pmap = ParallelMap(getattr(self.main, name), [2], output_dir=name)
        with mock.patch.object(sys, "argv", list(argv or ["main.py"])):
            pmap.compute()
        return pmap.results[0]

    def test_another_command_line_is_a_doubt_for_its_readers(self):
        write("options.py", OPTIONS)
        self.cell(
            "import sys",
            "def scaled(x): import options; return x * options.scale",
            "def named(x): return sys.argv[0]",
        )
        self.assertEqual(self.compute("scaled", "main.py", "--scale", "10"), 20)
        with self.assertRaisesRegex(AcmeError, "the command line changed"):
            self.compute("scaled", "main.py", "--scale", "3")
        self.assertEqual(self.compute("named", "main.py", "a"), "main.py")
        self.assertEqual(self.compute("named", "main.py", "b"), "main.py")

    def test_a_restarted_kernel_has_the_same_command_line(self):
        self.cell("import sys", "def count(x): return len(sys.argv)")
        for file in ("kernel-1.json", "kernel-2.json"):
            self.assertEqual(self.compute("count", "/lib/ipykernel_launcher.py", "-f", file), 1)

    def test_workers_that_were_started_earlier_follow_the_program(self):
        write("second/data.txt", "second")
        self.cell(
            "import datetime as dt, os",
            "def look(x):",
            "    hour = dt.datetime.fromtimestamp(0).hour",
            "    return f\"{open('data.txt').read()} {hour} {os.getenv('STUDY')}\"",
            "def utc(x): return dt.datetime.fromtimestamp(0, dt.timezone.utc).hour",
        )
        with local_cluster_setup(n_workers=1):
            os.chdir("second")
            with mock.patch.dict(os.environ, TZ="JST-9", STUDY="B"):
                self.assertEqual(self.compute("look"), "second 9 B")
                self.assertEqual(self.compute("utc"), 0)
            with mock.patch.dict(os.environ, TZ="UTC", STUDY="B"):
                with self.assertRaisesRegex(AcmeError, "the time zone changed"):
                    self.compute("look")
                self.assertEqual(self.compute("utc"), 0)
