"""Wraps the functions through which Python and common libraries open, rename and delete files.

An audit hook would need no list, but Python also calls it for every ``id()``, which doubles the
time of ``copy.deepcopy``. Compiled libraries have to be wrapped either way. ``observe.py`` makes
the records.

Start at ``install``, which wraps the functions in the table ``RULES``. The helpers above that table
find the path and the kind of access in a call's arguments. Other modules also use ``after_import``,
``Opener`` and ``hide_wrappers`` for hooks of their own.
"""

from __future__ import annotations

import abc
import contextlib
import functools
import importlib
import io
import os
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from importlib.machinery import ModuleSpec, SourceFileLoader
from typing import Any

from _acme.importing.places import OWN_FOLDER

Function = Callable[..., Any]
#: Maps arguments to a path and an access: read, write, append, update (possibly both read and
#: write), rename or remove.
Rule = Callable[[Sequence[Any], Mapping[str, Any]], "tuple[Any, str]"]


def _argument(args: Sequence[Any], keywords: Mapping[str, Any], at: int, name: str) -> Any:
    return args[at] if len(args) > at else keywords.get(name)


def _always(access: str, name: str, at: int = 0) -> Rule:
    return lambda args, keywords: (_argument(args, keywords, at, name), access)


def _by_mode(name: str, append: str = "append") -> Rule:
    """Returns a rule based on ``mode``. With HDF5 and netCDF, mode ``a`` may also read."""

    def rule(args: Sequence[Any], keywords: Mapping[str, Any]) -> tuple[Any, str]:
        mode = str(_argument(args, keywords, 1, "mode") or "r")
        if "w" in mode or "x" in mode:
            access = "write"
        else:
            access = append if "a" in mode else "update" if "+" in mode else "read"
        return _argument(args, keywords, 0, name), access

    return rule


def _by_flags(args: Sequence[Any], keywords: Mapping[str, Any]) -> tuple[Any, str]:
    path, flags = _argument(args, keywords, 0, "path"), _argument(args, keywords, 1, "flags")
    if not isinstance(flags, int):
        return None, "read"
    writes = flags & (os.O_WRONLY | os.O_TRUNC | os.O_APPEND | os.O_EXCL)
    access = "write" if writes else "update" if flags & os.O_RDWR else "read"
    if flags & os.O_APPEND and not flags & (os.O_TRUNC | os.O_EXCL):
        access = "append"
    return (path if keywords.get("dir_fd") is None else None), access


def _target(access: str, name: str, at: int = 0) -> Rule:
    """Like ``_always``, but has no path if that is relative to a descriptor."""

    def rule(args: Sequence[Any], keywords: Mapping[str, Any]) -> tuple[Any, str]:
        is_plain = keywords.get("dir_fd") is None and keywords.get("dst_dir_fd") is None
        return (_argument(args, keywords, at, name) if is_plain else None), access

    return rule


def _database(args: Sequence[Any], keywords: Mapping[str, Any]) -> tuple[Any, str]:
    path = _argument(args, keywords, 0, "database")
    if isinstance(path, str) and path.startswith("file:"):
        from urllib.parse import unquote, urlsplit

        return unquote(urlsplit(path).path), "read" if "mode=ro" in path else "update"
    return (None if path == ":memory:" else path), "update"


#: The rules for the functions and classes of each module.
RULES: dict[str, dict[str, Rule]] = {
    "io": {"open": _by_mode("file"), "FileIO": _by_mode("file")},
    "os": {
        "open": _by_flags,
        "truncate": _target("write", "path"),
        **dict.fromkeys(("rename", "replace"), _target("rename", "dst", at=1)),
        **dict.fromkeys(("link", "symlink"), _target("write", "dst", at=1)),
        **dict.fromkeys(("remove", "unlink", "rmdir"), _target("remove", "path")),
    },
    # This module caches `open` in a dict, and joblib's processes import it before this file.
    "numpy.lib._datasource": {"open": _by_mode("path")},
    "h5py": {"File": _by_mode("name", append="update")},
    "tables": {"File": _by_mode("filename", append="update")},
    "netCDF4": {"Dataset": _by_mode("filename", append="update")},
    "sqlite3.dbapi2": {"connect": _database},
    "pyarrow": {"memory_map": _by_mode("path")},
    "pyarrow.csv": {"read_csv": _always("read", "input_file")},
    "pyarrow.feather": {
        "read_table": _always("read", "source"),
        "read_feather": _always("read", "source"),
        "write_feather": _always("write", "dest", at=1),
    },
    "pyarrow.parquet": {
        "ParquetFile": _always("read", "source"),
        "ParquetDataset": _always("read", "path_or_paths"),
        "ParquetWriter": _always("write", "where"),
    },
}


