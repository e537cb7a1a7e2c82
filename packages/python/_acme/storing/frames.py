"""Converts data frames and series of pandas and Polars to plain columns, for the container.

``pickled-frames.ts`` describes the form. Neither library is imported here: a value can only be a
frame if the function has imported its library.

Start at ``frame_of``. The converters for pandas and Polars follow, and then the helpers that encode
a column.
"""

from __future__ import annotations

import array
import contextlib
import datetime
import itertools
import json
import math
import numbers
import os
import sys
from collections.abc import Callable, Iterable
from typing import Any

Column = dict[str, Any]

#: The classes whose ``str()`` says all about a value.
TEXT_CLASSES = {"Decimal", "Fraction", "UUID", "Period", "Interval", "Timedelta", "timedelta"}
#: The element types that HDF5 files have, with their codes in ``array``.
TYPE_CODES = {
    **{"bool": "B", "float32": "f", "float64": "d"},
    **{"int8": "b", "int16": "h", "int32": "i", "int64": "q"},
    **{"uint8": "B", "uint16": "H", "uint32": "I", "uint64": "Q"},
}
NUMBER_TYPES = {*TYPE_CODES, "float16", "complex64", "complex128"}
#: A larger frame would exceed ``FRAMES_BYTES`` in ``fields.py``, so no memory is spent on it.
CELLS_MAX = 2**26
#: How NumPy and R's bit64 write a missing time.
NOT_A_TIME = -(2**63)


def frame_of(value: Any) -> dict[str, Any] | None:
    """Returns None unless the value is a data frame or series that is not too large."""
    for library, convert in (("pandas", _pandas_frame), ("polars", _polars_frame)):
        module = sys.modules.get(library)
        for kind in ("DataFrame", "Series"):
            is_frame = isinstance(value, getattr(module, kind, ()))
            if is_frame and math.prod(value.shape) <= CELLS_MAX:
                return {"type": f"{library}.{kind}", **convert(module, value, kind == "Series")}
    return None


def _labelled(label: Any, convert: Callable[..., Column], *args: Any) -> Column:
    """A column that cannot be converted has only its name, and the rest of its frame is kept."""
    parts = label if isinstance(label, tuple) else [label]
    column = {
        "name": None if label is None else ".".join(str(one) for one in parts if str(one)),
        "label": json.dumps(label, default=_plain_label),
    }
    with contextlib.suppress(Exception):
        column.update(_with_fill(convert(*args)))
    return column


