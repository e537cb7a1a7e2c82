"""The search for imports in the kernel finds what the check process finds, and leaves no trace."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
import warnings
from pathlib import Path
from typing import Any
from unittest import mock

from _acme.importing.places import OWN_FOLDER
from acme_js._user_code._modules import UsersModules

FILES = {
    "model.py": "import sys, numpy, distutils\nsys.path.insert(0, 'lib')\nimport far, space.a.leaf",
    "lib/far.py": "pattern = '\\d'\nimport farther",
    "lib/farther.py": "",
    "space/a/leaf.py": "from . import sibling",
    "space/a/sibling.py": "",
}


def in_process(modules: UsersModules) -> list[Any]:
    function = {"text": "import model", "filename": "<pickled function>", "name": "f"}
    pickled = {"path": modules.folders, "searchPath": modules.search_path}
    request = {"oldest": [3, 9], "function": {**function, "pickled": pickled}}
    command = [sys.executable, f"{OWN_FOLDER}/acme-python.py", "check"]
    answer = subprocess.check_output(command, input=json.dumps(request), text=True)
    return [tuple(one) for one in json.loads(answer)["modules"]]


class ImportSearch(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        for name, text in FILES.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text)

    def test_equals_the_process_and_changes_nothing(self) -> None:
        modules, hook = UsersModules(), mock.Mock()
        modules.search_imports([])
        before = list(sys.path), dict(sys.modules)
        with mock.patch("sys.meta_path", [hook, *sys.meta_path]), warnings.catch_warnings():
            warnings.simplefilter("error")
            found = modules.search_imports(["model"])["modules"]
        self.assertEqual((sys.path, sys.modules), before)
        hook.find_spec.assert_not_called()
        self.assertEqual(found, in_process(modules))
        self.assertEqual(dict(found), {os.path.abspath(one): "lib/" not in one for one in FILES})

    def test_notices_an_edit_and_a_new_file(self) -> None:
        UsersModules().search_imports(["model"])
        Path("model.py").write_text("import added")
        Path("added.py").touch()
        found = UsersModules().search_imports(["model"])["modules"]
        self.assertEqual([Path(path).name for path, _ in found], ["model.py", "added.py"])
