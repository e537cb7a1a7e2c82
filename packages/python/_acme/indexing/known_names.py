"""Works out what a module's top-level names stand for, without running any of the user's code.

``top_level`` yields each statement with the ``KnownNames`` at its place. Those can evaluate an
expression that has nothing but literals and a given set of harmless functions.
"""

from __future__ import annotations

import ast
import contextlib
import copy
import functools
import importlib
import os
from collections.abc import Collection, Iterator
from typing import Any

from _acme.indexing.syntax import DEFINITIONS, bindings

#: The functions, modules and attributes that a literal value may use.
OF_LITERALS = frozenset(
    "dict list tuple set frozenset range float pathlib Path types SimpleNamespace "
    "argparse Namespace".split()
)
#: The same for the path of a file. None reads the environment, which differs between processes.
OF_PATHS = frozenset(
    "str os path join dirname abspath realpath normpath pathlib Path parent parents resolve "
    "absolute joinpath with_name".split()
)

_BUILTINS = ("dict", "list", "tuple", "set", "frozenset", "range", "float", "str", "open")
_SYNTAX = (
    *(ast.Constant, ast.Name, ast.Attribute, ast.Call, ast.keyword, ast.Subscript, ast.Load),
    *(ast.List, ast.Tuple, ast.Set, ast.Dict, ast.JoinedStr, ast.FormattedValue),
    *(ast.BinOp, ast.UnaryOp, ast.BoolOp, ast.operator, ast.unaryop, ast.boolop),
)
#: Annotations that make something other than a field.
_NO_FIELDS = ("ClassVar", "InitVar", "KW_ONLY")