def _with_fill(column: Column) -> Column:
    """Gives missing integers the most extreme value that the column does not have."""
    name = column["elements"]
    if "missing" not in column or "int" not in name:
        return column
    if "unit" in column:
        return {**column, "fill": NOT_A_TIME}
    values = array.array(TYPE_CODES[name], column["data"])
    count = 256**values.itemsize
    extremes = range(count - 1, -1, -1) if name[0] == "u" else range(-count // 2, count // 2)
    present = set(values)
    fill = next((one for one in extremes if one not in present), None)
    if fill is None:
        return column
    for at in itertools.compress(itertools.count(), column["missing"]):
        values[at] = fill
    return {**column, "data": values.tobytes(), "fill": fill}


def _plain_label(label: Any) -> Any:
    try:
        return _plain(label)
    except TypeError:
        return str(label)


def _pandas_frame(pandas: Any, value: Any, is_series: bool) -> dict[str, Any]:
    index = value.index
    columns = [(value.name, value)] if is_series else list(value.items())
    is_numbering = isinstance(index, pandas.RangeIndex) and (index.start, index.step) == (0, 1)
    count = 0 if is_numbering and index.name is None and columns else index.nlevels
    levels = [(index.names[at], index.get_level_values(at)) for at in range(count)]
    names = [None] if is_series else list(value.columns.names)
    return {
        "index": [_labelled(name, _pandas_column, pandas, one) for name, one in levels],
        "columns": [_labelled(name, _pandas_column, pandas, one) for name, one in columns],
        "columnLevels": None if names == [None] else json.dumps(names, default=_plain_label),
        "hasAttrs": bool(value.attrs),
    }


def _pandas_column(pandas: Any, column: Any) -> Column:
    numpy = sys.modules["numpy"]
    dtype = column.dtype
    if isinstance(dtype, numpy.dtype) and dtype.kind in "biufc":
        return {"dtype": dtype.name, **_numbers(column.to_numpy())}
    missing = numpy.asarray(column.isna())
    if isinstance(dtype, pandas.CategoricalDtype):
        categories = dtype.categories.to_flat_index()
        # Missing values have the code -1, which takes the last category until they are masked.
        codes = column.array.codes
        labels = categories.take(codes) if len(categories) else pandas.Index([""] * len(codes))
        values = _pandas_column(pandas, labels)
        levels = _pandas_column(pandas, categories)
        return _categorical(_blanked(values, missing.tobytes()), levels, bool(dtype.ordered))
    plain = getattr(dtype, "numpy_dtype", None)
    if dtype.kind in "mM":
        content = _pandas_times(pandas, column)
    elif plain is not None and plain.kind in "biuf":
        fill = numpy.nan if plain.kind == "f" else plain.type(0)
        content = _numbers(column.to_numpy(dtype=plain, na_value=fill))
    else:
        items = column.tolist()
        for at in missing.nonzero()[0].tolist():
            items[at] = None
        content = _objects(items)
    return {"dtype": str(dtype), **content, **_mask(missing.tobytes())}


def _pandas_times(pandas: Any, column: Any) -> Column:
    kind = pandas.DatetimeIndex if column.dtype.kind == "M" else pandas.TimedeltaIndex
    times = kind(column)
    zone = getattr(times, "tz", None)
    unit = getattr(times, "unit", "ns")
    return _times(_numbers(times.asi8), unit, column.dtype.kind == "M", zone and _zone_name(times))


def _zone_name(times: Any) -> str:
    """Returns a name that pandas and R know: that of a region, or else an offset from UTC."""
    zone = times.tz
    # The zones of dateutil know only the file that they come from.
    file = getattr(zone, "_filename", "").rpartition("zoneinfo/")[2]
    name = getattr(zone, "key", None) or getattr(zone, "zone", None) or file
    if name and not name.startswith("/"):
        return name
    offsets = (times.tz_localize(None) - times.tz_convert(None)).dropna().unique()
    offset = offsets[0].to_pytimedelta() if len(offsets) == 1 else zone.utcoffset(None)
    # Times are stored in UTC, so they stay right if their zone has no such name.
    return str(datetime.timezone(offset)) if offset and offset.seconds % 60 == 0 else "UTC"


def _polars_frame(polars: Any, value: Any, is_series: bool) -> dict[str, Any]:
    columns = [value] if is_series else value.get_columns()
    return {
        "index": [],
        "columns": [_labelled(one.name, _polars_column, polars, one) for one in columns],
    }


def _polars_column(polars: Any, column: Any) -> Column:
    dtype = column.dtype
    kind = type(dtype).__name__
    mask = _mask(bytes(column.is_null().to_list())) if column.null_count() else {}
    if kind in ("Categorical", "Enum"):
        # The categories of a Categorical are shared with other columns of the process.
        texts = column.cast(polars.String)
        levels = dtype.categories if kind == "Enum" else texts.drop_nulls().unique().sort()
        values = {**_objects(texts.to_list()), **mask}
        return _categorical(values, _objects(levels.to_list()), kind == "Enum")
    if kind in ("Date", "Datetime", "Duration"):
        counts = _polars_numbers(column.to_physical().cast(polars.Int64), "int64", NOT_A_TIME)
        unit, zone = getattr(dtype, "time_unit", "D"), getattr(dtype, "time_zone", None)
        content = _times(counts, unit, kind != "Duration", zone)
    elif (name := "bool" if kind == "Boolean" else kind.lower()) in TYPE_CODES:
        fill = False if name == "bool" else float("nan") if dtype.is_float() else 0
        content = _polars_numbers(column, name, fill)
    else:
        content = _objects(column.to_list())
    return {"dtype": kind, **content, **mask}


def _polars_numbers(column: Any, name: str, fill: Any) -> Column:
    filled = column.fill_null(fill) if column.null_count() else column
    try:
        return _numbers(filled.to_numpy())
    except ImportError:
        # Polars does not need NumPy.
        return _packed(filled.to_list(), name)


def _numbers(values: Any) -> Column:
    if values.dtype.name not in NUMBER_TYPES:
        raise TypeError(values.dtype.name)
    little = values.astype(values.dtype.newbyteorder("<"), copy=False)
    return {"elements": values.dtype.name, "data": little.tobytes(), "length": len(values)}


def _packed(values: list[Any], name: str) -> Column:
    data = array.array(TYPE_CODES[name], values).tobytes()
    return {"elements": name, "data": data, "length": len(values)}


def _texts(texts: Iterable[str | None]) -> Column:
    """Raises a ValueError for a NUL or a lone surrogate, which HDF5 strings cannot contain."""
    filled = [one or "" for one in texts]
    data = "\0".join([*filled, ""]).encode()
    if data.count(0) != len(filled):
        raise ValueError("NUL")
    return {"elements": "str", "data": data, "length": len(filled)}


def _times(counts: Column, unit: str, is_date: bool, zone: str | None) -> Column:
    dtype = f"{'datetime64' if is_date else 'timedelta64'}[{unit}]"
    return {**counts, "dtype": dtype, "unit": unit, "timeZone": zone}


def _categorical(values: Column, categories: Column, is_ordered: bool) -> Column:
    dtype = values["dtype"] if "unit" in values else "category"
    return {**values, "dtype": dtype, "categories": categories, "isOrdered": is_ordered}


def _mask(missing: bytes) -> Column:
    return {"missing": missing} if 1 in missing else {}


def _blanked(values: Column, missing: bytes) -> Column:
    """Replaces the elements that are missing, so that none looks like a category."""
    if 1 not in missing:
        return values
    if values["elements"] == "str":
        texts = values["data"].decode().split("\0")
        content = _texts("" if is_missing else one for one, is_missing in zip(texts, missing))
    else:
        numpy = sys.modules["numpy"]
        elements = numpy.frombuffer(values["data"], values["elements"]).copy()
        fill = NOT_A_TIME if "unit" in values else numpy.nan if elements.dtype.kind == "f" else 0
        elements[numpy.frombuffer(missing, bool)] = fill
        content = _numbers(elements)
    return {**values, **content, "missing": missing}


def _objects(items: list[Any]) -> Column:
    """Converts Python objects to the simplest type that holds them all. None is missing."""
    kinds = set(map(type, items)) - {type(None)}
    if not kinds <= {str, bool, int, float, list, dict}:
        items = [one if one is None else _plain(one) for one in items]
        kinds = set(map(type, items)) - {type(None)}
    with contextlib.suppress(ValueError, OverflowError):
        if kinds <= {str}:
            return _texts(items)
        for kind, name, fill in ((bool, "bool", 0), (int, "int64", 0), (float, "float64", "nan")):
            if kinds == {kind}:
                return _packed([kind(fill) if one is None else one for one in items], name)
    texts = (None if one is None else json.dumps(one, default=_plain) for one in items)
    return {**_texts(texts), "isJson": True}


def _plain(value: Any) -> Any:
    """Converts a value to one that JSON has, or raises a TypeError."""
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if type(value).__name__ in TEXT_CLASSES or isinstance(value, os.PathLike):
        return str(value)
    if type(value).__module__ == "numpy":
        return str(value) if value.dtype.kind in "mM" else value.tolist()
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, (bool, float, list, tuple, dict)):
        return value
    if isinstance(value, numbers.Integral):
        return int(value)
    raise TypeError(type(value).__name__)
