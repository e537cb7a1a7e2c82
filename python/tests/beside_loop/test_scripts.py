"""Scripts that set up a library as its documentation does must give a loop's values as a map.

Each file in ``scripts`` runs as a loop, as a map, and as a map again, which must compute nothing.
It finds the files of ``beside_scripts`` in its folder.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).parent
#: The scripts whose map must stop, with a word of the remedy.
STOPS = {"duckdb_queries": "initializer="}
#: Variables that must outdate a script's results when they are set.
VARIABLES = {"pydantic_environment": {"LAB_FILTER__ORDER": "4"}}


class Scripts(unittest.TestCase):
    def run_as(self, way, folder, **variables):
        env = {**os.environ, **variables, "WAY": way}
        env |= {"PYTHONPATH": str(HERE.parents[1] / "src")}
        words = [sys.executable, "script.py"]
        return subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True)

    def lines_of(self, way, folder):
        ended = self.run_as(way, folder)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return [one for one in ended.stdout.splitlines() if one.startswith(("kept:", "values:"))]

    def check(self, script):
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(HERE / "beside_scripts", folder, dirs_exist_ok=True)
            shutil.copy(script, f"{folder}/script.py")
            [values] = self.lines_of("loop", folder)
            if script.stem in STOPS:
                self.assertIn(STOPS[script.stem], self.run_as("map", folder).stderr)
            else:
                self.assertEqual(self.lines_of("map", folder), ["kept: 0", values])
                self.assertEqual(self.lines_of("map", folder), ["kept: 2", values])
            for name, value in VARIABLES.get(script.stem, {}).items():
                self.assertIn(name, self.run_as("map", folder, **{name: value}).stderr)


for path in (HERE / "scripts").glob("*.py"):
    setattr(Scripts, f"test_{path.stem}", lambda self, path=path: self.check(path))
