"""Makes a Python result readable without Python, for the run's table and container.

A pickle cannot be read without its classes. So the entry point, ``with_fields``, puts up to four
blocks before it: the result's named scalars (``_Outline``), other scalars such as a ``Decimal`` as
numbers or text (``_Notes``), the types of its other parts (``parts_of``), and the columns of its
data frames (``_Frames``). It also records the names and types of a tuple's members, and names the
part of a result that cannot be pickled.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import enum
import errno
import itertools
import json
import keyword
import numbers
import os
import pickle
import struct
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Mapping, Sized
from typing import Any

#: A value with more entries counts as data, not a record. Matches the client's ``resultLimits``.
FIELDS_MAX = 1500
DEPTH_MAX = 16
#: Longer strings are stored only in the complete value.
TEXT_MAX = 16_384
#: The report shortens longer strings, and needs to know how they are read.
CELL_CHARS = 300
#: The prefixes by which ``pickled-fields.ts`` recognizes the blocks.
SIGNATURE = b"acme fields 1\n"
NOTES_SIGNATURE = b"acme notes 1\n"
PARTS_SIGNATURE = b"acme parts 1\n"
FRAMES_SIGNATURE = b"acme frames 1\n"
#: A block's length has 32 bits, and the client reads a pickle in one piece.
FRAMES_BYTES = 2**29
#: A pickle of this size is handed over in pieces, each of which Node can make a buffer for.
HELD_BYTES, PIECE_BYTES = 2**16, 2**30
#: A dict with more non-string keys than this counts as data, such as a histogram.
OTHER_KEYS_MAX = 100
#: How many entries of a result's collections are searched for frames.
FRAME_SEARCH_MAX = 10_000
#: Floats represent every integer up to this exactly.
EXACT_INTEGERS = 2**53
#: The placeholder for a value that cannot be a column.
OTHER = ...
_NUMBERS = frozenset({bool, int, float})
_SCALARS = _NUMBERS | {type(None), str}


def with_fields(
    stored: Callable[[Any, str], Any], frame_of: Callable[[Any], Any], value: Any, form: str
) -> tuple[str, Any]:
    """Serializes a value with the function ``stored`` of ``results.py``, and adds its fields.

    There are two extra kinds: ``named`` is a tuple of datasets, with their names if it has any,
    and ``outputs`` is a tuple that is stored as one value. ``frame_of`` converts a data frame.
    """
    try:
        kind, content = stored(value, form)
    except MemoryError:
        raise
    except Exception as error:
        if isinstance(error, OSError) and error.errno == errno.ENOSPC:
            raise
        raise TypeError(_unstorable_text(stored, value, error)) from None
    if kind == "pickle":
        has_container = form in ("datasets", "stacked")
        parts = _pickle_with_fields(content, value, frame_of if has_container else None)
        is_large = has_container and sum(map(len, parts)) >= HELD_BYTES
        return kind, _pieces(parts) if is_large else b"".join(parts)
    if kind == "typed" and isinstance(value, tuple) and form == "datasets":
        content[0].update(_member_types(value))
    if not isinstance(value, tuple) or form != "datasets" or kind == "typed":
        return kind, content
    if kind == "value":
        return "outputs", content
    return "named", [_names_of(value) or [], content]


def _unstorable_text(stored: Callable[[Any, str], Any], value: Any, error: Exception) -> str:
    """Returns an error message that names the innermost part that cannot be stored."""

    def fails(part: Any) -> bool:
        try:
            stored(part, "value")
        except Exception:
            return True
        return False

    path: list[str] = []
    while len(path) < DEPTH_MAX:
        name, part = next((one for one in _members_of(value) if fails(one[1])), (None, value))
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


def _members_of(value: Any) -> list[tuple[str, Any]]:
    try:
        entries = value if isinstance(value, dict) else entries_of(value, is_whole=False)
    except Exception:
        # The user's properties and mappings may raise.
        return []
    if entries is None:
        entries = dict(enumerate(value)) if isinstance(value, (list, tuple)) else {}
    return [(str(name), part) for name, part in itertools.islice(entries.items(), FIELDS_MAX)]


def _member_types(value: tuple[Any, ...]) -> dict[str, Any]:
    """Records the types in a tuple of numbers, which storing it as one array would lose."""

    def type_of(member: Any) -> str:
        if isinstance(member, bool):
            return "bool"
        if isinstance(member, numbers.Integral):
            return "int" if abs(int(member)) < EXACT_INTEGERS else str(int(member))
        return "float" if isinstance(member, numbers.Real) else "complex"

    if not 0 < len(value) <= FIELDS_MAX or not all(isinstance(x, numbers.Number) for x in value):
        return {}
    entries = list((entries_of(value, is_whole=True) or {}).items())
    members, others = entries[: len(value)], entries[len(value) :]
    further = {k: json.dumps(float(one)) for k, one in others if isinstance(one, numbers.Real)}
    return {
        "columns": [name for name, _ in members],
        "members": [type_of(member) for member in value],
        **({"further": further} if further else {}),
    }


def _pieces(parts: list[Any]) -> list[pickle.PickleBuffer]:
    """Returns buffers that this process can hold, and write into the result's file itself."""
    return [
        pickle.PickleBuffer(memoryview(part)[at : at + PIECE_BYTES])
        for part in parts
        for at in range(0, len(part), PIECE_BYTES)
    ]


