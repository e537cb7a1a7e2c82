"""Finds the statements of a notebook that configure an installed library, which calls would miss.

``settings.py`` sends the settings of a few libraries. For all others, the cells are searched for
assignments such as ``prefs.codegen.target = "numpy"`` and calls such as ``ct.set_defaults(…)``.
This only decides about a warning, so it may err in either direction.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import linecache
import re
import sys
import types
import warnings
from collections.abc import Iterator
from typing import Any, NamedTuple

from acme_js._fingerprint import Fingerprints
from acme_js._programs import definitions

#: How many parsed cells are cached.
CELLS_MAX = 10_000

#: Libraries whose settings calls get, or that only display things.
_HARMLESS_LIBRARIES = {
    *("jax", "mpmath", "pandas", "sklearn", "xarray", "matplotlib", "seaborn"),
    *("IPython", "altair", "bokeh", "holoviews", "plotly", "tqdm", "acme_js"),
}
#: Settings of output and resources. Seeds have a warning of their own.
_HARMLESS_NAMES = re.compile(
    r"(\b|_)(log(\b|_|g|level)|verbos|print|display|fig|style|theme|progress|tbl_|fmt_|thread|seed)"
    r"|set_default_dtype",
    re.IGNORECASE,
)
_SETTER = re.compile(r"(set|use|enable|disable|register|add_enabled)(_\w+)?|update")


class _Cell(NamedTuple):
    #: The dotted names that are assigned or called as setters, outside and inside of functions.
    outside: list[str]
    inside: list[str]
    #: The modules of its `from … import` statements.
    sources: list[str]


def cell_sources() -> list[str]:
    """The cells that the kernel has run, or the text of the script."""
    scope = vars(sys.modules["__main__"])
    return scope.get("_ih") or ["".join(linecache.getlines(scope.get("__file__", "")))]


def parsed(source: str) -> list[ast.AST]:
    """Returns the syntax tree in a list, which is empty if the cell is not valid."""
    with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return [ast.parse(source)]
    return []


def library_changes(found: Fingerprints) -> Iterator[str]:
    """Yields the dotted names of the settings, except those that some function sets too."""
    cells = [_read(source) for source in cell_sources()]
    repeated = {name for cell in cells for name in cell.inside}
    sources = {name for cell in cells for name in cell.sources}
    used = {name.partition(".")[0] for name in found.modules}
    # What the user's own modules import is not known here.
    may_use_any = not found.modules.isdisjoint(found.users_modules.files)
    for name in dict.fromkeys(name for cell in cells for name in cell.outside):
        if name not in repeated and not _HARMLESS_NAMES.search(name):
            library = _library_of(re.split(r"\W", name)[0], sources)
            if library and library not in _HARMLESS_LIBRARIES and (may_use_any or library in used):
                yield name


def _library_of(variable: str, sources: set[str]) -> str | None:
    """Returns the installed package that a variable of the notebook was imported from."""
    value: Any = vars(sys.modules["__main__"]).get(variable)
    if issubclass(type(value), types.ModuleType):
        homes = [value]
    else:
        modules = [sys.modules[name] for name in sources if name in sys.modules]
        homes = [one for one in modules if vars(one).get(variable, one) is value]
    for module in homes:
        library = module.__name__.partition(".")[0]
        if library not in sys.stdlib_module_names and definitions.is_installed(vars(module)):
            return library
    return None


@functools.lru_cache(CELLS_MAX)
def _read(source: str) -> _Cell:
    cell = _Cell([], [], [])
    pending = [(node, cell.outside) for node in parsed(source)]
    while pending:
        node, names = pending.pop()
        if isinstance(node, ast.ImportFrom) and node.module:
            cell.sources.append(node.module)
        elif isinstance(node, (ast.Attribute, ast.Subscript)) and isinstance(node.ctx, ast.Store):
            names.append(ast.unparse(node))
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            callee = ast.unparse(node.value.func)
            if _SETTER.fullmatch(callee.rpartition(".")[2]):
                names.append(f"{callee}(…)")
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            names = cell.inside
        pending += [(child, names) for child in reversed(list(ast.iter_child_nodes(node)))]
    return cell
