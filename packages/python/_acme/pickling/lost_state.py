"""Finds the state that an object's own pickle would drop without an error.

RDKit leaves out the names and properties of a molecule, and NumPy and pandas the attributes that a
subclass adds. A call would see defaults in their place, and return other values than a loop.

The pickler uses ``attributes`` for arrays and data frames, and ``reduce_molecule`` for molecules.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Container
from typing import Any

from cloudpickle import cloudpickle


def library_of(kind: type) -> str:
    return str(kind.__module__).partition(".")[0]


def is_a(value: Any, module: str, name: str) -> bool:
    """Tests a value's class without importing its library."""
    return issubclass(type(value), getattr(sys.modules.get(module), name, ()))


def attributes(value: Any) -> dict[str, Any]:
    """Returns the attributes of an array or data frame that its pickle leaves out."""
    kind = type(value)
    if is_a(value, "numpy", "ndarray") and _is_pickled_by("numpy", kind):
        base = next(one for one in kind.__mro__ if library_of(one) == "numpy")
        added = {}
        if base is not kind:
            plain = sys.modules["numpy"].zeros((1, 1)).view(base)
            added = added_attributes(value, base, getattr(plain, "__dict__", ()))
        is_hard = is_a(value, "numpy.ma", "MaskedArray") and value._hardmask
        return {**added, "_hardmask": True} if is_hard else added
    is_pandas = is_a(value, "pandas.core.generic", "NDFrame") and _is_pickled_by("pandas", kind)
    if is_pandas and library_of(kind) != "pandas":
        base = next(one for one in kind.__mro__ if library_of(one) == "pandas")
        internal = {"_cache", *value._internal_names_set, *value._metadata, *vars(base())}
        return added_attributes(value, base, internal)
    return {}


def added_attributes(value: Any, base: type, internal: Container[str]) -> dict[str, Any]:
    """Returns the attributes that an instance of ``base`` lacks, if they can be pickled."""
    added = {}
    for name, one in getattr(value, "__dict__", {}).items():
        if name not in internal and not hasattr(base, name):
            # The object itself can be sent without this attribute, which calls may never need.
            with contextlib.suppress(Exception):
                cloudpickle.dumps(one, 5, buffer_callback=lambda _: None)
                added[name] = one
    return added


def _is_pickled_by(library: str, kind: type) -> bool:
    """Whether no class from elsewhere has chosen what the pickle holds."""
    methods = ("__reduce__", "__reduce_ex__", "__getstate__")
    others = (one for one in kind.__mro__[:-1] if library_of(one) != library)
    return all(vars(one).keys().isdisjoint(methods) for one in others)


def is_molecule(value: Any) -> bool:
    return is_a(value, "rdkit.Chem.rdchem", "Mol")


def reduce_molecule(molecule: Any) -> Any:
    """Reduces a molecule with all its properties, and without rounding its coordinates."""
    rdchem = sys.modules["rdkit.Chem.rdchem"]
    before, options = rdchem.GetDefaultPickleProperties(), rdchem.PropertyPickleOptions
    rdchem.SetDefaultPickleProperties(options.AllProps | getattr(options, "CoordsAsDouble", 0))
    try:
        return molecule.__reduce_ex__(5)
    finally:
        rdchem.SetDefaultPickleProperties(before)
