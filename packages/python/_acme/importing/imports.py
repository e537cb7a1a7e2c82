"""Finds the user's modules that a function may import, without running any of them.

Importing can take minutes, need a GPU or write files, so it is left to the workers. The search uses
the interpreter's own finders and follows simple changes to ``sys.path``. Any import that the search
misses is recorded when a call runs. This code also runs in the user's Jupyter kernel, so it must
not change ``sys.path`` or ``sys.modules``.

Start at ``Search.follow``. The helpers below that class read import statements, and evaluate the
expressions that a script adds to ``sys.path``.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import importlib.util
import itertools
import os
import pathlib
import sys
import types
from collections.abc import Iterator
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

from _acme.indexing import syntax
from _acme.indexing.index import Index, index_of
from _acme.indexing.parsed_files import files_parsed_by

IMPORT_FUNCTIONS = ("import_module", "__import__")
LIST_METHODS = ("insert", "append", "extend")
#: The syntax and attributes allowed in a path expression. None has side effects.
PATH_NODES = (
    *(ast.Constant, ast.Name, ast.Attribute, ast.Call, ast.BinOp, ast.Add, ast.Div, ast.Load),
    *(ast.Subscript, ast.JoinedStr, ast.FormattedValue, ast.List, ast.Tuple, ast.Store),
)
PATH_ATTRIBUTES = {
    *("path", "join", "dirname", "abspath", "realpath", "normpath", "expanduser", "split", "sep"),
    *("getcwd", "pardir", "curdir", "fspath", "environ", "getenv", "get", "as_posix", "joinpath"),
    *("Path", "parent", "parents", "resolve", "absolute", "cwd", "home", "with_name"),
}
PATH_MODULES = {"os": os, "os.path": os.path, "pathlib": pathlib}


class Search:
    """A search for the imports of one function.

    ``stored`` is the finder from ``modules.prepare``, and ``path`` the calls' initial ``sys.path``.
    """

    def __init__(self, stored: Any, places: Any, path: list[str], root: str | None = None) -> None:
        self._path = list(path)
        self._finders = _startup_finders()
        self._folder_finders: dict[str, Any] = {}
        self._stored = stored
        self._places = places
        self._is_users_module = functools.cache(places.is_users_module)
        self._specs: dict[str, ModuleSpec | None] = {}
        #: Maps each file to whether it is a "neighbour". A neighbour is reached using only these
        #: places: the function's folder, its package, the working folder and PYTHONPATH.
        self.found: dict[str, bool] = {}
        variable = os.environ.get("PYTHONPATH", "").split(os.pathsep)
        self._usual = {os.path.abspath(one) for one in [*places.project, *variable, root or ""]}

    def specs(self, name: str) -> Iterator[ModuleSpec | None]:
        """Yields the specs along a dotted name, stopping at a missing or installed module."""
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

    def _find(self, name: str, folders: list[str] | None) -> ModuleSpec | None:
        for finder in [self._stored] if name in self._stored.paths else self._finders:
            if finder is PathFinder:
                spec = self._find_in(name, self._path if folders is None else folders)
            else:
                spec = finder.find_spec(name, folders)
            if spec is not None:
                return spec
        return None

    def _find_in(self, name: str, folders: list[str]) -> ModuleSpec | None:
        """Like ``PathFinder``, but without needing parent packages in ``sys.modules``."""
        namespace = ModuleSpec(name, None)
        namespace.submodule_search_locations = portions = list[str]()
        for folder in (one or os.getcwd() for one in folders if isinstance(one, str)):
            if folder not in self._folder_finders:
                self._folder_finders[folder] = _folder_finder(folder)
            finder = self._folder_finders[folder]
            spec: ModuleSpec | None = finder and finder.find_spec(name)
            if spec is not None:
                if spec.loader is not None:
                    return spec
                portions.extend(spec.submodule_search_locations or ())
        return namespace if portions else None

    def modules(self) -> list[tuple[str, bool]]:
        """The entries of ``found``, without the function's own file."""
        return [one for one in self.found.items() if not self._stored.has(one[0])]

    def parsed(self) -> list[str]:
        """The config files that the modules in ``found`` only parse."""
        files: list[str] = []
        for path in self.found:
            with contextlib.suppress(OSError, RecursionError):
                stored = self._stored.texts.get(path)
                files += files_parsed_by(path, stored or pathlib.Path(path).read_bytes())
        return sorted(set(files))

    def file_of(self, spec: ModuleSpec | None) -> str | None:
        """Returns a spec's path if it is one of the user's source files, and otherwise None."""
        if spec is None or spec.origin is None:
            return None
        if self._stored.has(spec.origin):
            return spec.origin
        path: str = self._places.absolute(spec.origin)
        return path if path.endswith(".py") and self._is_users_module(path) else None

    def follow(self, first: str) -> None:
        """Adds a module and everything it imports to ``found``, depth first as Python does."""
        # Scripts often add the working folder in ways that cannot be followed here.
        self._path.append(os.getcwd())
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
            nodes = _followed_nodes(index_of(text))
        except OSError:
            # Skip the file. Python reports the problem if a call ever imports it.
            return
        scope: dict[str, Any] = {"__builtins__": {}, "__file__": path, "str": str}
        for node in nodes:
            # Most statements use names that are missing from this scope, so they raise and are
            # skipped.
            with contextlib.suppress(Exception):
                _follow_paths(node, scope, self._path)
            with contextlib.suppress(ImportError, ValueError):
                yield from _names_in(node, package)


