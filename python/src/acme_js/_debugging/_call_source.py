"""Writes a failed call as Python source that can be pasted into a cell of the notebook.

The entry point is ``show_calls_as_python``. A map's error then shows ``fit(X, rate=0.1)``, with the
notebook's own variable names for values that are too large to write out.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import decimal
import enum
import fractions
import functools
import itertools
import keyword
import math
import pathlib
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

import numpy

from acme_js._arguments import Calls, is_a
from acme_js._errors import MapError
from acme_js._pickling._descriptions import brief

#: A value with longer source is shown by the name of its variable, if it has one.
SHORT_CHARS = 80
#: Larger values are never written out.
SOURCE_CHARS = 1000
SOURCE_ENTRIES = 50
SOURCE_DEPTH = 4
#: How many entries of each of the notebook's lists and dicts are searched for a value.
SEARCHED_ENTRIES = 10_000

#: The repr of these types is a call of their constructor.
_CONSTRUCTED = (decimal.Decimal, fractions.Fraction, datetime.date, datetime.time)


def show_calls_as_python(
    error: BaseException, function: Callable[..., Any], name: str, calls: Calls
) -> None:
    """Rewrites the calls in a MapError's message as Python source instead of labels."""
    if not isinstance(error, MapError):
        return
    writer = _Writer(vars(sys.modules["__main__"]))
    for shown in error._shown_calls:
        # An exception from the user's objects must not hide the failure of the map.
        with contextlib.suppress(Exception):
            callee = writer.source(function) or name
            args, named = calls.arguments(shown["position"])
            counted = {name: one for name, one in named.items() if calls.columns[name].is_counted}
            source = writer.call(callee, args, counted)
            head = f"{shown['name']}, "
            error.args = (str(error).replace(head + shown["text"], head + source, 1),)


class _NoSource(Exception):
    """The value has no name, and cannot be written out."""


