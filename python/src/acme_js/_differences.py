"""Warns, before a map starts, about ways in which its calls would differ from a plain loop."""

from __future__ import annotations

import ast
import functools
import sys
from collections.abc import Iterator
from typing import Any

from acme_js._fingerprint import Fingerprints
from acme_js._statements import parsed

CELLS_MAX=1000
def cell_sources(): return vars(sys.modules["__main__"]).get("_ih", [])
from acme_js._module_files import ModuleFile
from acme_js._modules import UsersModules

#: How many settings a warning names.
SETTINGS_SHOWN = 5

_FORMULA_LIBRARIES = ("patsy", "formulaic", "statsmodels")
_INITIALIZER = "in a function, and pass that function as initializer="
#: Classes to which notebooks and other packages add accessors and methods.
_EXTENDED = {
    "pandas": ("DataFrame", "Series", "Index"),
    "pandas.core.groupby": ("DataFrameGroupBy", "SeriesGroupBy"),
    "xarray": ("Dataset", "DataArray"),
}


def module_differences(found: Fingerprints, initializer: Any) -> Iterator[str]:
    """Yields warnings about user modules whose state in this process differs from their files."""
    code = getattr(getattr(initializer, "func", initializer), "__code__", None)
    initialized = code.co_names if code else ()
    modules = found.users_modules
    assigned = _assigned_in_cells(modules) if modules.files else set()
    changes: dict[str, str] = {}
    constants: set[str] = set()
    for name, path in sorted(modules.files.items()):
        module, file = sys.modules[name], ModuleFile.read(path)
        constants.update(f"{name}.{one}" for one in file.constants)
        if file.was_edited(module):
            yield (
                f"{path} was edited after it was imported, so workers run other code than this "
                f"process: reload it with importlib.reload({name}), or restart the kernel"
            )
            continue
        for text in file.changed_constants(module, assigned):
            changes[text.partition(" ")[0]] = text
    for name in assigned - constants:
        if not any(name.startswith(f"{one}.") for one in found.restored):
            changes[name] = f"{name} was assigned here and not in its file"
    for name, text in sorted(changes.items()):
        if name.rpartition(".")[2] not in initialized:
            yield (
                f"{text}, which workers import: pass the value as an argument, edit the file and "
                f"reload the module, or set it {_INITIALIZER}"
            )


def _assigned_in_cells(modules: UsersModules) -> set[str]:
    """Finds the module attributes that cells assign, as in ``config.DATA = load()``."""
    scope = vars(sys.modules["__main__"])
    cells = cell_sources()
    assigned: set[str] = set()
    for is_reload, (root, *attributes) in (one for cell in cells for one in _changes_in(cell)):
        owner = modules.name_of(scope[root]) if root in scope else None
        if owner is not None:
            name = ".".join([owner, *attributes])
            if is_reload:
                assigned = {one for one in assigned if not one.startswith(f"{name}.")}
            else:
                assigned.add(name)
    return assigned


@functools.lru_cache(CELLS_MAX)
def _changes_in(cell: str) -> list[tuple[bool, list[str]]]:
    """The dotted names that a cell reloads (True) or assigns to (False), outside of functions."""
    pending = parsed(cell)[::-1]
    changes = []
    while pending:
        node = pending.pop()
        if isinstance(node, (ast.Attribute, ast.Subscript)) and isinstance(node.ctx, ast.Store):
            changes.append((False, ast.unparse(node).partition("[")[0].split(".")))
        elif isinstance(node, ast.Call) and node.args and ast.unparse(node.func).endswith("reload"):
            changes.append((True, ast.unparse(node.args[0]).split(".")))
        elif not isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            pending += reversed(list(ast.iter_child_nodes(node)))
    return changes