def _startup_finders() -> list[Any]:
    """Returns the finders that a fresh process also has, such as those of editable installs."""
    # Find the modules that .pth files imported. They precede `site` in sys.modules, which lists
    # modules in the order in which their imports finished.
    early = set(itertools.takewhile(lambda name: name != "site", list(sys.modules)))
    # This finder imports setuptools when queried, and never finds a user's file.
    early.discard("_distutils_hack")
    finders = [one for one in sys.meta_path if hasattr(one, "find_spec")]
    return [one for one in finders if getattr(one, "__module__", None) in early]


def _folder_finder(folder: str) -> Any:
    """Creates a fresh finder, since Python's cached finders may not know of recent files."""
    for hook in sys.path_hooks:
        with contextlib.suppress(ImportError):
            finder = hook(folder)
            if hasattr(finder, "find_spec"):
                return finder
            # Python 3.9's zip finder has no find_spec.
            return types.SimpleNamespace(find_spec=lambda one: PathFinder.find_spec(one, [folder]))
    return None


@functools.lru_cache(syntax.TEXTS_MAX)
def _followed_nodes(index: Index) -> list[Any]:
    """They are cached, since a kernel searches before every map."""
    nodes: list[Any] = list(filter(_is_followed, index.nodes))
    return sorted(nodes, key=lambda one: (one.lineno, one.col_offset))


def _is_followed(node: ast.AST) -> bool:
    """Whether a node may import a module, change ``sys.path``, or assign a folder's name."""
    if isinstance(node, ast.Call):
        return syntax.last_name(node.func) in (*IMPORT_FUNCTIONS, *LIST_METHODS)
    if isinstance(node, (ast.Assign, ast.AugAssign)):
        return _is_plain(node.value)
    return isinstance(node, syntax.IMPORTS)


def _root_of(path: str, spec: ModuleSpec) -> str:
    """Returns the ``sys.path`` entry under which the file has this module name."""
    depth = spec.name.count(".") + (spec.submodule_search_locations is not None)
    return str(pathlib.PurePath(path).parents[min(depth, path.count("/") - 1)])


def _names_in(node: ast.AST, package: str | None) -> list[str]:
    if isinstance(node, ast.Call) and syntax.last_name(node.func) in IMPORT_FUNCTIONS:
        name = node.args[0] if node.args else None
        if isinstance(name, ast.Constant) and isinstance(name.value, str) and name.value:
            return [importlib.util.resolve_name(name.value, package)]
    return syntax.imported_modules(node, package)


def _follow_paths(node: ast.AST, scope: dict[str, Any], path: list[str]) -> None:
    """Repeats what a statement does to ``sys.path``, or to a variable that may hold a folder."""
    modules = {**PATH_MODULES, "sys": types.SimpleNamespace(path=path)}
    for name, origin in syntax.bindings(node):
        module, _, member = origin.rpartition(".")
        if origin in modules:
            scope[name] = modules[origin]
        elif module in modules and member in PATH_ATTRIBUTES:
            scope[name] = getattr(modules[module], member)
    if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
        scope[node.targets[0].id] = _value(node.value, scope)
    elif isinstance(node, ast.AugAssign) and _value(node.target, scope) is path:
        path.extend(map(os.fspath, _value(node.value, scope)))
    elif isinstance(node, ast.Call) and syntax.last_name(node.func) in LIST_METHODS:
        if isinstance(node.func, ast.Attribute) and _value(node.func.value, scope) is path:
            getattr(path, node.func.attr)(*(_value(one, scope) for one in node.args))


def _is_plain(expression: ast.expr) -> bool:
    """Whether an expression has only the syntax and attributes allowed in a path expression."""
    return all(
        one.attr in PATH_ATTRIBUTES if isinstance(one, ast.Attribute) else type(one) in PATH_NODES
        for one in ast.walk(expression)
    )


def _value(expression: ast.expr, scope: dict[str, Any]) -> Any:
    if not _is_plain(expression):
        raise ValueError("it is no plain expression for a folder")
    return eval(ast.unparse(expression), scope)
