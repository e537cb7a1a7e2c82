"""Warns, before a map starts, about ways in which its calls would differ from a plain loop."""

from __future__ import annotations

import sys
import types
from collections.abc import Iterator
from typing import Any

from acme_js._fingerprint import Fingerprints
from acme_js._library_changes import library_changes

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
