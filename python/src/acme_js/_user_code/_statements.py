"""Lists the statements of a source text in the order in which they run, with their conditions.

``_history.py`` uses ``statements_of`` to reconstruct what the program has done. For example, ``if
fast: use("gpu")`` gives the statement ``use("gpu")``, with the condition that ``fast`` is true.
"""

from __future__ import annotations

import ast
import functools
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from acme_js._user_code._source_uses import parse

#: How many cells, files and functions have their statements cached.
SOURCES_MAX = 10_000

#: A test with the outcome that it needs, or None if only running the program could tell.
Condition = tuple[ast.expr, bool] | None

_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
#: IPython's cell magics that run their cell once, in the notebook's scope.
_TRANSPARENT_MAGICS = ("time", "capture", "prun")


class Statement(NamedTuple):
    #: A simple statement, a definition, an item of a ``with`` that is still open, or a head that
    #: binds names.
    node: ast.AST
    conditions: tuple[Condition, ...]
    #: The names that it binds, and the calls that it makes.
    binds: frozenset[str]
    calls: tuple[ast.Call, ...]


@functools.lru_cache(SOURCES_MAX)
def without_magic(cell: str) -> str:
    """The code below ``%%time``, which IPython's history has as a string."""
    match parse(cell).body if "run_cell_magic" in cell else []:
        case [ast.Expr(ast.Call(ast.Attribute(attr="run_cell_magic"), arguments))]:
            name, *_, code = (getattr(one, "value", "") for one in arguments)
            return str(code) if name in _TRANSPARENT_MAGICS else cell
    return cell


@functools.lru_cache(SOURCES_MAX)
def statements_of(
    source: str, first_line: int = 0, line: int = 0, column: int = 0
) -> list[Statement]:
    """The statements of the module, or of the function that starts at ``first_line``.

    With ``line`` and ``column``, only those that may have run when execution is there.
    """
    body = parse(source).body
    if first_line:
        functions = (
            node
            for node in ast.walk(ast.Module(body, []))
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
            and min(one.lineno for one in (node, *node.decorator_list)) == first_line
        )
        body = next((one.body for one in functions), [])
    return list(_before(body, line, column, is_in_loop=False) if line else _whole(body, ()))


def _whole(body: Sequence[ast.stmt], conditions: tuple[Condition, ...]) -> Iterator[Statement]:
    """Yields the statements of a block that has run to its end."""
    for node in body:
        if isinstance(node, ast.If):
            yield from _whole(node.body, (*conditions, (node.test, True)))
            yield from _whole(node.orelse, (*conditions, (node.test, False)))
        elif blocks := _blocks(node):
            yield from _heads(node, conditions)
            for block in blocks:
                yield from _whole(block, conditions if _runs(node, block) else (*conditions, None))
        else:
            yield _statement(node, conditions)
        if _blocks(node) and _may_return(node):
            is_guard = isinstance(node, ast.If) and isinstance(node.body[-1], ast.Return)
            conditions += ((node.test, False) if isinstance(node, ast.If) and is_guard else None,)


def _before(
    body: Sequence[ast.stmt], line: int, column: int, is_in_loop: bool
) -> Iterator[Statement]:
    """Yields the statements of a block that may have run before execution reached ``line``."""
    if is_in_loop:
        # An earlier round may have run what follows.
        yield from _whole([one for one in body if one.lineno > line], (None,))
    for node in body:
        if (node.end_lineno or 0, node.end_col_offset or 0) <= (line, column):
            # Execution has got past it, so it has not returned.
            yield from _whole([node], ())
        elif node.lineno <= line:
            yield from _inside(node, line, column, is_in_loop)


def _inside(node: ast.stmt, line: int, column: int, is_in_loop: bool) -> Iterator[Statement]:
    for block in _blocks(node):
        if block[0].lineno <= line <= (block[-1].end_lineno or 0):
            yield from _heads(node, ())
            yield from (_statement(item, ()) for item in getattr(node, "items", ()))
            is_loop = isinstance(node, (ast.For, ast.AsyncFor, ast.While))
            yield from _before(block, line, column, is_in_loop or is_loop)
        elif is_in_loop or (block[0].lineno < line and not isinstance(node, (ast.If, ast.Match))):
            yield from _whole(block, (None,))


def _blocks(node: ast.stmt) -> list[list[ast.stmt]]:
    if isinstance(node, _DEFINITIONS):
        return []
    branches = [one.body for name in ("handlers", "cases") for one in getattr(node, name, ())]
    blocks = [getattr(node, "body", []), *branches]
    blocks += [getattr(node, "orelse", []), getattr(node, "finalbody", [])]
    return [one for one in blocks if one]


def _runs(node: ast.stmt, block: list[ast.stmt]) -> bool:
    """Whether a block runs once whenever its statement does, provided that nothing raises."""
    if hasattr(node, "handlers"):
        return all(block is not one.body for one in node.handlers)
    return isinstance(node, (ast.With, ast.AsyncWith))


def _heads(node: ast.stmt, conditions: tuple[Condition, ...]) -> Iterator[Statement]:
    targets = [one.optional_vars for one in getattr(node, "items", ())]
    for target in filter(None, [getattr(node, "target", None), *targets]):
        yield _statement(target, conditions)


def _may_return(node: ast.stmt) -> bool:
    inner = (one for block in _blocks(node) for one in block)
    return isinstance(node, ast.Return) or any(map(_may_return, inner))


def _statement(node: ast.AST, conditions: tuple[Condition, ...]) -> Statement:
    if isinstance(node, _DEFINITIONS):
        return Statement(node, conditions, frozenset([node.name]), ())
    inner = list(evaluated_nodes(node))
    binds = [x.id for x in inner if isinstance(x, ast.Name) and not isinstance(x.ctx, ast.Load)]
    calls = tuple(one for one in inner if isinstance(one, ast.Call))
    return Statement(node, conditions, frozenset(binds), calls)


def evaluated_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Like ``ast.walk``, without the bodies of lambdas, which run later."""
    yield node
    if not isinstance(node, ast.Lambda):
        for child in ast.iter_child_nodes(node):
            yield from evaluated_nodes(child)