def install(observer: Any, of_os: Sequence[Opener]) -> None:
    """Wraps the functions in ``RULES``, so that their calls go through ``observer.opening``.

    ``of_os`` has wrappers for further functions of ``os``.
    """
    # Imports keep the originals, since they test thousands of paths. Leaving `posix` itself alone
    # would miss a notebook's `from os import stat`, which is pickled as `posix.stat`.
    importer = vars(importlib.import_module("importlib._bootstrap_external"))
    importer["_os"] = types.SimpleNamespace(**vars(importer["_os"]))
    replaced = {**_wrap(io, observer), **_wrap(os, observer)}
    replaced.update({id(one.__wrapped__): one for one in of_os})
    # Replace aliases too, such as `builtins.open` and the reference that bz2 keeps.
    accessor = getattr(sys.modules.get("pathlib"), "_NormalAccessor", None)
    for holder in filter(None, [*sys.modules.values(), accessor]):
        for name, value in list(getattr(holder, "__dict__", {}).items()):
            if type(value) is types.BuiltinFunctionType and id(value) in replaced:
                setattr(holder, name, replaced[id(value)])
    sys.meta_path.insert(0, _LibraryFinder())

    def wrap_library(module: types.ModuleType) -> None:
        # A module of the user's may have the name of a library.
        with contextlib.suppress(AttributeError):
            _wrap(module, observer)

    for name in RULES.keys() - {"io", "os"}:
        after_import(name, wrap_library)


_callbacks: dict[str, list[Callable[[types.ModuleType], None]]] = {}


def after_import(name: str, callback: Callable[[types.ModuleType], None]) -> None:
    """Calls the callback with a module as soon as that is imported, before the importing code can
    use it. If the module is already loaded, calls it at once.
    """
    _callbacks.setdefault(name, []).append(callback)
    if name in sys.modules:
        callback(sys.modules[name])


def remove_callbacks(owner: object) -> None:
    """Removes the callbacks of ``after_import`` that are methods of this object."""
    for callbacks in _callbacks.values():
        callbacks[:] = [one for one in callbacks if getattr(one, "__self__", None) is not owner]


class _LibraryFinder:
    """The import hook that runs the callbacks of ``after_import``."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name not in _callbacks:
            return None
        later = [one for one in sys.meta_path if hasattr(one, "find_spec")]
        later = later[later.index(self) + 1 :]
        spec = next(filter(None, (one.find_spec(name, path, target) for one in later)), None)
        if spec is not None and spec.origin and type(spec.loader) is SourceFileLoader:
            spec.loader = _NotifyingLoader(name, spec.origin)
        return spec


class _NotifyingLoader(SourceFileLoader):
    def exec_module(self, module: types.ModuleType) -> None:
        super().exec_module(module)
        for callback in _callbacks[self.name]:
            callback(module)


def _wrap(module: types.ModuleType, observer: Any) -> dict[int, Any]:
    """Wraps a module's functions. Returns the wrappers by the ``id`` of the originals."""
    replaced = {}
    for name, rule in RULES[module.__name__].items():
        original = getattr(module, name)
        opening = functools.partial(observer.opening, rule)
        if not isinstance(original, type):
            replaced[id(original)] = Opener(original, opening)
            setattr(module, name, replaced[id(original)])
        elif isinstance(vars(original).get("__init__"), types.FunctionType):
            _wrap_constructor(original, opening)
        else:
            setattr(module, name, _subclass(original, opening, module.__name__))
    return replaced


def hide_wrappers(error: BaseException) -> None:
    """Removes acme's frames from the start of a traceback, for code that prints it itself.

    Before Python 3.11, ``raise`` puts them back. ``tracebacks.py`` removes them in any case.
    """
    entry = error.__traceback__
    while entry is not None and entry.tb_frame.f_code.co_filename.startswith(OWN_FOLDER):
        entry = entry.tb_next
    error.__traceback__ = entry


class Opener:
    """A callable wrapper. A plain function would bind as a method if stored on a class."""

    __wrapped__: Function

    def __init__(self, original: Function, opening: Function) -> None:
        functools.update_wrapper(self, original)
        self._opening = opening

    def __call__(self, /, *args: Any, **keywords: Any) -> Any:
        try:
            return self._opening(self.__wrapped__, args, keywords)
        except BaseException as error:
            hide_wrappers(error)
            raise

    def __eq__(self, other: object) -> bool:
        """Equals the original, because shutil looks functions up in ``os.supports_dir_fd``."""
        return other is self or self.__wrapped__ == other

    def __hash__(self) -> int:
        return hash(self.__wrapped__)

    def __repr__(self) -> str:
        return repr(self.__wrapped__)

    def __reduce__(self) -> str:
        return self.__wrapped__.__name__


def _wrap_constructor(kind: Any, opening: Function) -> None:
    original = kind.__init__

    @functools.wraps(original)
    def construct(self: Any, /, *args: Any, **keywords: Any) -> None:
        opening(types.MethodType(original, self), args, keywords)

    kind.__init__ = construct


class _StandsIn(abc.ABCMeta):
    """Lets instances of the original class, which compiled code creates, pass ``isinstance``."""

    def __instancecheck__(cls, instance: object) -> bool:
        return cls.__subclasscheck__(type(instance))

    def __subclasscheck__(cls, subclass: type) -> bool:
        return type.__subclasscheck__(vars(cls).get("_original", cls), subclass)


def _subclass(original: type, opening: Function, module: str) -> type:
    """Wraps a compiled class by subclassing it, since its constructor cannot be replaced."""
    members = {"__module__": module, "__doc__": original.__doc__, "__slots__": ()}
    kind = _StandsIn(original.__name__, (original,), {**members, "_original": original})
    _wrap_constructor(kind, opening)
    return kind
