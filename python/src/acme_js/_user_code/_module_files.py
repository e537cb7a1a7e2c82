"""Parses the current source file of one of the user's modules; start at ``ModuleFile.read``.

Workers import that file, which may differ from the module in this process. ``ModuleFile`` lists the
file's constants and statements, and detects whether it was edited after this process imported it.
"""

from __future__ import annotations

import ast
import collections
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

from _acme.pickling import definitions
from acme_js._user_code import _bytecode
from acme_js._user_code._source_uses import Source, Statement, parse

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
        self._tree = ast.Module([], [])
        # Workers report a file that cannot be imported.
        with contextlib.suppress(OSError):
            self._tree = parse(pathlib.Path(path).read_bytes())
        #: The variables whose values follow from the text alone, such as ``RATE`` or ``Model.K``.
        self.constants = dict(_constants(self._tree.body, ""))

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
            for name, value in _assignments(self._tree.body)
            if isinstance(value, ast.Call)
        )

    @functools.cached_property
    def source(self) -> Source:
        return Source(self._tree)

    def statements_of(self, variable: str) -> list[Statement]:
        """The statements that bind a variable or its members, or change it in place."""
        return self._statements.get(variable, [])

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
    def _statements(self) -> dict[str, list[Statement]]:
        found = collections.defaultdict(list)
        for statement in self.source.statements:
            for name in {one.partition(".")[0] for one in statement.binds} | statement.uses.changed:
                found[name].append(statement)
        return found

    @functools.cached_property
    def code(self) -> Any:
        with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            if self._tree.body:
                return compile(self._tree, self._path, "exec", dont_inherit=True)
        return None


@functools.lru_cache(FILES_MAX)
def _parsed(path: str, changed: float, _size: int) -> ModuleFile:
    return ModuleFile(path, changed)


def _assignments(body: list[ast.stmt]) -> Iterator[tuple[str, ast.expr]]:
    for line in body:
        if isinstance(line, (ast.Assign, ast.AnnAssign)) and line.value is not None:
            for target in line.targets if isinstance(line, ast.Assign) else [line.target]:
                if isinstance(target, ast.Name):
                    yield target.id, line.value


def _constants(body: list[ast.stmt], prefix: str) -> Iterator[tuple[str, Any]]:
    for name, value in _assignments(body):
        is_plain = all(isinstance(node, _PLAIN_NODES) for node in ast.walk(value))
        if is_plain and not name.startswith("__"):
            # Most expressions use names that are missing from this scope, so they raise and are
            # skipped.
            with contextlib.suppress(Exception):
                yield prefix + name, eval(ast.unparse(value), {"__builtins__": _CONSTRUCTORS})
    for line in body:
        if isinstance(line, ast.ClassDef):
            yield from _constants(line.body, f"{prefix}{line.name}.")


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
