"""Describes objects that a table cannot hold, in texts that are the same in every process.

Labels and error messages use ``brief``. ``detailed`` is for unequal values whose brief texts are
the same.
"""

from __future__ import annotations

import ast
import dataclasses
import functools
import inspect
import itertools
import linecache
import math
import re
import types
from collections.abc import Iterable, Mapping
from typing import Any

import numpy

from _acme.indexing.index import index_of
from _acme.serving.keywords import signature_of

BRIEF_CHARS = 80
#: A detailed description shows this many entries of a collection, down to this depth.
ENTRIES = 12
DEPTH = 3

_COLLECTIONS = (list, tuple, dict, set, frozenset)
#: Matches the repr of a string.
_STRING = r"""(?:'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")"""


def brief(value: Any) -> str:
    """A short text, such as ``1.5 h`` or ``ndarray (5, 2)``, which unequal values may share."""
    kind = type(value).__name__
    try:
        if own := _own_text(value):
            return own
        if _is_array(value):
            return f"{kind} {value.shape}"
        if isinstance(value, (*_COLLECTIONS, bytes, bytearray)):
            return f"{kind} of {len(value)}"
        if isinstance(value, types.FunctionType) and value.__name__ != "<lambda>":
            return value.__name__
        # Without a repr, show only the type. Attributes are added only to distinguish objects.
        text = kind if _lacks_repr(value) else detailed(value)
    except Exception:
        # The user's properties may raise.
        return kind
    return text if len(text) <= BRIEF_CHARS else kind


def detailed(value: Any, depth: int = DEPTH) -> str:
    """A description with the contents or parameters of the value. It may be long."""
    try:
        return _detailed(value, depth - 1) if depth >= 0 else "..."
    except Exception:
        # The user's properties and __repr__ may raise.
        return type(value).__name__


def _detailed(value: Any, depth: int) -> str:
    kind = type(value).__name__
    if value is ...:
        return "..."
    if isinstance(value, str):
        return repr(str(value))
    if isinstance(value, (numpy.number, numpy.bool_, numpy.dtype)):
        return str(value)
    if isinstance(value, functools.partial):
        return _call(detailed(value.func, depth), value.args, value.keywords, depth)
    if isinstance(value, types.MethodType):
        return f"{detailed(value.__self__, depth)}.{value.__name__}"
    if isinstance(value, types.FunctionType):
        return _function(value, depth)
    if _has_name(value):
        return str(value.__name__)
    if _is_array(value):
        return _own_text(value) or _array(value)
    if isinstance(value, _COLLECTIONS):
        return _collection(value, depth)
    if kind.startswith("rv_") and hasattr(value, "dist"):
        # A frozen distribution of SciPy.
        return _call(value.dist.name, value.args, value.kwds, depth)
    if dataclasses.is_dataclass(value):
        fields = [one.name for one in dataclasses.fields(value) if one.repr]
        return _call(kind, (), {name: getattr(value, name) for name in fields}, depth)
    if _lacks_repr(value):
        public = {name: one for name, one in vars(value).items() if not name.startswith("_")}
        return _call(kind, (), public, depth) if public else kind
    return _repr_line(value)


def _own_text(value: Any) -> str | None:
    """The text that ``print`` shows, such as ``1.5 h``, if the value has a short one of its own."""
    own = inspect.getattr_static(type(value), "__str__")
    if isinstance(value, (*_COLLECTIONS, str, bytes, bytearray)) or own is numpy.ndarray.__str__:
        return None
    if _has_name(value):
        return None
    # Printing a large array may be slow.
    if _is_array(value) and not math.prod(value.shape) <= ENTRIES:
        return None
    if own is not object.__str__:
        text = _stable(str(value))
    elif _is_array(value) and value.shape == () and not _lacks_repr(value):
        # A single value, such as a coordinate on the sky, of which a shape would say nothing.
        text = _repr_line(value)
    else:
        return None
    has_address = any(one in text.lower() for one in (f"{id(value):x}", str(id(value))))
    is_short = len(text) <= BRIEF_CHARS and text.isprintable()
    return text.strip() if is_short and not has_address else None


