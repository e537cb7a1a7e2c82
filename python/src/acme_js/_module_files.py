"""Compares a loaded user module with its file, which is what workers import.

The file is never executed, since importing it again could take minutes or write files.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import functools
import importlib.util
import inspect
import marshal
import math
import os
import pathlib
import reprlib
import sys
import time
import types
import warnings
from collections.abc import Container, Iterator
from typing import Any

from acme_js import _bytecode
from acme_js._programs import definitions

#: How many parsed files are cached.
FILES_MAX = 2000
#: A file server's clock may be behind by this much.
CLOCK_SLACK_SECONDS = 600

_READING_METHODS = {"get", "items", "keys", "values", "copy", "index", "count"}
_READING_FUNCTIONS = {"len", "sum", "min", "max", "sorted", "list", "dict", "zip", "enumerate"}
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
        with contextlib.suppress(OSError, SyntaxError, ValueError), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            self._tree = ast.parse(pathlib.Path(path).read_bytes())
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

    def changed_constants(self, module: Any, assigned: Container[str] = ()) -> Iterator[str]:
        """Yields texts such as ``config.K is 5 here and 3 in its file``.

        ``assigned`` has the dotted names that the notebook is known to have changed.
        """
        for name, written in self.constants.items():
            value = module
            for part in name.split("."):
                value = getattr(value, "__dict__", {}).get(part, written)
            # Enums and dataclasses replace the values in their classes.
            if "." in name and type(value) not in (*definitions.PLAIN, list, dict, tuple):
                continue
            is_same = value == written if type(value) is set else repr(value) == repr(written)
            is_assigned = f"{module.__name__}.{name}" in assigned
            if not is_same and (is_assigned or not self._changes_itself(name, written)):
                here, there = reprlib.repr(value), reprlib.repr(written)
                yield f"{module.__name__}.{name} is {here} here and {there} in its file"

    def _changes_itself(self, name: str, written: Any) -> bool:
        """Whether the variable is set again during the import, or is a cache or a counter."""
        nodes = list(ast.walk(self._tree))
        parents = {child: node for node in nodes for child in ast.iter_child_nodes(node)}
        last = name.rpartition(".")[2]
        forms = {last, name, f"cls.{last}", f"type(self).{last}"}
        uses = [one for one in nodes if last == getattr(one, "id", getattr(one, "attr", None))]
        # An access through an instance can change a class attribute only if that is mutable.
        if "." not in name or not isinstance(written, (list, dict, set)):
            uses = [one for one in uses if ast.unparse(one) in forms]
        changes = 0
        for use in uses:
            while isinstance(parents[use], ast.Subscript) and use is vars(parents[use])["value"]:
                use = parents[use]
            parent = parents[use]
            if not isinstance(vars(use)["ctx"], ast.Load):
                changes += not _is_setter(parent, parents)
            elif isinstance(written, (list, dict, set)) and isinstance(parent, ast.Attribute):
                changes += parent.attr not in _READING_METHODS
            elif written in ([], {}) and isinstance(parent, ast.Call):
                changes += ast.unparse(parent.func) not in _READING_FUNCTIONS
        return changes > 1

    def was_edited(self, module: Any) -> bool:
        """Whether the code in the file differs from the code that the module was loaded from."""
        if self._changed < _process_start() - CLOCK_SLACK_SECONDS or self._code is None:
            return False
        spec, digest = _loaded.get(self._path, (None, ""))
        if spec is not module.__spec__:
            # Reloading a module gives it a new spec.
            cached = _cached_code(module)
            digest = _bytecode.digest(cached or self._code)
            if not self._has_functions_of(module):
                return True
            if not any(self.changed_constants(module)):
                _loaded[self._path] = module.__spec__, digest
        if digest == self._digest:
            return False
        # IPython's autoreload may patch functions without reloading their module.
        may_be_patched = "IPython.extensions.autoreload" in sys.modules
        return not (may_be_patched and self._has_functions_of(module))

    def _has_functions_of(self, module: Any) -> bool:
        written = collections.defaultdict(list)
        for code in definitions.nested_codes(self._code):
            written[code.co_name].append(code)
        members = list(vars(module).values())
        members += [x for one in members if isinstance(one, type) for x in vars(one).values()]
        for member in members:
            if type(member) not in (types.FunctionType, definitions.CACHED_FUNCTION):
                continue
            code = getattr(inspect.unwrap(member), "__code__", None)
            # A reloaded module keeps the functions that were deleted from its file.
            if code and code.co_filename == module.__file__ and code.co_name in written:
                others = written[code.co_name]
                if code not in others:
                    if _bytecode.digest(code) not in map(_bytecode.digest, others):
                        return False
        return True

    @functools.cached_property
    def _code(self) -> Any:
        with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return compile(self._tree, self._path, "exec", dont_inherit=True)
        return None

    @functools.cached_property
    def _digest(self) -> str:
        return _bytecode.digest(self._code)


#: By file: the spec of its module, and the digest of the code that the module was loaded from.
_loaded: dict[str, tuple[Any, str]] = {}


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


def _is_setter(statement: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    """Whether a statement stores a parameter of its function, as in ``set_rate(rate)``."""
    function = parents.get(statement)
    if not isinstance(statement, ast.Assign) or not isinstance(function, ast.FunctionDef):
        return False
    is_variable = not isinstance(statement.targets[0], ast.Subscript)
    return is_variable and ast.unparse(statement.value) in [one.arg for one in function.args.args]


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
def _process_start() -> float:
    try:
        ticks = int(pathlib.Path("/proc/self/stat").read_text().rpartition(")")[2].split()[19])
        age = time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")
    except (OSError, AttributeError):
        return -math.inf
    return time.time() - age
