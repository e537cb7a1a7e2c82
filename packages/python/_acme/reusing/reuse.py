"""Prepares a process that has served one map for the next, if that is safe.

The next map keeps the installed packages, and gets everything else anew: ``__main__``, the user's
modules, the seeds of the global generators, the working directory, ``sys.path``, and what
``user_changes.py`` undoes. Whatever cannot be reset is a reason to replace the process. The worker
checks the data files, the memory and the GPUs; see ``kept-process.ts``.

Unless the user has asked for reuse, it is strict: nothing may outlive its map (``leftovers.py``),
and the set-up must have the same effect as in a new process (``repeats.py``).
"""

from __future__ import annotations

import _io
import atexit
import contextlib
import dis
import gc
import hashlib
import importlib
import multiprocessing
import os
import random
import sys
import types
import typing
import weakref
from collections.abc import Iterator
from typing import Any

from _acme.importing import modules, versions
from _acme.kernel import set_up
from _acme.observing import pools
from _acme.reusing.leftovers import Leftovers
from _acme.reusing.repeats import Repeats
from _acme.reusing.spare import stamp
from _acme.reusing.user_changes import (
    SettingsWatch,
    UserChanges,
    is_called_by_package,
    is_in_package,
)

#: The size of the state of Numba's Mersenne Twister.
NUMBA_SEED_BYTES = 624 * 4


class _Marker:
    """Stands for the variables of a module, since a dict can have no weak reference."""