class _Writer:
    """Turns values into expressions that are valid among the notebook's ``variables``."""

    def __init__(self, variables: Mapping[str, Any]) -> None:
        # Names such as _ and _3 are IPython's output history.
        self._variables = {
            name: one
            for name, one in variables.items()
            if not name.startswith("_") and name not in ("In", "Out")
        }

    def call(self, callee: str, args: Iterable[Any], keywords: Mapping[str, Any]) -> str:
        return _call(callee, args, keywords, self._argument)

    def _argument(self, value: Any) -> str:
        text = self.source(value)
        # Write a tuple item by item, so that a groupby's (key, frame) still shows its key.
        if text is None and type(value) is tuple and 1 < len(value) <= SOURCE_ENTRIES:
            text = f"({', '.join(map(self._argument, value))})"
        return text or f"<{brief(value)}>"

    def source(self, value: Any) -> str | None:
        try:
            return self._source(value, SOURCE_DEPTH)
        except _NoSource:
            return None

    def _source(self, value: Any, depth: int) -> str:
        text = None
        with contextlib.suppress(_NoSource):
            text = self._scalar(value) or (self._composite(value, depth - 1) if depth else None)
        if text is None or len(text) > SHORT_CHARS or isinstance(value, numpy.ndarray):
            text = next(self._names(value), text)
        if text is None or len(text) > SOURCE_CHARS:
            raise _NoSource
        return text

    def _scalar(self, value: Any) -> str | None:
        kind = type(value)
        if kind in (float, complex) and not math.isfinite(abs(value)):
            return f"{kind.__name__}('{value}')"
        if kind in (str, bytes):
            return repr(value[:SOURCE_CHARS])
        if value is None or kind in (bool, int, float, complex, range, slice):
            return repr(value)
        if kind.__name__ in ("NAType", "NaTType"):
            return self._global(value, "pandas", kind.__name__.removesuffix("Type"))
        if isinstance(value, enum.Enum):
            is_named = (value.name or "").isidentifier()
            return self._global(kind) + (f".{value.name}" if is_named else f"({value.value!r})")
        if isinstance(value, pathlib.Path):
            return f"{self._global(pathlib.Path)}({str(value)!r})"
        if isinstance(value, numpy.generic) and value.dtype.kind in "biufcUS":
            is_digits = value.dtype.kind == "f" and numpy.isfinite(value)
            text = str(value) if is_digits else self._scalar(value.item())
            return f"{self._global(kind)}({text})"
        if isinstance(value, (*_CONSTRUCTED, datetime.timedelta, numpy.generic)):
            _, parenthesis, rest = repr(value).partition("(")
            return f"{self._global(kind)}({rest}" if parenthesis else None
        return None

    def _composite(self, value: Any, depth: int) -> str | None:
        kind, inner = type(value), functools.partial(self._source, depth=depth)
        if kind is dict and len(value) <= SOURCE_ENTRIES:
            return "{" + ", ".join(f"{inner(k)}: {inner(one)}" for k, one in value.items()) + "}"
        if kind in (list, tuple, set, frozenset) and len(value) <= SOURCE_ENTRIES:
            items = ", ".join(map(inner, value))
            if kind is tuple:
                return f"({items},)" if len(value) == 1 else f"({items})"
            return f"[{items}]" if kind is list else f"{kind.__name__}([{items}])"
        if kind is numpy.ndarray and 0 < value.size <= SOURCE_ENTRIES and not value.dtype.names:
            return f"{self._global(numpy.array)}({inner(value.tolist())}, '{value.dtype}')"
        if kind is functools.partial:
            return _call(self._global(kind), [value.func, *value.args], value.keywords, inner)
        if isinstance(value, tuple) and hasattr(value, "_asdict"):
            return _call(self._global(kind), (), value._asdict(), inner)
        # The constructors below may not restore all of the state, so a variable is preferred.
        if name := next(self._names(value), None):
            return name
        if dataclasses.is_dataclass(kind):
            names = [one.name for one in dataclasses.fields(value) if one.init]
            return _call(self._global(kind), (), {k: getattr(value, k) for k in names}, inner)
        if is_a(value, "sklearn.base", "BaseEstimator"):
            text = " ".join(repr(value).split())
            is_fitted = any(one.endswith("_") for one in vars(value))
            return None if is_fitted or "..." in text or "<" in text else text
        return self._global(value) if callable(value) else None

    def _global(self, value: Any, module: str = "", name: str = "") -> str:
        """Returns the name by which the notebook can refer to a class or function."""
        name = name or getattr(value, "__name__", "")
        parts = (module or getattr(value, "__module__", None) or "").split(".")
        for variable, one in self._variables.items():
            if one is value:
                return variable
        for length in range(1, len(parts) + 1):
            module = ".".join(parts[:length])
            if getattr(sys.modules.get(module), name, None) is not value:
                continue
            if module in ("builtins", "__main__"):
                return name
            for end in range(length, 0, -1):
                if alias := next(self._names(sys.modules[".".join(parts[:end])]), None):
                    return ".".join([alias, *parts[end:length], name])
            return ".".join([f"__import__({parts[0]!r})", *parts[1:length], name])
        raise _NoSource

    def _names(self, value: Any) -> Iterator[str]:
        """Expressions such as ``X`` and ``models[3]`` that evaluate to the value."""
        yield from (name for name, one in self._variables.items() if one is value)
        for name, holder in self._variables.items():
            if type(holder) in (list, tuple, dict):
                entries = holder.items() if type(holder) is dict else enumerate(holder)
                for key, one in itertools.islice(entries, SEARCHED_ENTRIES):
                    if one is value and type(key) in (int, str):
                        yield f"{name}[{key!r}]"
            elif (row := _row_number(holder, value)) is not None:
                yield f"{name}[{row}]"


def _row_number(array: Any, row: Any) -> int | None:
    """Finds a row's index by its address, since ``each(array)`` creates new views."""
    if not (isinstance(array, numpy.ndarray) and isinstance(row, numpy.ndarray)):
        return None
    if array.ndim < 2 or array.strides[0] == 0:
        return None
    at = (row.ctypes.data - array.ctypes.data) // array.strides[0]
    is_row = 0 <= at < len(array) and array[at].__array_interface__ == row.__array_interface__
    return at if is_row else None


def _call(
    callee: str, args: Iterable[Any], keywords: Mapping[str, Any], write: Callable[[Any], str]
) -> str:
    texts = [write(one) for one in args]
    for name, one in keywords.items():
        is_name = name.isidentifier() and not keyword.iskeyword(name)
        texts.append(f"{name}={write(one)}" if is_name else f"**{{{name!r}: {write(one)}}}")
    return f"{callee}({', '.join(texts)})"
