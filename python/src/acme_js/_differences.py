"""Warns, before a map starts, about ways in which its calls would differ from a plain loop."""

from __future__ import annotations

import ast
import contextlib
import functools
import linecache
import sys
import types
import warnings
from collections.abc import Iterator
from typing import Any

from acme_js._fingerprint import Fingerprints
from acme_js._module_files import ModuleFile
from acme_js._modules import UsersModules

#: How many parsed cells are cached.
CELLS_MAX = 10_000

_INITIALIZER = "in a function, and pass that function as initializer="
#: Classes to which notebooks and other packages add accessors and methods.
_EXTENDED = {
    "pandas": ("DataFrame", "Series", "Index"),
    "pandas.core.groupby": ("DataFrameGroupBy", "SeriesGroupBy"),
    "xarray": ("Dataset", "DataArray"),
}


def differences(found: Fingerprints, initializer: Any) -> Iterator[str]:
    """Yields the texts of warnings."""
    for name in sorted(found.writable_files):
        yield (
            f"{name} is a memmap that is open for writing, but each call gets a copy, and what it "
            "writes does not reach the file: return the values, or open the memmap in the function"
        )
    lookups = {"globals", "eval", "exec"} & found.global_names - vars(
        sys.modules["__main__"]
    ).keys()
    lookups |= {"__subclasses__"} & found.mentioned
    for name in sorted(lookups):
        yield (
            f"{name}() finds only those variables and classes of the notebook that the code of the "
            "call names: name those that it needs in the function"
        )
    if initializer is None:
        for name in _additions(found):
            yield f"{name} was set here, and workers do not have it: register it {_INITIALIZER}"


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
    cells = scope.get("_ih") or ["".join(linecache.getlines(scope.get("__file__", "")))]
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
    pending: list[ast.AST] = []
    with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        pending.append(ast.parse(cell))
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


def _additions(found: Fingerprints) -> Iterator[str]:
    """The attributes that the code uses, and that were added to a library's class or module."""
    holders = dict(found.imported)
    for module, names in _EXTENDED.items():
        classes = (getattr(sys.modules.get(module), name, None) for name in names)
        holders.update({id(one): one for one in classes if one is not None})
    for holder in holders.values():
        if not isinstance(holder, (type, types.ModuleType)):
            continue
        if holder.__name__ == "__main__" or holder.__name__ in found.users_modules.files:
            continue
        for name in sorted(found.mentioned & vars(holder).keys()):
            member = vars(holder)[name]
            if type(member).__name__.endswith("Accessor"):
                member = getattr(holder, name)
            if isinstance(member, (type, types.FunctionType)):
                is_tqdm = name.startswith("progress_") and member.__module__ == "tqdm.std"
                is_repeated = is_tqdm and "pandas" in found.mentioned
                if (member.__module__ == "__main__" or is_tqdm) and not is_repeated:
                    yield f"{holder.__name__}.{name}"
