"""Warns, before a map starts, about ways in which its calls would differ from a plain loop."""

from __future__ import annotations

import ast
import functools
import sys
import types
from collections.abc import Iterator
from typing import Any

from acme_js._fingerprint import Fingerprints
from acme_js._library_changes import CELLS_MAX, cell_sources, library_changes, parsed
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
    for name in _functions_in_formulas(found):
        yield (
            f"a formula seems to use {name}(), but a call gets only what its code names, and may "
            f"find another {name}: name it in the function, for example in a line `_ = {name}`"
        )
    if initializer is None:
        added = list(_additions(found))
        for name in added:
            yield f"{name} was set here, and workers do not have it: register it {_INITIALIZER}"
        named = tuple(f".{name.rpartition('.')[2]}" for name in added)
        if changes := [name for name in library_changes(found) if not name.endswith(named)]:
            yield (
                f"calls run without what {' and '.join(changes[:SETTINGS_SHOWN])} changed here: "
                f"if it affects results, set it {_INITIALIZER}"
            )


def _functions_in_formulas(found: Fingerprints) -> list[str]:
    """The notebook's functions that only a text calls. Formulas have built-in ones, as `scale`."""
    if not any(name.partition(".")[0] in _FORMULA_LIBRARIES for name in found.modules):
        return []
    scope = vars(sys.modules["__main__"])
    named = {name: scope.get(name) for name in found.called_in_texts - found.global_names}
    functions = {k: one for k, one in named.items() if type(one) is types.FunctionType}
    return sorted(k for k, one in functions.items() if id(one) not in found.definitions)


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
    pending = parsed(cell)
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
