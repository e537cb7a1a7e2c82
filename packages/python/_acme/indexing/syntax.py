"""Parses the user's source texts, and answers small questions about single nodes."""

from __future__ import annotations

import ast
import contextlib
import functools
import importlib.util
import threading
import warnings
from collections.abc import Container, Iterator

#: How many parsed modules and cells are cached.
TEXTS_MAX = 10_000

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
DEFINITIONS = (*FUNCTIONS, ast.ClassDef)
IMPORTS = (ast.Import, ast.ImportFrom)

#: ``catch_warnings`` restores the wrong filters if two threads overlap in it.
_parsing = threading.Lock()


@functools.lru_cache(TEXTS_MAX)
def parse(text: str | bytes) -> ast.Module:
    """Returns an empty module for an invalid text. The tree is shared, and must not be changed."""
    with _parsing, warnings.catch_warnings():
        warnings.simplefilter("ignore")
        with contextlib.suppress(SyntaxError, ValueError, RecursionError):
            return ast.parse(text)
    return ast.Module([], [])


def bindings(node: ast.AST) -> Iterator[tuple[str, str]]:
    """Yields each variable that an import makes, with the dotted name that it stands for."""
    for alias in node.names if isinstance(node, IMPORTS) else ():
        bound = alias.asname or alias.name.partition(".")[0]
        if isinstance(node, ast.ImportFrom):
            yield bound, f"{'.' * node.level}{node.module or ''}.{alias.name}"
        else:
            yield bound, alias.name if alias.asname else bound


def imported_modules(node: ast.AST, package: str | None = None) -> list[str]:
    """The modules that a statement in this package may import. That after ``from`` comes first."""
    if isinstance(node, ast.ImportFrom):
        with contextlib.suppress(ImportError, ValueError):
            base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            return [base, *(f"{base}.{alias.name}" for alias in node.names)]
    return [alias.name for alias in node.names] if isinstance(node, ast.Import) else []


def evaluated_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Like ``ast.walk``, without the bodies of lambdas, which run later."""
    yield node
    if not isinstance(node, ast.Lambda):
        for child in ast.iter_child_nodes(node):
            yield from evaluated_nodes(child)


def chain(node: ast.AST, local: Container[str] = ()) -> list[str]:
    """Returns ``c``, ``b`` and ``a`` for ``a.b[0].c()``."""
    if isinstance(node, ast.Attribute):
        return [node.attr, *chain(node.value, local)]
    if isinstance(node, (ast.Subscript, ast.Call)):
        return chain(node.value if isinstance(node, ast.Subscript) else node.func, local)
    return [node.id] if isinstance(node, ast.Name) and node.id not in local else []


def last_name(node: ast.AST) -> str:
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))


def text_of(node: ast.AST) -> str | None:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def stored_name(node: ast.AST) -> str | None:
    return node.id if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load) else None


def is_main_test(node: ast.AST) -> bool:
    return isinstance(node, ast.Compare) and ast.unparse(node) == "__name__ == '__main__'"
