"""Records what code asks about files without opening them: globs, listings, sizes and ages.

The preloaded library sees the same system calls, but not what they are for. A glob depends only on
the names that match, and ``os.path.exists`` calls ``stat`` just as ``os.path.getsize`` does.

``Lookups`` has the hooks. They write these records (see ``observe.c``): "S" for a size, "Y" for an
age, "Q" for a listing, "P" for a glob pattern, and "N" for a module file that was not found.
"""

from __future__ import annotations

import contextlib
import functools
import os
import re
import stat
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from _acme.exemptions import catches
from _acme.exemptions.accesses import SEARCHING_MODULES
from _acme.importing.places import OWN_FOLDER, PATHS_MAX, Places
from _acme.observing import records
from _acme.observing.openers import Function, Opener, after_import, hide_wrappers

#: The kinds of records for the functions of ``os.path``, whatever their caller's code names.
GETTERS = {"getsize": "S", "getmtime": "Y", "getctime": "Y"}
#: The functions of pathlib that list folders for a glob, up to Python 3.12.
GLOBBING_FUNCTIONS = ("_select_from", "_iterate_directories")
#: The modules whose frames are between an import and its finders.
IMPORTING_MODULES = {"importlib", "_frozen_importlib", "_frozen_importlib_external", "_acme"}

#: The files whose frames may be between a caller and a wrapper: a spare process adds its own.
_WRAPPER_FILES = (f"{OWN_FOLDER}/observing/openers.py", f"{OWN_FOLDER}/reusing/spare.py")
_STARS = re.compile(r"\*{2,}")


class Lookups:
    def __init__(self, places: Places, note: Callable[[str, str, str], None]) -> None:
        self._places = places
        self._note = note

    def wrappers(self) -> list[Opener]:
        """Returns the replacements for functions of ``os``."""
        return [
            *(_Stat(one, self._note_stat) for one in (os.stat, os.lstat)),
            *(Opener(one, self._listing) for one in (os.listdir, os.scandir)),
        ]

    def _note_stat(self, frame: types.FrameType, given: Any, found: os.stat_result) -> None:
        kinds = None
        while not self._places.is_users_frame(frame):
            name = frame.f_code.co_name
            if name in GETTERS and _module_of(frame) == "genericpath":
                kinds = GETTERS[name]
            elif name not in ("stat", "lstat") or not _module_of(frame).startswith("pathlib"):
                if frame.f_code.co_filename not in _WRAPPER_FILES:
                    return
            if frame.f_back is None:
                return
            frame = frame.f_back
        kinds = kinds or _asked_by(frame.f_code.co_names)
        if kinds and (path := _absolute(given)):
            version = records.version(found)
            for kind in kinds:
                self._note(kind + version, path, "")

    def _listing(self, function: Function, args: Sequence[Any], keywords: Mapping[str, Any]) -> Any:
        listed = function(*args, **keywords)
        frame = sys._getframe(1)
        while frame.f_code.co_filename in _WRAPPER_FILES and frame.f_back is not None:
            frame = frame.f_back
        given = args[0] if args else keywords.get("path")
        if not self._is_searching(frame) and (path := _absolute("." if given is None else given)):
            # The entries of `scandir` tell sizes and ages, and cannot be wrapped.
            may_stat = function.__name__ == "scandir" and self._places.is_users_frame(frame)
            self._note("Q", path, "stat" if may_stat else "")
        return listed

    def _is_searching(self, frame: types.FrameType | None) -> bool:
        while frame is not None and not self._places.is_users_frame(frame):
            module = _module_of(frame)
            if module.partition(".")[0] not in ("os", "pathlib"):
                return catches(SEARCHING_MODULES, module)
            if frame.f_code.co_name in GLOBBING_FUNCTIONS:
                return True
            frame = frame.f_back
        return False

    def note_import(self, name: str, folders: Sequence[str]) -> None:
        """For an import in the user's code, records the missing files that it would load if they
        existed.
        """
        frame: types.FrameType | None = sys._getframe()
        while frame is not None and _module_of(frame).partition(".")[0] in IMPORTING_MODULES:
            frame = frame.f_back
        if frame is None or not self._places.is_users_frame(frame):
            return
        for folder in filter(None, (_absolute(one or ".") for one in folders)):
            stem = os.path.join(folder, name.rpartition(".")[2])
            for file in (f"{stem}.py", os.path.join(stem, "__init__.py")):
                if self._places.is_users_module(file) and not os.path.lexists(file):
                    self._note("N", file, "")

    def watch_globs(self) -> None:
        after_import("glob", self._wrap_glob)
        after_import("pathlib", self._wrap_pathlib)

    def _wrap_glob(self, module: types.ModuleType) -> None:
        def note(pathname: Any, root_dir: Any = None, dir_fd: Any = None, **options: Any) -> None:
            if dir_fd is None or os.path.isabs(pathname):
                self._note_glob(root_dir or "", pathname, bool(options.get("recursive")))

        self._wrap(module, "iglob", note)

    def _wrap_pathlib(self, module: types.ModuleType) -> None:
        def note_glob(folder: Any, pattern: Any, **_: Any) -> None:
            self._note_glob(folder, pattern, True)

        def note_rglob(folder: Any, pattern: Any, **_: Any) -> None:
            self._note_glob(folder, os.path.join("**", pattern), True)

        self._wrap(getattr(module, "Path", None), "glob", note_glob)
        self._wrap(getattr(module, "Path", None), "rglob", note_rglob)

    def _wrap(self, owner: object, name: str, note: Callable[..., None]) -> None:
        original = getattr(owner, name, None)
        # A module of the user's may have the name of a standard one.
        if not isinstance(original, types.FunctionType):
            return

        @functools.wraps(original)
        def expand(*args: Any, **keywords: Any) -> Any:
            try:
                paths = original(*args, **keywords)
            except BaseException as error:
                hide_wrappers(error)
                raise
            # The generator reports a bad pattern itself, once it is started.
            with contextlib.suppress(TypeError, ValueError):
                note(*args, **keywords)
            return paths

        setattr(owner, name, expand)

    def _note_glob(self, folder: Any, given: Any, is_recursive: bool) -> None:
        parts = os.fsdecode(given).split("/")
        kept = (one if one == "**" and is_recursive else _STARS.sub("*", one) for one in parts)
        pattern = "/".join(kept)
        if not pattern or "\0" in pattern:
            return
        if pattern.startswith("/"):
            self._note("P", pattern, "")
        elif start := _absolute(folder or "."):
            self._note("P", os.path.join(start, pattern), start)


