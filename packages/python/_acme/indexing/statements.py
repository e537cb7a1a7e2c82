"""Lists the statements of a block in the order in which they run, with their conditions.

For example, ``if fast: use("gpu")`` gives the head ``if fast``, and then the statement
``use("gpu")``, with the condition that ``fast`` is true. Start at ``whole`` and ``before``.
"""

from __future__ import annotations

import ast
import dataclasses
import functools
from collections.abc import Iterator, Sequence
from typing import Optional

from _acme.indexing import syntax
from _acme.indexing.uses import Uses, uses_of

#: A test with the outcome that it needs, or None if only running the program could tell.
Condition = Optional[tuple[ast.expr, bool]]


@dataclasses.dataclass
class Statement:
    """A simple statement, the head of a block or definition, or an item of an open ``with``."""

    node: ast.AST
    #: The nodes that it evaluates itself.
    parts: Sequence[ast.AST]
    conditions: tuple[Condition, ...] = ()
    #: The head of the block that it is in.
    head: Statement | None = None
    #: For a member of a definition, what its names start with, such as ``Model.``.
    prefix: str = ""
    #: What it binds without a node of that name.
    names: Sequence[str] = ()

    @functools.cached_property
    def binds(self) -> list[str]:
        """Dotted names such as ``RATE``, ``Model.K`` and ``fit.__defaults__``."""
        stored = filter(None, map(syntax.stored_name, self._evaluated()))
        return [self.prefix + one for one in (*self.names, *stored)]

    @property
    def variables(self) -> set[str]:
        return {one.partition(".")[0] for one in self.binds}

    @functools.cached_property
    def calls(self) -> list[ast.Call]:
        """Those of a simple statement."""
        is_simple = self.node in self.parts
        return [one for one in self._evaluated() if is_simple and isinstance(one, ast.Call)]

    @functools.cached_property
    def uses(self) -> Uses:
        uses = uses_of(self.parts)
        if getattr(self.node, "name", None) in self.names:
            uses.called |= uses.named
            uses.receivers.update(name for one in self.parts for name in syntax.chain(one)[1:2])
        # What a branch assigns depends on its condition.
        uses.named.update(self.head.uses.named if self.head else ())
        return uses

    def _evaluated(self) -> Iterator[ast.AST]:
        return (one for part in self.parts for one in syntax.evaluated_nodes(part))


def whole(
    body: Sequence[ast.stmt],
    conditions: tuple[Condition, ...] = (),
    head: Statement | None = None,
    prefix: str = "",
) -> Iterator[Statement]:
    """Yields the statements of a block that has run to its end."""
    for node in body:
        names = [node.name] if isinstance(node, syntax.DEFINITIONS) else []
        names += (name for name, _ in syntax.bindings(node))
        yield (own := Statement(node, _parts(node), conditions, head, prefix, names))
        if isinstance(node, ast.ClassDef):
            yield from whole(node.body, conditions, head, f"{own.binds[0]}.")
        elif isinstance(node, syntax.FUNCTIONS):
            for kind, values in (("", node.args.defaults), ("kw", node.args.kw_defaults)):
                if given := [one for one in values if one is not None]:
                    name = f"__{kind}defaults__"
                    yield Statement(node, given, conditions, head, f"{own.binds[0]}.", [name])
        for block in _blocks(node):
            yield from whole(block, (*conditions, *_conditions(node, block)), own, prefix)
        if _blocks(node) and _may_return(node):
            is_guard = isinstance(node, ast.If) and isinstance(node.body[-1], ast.Return)
            conditions += ((node.test, False) if isinstance(node, ast.If) and is_guard else None,)


def before(
    body: Sequence[ast.stmt], line: int, column: int, is_in_loop: bool = False
) -> Iterator[Statement]:
    """Yields the statements of a block that may have run before execution reached ``line``."""
    if is_in_loop:
        # An earlier round may have run what follows.
        yield from whole([one for one in body if one.lineno > line], (None,))
    for node in body:
        if (node.end_lineno or 0, node.end_col_offset or 0) <= (line, column):
            # Execution has got past it, so it has not returned.
            yield from whole([node])
        elif node.lineno <= line:
            yield from _inside(node, line, column, is_in_loop)


def _inside(node: ast.stmt, line: int, column: int, is_in_loop: bool) -> Iterator[Statement]:
    is_choice = isinstance(node, ast.If) or hasattr(node, "cases")
    for block in _blocks(node):
        if block[0].lineno <= line <= (block[-1].end_lineno or 0):
            yield Statement(node, _parts(node))
            yield from (Statement(item, [item]) for item in getattr(node, "items", ()))
            is_loop = isinstance(node, (ast.For, ast.AsyncFor, ast.While))
            yield from before(block, line, column, is_in_loop or is_loop)
        elif is_in_loop or (block[0].lineno < line and not is_choice):
            yield from whole(block, (None,))


def _parts(node: ast.AST) -> list[ast.AST]:
    if isinstance(node, syntax.DEFINITIONS):
        return [*node.decorator_list, *getattr(node, "bases", ()), *getattr(node, "keywords", ())]
    if not (hasattr(node, "body") or hasattr(node, "cases")):
        return [node]
    children = (one for one in ast.iter_child_nodes(node) if not isinstance(one, ast.stmt))
    return [x for one in children for x in ([one] if isinstance(one, ast.expr) else _parts(one))]


def _blocks(node: ast.stmt) -> list[list[ast.stmt]]:
    if isinstance(node, syntax.DEFINITIONS):
        return []
    branches = [one.body for name in ("handlers", "cases") for one in getattr(node, name, ())]
    blocks = [getattr(node, "body", []), *branches]
    blocks += [getattr(node, "orelse", []), getattr(node, "finalbody", [])]
    return [one for one in blocks if one]


def _conditions(node: ast.stmt, block: list[ast.stmt]) -> list[Condition]:
    """Has none if the block runs once whenever its statement does, provided that nothing raises."""
    if isinstance(node, ast.If):
        return [(node.test, block is node.body)]
    if hasattr(node, "handlers"):
        return [None for one in node.handlers if block is one.body]
    return [] if isinstance(node, (ast.With, ast.AsyncWith)) else [None]


def _may_return(node: ast.stmt) -> bool:
    inner = (one for block in _blocks(node) for one in block)
    return isinstance(node, ast.Return) or any(map(_may_return, inner))
