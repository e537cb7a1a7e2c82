"""The named values inside a result that only Python can take apart, for the columns of its table.

They are stored beside the complete value, because a pickle cannot be read without its classes, and
does not even hold the field names of a named tuple. Notes follow them, which only the table uses:
they have the single values of other types, such as a ``Decimal``, as numbers or text.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import enum
import itertools
import numbers
import os
import pickle
import struct
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Mapping, Sized
from typing import Any

#: As ``resultLimits`` of the client: anything with more entries is data, not a record.
FIELDS_MAX = 1500
DEPTH_MAX = 16
#: A longer text is in the complete value only.
TEXT_MAX = 16_384
#: Begins the bytes that ``pickled-fields.ts`` looks for.
SIGNATURE = b"acme fields 1\n"
NOTES_SIGNATURE = b"acme notes 1\n"
#: A dict with more keys that are not strings is data, such as a histogram.
OTHER_KEYS_MAX = 100
#: A float holds every integer up to this.
EXACT_INTEGERS = 2**53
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
    if kind == "typed" and isinstance(value, tuple) and form == "datasets":
        content[0].update(_member_types(value))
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


def _member_types(value: tuple[Any, ...]) -> dict[str, list[str]]:
    """A tuple of numbers is stored as one array, which loses the type of each."""

    def type_of(member: Any) -> str:
        if isinstance(member, bool):
            return "bool"
        if isinstance(member, numbers.Integral):
            return "int" if abs(int(member)) < EXACT_INTEGERS else str(int(member))
        return "float" if isinstance(member, numbers.Real) else "complex"

    if not 0 < len(value) <= FIELDS_MAX or not all(isinstance(x, numbers.Number) for x in value):
        return {}
    columns = list(_entries_of(value, is_whole=True) or ())
    return {"columns": columns, "members": [type_of(member) for member in value]}


def _pickle_with_fields(pickled: bytes, value: Any) -> bytes:
    """Puts the fields and notes first, as bytes that every reader of pickles drops at once."""
    blocks = []
    # The user's properties and mappings may raise, which must not cost the result.
    with contextlib.suppress(Exception):
        fields = _Outline().of(value, 0)
        if type(fields) is dict:
            blocks.append(SIGNATURE + pickle.dumps(fields, 4))
        if notes := list(_Notes().of(value, [], is_outlined=True)):
            blocks.append(NOTES_SIGNATURE + pickle.dumps(notes, 4))
    if not blocks:
        return pickled
    dropped = (pickle.BINBYTES + struct.pack("<I", len(one)) + one + pickle.POP for one in blocks)
    return b"".join([pickled[:2], *dropped, memoryview(pickled)[2:]])


class _Notes:
    """Lists what the outline does not say about single values; see ``FieldNote`` in TypeScript."""

    def __init__(self) -> None:
        self._room = FIELDS_MAX

    def of(self, value: Any, path: list[str], is_outlined: bool) -> Iterator[list[Any]]:
        place = path or ["result_0"]
        entries = _entries_of(value, is_whole=not path)
        if entries is None and isinstance(value, Mapping):
            is_outlined = False
            first = itertools.islice(value.items(), OTHER_KEYS_MAX)
            entries = {_label(key): entry for key, entry in first}
            if len(entries) < len(value) or any(" at 0x" in name for name in entries):
                yield [place, "unshown", None]
                return
        if entries is None:
            if note := _note(value, is_outlined and (bool(path) or value is None)):
                yield [place, *note]
        elif len(path) >= DEPTH_MAX or len(entries) > self._room:
            yield [place, "unshown", None]
        else:
            self._room -= len(entries)
            # Keys such as NumPy's strings cannot be read from the outline.
            is_outlined = is_outlined and all(type(name) is str for name in entries)
            for name, entry in entries.items():
                yield from self.of(entry, [*path, str.__str__(name)], is_outlined)


def _note(value: Any, is_outlined: bool) -> tuple[str, Any] | None:
    """None for an array or collection, and for a value of which the outline says everything."""
    try:
        cell = _converted(value)
        if cell is OTHER:
            is_data = isinstance(value, Sized) and getattr(value, "shape", None) != ()
            return None if is_data and not isinstance(value, (str, bytes)) else ("unshown", None)
    except Exception:
        return "unshown", None
    if type(cell) is float and cell.is_integer():
        return "float", cell
    is_known = is_outlined and _single(value) is not OTHER and not hasattr(value, "tzinfo")
    return None if is_known else ("value", cell)


def _converted(value: Any) -> Any:
    """A single value as None, a number or a text; ``OTHER`` if it has no such form."""
    kind = type(value).__name__
    if kind in ("NAType", "NaTType", "MaskedConstant"):
        return None
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if getattr(value, "shape", None) == ():
        return _element(value)
    if (single := _single(value)) is not OTHER:
        return single
    if isinstance(value, numbers.Real) or kind == "Decimal":
        return float(value)
    if isinstance(value, os.PathLike):
        return os.fsdecode(value)
    has_text = isinstance(value, (numbers.Number, enum.Enum, datetime.timedelta))
    return str(value) if has_text or kind in ("UUID", "Period", "Interval") else OTHER


def _element(array: Any) -> Any:
    """Converts an array without dimensions, of NumPy, PyTorch, xarray or a similar library."""
    kind = getattr(array.dtype, "kind", None)
    if kind in ("M", "m"):
        # item() would return a bare number of nanoseconds.
        text = str(sys.modules["numpy"].asarray(array)[()])
        return None if text == "NaT" else text
    if type(array).__name__ == "MaskedArray" and array.mask:
        return None
    item = array.item()
    if not hasattr(item, "shape") and type(item) is not type(array):
        return _converted(item)
    # Long doubles and quantities with a unit are their own item.
    return float(item) if isinstance(item, numbers.Real) else str(item)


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