def _repr_line(value: Any) -> str:
    return re.sub(r"\s*\n\s*", " ", _stable(repr(value)))


def _stable(text: str) -> str:
    """Removes what differs between processes: addresses, and the order in sets of strings."""

    def sort(found: re.Match[str]) -> str:
        return f"{{{', '.join(sorted(re.findall(_STRING, found[0])))}}}"

    text = re.sub(r" at 0x[0-9a-fA-F]+", "", text)
    return re.sub(rf"\{{{_STRING}(?:, {_STRING})+\}}", sort, text)


def _has_name(value: Any) -> bool:
    return inspect.ismodule(value) or (callable(value) and hasattr(value, "__name__"))


def _lacks_repr(value: Any) -> bool:
    return inspect.getattr_static(type(value), "__repr__") is object.__repr__


def _is_array(value: Any) -> bool:
    has_shape = isinstance(getattr(value, "shape", None), tuple)
    return has_shape and not isinstance(value, (numpy.generic, numpy.dtype))


def _array(value: Any) -> str:
    # Ignore the names of Dask arrays, which may be random.
    has_name = type(value).__name__ in ("Series", "DataArray") and value.name is not None
    if has_name:
        return f"{brief(value)} {value.name}"
    if math.prod(value.shape) <= ENTRIES and hasattr(value, "tolist"):
        return f"{type(value).__name__} {detailed(value.tolist())}"
    return brief(value)


def _collection(value: Any, depth: int) -> str:
    if isinstance(value, dict):
        pairs = (f"{detailed(key, depth)}: {detailed(one, depth)}" for key, one in value.items())
        return f"{{{_joined(pairs)}}}"
    texts = (detailed(one, depth) for one in value)
    if isinstance(value, (set, frozenset)):
        return f"{{{_joined(sorted(texts))}}}"
    return f"[{_joined(texts)}]" if isinstance(value, list) else f"({_joined(texts)})"


def _joined(texts: Iterable[str]) -> str:
    first = list(itertools.islice(texts, ENTRIES + 1))
    return ", ".join(first if len(first) <= ENTRIES else [*first[:ENTRIES], "..."])


def _call(name: str, args: Iterable[Any], keywords: Mapping[str, Any], depth: int) -> str:
    texts = [detailed(one, depth) for one in args]
    texts += [f"{key}={detailed(one, depth)}" for key, one in keywords.items()]
    return f"{name}({', '.join(texts)})"


def _function(function: types.FunctionType, depth: int) -> str:
    """Describes a function with its closure and defaults, which may be all that differs."""
    code, name = function.__code__, function.__name__
    cells = zip(code.co_freevars, function.__closure__ or (), strict=True)
    bound = {variable: cell.cell_contents for variable, cell in cells}
    if name == "<lambda>":
        name = _lambda_source(code) or name
        parameters = signature_of(function).parameters.values()
        bound.update({one.name: one.default for one in parameters if one.default is not one.empty})
    # Others can read labels, and a text, or an object with one, may be a key.
    shown = (int, float, complex, numpy.number, types.FunctionType, type(None))
    bound = {key: one if isinstance(one, shown) else ... for key, one in bound.items()}
    is_decorated = hasattr(function, "__wrapped__")
    return _call(f"{name} ", (), bound, depth) if bound and not is_decorated else name


def _lambda_source(code: types.CodeType) -> str | None:
    source = "".join(linecache.getlines(code.co_filename))
    in_line = index_of(source).definitions.get(code.co_firstlineno, ())
    found = [one for one in in_line if isinstance(one, ast.Lambda)]
    if len(found) > 1 and hasattr(code, "co_positions"):
        starts = {(line, column) for line, _, column, _ in code.co_positions()}
        found = [one for one in found if (one.body.lineno, one.body.col_offset) in starts]
    return ast.unparse(found[0]) if len(found) == 1 else None
