"""Calls import the packages that the kernel imports, or the map says that they do not."""

import os
import pathlib
import sys
import unittest
from unittest import mock

from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook

from _acme.importing import search_path, versions
from acme_js import AcmeError, MapError, open_run


def install(folder: str, **files: str) -> str:
    """Writes modules into ``folder/site-packages``, and returns that folder's path."""
    packages = pathlib.Path(folder, "site-packages").absolute()
    packages.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (packages / f"{name}.py").write_text(text)
    sys.path_importer_cache.pop(str(packages), None)
    return str(packages)


class Order(unittest.TestCase):
    KINDS = {"std": "standard", "env": "installed", "std2": "standard", "env2": "installed"}

    def merged(self, own: str, kernel: str) -> str:
        kinds = {**self.KINDS, "module": "inherited"}
        entries = [(one, kinds.get(one, "added")) for one in kernel.split()]
        return " ".join(search_path.merged(own.split(), entries, self.KINDS.get))

    def test_the_same_interpreter_gets_the_same_path(self) -> None:
        for kernel in "a module b std c env editable d", "env module std editable":
            self.assertEqual(self.merged("module std env editable", kernel), kernel)

    def test_another_interpreter_keeps_its_own_folders(self) -> None:
        merged = self.merged("prologue std2 env2 editable", "a module std b env c")
        self.assertEqual(merged, "a prologue std2 b env2 c editable")


class AddedFolders(InNotebook):
    def test_they_keep_their_order_and_count_as_installed(self) -> None:
        sys.path.insert(0, install("first", solver="K = 1"))
        sys.path.append(install("last", solver="K = 2", extra="K = 3", pandas="K = 4"))
        self.cell(
            "import solver",
            "def f(x):\n    import extra, pandas",
            "    return solver.K, extra.K, hasattr(pandas, 'K')",
        )
        self.assertEqual(self.results(), [(1, 3, False)])
        install("first", solver="K = 10")
        [doubt] = self.map().plan()["doubtful"]
        self.assertEqual(doubt["reason"], "first/site-packages/solver has another version")

    def test_an_appended_folder_of_modules_does_not_hide_a_package(self) -> None:
        os.mkdir("scripts")
        pathlib.Path("scripts/colorsys.py").write_text("raise RuntimeError")
        sys.path.append("scripts")
        self.cell("f = lambda x: __import__('colorsys').ONE_SIXTH")
        self.assertEqual(self.results(), [1 / 6])

    def test_pth_files_take_effect_only_if_they_have_in_the_kernel(self) -> None:
        hook = "import sys, types; sys.modules['hooked'] = types.ModuleType('hooked')"
        folder = install("group", hook=hook)
        pathlib.Path(folder, "tools.pth").write_text("# Tools\n../tools\nimport hook\n")
        os.mkdir("group/tools")
        pathlib.Path("group/tools/listed.py").touch()
        self.addCleanup(sys.modules.pop, "hooked", None)
        self.cell(
            "import importlib.util, site, sys",
            "f = lambda x: ('hooked' in sys.modules, bool(importlib.util.find_spec('listed')))",
            f"sys.path.append({folder!r})",
        )
        self.assertEqual(self.results(), [(False, False)])
        self.cell(f"site.addsitedir({folder!r})")
        self.assertEqual(self.results(redo=[0]), [(True, True)])

    def test_a_spawned_pool_has_the_effects_of_pth_files(self) -> None:
        folder = install("group", hook="")
        pathlib.Path(folder, "hook.pth").write_text("import hook")
        self.cell(
            f"import multiprocessing, site, sys; site.addsitedir({folder!r})",
            "def has_hook(): return 'hook' in sys.modules",
            "def f(x):",
            "    with multiprocessing.get_context('spawn').Pool(1) as pool:",
            "        return pool.apply(has_hook)",
        )
        self.assertEqual(self.results(), [True])

    def test_a_detached_run_has_them(self) -> None:
        sys.path.append(install("group", solver="K = 5"))
        self.cell("import solver", "f = lambda x: solver.K")
        run = self.map().detach(local=True, n_workers=1)
        run.wait()
        self.assertEqual(list(run.results), [5])


class Versions(InNotebook):
    def setUp(self) -> None:
        super().setUp()
        # Calls on another machine or interpreter may find versions that the kernel does not.
        unaware = mock.patch("acme_js._program._surroundings.upgrades", return_value=())
        unaware.start()
        self.addCleanup(unaware.stop)

    def test_another_version_fails_the_calls_that_use_it(self) -> None:
        folder = install("group", early="__version__ = '1.0'", late="", same="__version__ = '3'")
        os.mkdir(f"{folder}/late-0.1.dist-info")
        sys.path.append(folder)
        self.cell("import early, late, same", "def f(x):\n    if x: import late\n    same")
        self.assertEqual(versions.loaded()["late"], "0.1")
        install("group", early="__version__ = '2.0.1'")
        os.rename(f"{folder}/late-0.1.dist-info", f"{folder}/late-0.2.dist-info")
        self.assertEqual(self.results([0]), [None])
        message = "uses late 0.2 where the kernel has loaded 0.1, so.*restart the kernel"
        with self.assertRaisesRegex(MapError, message) as raised:
            self.results([0, 1], update=True)
        self.assertEqual(raised.exception.failed, [1])
        # A resume has no kernel to compare with.
        run = open_run("out")
        run.resume(python=sys.executable, local=True)
        self.assertEqual(list(run.results), [None, None])

    def test_it_is_named_if_the_function_cannot_be_loaded(self) -> None:
        sys.path.append(install("group", early="__version__ = '1.0'\ndef fit(): pass"))
        self.cell("from early import fit", "f = lambda x: fit()")
        install("group", early="__version__ = '2.0'")
        with self.assertRaisesRegex(AcmeError, "early 2.0 where the kernel has loaded 1.0"):
            self.results()