class KnownNames:
    """The names whose values are certain at one place of a module. It is a scope for ``eval``."""

    def __init__(self, path: str) -> None:
        #: The dotted name that each imported or built-in name stands for.
        self._origins = {name: f"builtins.{name}" for name in _BUILTINS}
        #: The variables that hold a text or a path.
        self._paths: dict[str, Any] = {"__file__": path}
        #: The dataclasses whose instances hold just what they are given.
        self.classes: dict[str, ast.ClassDef] = {}

    def origin_of(self, node: ast.AST) -> str:
        """The dotted name of an imported function or module, and otherwise an empty text."""
        if isinstance(node, ast.Attribute):
            return (owner := self.origin_of(node.value)) and f"{owner}.{node.attr}"
        return self._origins.get(getattr(node, "id", ""), "")

    def is_made_of(self, node: ast.AST, words: Collection[str], others: Collection[str]) -> bool:
        """Whether an expression has only these functions and attributes, and these other names."""

        def is_allowed(one: ast.AST) -> bool:
            if isinstance(one, ast.Name) and one.id not in others:
                parts = self.origin_of(one).removeprefix("builtins.").split(".")
                return all(part in words for part in parts)
            return one.attr in words if isinstance(one, ast.Attribute) else isinstance(one, _SYNTAX)

        return all(map(is_allowed, ast.walk(node)))

    @property
    def variables(self) -> Collection[str]:
        return self._paths.keys()

    def value_of(self, node: ast.expr) -> Any:
        """Evaluates an expression that ``is_made_of`` has allowed. It may raise anything."""
        scope: Any = self
        return eval(ast.unparse(node), {"__builtins__": {}}, scope)

    def path_of(self, node: ast.expr) -> Any:
        """The value of an expression if it is certainly a text or a path, and otherwise None."""
        if self.is_made_of(node, OF_PATHS, self.variables):
            with contextlib.suppress(Exception):
                return (
                    value if isinstance(value := self.value_of(node), (str, os.PathLike)) else None
                )
        return None

    def __getitem__(self, name: str) -> Any:
        if name in self._paths:
            return self._paths[name]
        if name in self.classes:
            return self._class(self.classes[name])
        module, *attributes = self._origins[name].split(".")
        return functools.reduce(getattr, attributes, importlib.import_module(module))

    def follow(self, statement: ast.stmt, uncertain: Collection[str]) -> None:
        """Takes in what a statement binds. Functions may assign the ``uncertain`` names."""
        name, value = assignment_of(statement) or ("", None)
        path = None if value is None else self.path_of(value)
        is_record = isinstance(statement, ast.ClassDef) and self._is_record(statement)
        for known in (self._origins, self._paths, self.classes):
            for bound in _bound_by(statement):
                for one in [x for x in known if x != "__file__"] if bound == "*" else [bound]:
                    known.pop(one, None)
        if path is not None and name not in uncertain:
            self._paths[name] = path
        elif isinstance(statement, ast.ClassDef) and is_record and statement.name not in uncertain:
            self.classes[statement.name] = statement
        elif not getattr(statement, "level", 0):
            self._origins.update(bindings(statement))

    def _is_record(self, node: ast.ClassDef) -> bool:
        decorators = [self.origin_of(getattr(one, "func", one)) for one in node.decorator_list]
        if decorators != ["dataclasses.dataclass"] or node.bases or node.keywords:
            return False
        words = {*OF_LITERALS, "dataclasses", "dataclass"}
        if not self.is_made_of(node.decorator_list[0], words, ()):
            return False
        fields = [one for one in node.body if isinstance(one, ast.AnnAssign)]
        names = {ast.unparse(one.target) for one in fields}
        for line in node.body:
            if isinstance(line, ast.FunctionDef):
                if line.name.startswith("__") or line.name in names:
                    return False
            elif not (line in fields or isinstance(getattr(line, "value", None), ast.Constant)):
                return False
        return all(map(self._is_field, fields))

    def _is_field(self, line: ast.AnnAssign) -> bool:
        if any(one in ast.unparse(line.annotation) for one in _NO_FIELDS):
            return False
        values = [] if line.value is None else [line.value]
        if (
            isinstance(line.value, ast.Call)
            and self.origin_of(line.value.func) == "dataclasses.field"
        ):
            given = [*line.value.args, *(one.value for one in line.value.keywords)]
            values = [one.body if isinstance(one, ast.Lambda) else one for one in given]
        return all(self.is_made_of(one, OF_LITERALS, self.classes) for one in values)

    def _class(self, node: ast.ClassDef) -> Any:
        """Makes a class that has just the fields. Its ``definition`` stands for the real one."""
        fields = [copy.copy(one) for one in node.body if isinstance(one, ast.AnnAssign)]
        for field in fields:
            field.annotation = ast.Constant(None)
        bare = copy.copy(node)
        bare.body = [*fields, ast.Pass()]
        names = {one.id for one in ast.walk(bare) if isinstance(one, ast.Name)}
        known = names & {*self._origins, *self.classes} - {node.name}
        scope = {"__name__": __name__, **{name: self[name] for name in known}}
        exec(compile(ast.unparse(bare), "<config>", "exec", dont_inherit=True), scope)
        scope[node.name].__definition__ = ast.dump(node)
        return scope[node.name]


def top_level(tree: ast.Module, path: str) -> Iterator[tuple[ast.stmt, KnownNames]]:
    """The names are valid until the next statement is taken."""
    known = KnownNames(path)
    uncertain = {x for one in ast.walk(tree) if isinstance(one, ast.Global) for x in one.names}
    for statement in tree.body:
        yield statement, known
        known.follow(statement, uncertain)


def assignment_of(statement: ast.stmt) -> tuple[str, ast.expr] | None:
    """The name and the value of a statement that assigns one variable."""
    if not isinstance(statement, (ast.Assign, ast.AnnAssign)) or statement.value is None:
        return None
    first, *others = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    return (first.id, statement.value) if isinstance(first, ast.Name) and not others else None


def _bound_by(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.alias):
        yield node.asname or node.name.partition(".")[0]
    elif isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
        yield node.id
    elif isinstance(name := getattr(node, "name", None), str):
        yield name
    if not isinstance(node, DEFINITIONS):
        for child in ast.iter_child_nodes(node):
            yield from _bound_by(child)
