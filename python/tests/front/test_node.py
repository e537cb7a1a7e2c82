"""Finding Node behind the wrappers that installers and version managers put on the PATH."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from acme_js._node import NodeError, find_node

BINARY = os.path.realpath(find_node())


class Wrappers(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.node = pathlib.Path(folder.name, "bin/node").resolve()
        self.node.parent.mkdir()

    def found(self, script: str | None = None) -> str:
        if script is not None:
            self.node.write_text(script)
            self.node.chmod(0o700)
        variables = {"ACME_NODE": str(self.node), "NODE_OPTIONS": "--require=./absent.js"}
        with mock.patch.dict(os.environ, variables):
            return find_node()

    def test_skips_a_python_script_that_starts_node_as_its_child(self) -> None:
        script = f"import subprocess, sys; subprocess.run([{BINARY!r}, *sys.argv[1:]])"
        self.assertEqual(self.found(f"#!{sys.executable}\n{script}"), BINARY)

    def test_skips_a_shim_that_prints_messages(self) -> None:
        self.assertEqual(self.found(f'#!/bin/sh\necho start\n"{BINARY}" "$@"\necho end'), BINARY)

    def install_header(self, major: int) -> None:
        header = self.node.parent.parent / "include/node/node_version.h"
        header.parent.mkdir(parents=True)
        header.write_text(f"#define NODE_MAJOR_VERSION {major}\n#define NODE_MINOR_VERSION 0\n")

    def test_does_not_start_a_binary_whose_header_is_recent(self) -> None:
        self.install_header(22)
        self.assertEqual(self.found("not a program"), str(self.node))

    def test_asks_a_binary_whose_header_is_old(self) -> None:
        self.install_header(18)
        self.assertRaisesRegex(NodeError, "does not report a version", self.found, "not a program")

    def test_asks_a_script_whatever_the_header_says(self) -> None:
        self.install_header(22)
        self.assertRaisesRegex(NodeError, "is v18.1.0", self.found, "#!/bin/sh\necho v18.1.0")

    def test_keeps_a_link(self) -> None:
        self.node.symlink_to(BINARY)
        self.assertEqual(self.found(), str(self.node))

    def test_keeps_a_wrapper_whose_binary_exists_only_while_it_runs(self) -> None:
        inner = self.node.with_name("inner")
        shutil.copy(BINARY, inner)
        script = f'#!/bin/sh\n"{inner}" "$@"\nrm "{inner}"'
        self.assertEqual(self.found(script), str(self.node))


@unittest.skipUnless(sys.platform == "linux", "only Linux keeps the first environment")
class Commands(unittest.TestCase):
    def test_programs_get_the_locale_of_the_shell(self) -> None:
        start = [sys.executable, "-c", "import _acme_js_commands as one; one.acme()"]
        words = ["map", "--command", "env", "--times", "1", "--output", "memory", "--local"]
        shell = {name: one for name, one in os.environ.items() if not name.startswith("LC_")}
        output = subprocess.check_output([*start, *words], env={**shell, "LANG": "C"}, text=True)
        self.assertIn("LANG=C", output)
        self.assertNotIn("LC_CTYPE", output)
