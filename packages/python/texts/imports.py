"""Finds the user's modules that a function may import, without running any of them.

Importing can take minutes, need a GPU or write files, so it is left to the workers. The search is
the interpreter's own, and follows simple changes of ``sys.path``. What it misses, calls record.
"""

from __future__ import annotations

import ast
import contextlib
import importlib.util
import os
import pathlib
import sys
import types
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from typing import Any

FOLLOWED_NODES = (ast.Import, ast.ImportFrom, ast.Assign, ast.AugAssign, ast.Call)
#: All that an expression for a folder may use; none of it changes anything.
PATH_NODES = (
    *(ast.Constant, ast.Name, ast.Attribute, ast.Call, ast.BinOp, ast.Add, ast.Div, ast.Load),
    *(ast.Subscript, ast.JoinedStr, ast.FormattedValue, ast.List, ast.Tuple, ast.Store),
)
PATH_ATTRIBUTES = {
    *("path", "join", "dirname", "abspath", "realpath", "normpath", "expanduser", "split", "sep"),
    *("getcwd", "pardir", "curdir", "fspath", "environ", "getenv", "get", "as_posix", "joinpath"),
    *("Path", "parent", "parents", "resolve", "absolute", "cwd", "home", "with_name"),
}
PATH_MODULES = {"os": os, "os.path": os.path, "pathlib": pathlib, "sys": sys}


class Search:
    """``stored`` is the finder that ``modules.prepare`` has made for the function."""

    def __init__(self, stored: Any, places: Any, root: str | None) -> None:
        self._stored = stored
        self._places = places
        self._specs: dict[str, ModuleSpec | None] = {}
        #: By file: whether it is a neighbour of the function. Those are reached only through its
        #: own folder or package, the working folder and PYTHONPATH.
        self.found: dict[str, bool] = {}
        variable = os.environ.get("PYTHONPATH", "").split(os.pathsep)
        self._usual = {os.path.abspath(one) for one in [*places.project, *variable, root or ""]}

    def specs(self, name: str) -> Iterator[ModuleSpec | None]:
        """Of the packages of a module and of itself, up to one that is missing or installed."""
        parts = name.split(".")
        folders = None
        for count in range(1, len(parts) + 1):
            prefix = ".".join(parts[:count])
            spec = self._specs.get(prefix) or self._find(prefix, folders)
            self._specs[prefix] = spec
            yield spec
            if spec is None or (spec.origin is not None and self.file_of(spec) is None):
                return
            folders = list(spec.submodule_search_locations or ())
            # The search in a namespace package asks its parent for the folders.
            sys.modules.setdefault(prefix, types.ModuleType(prefix)).__dict__["__path__"] = folders

    def _find(self, name: str, folders: list[str] | None) -> ModuleSpec | None:
        finders = [one for one in [self._stored, *sys.meta_path] if hasattr(one, "find_spec")]
        return next(filter(None, (finder.find_spec(name, folders) for finder in finders)), None)

    def file_of(self, spec: ModuleSpec | None) -> str | None:
        """None unless it is a source file of the user's."""
        if spec is None or spec.origin is None:
            return None
        if self._stored.has(spec.origin):
            return spec.origin
        path: str = self._places.absolute(spec.origin)
        return path if path.endswith(".py") and self._places.is_users_module(path) else None

    def follow(self, first: str) -> None:
        """Enters a module and all that it imports in ``found``, depth first as Python does."""
        # Scripts often add the working folder in ways that cannot be followed here.
        sys.path.append(os.getcwd())
        pending = [(iter([first]), True)]
        while pending:
            names, is_neighbour = pending[-1]
            name = next(names, None)
            if name is None:
                pending.pop()
                continue
            for spec in reversed(list(self.specs(name))):
                path = self.file_of(spec)
                if spec is None or path is None:
                    continue
                if name == first:
                    self._usual.add(_root_of(path, spec))
                is_usual = _root_of(path, spec) in self._usual or spec.name in self._stored.paths
                is_near = is_neighbour and is_usual
                if path not in self.found or (is_near and not self.found[path]):
                    self.found[path] = is_near
                    pending.append((self._imported_by(path, spec.parent), is_near))

    def _imported_by(self, path: str, package: str | None) -> Iterator[str]:
        try:
            text = self._stored.texts.get(path) or pathlib.Path(path).read_bytes()
            tree = ast.parse(text, path)
        except (OSError, SyntaxError, ValueError, RecursionError):
            # Python says what is wrong with the file if a call ever imports it.
            return
        scope: dict[str, Any] = {"__builtins__": {}, "__file__": path, "str": str}
        nodes = [node for node in ast.walk(tree) if isinstance(node, FOLLOWED_NODES)]
        for node in sorted(nodes, key=lambda one: (one.lineno, one.col_offset)):
            # Most expressions use names that are not in this scope.
            with contextlib.suppress(Exception):
                _follow_paths(node, scope)
            with contextlib.suppress(ImportError, ValueError):
                yield from _names_in(node, package)


def _root_of(path: str, spec: ModuleSpec) -> str:
    """The folder from which a file is imported under its name."""
    depth = spec.name.count(".") + (spec.submodule_search_locations is not None)
    return str(pathlib.PurePath(path).parents[min(depth, path.count("/") - 1)])


def _names_in(node: ast.AST, package: str | None) -> list[str]:
    if isinstance(node, ast.Import):
        return [alias.name for alias in node.names]
    if isinstance(node, ast.ImportFrom):
        base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
        # What is imported from a package may be a module of it.
        return [base, *(f"{base}.{alias.name}" for alias in node.names)]
    if isinstance(node, ast.Call) and _called(node) in ("import_module", "__import__"):
        name = node.args[0] if node.args else None
        if isinstance(name, ast.Constant) and isinstance(name.value, str) and name.value:
            return [importlib.util.resolve_name(name.value, package)]
    return []


def _called(node: ast.Call) -> str:
    return str(getattr(node.func, "attr", None) or getattr(node.func, "id", ""))


def _follow_paths(node: ast.AST, scope: dict[str, Any]) -> None:
    """Repeats what a statement does to ``sys.path``, or to a variable that may hold a folder."""
    if isinstance(node, ast.Import):
        for alias in node.names:
            name = alias.name if alias.asname else alias.name.partition(".")[0]
            if name in PATH_MODULES:
                scope[alias.asname or name] = PATH_MODULES[name]
    elif isinstance(node, ast.ImportFrom) and node.module in PATH_MODULES:
        for alias in node.names:
            if alias.name in PATH_ATTRIBUTES:
                scope[alias.asname or alias.name] = getattr(PATH_MODULES[node.module], alias.name)
    elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
        scope[node.targets[0].id] = _value(node.value, scope)
    elif isinstance(node, ast.AugAssign) and _value(node.target, scope) is sys.path:
        sys.path.extend(map(os.fspath, _value(node.value, scope)))
    elif isinstance(node, ast.Call) and _called(node) in ("insert", "append", "extend"):
        if isinstance(node.func, ast.Attribute) and _value(node.func.value, scope) is sys.path:
            getattr(sys.path, node.func.attr)(*(_value(one, scope) for one in node.args))


def _value(expression: ast.expr, scope: dict[str, Any]) -> Any:
    for node in ast.walk(expression):
        is_known = not isinstance(node, ast.Attribute) or node.attr in PATH_ATTRIBUTES
        if not is_known or not isinstance(node, PATH_NODES):
            raise ValueError("it is no plain expression for a folder")
    return eval(ast.unparse(expression), scope)