def _pickle_with_fields(
    pickled: bytes, value: Any, frame_of: Callable[[Any], Any] | None
) -> list[Any]:
    """Prepends the blocks to a pickle, as bytes that any unpickler discards."""
    blocks = []
    # The user's properties and mappings may raise. Store the result anyway.
    with contextlib.suppress(Exception):
        fields = _Outline().of(value, 0)
        if type(fields) is dict:
            blocks.append((SIGNATURE, pickle.dumps(fields, 4)))
        if notes := list(_Notes().of(value, [], is_outlined=True)):
            blocks.append((NOTES_SIGNATURE, pickle.dumps(notes, 4)))
        if described := [[list(path), way, *_kind_of(one)] for path, way, one in parts_of(value)]:
            blocks.append((PARTS_SIGNATURE, pickle.dumps(described, 4)))
    with contextlib.suppress(Exception):
        if frame_of is not None and (parts := _Frames(frame_of).parts_of(value)):
            block = pickle.dumps(parts, 4)
            # Frames may be large, so free this copy before the next is made.
            parts.clear()
            blocks += [(FRAMES_SIGNATURE, block)] if len(block) <= FRAMES_BYTES else []
    if not blocks:
        return [pickled]
    dropped: list[bytes] = []
    for signature, block in blocks:
        length = struct.pack("<I", len(signature) + len(block))
        dropped += [pickle.BINBYTES, length, signature, block, pickle.POP]
    return [pickled[:2], *dropped, memoryview(pickled)[2:]]


class _Frames:
    """Lists a result's data frames and its other entries; see ``FramePart`` in TypeScript."""

    def __init__(self, frame_of: Callable[[Any], Any]) -> None:
        self._frame_of = frame_of
        self._entries_left = FRAME_SEARCH_MAX
        self._count = 0

    def parts_of(self, value: Any) -> list[list[Any]]:
        if "pandas" not in sys.modules and "polars" not in sys.modules:
            return []
        parts = self._of(value, [], is_readable=True)
        if self._count == 0:
            return []
        return [
            [place, kind, part if kind != "value" or _is_data(part) else _single(part)]
            for place, kind, part in parts
        ]

    def _of(self, value: Any, path: list[str], is_readable: bool) -> list[list[Any]]:
        """``is_readable`` says that only dicts lead to the value, so that the client finds it."""
        place = path or ["result_0"]
        if type(value) not in _SCALARS and (frame := self._frame_of(value)) is not None:
            self._count += 1
            return [[place, "frame", frame]]
        as_it_is = [] if is_readable else [[place, "value", value]]
        if len(path) >= DEPTH_MAX or self._entries_left <= 0:
            return as_it_is
        fields = entries_of(value, is_whole=not path)
        entries = _items_of(value, is_whole=not path) if fields is None else fields
        if not entries:
            return as_it_is
        self._entries_left -= len(entries)
        count = self._count
        parts = [] if fields is not None and not path else [[place, "opened", None]]
        is_dict = fields is not None and type(value) is dict and set(map(type, value)) == {str}
        for name, entry in entries.items():
            parts += self._of(entry, [*path, str.__str__(name)], is_readable and is_dict)
        is_one_value = fields is None or (is_readable and is_dict)
        return as_it_is if is_one_value and self._count == count else parts


