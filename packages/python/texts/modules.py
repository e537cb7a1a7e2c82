"""Imports the user's modules from the texts that a map has stored, whatever their files hold now.

The modules keep their ``__file__``. ``pools.py`` installs the same texts in child processes.
"""

from __future__ import annotations

import importlib.machinery
import linecache
import os
import sys
import types
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from typing import Any


class StoredModules:
    """A finder for ``sys.meta_path``.

    ``texts`` maps the path of a file to its text, and applies under whichever name the file is
    imported. ``paths`` maps module names to files, for names that an import would not find.
    """

    def __init__(self, texts: dict[str, str], paths: dict[str, str]) -> None:
        self.texts = texts
        self.paths = paths
        self._by_real_path = {os.path.realpath(path): text for path, text in texts.items()}
        self._last_names = {_last_name(path) for path in texts}

    def install(self) -> None:
        sys.meta_path.insert(0, self)

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: types.ModuleType | None = None
    ) -> ModuleSpec | None:
        if name in self.paths:
            return self._spec(name, self.paths[name])
        # All other imports are spared a second search.
        if name.rpartition(".")[2] not in self._last_names:
            return None
        others = (one for one in sys.meta_path if one is not self and hasattr(one, "find_spec"))
        spec = next(filter(None, (one.find_spec(name, path, target) for one in others)), None)
        if spec and spec.origin and os.path.realpath(spec.origin) in self._by_real_path:
            return self._spec(name, spec.origin)
        return spec

    def _spec(self, name: str, path: str) -> ModuleSpec:
        text = self.texts.get(path, self._by_real_path.get(os.path.realpath(path)))
        spec = ModuleSpec(name, None)
        if os.path.basename(path) == "__init__.py":
            spec.submodule_search_locations = [os.path.dirname(path)]
        if text is not None:
            spec.loader = _TextLoader(name, path, text)
        elif os.path.exists(path):
            spec.loader = importlib.machinery.SourceFileLoader(name, path)
        else:
            # A folder without __init__.py is a namespace package.
            return spec
        spec.origin = path
        spec.has_location = True
        return spec


class _TextLoader(importlib.machinery.SourceFileLoader):
    def __init__(self, name: str, path: str, text: str) -> None:
        super().__init__(name, path)
        self._text = text

    def get_source(self, fullname: str) -> str:
        return self._text

    def get_code(self, fullname: str) -> types.CodeType:
        """Neither reads nor writes cached bytecode, which belongs to the file."""
        lines = self._text.splitlines(True)
        # Without a modification time, tracebacks never replace these lines by those of the file.
        linecache.cache[self.path] = (len(self._text), None, lines, self.path)
        return compile(self._text, self.path, "exec", dont_inherit=True)


def _last_name(path: str) -> str:
    folder, file = os.path.split(path)
    return os.path.basename(folder) if file == "__init__.py" else os.path.splitext(file)[0]


def prepare(facts: dict[str, Any]) -> tuple[str, StoredModules]:
    """Sets ``sys.path`` and ``sys.argv`` for the function; gives its module's name and finder."""
    texts: dict[str, str] = dict(facts.get("texts", {}))
    if "module" in facts:
        sys.path.insert(0, os.getcwd())
        return facts["module"], StoredModules(texts, {})

    path = facts.get("path", facts["filename"])
    folder = os.path.dirname(path) if "path" in facts else os.getcwd()
    texts[path] = facts["text"]
    sys.argv = [path]
    stem = os.path.splitext(facts["filename"])[0].strip("<>")
    package = facts.get("package")
    if package is None or not package["isMember"]:
        # As `python file.py`. Absolute imports from the file's own package work as well.
        sys.path.insert(0, folder)
        if package is not None:
            sys.path.append(package["root"])
        name = _free_name(stem)
        return name, StoredModules(texts, {name: path})

    # As `python -m package.module`. The file's folder comes last, since its modules may have the
    # names of others.
    sys.path.insert(0, package["root"])
    sys.path.append(folder)
    name, place, paths = "", package["root"], {}
    for part in os.path.relpath(folder, place).split(os.sep):
        name = f"{name}.{part.replace('.', '_')}" if name else _free_name(part)
        place = os.path.join(place, part)
        paths[name] = os.path.join(place, "__init__.py")
    if stem != "__init__":
        name = f"{name}.{stem.replace('.', '_')}"
    return name, StoredModules(texts, {**paths, name: path})


def _free_name(wanted: str) -> str:
    """As close to the file's name as possible, because pickles of its classes contain it."""
    name = wanted.replace(".", "_")
    while name in sys.modules or name in getattr(sys, "stdlib_module_names", ()):
        name += "_"
    return name
