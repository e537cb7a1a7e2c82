"""The named values inside a result that only Python can take apart, for the columns of its table.

They are stored beside the complete value, because a pickle cannot be read without its classes, and
does not even hold the field names of a named tuple.
"""

from __future__ import annotations

import dataclasses
import datetime
import itertools
import numbers
import pickle
import struct
import sys
import types
from collections.abc import Callable, Iterable, Mapping
from typing import Any

#: As ``resultLimits`` of the client: anything with more entries is data, not a record.
FIELDS_MAX = 1500
DEPTH_MAX = 16
#: A longer text is in the complete value only.
TEXT_MAX = 16_384
#: Begins the bytes that ``pickled-fields.ts`` looks for.
SIGNATURE = b"acme fields 1\n"
#: Stands for a value that is no column.
OTHER = ...


def with_fields(stored: Callable[[Any, str], Any], value: Any, form: str) -> tuple[str, Any]:
    """What ``stored`` of ``results.py`` gives, and the fields that would not be seen in it.

    ``named``: a dict with one entry per dataset. ``outputs``: a tuple that is stored as one value.
    """
    try:
        kind, content = stored(value, form)
    except MemoryError:
        raise
    except Exception as error:
        raise TypeError(_unstorable_text(stored, value, error)) from None
    if kind == "pickle":
        return kind, _pickle_with_fields(content, value)
    if not isinstance(value, tuple) or form != "datasets" or kind == "typed":
        return kind, content
    if kind == "value":
        return "outputs", content
    names = _names_of(value)
    return (kind, content) if names is None else ("named", [names, content])


def _unstorable_text(stored: Callable[[Any, str], Any], value: Any, error: Exception) -> str:
    """Names the innermost part that cannot be stored either."""

    def fails(part: Any) -> bool:
        try:
            stored(part, "value")
        except Exception:
            return True
        return False

    path: list[str] = []
    while len(path) < DEPTH_MAX:
        name, part = next((one for one in _parts_of(value) if fails(one[1])), (None, value))
        if name is None:
            break
        path.append(name)
        value = part
    what = f"its field {'.'.join(path)}" if path else "it"
    names = _names_of(value) if isinstance(value, tuple) else None
    example = f", such as its {' and '.join(names[:2])}" if names else ""
    return (
        f"the return value could not be stored: {what} is of type {type(value).__name__}, which "
        f"cannot be pickled ({error}). In its place return the numbers, text or arrays that you "
        f"need{example}"
    )


def _parts_of(value: Any) -> list[tuple[str, Any]]:
    try:
        entries = value if isinstance(value, dict) else _entries_of(value, is_whole=False)
    except Exception:
        # The user's properties and mappings may raise.
        return []
    if entries is None:
        entries = dict(enumerate(value)) if isinstance(value, (list, tuple)) else {}
    return [(str(name), part) for name, part in itertools.islice(entries.items(), FIELDS_MAX)]


def _pickle_with_fields(pickled: bytes, value: Any) -> bytes:
    """Puts the fields first, as bytes that every reader of pickles drops at once."""
    try:
        fields = _Outline().of(value, 0)
    except Exception:
        # The user's properties and mappings may raise, which must not cost the result.
        return pickled
    if type(fields) is not dict:
        return pickled
    data = SIGNATURE + pickle.dumps(fields, 4)
    protocol, rest = pickled[:2], memoryview(pickled)[2:]
    size = struct.pack("<I", len(data))
    return b"".join([protocol, pickle.BINBYTES, size, data, pickle.POP, rest])


class _Outline:
    """Makes nested dicts of single values."""

    def __init__(self) -> None:
        self._room = FIELDS_MAX

    def of(self, value: Any, depth: int) -> Any:
        entries = _entries_of(value, is_whole=depth == 0) if depth < DEPTH_MAX else None
        if entries is None:
            return _single(value)
        if not 0 < len(entries) <= self._room:
            return OTHER
        self._room -= len(entries)
        return {name: self.of(entry, depth + 1) for name, entry in entries.items()}


def _entries_of(value: Any, is_whole: bool) -> dict[str, Any] | None:
    """None for a value that is no record."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
    if isinstance(value, types.SimpleNamespace):
        return vars(value)
    if isinstance(value, tuple):
        names = _names_of(value)
        if names is None and is_whole and len(value) <= FIELDS_MAX:
            names = [f"result_{at}" for at in range(len(value))]
        return None if names is None else dict(zip(names, value))
    if isinstance(value, Mapping) and len(value) <= FIELDS_MAX:
        return dict(value) if all(isinstance(key, str) for key in value) else None
    return _series_entries(value)


def _names_of(value: tuple[Any, ...]) -> list[str] | None:
    names: Iterable[str] = getattr(value, "_fields", ())
    listed = [str(name) for name in names]
    return listed if listed and len(listed) == len(value) else None


def _series_entries(value: Any) -> dict[str, Any] | None:
    pandas: Any = sys.modules.get("pandas")
    if pandas is None or not isinstance(value, pandas.Series) or len(value) > FIELDS_MAX:
        return None
    # Positions and times are the axis of data, whose length differs from call to call.
    axes = (pandas.RangeIndex, pandas.DatetimeIndex, pandas.TimedeltaIndex)
    if isinstance(value.index, axes):
        return None
    entries = {_label(label): entry for label, entry in value.items()}
    return entries if len(entries) == len(value) else None


def _label(label: Any) -> str:
    return ".".join(map(str, label)) if isinstance(label, tuple) else str(label)


def _single(value: Any) -> Any:
    """As a built-in type, which can be read without NumPy."""
    numpy: Any = sys.modules.get("numpy")
    if numpy and isinstance(value, (numpy.generic, numpy.ndarray)):
        is_plain = isinstance(value, numpy.generic) or type(value) is numpy.ndarray
        if not is_plain or value.ndim > 0 or value.dtype.kind not in "biufU":
            return OTHER
        value = value.item()
    if value is None or type(value) in (bool, datetime.datetime, datetime.date):
        return value
    if isinstance(value, str):
        return str.__str__(value) if len(value) <= TEXT_MAX else OTHER
    if isinstance(value, numbers.Integral):
        return int(value)
    return float(value) if isinstance(value, float) else OTHER