class Reuse:
    """Lives as long as its process. Create it before the first map changes ``sys.path``.

    Call ``note_load`` once a function is loaded, ``note_imports`` after each request, ``unload``
    after a map, and ``reset`` before the next one.
    """

    def __init__(self, spec: dict[str, Any], finder: modules.StoredModules, observer: Any) -> None:
        self._finder, self._places = finder, observer.places
        #: Whether the current map has reuse by default, and not by the user's choice.
        self.is_strict = False
        self.repeats = Repeats()
        self._leftovers = Leftovers(self._places)
        self._setup = _setup_of(spec)
        self._folder = os.getcwd()
        self._folder_inode = os.stat(".").st_ino
        self._path = list(sys.path)
        self._main = sys.modules["__main__"]
        self._changes = UserChanges()
        #: The modules that stay, and the versions of their files and of the folders of packages.
        self._installed: set[str] = set()
        folders = [*sys.path, *(one for one, _ in modules.folders_of(spec)[1])]
        packages = [one for one in folders if one.endswith("-packages")]
        self._stamps = {one: stamp(one) for one in [sys.executable, *packages]}
        self._module_count = 0
        #: The top-level names of the user's modules, and one that a library may have kept.
        self._users_names: set[str] = set()
        self._held: str | None = None
        #: The files of the user's modules that earlier maps have imported.
        self._imported_before: set[str] = set()
        self.has_served = False
        #: How many installed modules there were when their objects were frozen.
        self._frozen_count = 0
        # Modules that were loaded without the import hooks, such as `sitecustomize`, stay too.
        self._add_installed(dict(sys.modules))
        finder.listeners.append(self._note_code)
        observer.on_library_read = self._add_stamp
        # Frozen objects would not be collected at the exit, and their files not be closed.
        atexit.register(gc.unfreeze)

    def note_load(self) -> None:
        self.repeats.confirm()
        self._settings = SettingsWatch()

    @contextlib.contextmanager
    def setting_up(self) -> Iterator[None]:
        """Surrounds the set-up of libraries and the initializer."""
        is_checked = self.is_strict and self.has_served
        end = self.repeats.begin(set_up.FILENAME, self._installed) if is_checked else None
        yield
        if end is not None:
            end()

    def note_imports(self) -> None:
        """Records the versions of the packages that the last request has imported."""
        if len(sys.modules) != self._module_count:
            self._module_count = len(sys.modules)
            new = self._new_modules()
            self._add_installed({k: one for k, one in new.items() if not self._is_users(one)})

    def may_be_due_to_reuse(self, error: BaseException) -> bool:
        """Whether an error comes from importing a module again. Some can be imported only once."""
        entry = error.__traceback__
        while entry is not None:
            code = entry.tb_frame.f_code
            if code.co_name == "<module>" and code.co_filename in self._imported_before:
                return True
            entry = entry.tb_next
        # A library may refuse to register a name twice.
        is_refused = self.has_served and isinstance(error, set_up.SetUpError)
        return is_refused or self.repeats.has_failed

    def unload(self, imported: dict[str, str | None]) -> str | None:
        """Unloads the last map. Returns why the process can serve no other, if it cannot.

        ``imported`` has the hash of each module of the user's by path, or None if it was stored.
        """
        self._module_count = 0
        self.note_imports()
        self.repeats.end_map()
        if reason := self._persistent_change(imported):
            return reason
        self._imported_before.update(imported)
        self.has_served = True
        markers = self._mark_modules() if self.is_strict else {}
        with self._collecting_garbage():
            self._unload()
        if held := [name for name, marker in markers.items() if marker() is not None]:
            return f"a library holds on to code of your module {min(held)}"
        return self._leftovers.held_lock() if self.is_strict else None

    def reset(self, spec: dict[str, Any], imported: dict[str, str | None]) -> str | None:
        """Follows ``unload``. Returns why the process cannot serve this map, if it cannot."""
        if _inode_of(self._folder) != self._folder_inode:
            return "the working directory has changed"
        os.chdir(self._folder)
        if reason := self._changed_setup(spec) or self._changed_module(spec, imported):
            return reason
        if self._has_outdated_pool(spec, imported):
            return "it has a process pool, which holds the last map's code"
        importlib.invalidate_caches()
        _seed_generators()
        return None

    def _persistent_change(self, imported: dict[str, str | None]) -> str | None:
        """Describes a change by the last map that cannot be undone, if there is one."""
        # The next function may be an edit of the last one, which no longer makes this setting.
        if library := self._settings.close():
            return f"a call has changed a setting of {library}"
        if self._held is not None:
            return f"an installed package has imported your module {self._held}"
        compiled = [name for name, one in self._new_modules().items() if _is_compiled(one)]
        if compiled and imported:
            return f"your compiled module {compiled[0]} may refer to your other modules"
        return self._leftovers.unfinished_work() if self.is_strict else None

    def _mark_modules(self) -> dict[str, weakref.ref[_Marker]]:
        """Puts a marker in each of the user's modules, and returns weak references to them.

        A marker that survives the unloading shows that a function of its module is still held, for
        example as a patch of a library.
        """
        markers = {}
        for name, module in self._new_modules().items():
            if isinstance(module, types.ModuleType) and not _is_compiled(module):
                markers[name] = weakref.ref(vars(module).setdefault("__acme__", _Marker()))
        # `typing` caches hints such as `Optional[Model]`.
        for clear in getattr(typing, "_cleanups", ()) if markers else ():
            clear()
        return markers

    def _new_modules(self) -> dict[str, Any]:
        loaded = sys.modules.copy()
        return {name: loaded[name] for name in loaded.keys() - self._installed}

    def _add_installed(self, installed: dict[str, Any]) -> None:
        self._installed.update(installed)
        for path in filter(None, map(_file_of, installed.values())):
            self._add_stamp(path)

    def _add_stamp(self, path: str) -> None:
        # Cached bytecode follows from its source.
        if path not in self._stamps and "/__pycache__/" not in path:
            self._stamps[path] = stamp(path)

    def _is_users(self, module: Any) -> bool:
        if path := _file_of(module):
            return self._finder.has(path) or self._places.is_users_module(os.path.abspath(path))
        # A namespace package has only folders.
        folders = getattr(versions.members_of(module).get("__path__"), "_path", ())
        return any(self._places.is_users_module(os.path.abspath(one) + "/") for one in folders)

    def _changed_setup(self, spec: dict[str, Any]) -> str | None:
        setup = _setup_of(spec)
        for name in setup.keys() | self._setup.keys():
            if setup.get(name) != self._setup.get(name):
                return f"{name} has changed"
        is_same = all(stamp(path) == before for path, before in self._stamps.items())
        return None if is_same else "an installed package has changed"

    def _changed_module(self, spec: dict[str, Any], imported: dict[str, str | None]) -> str | None:
        texts = {**spec.get("texts", {})}
        if "path" in spec:
            texts[spec["path"]] = spec["text"]
        # Importing an edited module would not replace what its old version has registered.
        for path, sha256 in imported.items():
            before = sha256 or _hash(self._finder.texts[path].encode())
            if before != (_hash(texts[path].encode()) if path in texts else _hash_of_file(path)):
                return f"{path} has changed"
        if modules.parsed_files(texts) != modules.parsed_files(self._finder.texts):
            return "a config file has changed"
        for name in _top_names(texts, modules.project_of(spec)):
            if name in self._installed:
                return f"your module {name} has the name of an installed one"
        return None

    def _unload(self) -> None:
        # A compiled module cannot be initialized twice. The worker watches its file.
        for name, module in self._new_modules().items():
            if not _is_compiled(module):
                del sys.modules[name]
        self._users_names.clear()
        sys.modules["__main__"] = self._main
        pools.current_call = None
        # Some packages add a folder of their own, from which they import later.
        added = [one for one in sys.path if one not in self._path and is_in_package(str(one))]
        sys.path[:] = self._path + added
        self._changes.undo()

    def _has_outdated_pool(self, spec: dict[str, Any], imported: dict[str, str | None]) -> bool:
        """joblib's processes get functions by value, so only modules can be outdated in them."""
        stored = {path: one for path, one in self._finder.texts.items() if os.path.isabs(path)}
        has_modules = bool(imported) or not stored.items() <= spec.get("texts", {}).items()
        children = multiprocessing.active_children()
        return any(has_modules or "loky" not in type(one).__module__ for one in children)

    @contextlib.contextmanager
    def _collecting_garbage(self) -> Iterator[None]:
        """Frees the variables that are dropped meanwhile, and thereby closes their files.

        Searching the objects of large packages takes longer than a small map, so they are frozen.
        That is done only after new imports, since whatever is frozen is never collected.
        """
        has_imported = self._frozen_count != len(self._installed)
        self._frozen_count = len(self._installed)
        if has_imported:
            gc.unfreeze()
        # The collector would close a raw file before the buffers on top of it, and lose their data.
        # Files that are held until it has finished are closed from the top.
        files = [one for one in gc.get_objects() if issubclass(type(one), _io._IOBase)]
        for file in files:
            with contextlib.suppress(Exception):
                if file.writable():
                    file.flush()
        yield
        gc.collect()
        if has_imported:
            gc.freeze()

    def _note_code(self, name: str, code: types.CodeType, is_users: bool) -> None:
        """Notices a library that imports a module of the user's, and may keep the old one."""
        if is_users:
            self._users_names.add(name.partition(".")[0])
            if is_called_by_package():
                self._held = name
            if self.is_strict and code.co_filename in self._imported_before:
                modules.around_import(name, lambda: self.repeats.begin(name, self._installed))
        elif any(one.partition(".")[0] in self._users_names for one in code.co_names):
            names = self._users_names.intersection(_absolute_imports(code))
            self._held = min(names, default=self._held)


