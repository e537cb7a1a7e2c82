"""Imports the user's modules from the source that a map has stored, even if the files changed.

``prepare`` sets up ``sys.path`` and returns the import hook, ``StoredModules``. The modules keep
their ``__file__``. User modules that were not stored are compiled from their files, never taken
from cached bytecode. ``pools.py`` installs the same source in child processes.
"""

from __future__ import annotations

import hashlib
import importlib.machinery
import linecache
import os
import sys
import types
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec
from typing import Any

from _acme.importing import search_path, versions
from _acme.migrations import fields

#: Among the texts, a config file that modules parse is in base64, under its path with this ending.
PARSED = "/(parsed)"


class StoredModules:
    """A finder for ``sys.meta_path``.

    ``texts`` maps the path of a file to its text, and applies under whichever name the file is
    imported. ``paths`` maps module names to files, for names that an import would not find.
    """

    def __init__(self, texts: dict[str, str], paths: dict[str, str]) -> None:
        self.replace(texts, paths)
        #: Called with the name and code of each loaded module, and whether it is the user's.
        self.listeners: list[Callable[[str, types.CodeType, bool], None]] = []
        #: Called with each name that an import looks for, and the folders in which it does.
        self.on_search: Callable[[str, Sequence[str]], None] = lambda _name, _folders: None

    def replace(self, texts: dict[str, str], paths: dict[str, str]) -> None:
        self.texts = texts
        self.paths = paths
        self._by_real_path = {os.path.realpath(path): path for path in texts}
        self._last_names = {_last_name(path) for path in texts}

    def has(self, path: str) -> bool:
        return path in self.texts

    def install(self, places: Any, note: Callable[[str, str, str], None]) -> None:
        """Installs the import hooks.

        ``note`` is called for each user module that is loaded, with its hash if it was not stored.
        """
        kind: Any = importlib.machinery.SourceFileLoader
        cached_code, source_of_file = kind.get_code, kind.get_source

        # Patch the loader class, because `spec_from_file_location` bypasses finders.
        def get_code(loading: Any, name: str) -> Any:
            code, is_users = find_code(loading, name)
            for listener in self.listeners:
                listener(name or loading.name, code, is_users)
            return code

        def find_code(loading: Any, name: str) -> tuple[Any, bool]:
            path = os.fspath(loading.path)
            stored = self.stored_path(path)
            if stored is not None:
                note("module", stored, "")
                return _compiled(stored, path, self.texts), True
            path = places.absolute(path)
            if not places.is_users_module(path):
                return cached_code(loading, name), False
            # Skip cached bytecode, which misses a same-size edit within the same second.
            data = loading.get_data(loading.path)
            note("module", path, hashlib.sha256(data).hexdigest())
            return loading.source_to_code(data, loading.path), True

        def get_source(loading: Any, name: str) -> Any:
            stored = self.stored_path(os.fspath(loading.path))
            return source_of_file(loading, name) if stored is None else self.texts[stored]

        kind.get_code, kind.get_source = get_code, get_source
        sys.meta_path.insert(0, self)

    def stored_path(self, path: str) -> str | None:
        if path in self.texts:
            return path
        is_candidate = _last_name(path) in self._last_names
        return self._by_real_path.get(os.path.realpath(path)) if is_candidate else None

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: types.ModuleType | None = None
    ) -> ModuleSpec | None:
        if name in self.paths:
            return self._spec(name, self.paths[name])
        self.on_search(name, sys.path if path is None else list(path))
        last = name.rpartition(".")[2]
        # Avoid searching twice for modules that cannot be among the stored ones.
        if last not in self._last_names:
            return None
        others = (one for one in sys.meta_path if one is not self and hasattr(one, "find_spec"))
        spec = next(filter(None, (one.find_spec(name, path, target) for one in others)), None)
        if spec is not None and spec.origin is not None:
            return spec
        # The file may have been deleted or renamed since it was stored.
        for folder in sys.path if path is None else path:
            for file in (os.path.join(last, "__init__.py"), f"{last}.py"):
                place = os.path.abspath(os.path.join(folder, file))
                if self.stored_path(place) is not None:
                    return self._spec(name, place)
        return spec

    def _spec(self, name: str, path: str) -> ModuleSpec:
        spec = ModuleSpec(name, None)
        if os.path.basename(path) == "__init__.py":
            spec.submodule_search_locations = [os.path.dirname(path)]
        # A folder without __init__.py is a namespace package.
        if self.stored_path(path) is not None or os.path.exists(path):
            spec.loader = importlib.machinery.SourceFileLoader(name, path)
            spec.origin = path
            spec.has_location = True
        return spec


