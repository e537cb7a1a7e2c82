"""Lists the modules that this process has loaded from the user's folders, not from packages.

Workers must import the same files, and an edit to one may outdate results. ``UsersModules`` records
where they are and how an import finds them.
"""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import types
from importlib.machinery import ModuleSpec
from typing import Any, NamedTuple

from _acme.importing import search_path
from _acme.importing.imports import Search
from _acme.importing.modules import StoredModules
from _acme.importing.places import Places
from acme_js._user_code._module_files import ModuleFile

_OWN_PACKAGES = ("acme_js", "acme_dask", "acme_abcpy", "__main__", "__mp_main__")


class UsersModules:
    """The user's modules. Paths in the working directory are relative, so projects can move."""

    def __init__(self) -> None:
        #: The folders on ``sys.path`` that hold the user's modules, and not installed packages.
        self.folders = _users_folders()
        #: All of ``sys.path``, as ``search_path.py`` describes it for workers.
        self.search_path = [
            (portable_path(folder), kind) for folder, kind in search_path.describe()
        ]
        self._loaded_count = len(sys.modules)
        self._places, files = _users_files((os.getcwd(), *map(os.path.abspath, self.folders)))
        #: The source files, by module name.
        self.files = dict(files)
        #: The modules that an import would not find now, because they were loaded by path, or
        #: because the working directory or ``sys.path`` has changed.
        self.pinned = {k: path for k, path in self.files.items() if not _is_found(k, path)}

    def are_outdated(self) -> bool:
        """Whether more of the user's modules are loaded now, as after a ``lazy import`` is used."""
        return len(sys.modules) != self._loaded_count and UsersModules().files != self.files

    def find_unloaded(self, name: str) -> ModuleSpec | None:
        """Finds a source file of the user's by its module's name, without importing its package."""
        search = self._search
        with contextlib.suppress(Exception):
            *_, spec = search.specs(name)
            return spec if search.file_of(spec) and spec.name == name else None
        return None

    @functools.cached_property
    def _search(self) -> Any:
        stored = StoredModules({}, {})
        return Search(stored, self._places, sys.path)

    def search_imports(self, names: list[str]) -> dict[str, Any] | None:
        """Runs the import search of ``check.py`` in this process, starting from these modules.

        Returns None if a finder fails, in which case ``check.py`` does the search in a new process.
        """
        name, file = "pickled function", "<pickled function>"
        text = "".join(f"import {one}\n" for one in names)
        pinned = {module: os.path.abspath(path) for module, path in self.pinned.items()}
        stored = StoredModules({file: text}, {**pinned, name: file})
        # Workers also inherit folders that were added to PYTHONPATH after this process started.
        variable = os.environ.get("PYTHONPATH")
        inherited = list(map(os.path.abspath, variable.split(os.pathsep))) if variable else []
        entries = [(os.path.abspath(folder), kind) for folder, kind in self.search_path]
        own = [folder for folder, kind in entries if kind in ("standard", "installed")]
        path = search_path.merged(inherited + own, entries, lambda _: None)
        # The entries that are no files belong to the import hooks of editable installations.
        path += [one for one in sys.path if isinstance(one, str) and one.endswith("__path_hook__")]
        search = Search(stored, self._places, path)
        try:
            search.follow(name)
        except Exception:
            return None
        found = {"modules": search.modules(), "parsed": search.parsed()}
        return {"python": sys.executable, "cwd": os.getcwd(), **found}

    def home_of(self, value: Any) -> tuple[Any, str] | None:
        """Returns the module and name of a sentinel or settings object created by a user module.

        On a worker, that module and the notebook's code must see the same object.
        """
        kind = type(value)
        if kind is not object and kind.__module__ not in self.files:
            return None
        has_own_pickle = any(
            getattr(kind, name, None) is not getattr(object, name, None)
            for name in ("__new__", "__reduce__", "__reduce_ex__", "__getstate__", "__setstate__")
        )
        for name, variable in () if has_own_pickle else self._variables.get(id(value), ()):
            if ModuleFile.read(self.files[name]).makes(variable, kind.__name__):
                return sys.modules[name], variable
        return None

    @functools.cached_property
    def _variables(self) -> dict[int, list[tuple[str, str]]]:
        found: dict[int, list[tuple[str, str]]] = {}
        for name in sorted(self.files):
            for variable, value in vars(sys.modules[name]).copy().items():
                found.setdefault(id(value), []).append((name, variable))
        return found


class _Search(NamedTuple):
    project: tuple[str, ...]
    loaded: dict[str, Any]
    places: Any
    files: dict[str, str]


_last_search: _Search | None = None


def _users_files(project: tuple[str, ...]) -> tuple[Any, dict[str, str]]:
    """Searches again only after an import, since an ``Executor`` asks for each submitted call."""
    global _last_search
    modules, last = sys.modules.copy(), _last_search
    if last is not None and last.project == project and last.loaded == modules:
        return last.places, last.files
    places, files = Places(list(project)), {}
    for name, module in modules.items():
        # Read __dict__ directly, since normal attribute access would load a lazy module.
        is_module = issubclass(type(module), types.ModuleType)
        scope = object.__getattribute__(module, "__dict__") if is_module else {}
        path = scope.get("__file__")
        if isinstance(path, str) and path.endswith(".py") and scope.get("__spec__"):
            is_ours = name.partition(".")[0] in _OWN_PACKAGES
            if not is_ours and places.is_users_module(os.path.abspath(path)):
                files[name] = portable_path(path)
    _last_search = _Search(project, modules, places, files)
    return places, files


def portable_path(path: str) -> str:
    """Returns a relative path inside the working directory, and an absolute one elsewhere."""
    whole = os.path.abspath(path)
    return os.path.relpath(whole) if f"{whole}/".startswith(f"{os.getcwd()}/") else whole


def _users_folders() -> list[str]:
    own = tuple(os.path.join(prefix, "lib") for prefix in (sys.prefix, sys.base_prefix))
    folders = [os.path.abspath(one) for one in sys.path if isinstance(one, str)]
    users = [one for one in folders if os.path.isdir(one) and not one.startswith(own)]
    return [portable_path(one) for one in dict.fromkeys(users) if "-packages/" not in f"{one}/"]


def _is_found(name: str, path: str) -> bool:
    package = name.rpartition(".")[0]
    folders = getattr(sys.modules.get(package), "__path__", []) if package else None
    for finder in sys.meta_path:
        spec = finder.find_spec(name, folders) if hasattr(finder, "find_spec") else None
        if spec is not None:
            return spec.origin is not None and portable_path(spec.origin) == path
    return False