def parts_of(result: Any) -> list[tuple[tuple[str, ...], str, Any]]:
    """Lists the parts of a result that are no scalars: each path, the code that leads to it, such
    as ``["fits"][0].table``, and its value. As in ``_Frames``, only a list with frames is opened.
    """
    may_have_frames = "pandas" in sys.modules or "polars" in sys.modules
    entries_left = FRAME_SEARCH_MAX

    def visit(value: Any, path: tuple[str, ...], access: str, is_exact: bool) -> list[Any]:
        nonlocal entries_left
        whole = [(path or ("result_0",), access, value)]
        if is_frame(value) or len(path) >= DEPTH_MAX or entries_left <= 0:
            return whole
        fields = entries_of(value, is_whole=not path)
        entries = _items_of(value, not path) if fields is None and may_have_frames else fields
        if not entries:
            return whole
        entries_left -= len(entries)
        keys = value if isinstance(value, Mapping) else range(len(entries))
        parts = []
        for key, (name, entry) in zip(keys, entries.items()):
            if _single(entry) is OTHER or (type(entry) is str and len(entry) > CELL_CHARS):
                step = _step(value, key, name) if is_exact else ""
                parts += visit(entry, (*path, str.__str__(name)), access + step, step != "")
        return parts if fields or any(is_frame(one) for _, _, one in parts) else whole

    return visit(result, (), "", True) if _single(result) is OTHER else []


def is_frame(value: Any) -> bool:
    libraries = (sys.modules.get(name) for name in ("pandas", "polars"))
    return any(isinstance(value, (one.DataFrame, one.Series)) for one in libraries if one)


def _step(parent: Any, key: Any, name: str) -> str:
    """Returns the code that gets an entry from its parent, or nothing if its key has no literal."""
    is_member = isinstance(parent, (list, tuple)) and key < len(parent)
    if not (is_member or isinstance(parent, Mapping)) or dataclasses.is_dataclass(parent):
        return f".{name}" if name.isidentifier() and not keyword.iskeyword(name) else ""
    parts = [_single(one) for one in (key if type(key) is tuple else [key])]
    if not all(type(one) in _SCALARS and repr(one) not in ("nan", "inf", "-inf") for one in parts):
        return ""
    literal = tuple(parts) if type(key) is tuple else parts[0]
    return f"[{literal!r}]" if literal == key else ""


def _kind_of(value: Any) -> tuple[str, list[int] | None]:
    """Returns the type, with that of the elements, and the shape or length."""
    name = type(value).__name__
    if isinstance(value, (list, tuple, set, frozenset, dict, str, bytes, bytearray)):
        return name, [len(value)]
    with contextlib.suppress(Exception):
        shape = [int(size) for size in value.shape if isinstance(size, numbers.Integral)]
        if len(shape) == len(value.shape):
            has_dtype = hasattr(value, "dtype") and not is_frame(value)
            return f"{name} of {value.dtype}" if has_dtype else name, shape
    return name, None


def _items_of(value: Any, is_whole: bool) -> dict[str, Any] | None:
    """Names the entries of a collection that is no record, if it may have frames."""
    if not isinstance(value, (list, tuple, Mapping)) or len(value) > FIELDS_MAX:
        return None
    if _SCALARS.issuperset(map(type, value.values() if isinstance(value, Mapping) else value)):
        return None
    if not isinstance(value, Mapping):
        return {f"result_{at}" if is_whole else str(at): one for at, one in enumerate(value)}
    entries = {field_name(key): entry for key, entry in value.items()}
    return entries if len(entries) == len(value) else None


def _is_data(value: Any, depth: int = 0) -> bool:
    """Whether a value is a scalar, an array or a list of those, so that any pickler takes it."""
    kind = type(value)
    if kind in _SCALARS or kind in (datetime.datetime, datetime.date):
        return True
    if kind is dict and depth < DEPTH_MAX:
        return all(_is_data(one, depth + 1) for one in value.items())
    if kind in (list, tuple) and depth < DEPTH_MAX:
        return all(_is_data(one, depth + 1) for one in value)
    numpy: Any = sys.modules.get("numpy")
    is_numpy = numpy and (kind is numpy.ndarray or isinstance(value, numpy.generic))
    return bool(is_numpy) and value.dtype.kind in "biufcU"