def around_import(name: str, begin: Callable[[], Callable[[], None]]) -> None:
    """Calls ``begin`` now, and the function that it returns once the module has been executed.

    For use in ``StoredModules.listeners``. Does nothing for a module that is executed without an
    import.
    """
    spec: Any = versions.members_of(sys.modules.get(name)).get("__spec__")
    if type(spec) in (ModuleSpec, _NotifyingSpec) and getattr(spec, "_initializing", False):
        vars(spec).setdefault("on_end", []).append(begin())
        spec.__class__ = _NotifyingSpec


class _NotifyingSpec(ModuleSpec):
    """Tells when its module has been executed. Wrapping the loader would put a frame between the
    module and its importer, and warnings would then name the wrong line.
    """

    def __setattr__(self, name: str, value: Any) -> None:
        super().__setattr__(name, value)
        if name == "_initializing":
            super().__setattr__("__class__", ModuleSpec)
            for end in vars(self).pop("on_end"):
                end()


def _compiled(stored: str, path: str, texts: dict[str, str]) -> types.CodeType:
    text: Any = texts[stored]
    # An mtime of None keeps linecache from reloading these lines from the file.
    linecache.cache[path] = (len(text), None, text.splitlines(True), path)
    if parsed_files(texts):
        from _acme.indexing.parsed_files import with_stored_files

        text = with_stored_files(text, stored, texts)
    code: types.CodeType = compile(text, path, "exec", dont_inherit=True)
    return code


def parsed_files(texts: dict[str, str]) -> dict[str, str]:
    return {path: one for path, one in texts.items() if path.endswith(PARSED)}


def _last_name(path: str) -> str:
    """Returns the last part of a file's module name: ``b`` for ``a/b.py`` or ``a/b/__init__.py``.
    """
    folder, file = os.path.split(path)
    return os.path.basename(folder) if file == "__init__.py" else os.path.splitext(file)[0]


def prepare(info: dict[str, Any]) -> tuple[str, StoredModules]:
    """Sets ``sys.path`` and ``sys.argv``. Returns the function's module name and its finder."""
    texts: dict[str, str] = dict(info.get("texts", {}))
    if "module" in info:
        sys.path.insert(0, os.getcwd())
        return info["module"], StoredModules(texts, {})

    search_path.apply(_search_path(info))
    path = info.get("path", info["filename"])
    folder = os.path.dirname(path) if "path" in info else os.getcwd()
    texts[path] = info["text"]
    sys.argv = [path]
    stem = os.path.splitext(info["filename"])[0].strip("<>")
    package = info.get("package")
    if package is None or not package["isMember"]:
        # Behave like `python file.py`, but also allow absolute imports from the file's package.
        if "pickled" not in info:
            sys.path.insert(0, folder)
        if package is not None:
            sys.path.append(package["root"])
        name = _free_name(stem)
        return name, StoredModules(texts, {**_loaded_by_path(info), name: path})

    # Behave like `python -m package.module`. The file's folder goes last, so that its modules do
    # not shadow others.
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


def project_of(info: dict[str, Any]) -> list[str]:
    """The folders that certainly hold the user's files."""
    own = [os.path.dirname(info["path"])] if "path" in info else []
    return [os.getcwd(), *own, *_users_folders(info)]


def folders_of(info: dict[str, Any]) -> tuple[list[str], list[search_path.Entry]]:
    """The project's folders and the kernel's ``sys.path``, which are set once for a process."""
    return project_of(info), _search_path(info)


def installed_path(info: dict[str, Any]) -> list[search_path.Entry]:
    """The kernel's ``sys.path`` without the user's folders, which a spare process must not see."""
    return [one for one in _search_path(info) if one[0] not in info["pickled"]["path"]]


def _search_path(info: dict[str, Any]) -> list[search_path.Entry]:
    return fields.search_path(info.get("pickled", {}))


def _users_folders(info: dict[str, Any]) -> list[str]:
    """Returns the user's folders on ``sys.path`` of the process that pickled the function."""
    return [os.path.abspath(one) for one in info.get("pickled", {}).get("path", ())]


def _loaded_by_path(info: dict[str, Any]) -> dict[str, str]:
    """The files of the kernel's modules that an import would not find, by module name."""
    pickled = info.get("pickled", {})
    return {name: os.path.abspath(pickled["modules"][name]) for name in pickled.get("pinned", ())}


def _free_name(wanted: str) -> str:
    """Returns an unused module name close to the file's, since pickled classes record it."""
    name = wanted.replace(".", "_")
    while name in sys.modules or name in getattr(sys, "stdlib_module_names", ()):
        name += "_"
    return name
