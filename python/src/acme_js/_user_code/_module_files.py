"""Parses the current source file of one of the user's modules; start at ``ModuleFile.read``.

Workers import that file, which may differ from the module in this process. ``ModuleFile`` has the
file's index and constants, and detects whether it was edited after this process imported it.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import importlib.machinery
import importlib.util
import marshal
import math
import os
import pathlib
import struct
import sys
import time
import types
import warnings
from collections.abc import Iterator
from typing import Any

from _acme.indexing.index import Index, index_of
from _acme.pickling import definitions
from acme_js._user_code import _bytecode

#: How many parsed files are cached.
FILES_MAX = 2000
#: A file server's clock may be behind by this much.
CLOCK_SLACK_SECONDS = 600

_CONSTRUCTORS = {"dict": dict, "list": list, "range": range, "Path": pathlib.Path}
_PLAIN_NODES = (
    *(ast.Constant, ast.Tuple, ast.List, ast.Set, ast.Dict, ast.Name, ast.Load),
    *(ast.BinOp, ast.UnaryOp, ast.operator, ast.unaryop, ast.Call, ast.keyword),
)


class ModuleFile:
    """The current source of a module."""

    def __init__(self, path: str, changed: float) -> None:
        self._path = path
        self._changed = changed
        self.index = index_of("")
        # Workers report a file that cannot be imported.
        with contextlib.suppress(OSError):
            self.index = index_of(pathlib.Path(path).read_bytes())

    @staticmethod
    def read(path: str) -> ModuleFile:
        try:
            status = os.stat(path)
        except OSError:
            return ModuleFile(path, 0)
        return _parsed(os.path.abspath(path), status.st_ctime, status.st_size)

    def makes(self, variable: str, class_name: str) -> bool:
        """Whether the module assigns a new instance of that class to the variable."""
        return any(
            name == variable and ast.unparse(value.func).endswith(class_name)
            for name, value in _assignments(self.index)
            if isinstance(value, ast.Call)
        )

    @functools.cached_property
    def constants(self) -> dict[str, Any]:
        """The variables whose values follow from the text alone, like ``RATE`` or ``Model.K``."""
        found = {}
        for name, value in _assignments(self.index):
            is_plain = all(isinstance(node, _PLAIN_NODES) for node in ast.walk(value))
            if is_plain and not name.rpartition(".")[2].startswith("__"):
                # Most expressions use names that are missing from this scope, and are skipped.
                with contextlib.suppress(Exception):
                    found[name] = eval(ast.unparse(value), {"__builtins__": _CONSTRUCTORS})
        return found

    def may_be_edited(self, module: Any) -> bool:
        """Whether the file may hold other code than the module was loaded from."""
        if self._changed < process_start() - CLOCK_SLACK_SECONDS or self.code is None:
            return False
        # Other loaders, such as pytest's, change the code.
        if not isinstance(module.__spec__.loader, importlib.machinery.SourceFileLoader):
            return False
        return self._changed > process_start() or not _is_cached(module)

    def was_edited(self, module: Any) -> bool:
        """Whether the file is known to differ from the bytecode that the import has cached."""
        cached = _cached_code(module) if self.may_be_edited(module) else None
        if cached is None or self.code is None:
            return self._changed > process_start() and self.code is not None
        return cached != self.code and _bytecode.digest(cached) != _bytecode.digest(self.code)

    def has_code(self, code: types.CodeType) -> bool:
        """Whether the file defines a function with this code."""
        others = [one for one in definitions.nested_codes(self.code) if one.co_name == code.co_name]
        return code in others or _bytecode.digest(code) in map(_bytecode.digest, others)

    @functools.cached_property
    def code(self) -> Any:
        with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            if self.index.tree.body:
                return compile(self.index.tree, self._path, "exec", dont_inherit=True)
        return None


@functools.lru_cache(FILES_MAX)
def _parsed(path: str, changed: float, _size: int) -> ModuleFile:
    return ModuleFile(path, changed)


def _assignments(index: Index) -> Iterator[tuple[str, ast.expr]]:
    """Yields the dotted names that are assigned outside of any block, with their values."""
    for statement in index.body():
        line = statement.node
        if isinstance(line, (ast.Assign, ast.AnnAssign)) and line.value and not statement.head:
            for target in line.targets if isinstance(line, ast.Assign) else [line.target]:
                if isinstance(target, ast.Name):
                    yield statement.prefix + target.id, line.value


def _is_cached(module: Any) -> bool:
    """Whether Python takes its cached bytecode for that of the file as it is now."""
    with contextlib.suppress(OSError, ValueError):
        status = os.stat(module.__file__)
        with open(importlib.util.cache_from_source(module.__file__), "rb") as file:
            return file.read(16)[8:] == struct.pack("<II", int(status.st_mtime), status.st_size)
    return False


def _cached_code(module: Any) -> Any:
    """Returns the module's cached bytecode from its import, or None if that is unreliable."""
    with contextlib.suppress(OSError, ValueError, EOFError):
        path = pathlib.Path(importlib.util.cache_from_source(module.__file__))
        if not sys.dont_write_bytecode and os.access(path.parent, os.W_OK):
            data = path.read_bytes()
            if data.startswith(importlib.util.MAGIC_NUMBER):
                return marshal.loads(data[16:])
    return None


@functools.cache
def process_start() -> float:
    """When this process started, in seconds since the epoch; minus infinity without ``/proc``."""
    try:
        ticks = int(pathlib.Path("/proc/self/stat").read_text().rpartition(")")[2].split()[19])
        # Round up, so that a file written just before the start does not count as edited.
        age = time.clock_gettime(time.CLOCK_BOOTTIME) - (ticks + 1) / os.sysconf("SC_CLK_TCK")
    except (OSError, AttributeError):
        return -math.inf
    return time.time() - age
