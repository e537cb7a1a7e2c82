"""The index of one source text: its statements, functions and imports, and what each of them uses.

Start at ``index_of``. A text is parsed once, and each part of its index is made when first read.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import functools
import importlib.util
from typing import Any

from _acme.indexing import statements, syntax, uses
from _acme.indexing.statements import Statement


def index_of(text: str | bytes) -> Index:
    """The index is shared, so neither it nor its tree may be changed."""
    with contextlib.suppress(SyntaxError, ValueError):
        text = text if isinstance(text, str) else importlib.util.decode_source(text)
    return _index_of(syntax.parse(text))


class Index:
    """What a module or cell defines and uses."""

    def __init__(self, tree: ast.Module) -> None:
        self.tree = tree
        self.nodes = list(ast.walk(tree))
        #: The import statements, also those inside of functions.
        self.imports = [one for one in self.nodes if isinstance(one, syntax.IMPORTS)]
        #: The dotted name that each imported variable stands for.
        self.origins = dict(pair for one in self.imports for pair in syntax.bindings(one))
        self._bodies: dict[tuple[int, int, int], list[Statement]] = {}

    def original(self, name: str) -> str:
        """The name of an imported variable where it comes from."""
        return self.origins.get(name, name).rpartition(".")[2]

    def body(self, first_line: int = 0, line: int = 0, column: int = 0) -> list[Statement]:
        """The statements of the top level, or of the function that starts at ``first_line``.

        With ``line`` and ``column``, only those that may have run when execution is there.
        """
        if (key := (first_line, line, column)) not in self._bodies:
            found = self.definitions.get(first_line, ()) if first_line else [self.tree]
            body = next((one.body for one in found if not isinstance(one, ast.Lambda)), [])
            listed = statements.before(body, line, column) if line else statements.whole(body)
            self._bodies[key] = list(listed)
        return self._bodies[key]

    def statements_of(self, variable: str) -> list[Statement]:
        """The statements that bind a variable or its members, or change it in place."""
        return self._by_variable.get(variable, [])

    @functools.cached_property
    def _by_variable(self) -> dict[str, list[Statement]]:
        found = collections.defaultdict(list)
        for statement in self.body():
            for name in statement.variables | statement.uses.changed:
                found[name].append(statement)
        return found

    @functools.cached_property
    def definitions(self) -> dict[int, list[Any]]:
        """The nodes of functions and lambdas, by the line that their code names as its first."""
        found = collections.defaultdict(list)
        for node in self.nodes:
            if isinstance(node, (*syntax.FUNCTIONS, ast.Lambda)):
                first = min(one.lineno for one in (node, *getattr(node, "decorator_list", ())))
                found[first].append(node)
        return found

    @functools.cached_property
    def top(self) -> uses.Uses:
        """The uses of the code that runs at once."""
        return self._with_originals(uses.joined(one.uses for one in self.body()))

    @functools.cached_property
    def functions(self) -> list[uses.Function]:
        return self._functions(is_main=False)

    @functools.cached_property
    def functions_of_main(self) -> list[uses.Function]:
        """The same for a script or cell, whose globals belong to no module."""
        return self._functions(is_main=True)

    @functools.cached_property
    def volatile(self) -> set[str]:
        """The variables, attributes and keys that get a value such as ``time.time()``."""
        return {name for node in self.nodes for name in uses.volatile_names(node)}

    def _functions(self, is_main: bool) -> list[uses.Function]:
        classes = (one for one in self.nodes if isinstance(one, ast.ClassDef))
        owners = {member: one.name for one in classes for member in one.body}
        nodes = (one for one in self.nodes if isinstance(one, syntax.FUNCTIONS))
        functions = [uses.function_of(one, owners.get(one), is_main) for one in nodes]
        for function in functions:
            self._with_originals(function.uses)
            self._with_originals(function.settings)
        return functions

    @functools.cached_property
    def _members(self) -> set[str]:
        """The variables that a ``from … import`` makes."""
        nodes = (one for one in self.imports if isinstance(one, ast.ImportFrom))
        return {name for one in nodes for name, _ in syntax.bindings(one)}

    def _with_originals(self, one: uses.Uses) -> uses.Uses:
        for names in (one.named, one.called, one.changed, one.passed, one.receivers):
            names.update([self.original(name) for name in names & self._members])
        return one


_index_of = functools.lru_cache(syntax.TEXTS_MAX)(Index)