class _Notes:
    """Lists the scalars that the outline cannot fully describe; see ``FieldNote`` in TypeScript."""

    def __init__(self) -> None:
        self._entries_left = FIELDS_MAX

    def of(self, value: Any, path: list[str], is_outlined: bool) -> Iterator[list[Any]]:
        place = path or ["result_0"]
        entries = entries_of(value, is_whole=not path)
        if entries is None and isinstance(value, Mapping):
            is_outlined = False
            first = itertools.islice(value.items(), OTHER_KEYS_MAX)
            entries = {field_name(key): entry for key, entry in first}
            if len(entries) < len(value) or any(" at 0x" in name for name in entries):
                yield [place, "unshown", None]
                return
        if entries is None:
            if note := _note(value, is_outlined and (bool(path) or value is None)):
                yield [place, *note]
        elif len(path) >= DEPTH_MAX or len(entries) > self._entries_left:
            yield [place, "unshown", None]
        else:
            self._entries_left -= len(entries)
            # Keys such as NumPy's strings cannot be read from the outline.
            is_outlined = is_outlined and all(type(name) is str for name in entries)
            for name, entry in entries.items():
                yield from self.of(entry, [*path, str.__str__(name)], is_outlined)


def _note(value: Any, is_outlined: bool) -> tuple[str, Any] | None:
    """Returns a value's note, or None if it is a collection or the outline describes it fully."""
    try:
        cell = _converted(value)
        if cell is OTHER:
            is_data = isinstance(value, Sized) and getattr(value, "shape", None) != ()
            return None if is_data and not isinstance(value, (str, bytes)) else ("unshown", None)
    except Exception:
        return "unshown", None
    if type(cell) is float and cell.is_integer():
        return "float", cell
    is_time = isinstance(value, (datetime.date, datetime.time))
    is_known = is_outlined and _single(value) is not OTHER and not is_time
    return None if is_known else ("value", cell)


def _converted(value: Any) -> Any:
    """Converts a scalar to None, a number or a string. Returns ``OTHER`` if that is impossible."""
    if type(value) in _NUMBERS:
        return value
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
    """Converts a 0-dimensional array from NumPy, PyTorch, xarray or a similar library."""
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
    # For long doubles and quantities with a unit, item() returns the same type.
    return float(item) if isinstance(item, numbers.Real) else str(item)


class _Outline:
    """Builds a result's outline: nested dicts of its scalar fields."""

    def __init__(self) -> None:
        self._entries_left = FIELDS_MAX

    def of(self, value: Any, depth: int) -> Any:
        entries = entries_of(value, is_whole=depth == 0) if depth < DEPTH_MAX else None
        if entries is None:
            return _single(value)
        if not 0 < len(entries) <= self._entries_left:
            return OTHER
        self._entries_left -= len(entries)
        return {name: self.of(entry, depth + 1) for name, entry in entries.items()}


def entries_of(value: Any, is_whole: bool) -> dict[str, Any] | None:
    """Returns a record's fields by name, or None if the value is not a record."""
    if type(value) in _SCALARS:
        return None
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
    if isinstance(value, types.SimpleNamespace):
        return vars(value)
    if isinstance(value, tuple):
        names = _names_of(value)
        if names is None and is_whole and len(value) <= FIELDS_MAX:
            names = [f"result_{at}" for at in range(len(value))]
        if names is None:
            return None
        # SciPy's results have further fields beside the members, such as `df`.
        further = getattr(value, "_extra_fields", ())
        return {**dict(zip(names, value)), **{name: getattr(value, name) for name in further}}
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
    # A Series indexed by position or time is data, whose length may differ between calls.
    axes = (pandas.RangeIndex, pandas.DatetimeIndex, pandas.TimedeltaIndex)
    if isinstance(value.index, axes):
        return None
    entries = {field_name(label): entry for label, entry in value.items()}
    return entries if len(entries) == len(value) else None


def field_name(label: Any) -> str:
    return ".".join(map(str, label)) if isinstance(label, tuple) else str(label)


def _single(value: Any) -> Any:
    """Converts a scalar to a built-in type that is readable without NumPy, or to ``OTHER``."""
    if type(value) in _NUMBERS:
        return value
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
