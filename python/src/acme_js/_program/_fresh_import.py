"""Imports the user's modules in another process, to see what an import alone makes of a variable.

This is the last resort, since an import may be slow. It is needed for a value that the program may
have changed, and that does not follow from the text of its module.

``freshly_imported`` is the entry point, and ``answer`` is what the other process runs.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import pickle
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from _acme.importing.modules import StoredModules
from _acme.importing.places import Places
from acme_js._program._digest_trees import DigestTree, DigestTrees, Place
from acme_js._program._import_files import ChangedFile
from acme_js._user_code._modules import UsersModules

#: After this time, the values count as stored by the program.
IMPORT_SECONDS_MAX = 600

#: Each variable after the import: None if it is undefined, and no entry if the import has failed.
Imported = dict[Place, DigestTree | None]

_START = (
    "import pickle, sys; sys.path[:], sys.argv[:], request = pickle.load(sys.stdin.buffer); "
    "from acme_js._program._fresh_import import answer; answer(*pickle.loads(request))"
)

#: Caches the trees and the places already requested, for the present modules and environment.
_known: dict[Any, tuple[Imported, set[Place]]] = {}


def freshly_imported(
    modules: UsersModules, imports: list[str], places: list[Place], files: frozenset[ChangedFile]
) -> Imported:
    """Returns the digest trees of ``places`` after ``imports``, the modules that a worker imports.

    ``files`` are those that the imports may read, and that have changed.
    """
    # A reload gives a module a new spec, and may have read other data.
    versions = [(id(sys.modules[k].__spec__), _changed(x)) for k, x in modules.files.items()]
    key = (*imports, *versions, files, os.getcwd(), *vars(os.environ)["_data"].items())
    imported, asked = _known.get(key, ({}, set()))
    if missing := [one for one in places if one not in asked]:
        imported = {**imported, **_ask(modules, imports, missing)}
        _known.clear()
        _known[key] = imported, {*asked, *missing}
    return imported


def _changed(path: str) -> float | None:
    with contextlib.suppress(OSError):
        return os.stat(path).st_ctime
    return None


def _ask(modules: UsersModules, imports: list[str], places: list[Place]) -> Imported:
    # Importing a module that is starting this map would start it again.
    involved = {*imports, *(one.module for one in places)}
    if any(getattr(sys.modules[one].__spec__, "_initializing", False) for one in involved):
        return {}
    pinned = {name: os.path.abspath(path) for name, path in modules.pinned.items()}
    with tempfile.NamedTemporaryFile() as file:
        request = pickle.dumps((pinned, imports, list(modules.files), places, file.name))
        with contextlib.suppress(OSError, subprocess.SubprocessError, EOFError):
            subprocess.run(
                [sys.executable, "-c", _START],
                input=pickle.dumps((sys.path, sys.argv, request)),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                timeout=IMPORT_SECONDS_MAX,
                check=True,
            )
            imported: Imported = pickle.load(file)
            return imported
    return {}


def answer(
    pinned: dict[str, str], imports: list[str], order: list[str], places: list[Place], path: str
) -> None:
    """Runs in the other process. ``order`` has each module after those that it imports."""
    finder = StoredModules({}, pinned)
    finder.install(Places([os.getcwd()]), lambda *_: None)
    imported: Imported = {}
    later = [one for one in order if any(place.module == one for place in places)]
    # A module that workers would not import by themselves must not fill those that they do.
    for names in (imports, *([one] for one in later)):
        for name in names:
            with contextlib.suppress(Exception, SystemExit):
                importlib.import_module(name)
        loaded = [one for one in places if one.module in sys.modules and one not in imported]
        imported.update(_described(loaded) if loaded else {})
    with open(path, "wb") as file:
        pickle.dump(imported, file)
    # Threads and exit handlers of the modules must neither delay the map nor save anything.
    os._exit(0)


def _described(places: list[Place]) -> Iterator[tuple[Place, DigestTree | None]]:
    trees = DigestTrees(fills_caches=True)
    for place in places:
        scope = vars(sys.modules[place.module])
        yield place, trees.of(place, scope[place.name]) if place.name in scope else None
