"""Classes, closures and identities behave in a call as they do in a copy of the process."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).with_name("language_cases.py")


class Language(unittest.TestCase):
    maxDiff = None

    def test_results_equal_those_of_a_fork_and_survive_use_in_a_new_process(self):
        with tempfile.TemporaryDirectory() as folder:
            for seed, step in enumerate(["compute", "use"], 1):
                env = {**os.environ, "PYTHONHASHSEED": str(seed)}
                command = [sys.executable, SCRIPT, step]
                ended = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
                self.assertEqual(ended.returncode, 0, ended.stderr)
                printed = json.loads(ended.stdout)
                self.assertEqual(printed["got"], printed["wanted"])
                self.assertEqual(printed["foreign"], [])
                self.assertNotIn("UserWarning", ended.stderr)
            self.assertEqual(ended.stderr.count("results already exist"), 3, ended.stderr)