class _Stat(Opener):
    """Wraps ``os.stat`` and ``os.lstat``. It overrides ``__call__`` to save a stack frame, which
    every test of a path would pay for.
    """

    def __call__(self, /, *args: Any, **keywords: Any) -> Any:
        try:
            found = self.__wrapped__(*args, **keywords)
        except BaseException as error:
            hide_wrappers(error)
            raise
        if stat.S_ISREG(found.st_mode) and keywords.get("dir_fd") is None:
            # A thread that compiled code has started may have no frame above this one.
            if caller := sys._getframe().f_back:
                self._opening(caller, args[0] if args else keywords["path"], found)
        return found


@functools.lru_cache(PATHS_MAX)
def _asked_by(names: tuple[str, ...]) -> str:
    """Returns the kinds of records for a ``stat`` by code with these names.

    Code that names no field may pass the result on, so it gets both.
    """
    fields = [one.lower() for one in names if one.startswith(("st_", "ST_"))]
    asks_age = any(one.startswith(("st_mtime", "st_ctime")) for one in fields)
    return "S" * ("st_size" in fields) + "Y" * asks_age if fields else "SY"


def _module_of(frame: types.FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _absolute(given: Any) -> str:
    """Prefixes the working directory, as the preloaded library does. "" for a descriptor."""
    try:
        path = given if type(given) is str else os.fsdecode(given)
        if not path.startswith("/"):
            path = os.getcwd() if path == "." else f"{os.getcwd().rstrip('/')}/{path}"
    except (TypeError, OSError):
        return ""
    return "" if "\0" in path else path