def _setup_of(spec: dict[str, Any]) -> dict[str, Any]:
    """Returns what must be equal for two maps of one process, by its name in a message."""
    setup: dict[str, Any] = {"the module search path": modules.folders_of(spec)}
    if "pickled" in spec:
        from _acme.kernel.archive import Entries

        entries = Entries(spec["pickled"])
        for name in entries.names:
            if name.startswith("settings of "):
                setup[name.replace("settings", "a setting", 1)] = entries.read(name)
            # Without an initializer, that entry only fills the user's modules, which are unloaded.
            elif name == "process" and "the initializer" in spec["pickled"]["parts"]:
                setup["the initializer"] = _hash(entries.read(name))
    return setup


def _absolute_imports(code: types.CodeType) -> Iterator[str]:
    """Yields the top-level names that a module's body imports."""
    steps = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    for level, step in zip(steps, steps[2:]):
        if step.opname == "IMPORT_NAME" and level.argval == 0:
            yield step.argval.partition(".")[0]


def _top_names(paths: dict[str, str], folders: list[str]) -> Iterator[str]:
    """Yields the names under which an import would find these files in these folders."""
    for path in paths:
        place = path.removesuffix("/__init__.py").removesuffix(".py")
        if os.path.dirname(place) in folders:
            yield os.path.basename(place)


def _seed_generators() -> None:
    """Otherwise processes that the last map has seeded alike would draw the same numbers."""
    random.seed()
    if "numpy.random" in sys.modules:
        sys.modules["numpy.random"].seed()
    if "torch" in sys.modules:
        sys.modules["torch"].seed()
    if numba := sys.modules.get("numba._helperlib"):
        for state in (numba.rnd_get_py_state_ptr(), numba.rnd_get_np_state_ptr()):
            numba.rnd_seed(state, os.urandom(NUMBA_SEED_BYTES))


def _file_of(module: Any) -> str | None:
    path = versions.members_of(module).get("__file__")
    return path if isinstance(path, str) else None


def _is_compiled(module: Any) -> bool:
    return (_file_of(module) or "").endswith((".so", ".pyc"))


def _inode_of(path: str) -> int | None:
    return (stamp(path) or (None, None))[1]


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def _hash_of_file(path: str) -> str | None:
    try:
        with open(path, "rb") as file:
            return _hash(file.read())
    except OSError:
        return None
