"""Splits a call's result into named parts, as the table does, and converts them to arrays.

``_xarray.py`` calls ``split`` on each result, or ``split_stacked`` if the run has a
``result_shape``, and then ``part_of`` on each piece. For example, ``{"loss": 0.1, "curve": array}``
becomes the parts ``loss`` and ``curve``.
"""

from __future__ import annotations

import datetime
import enum
import math
import numbers
import os
import uuid
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import numpy
import pandas
import xarray

from _acme.storing import fields
from acme_js._results._stacks import common_dtype, converted, missing_value, with_gaps

Path = tuple[str, ...]

#: Single values that NumPy has no type for, or that its types would change.
_OBJECTS = (str, bytes, numbers.Number, enum.Enum, os.PathLike, uuid.UUID, pandas.Period)
_TIMES = (datetime.date, datetime.time, datetime.timedelta, pandas.Interval)


class NoArrayError(Exception):
    """A value has no form as an array. The message completes "the result …"."""


@dataclass
class Part:
    """An array with its labels. ``dims`` is None if its axes have no names."""

    values: Any
    dims: tuple[str, ...] | None = None
    attrs: Mapping[Any, Any] = field(default_factory=dict)
    coords: Mapping[str, Part] = field(default_factory=dict)


def split(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yields the values that become variables. A dataset is yielded too, for its own labels."""
    if isinstance(value, xarray.Dataset):
        yield from (((*path, str(name)), one) for name, one in value.data_vars.items())
        yield path, value
    elif isinstance(value, pandas.DataFrame):
        index = value.index
        if index.names == [None]:
            index = index.rename("_".join([*path, "index"]))
        for name, column in value.items():
            yield (*path, fields.field_name(name)), column.set_axis(index)
    elif len(path) < fields.DEPTH_MAX and (entries := _entries_of(value, not path)) is not None:
        for name, entry in entries.items():
            yield from split(entry, (*path, str(name)))
    else:
        is_named = isinstance(value, xarray.DataArray) and isinstance(value.name, str)
        yield path or (value.name if is_named else "result_0",), value


def _entries_of(value: Any, is_whole: bool) -> dict[str, Any] | None:
    if isinstance(value, pandas.Series) and value.index.dtype.kind == "f":
        # This is a curve, although the table has a column for each of its points.
        return None
    if is_whole and isinstance(value, list):
        try:
            is_mixed = len({isinstance(one, str) for one in value}) > 1
            if not is_mixed and array_of(value) is not None:
                return None
        except NoArrayError:
            pass
        # As in the run's files, such a list is several outputs.
        value = tuple(value)
    entries = fields.entries_of(value, is_whole)
    if entries is None and isinstance(value, Mapping) and len(value) <= fields.OTHER_KEYS_MAX:
        entries = {fields.field_name(key): entry for key, entry in value.items()}
        return entries if len(entries) == len(value) else None
    return entries


def part_of(value: Any, name: str) -> Part | None:
    """Returns None for a missing value."""
    if isinstance(value, Part):
        return value
    if isinstance(value, xarray.DataArray):
        return replace(_labelled(value.variable), coords=coords_of(value))
    if isinstance(value, pandas.Series):
        if value.index.nlevels > 1:
            raise NoArrayError("has a MultiIndex, which to_xarray() or reset_index() would remove")
        dim = f"{name}_index" if value.index.name is None else str(value.index.name)
        index = Part(array_of(value.index), (dim,))
        return Part(array_of(value), (dim,), value.attrs, {dim: index})
    array = array_of(value)
    return None if array is None else Part(array)


def coords_of(value: Any) -> dict[str, Part]:
    """The coordinates of a ``DataArray`` or ``Dataset``."""
    if any(isinstance(one, pandas.MultiIndex) for one in value.indexes.values()):
        raise NoArrayError("has a MultiIndex, which unstack() or reset_index() would remove")
    return {str(key): _labelled(one) for key, one in value.coords.variables.items()}


def _labelled(variable: Any) -> Part:
    data = variable.data
    # Unlike quantities, Dask's arrays lose nothing as NumPy arrays.
    values = array_of(data if variable.chunks is None else variable.values)
    return Part(values, tuple(map(str, variable.dims)), variable.attrs)


def array_of(value: Any) -> Any:
    """Converts a value without changing any element. Returns None for a missing value."""
    if value is None or value is pandas.NA or value is pandas.NaT or value is numpy.ma.masked:
        return None
    if isinstance(value, (numpy.ndarray, numpy.generic)):
        return _plain(value)
    if type(value) in (bool, int, float, complex):
        return numpy.asarray(value)
    if isinstance(value, (*_OBJECTS, *_TIMES)):
        single = numpy.empty((), object)
        single[()] = value
        return single
    if isinstance(value, (list, tuple, range)):
        return _of_entries(value)
    if isinstance(value, (pandas.Series, pandas.Index, pandas.api.extensions.ExtensionArray)):
        is_plain = isinstance(value.dtype, numpy.dtype)
        return value.to_numpy() if is_plain else _of_entries(list(value))
    if hasattr(type(value), "__dlpack__") and hasattr(type(value), "__array__"):
        # The tensors of PyTorch, JAX and the like.
        return numpy.asarray(value.detach().cpu() if hasattr(value, "detach") else value)
    raise NoArrayError(f"is or contains a {type(value).__name__}, in place of numbers or texts")


def _plain(value: Any) -> Any:
    array = numpy.asarray(value)
    if array.dtype.names:
        raise NoArrayError("is a structured array, unlike a dict of its fields")
    if isinstance(value, numpy.ma.MaskedArray):
        if value.mask.any():
            array = with_gaps(array, array.shape)
            array[value.mask] = missing_value(array.dtype)
    elif getattr(value, "__dict__", None) and type(value) not in (numpy.matrix, numpy.memmap):
        raise NoArrayError(f"is a {type(value).__name__}, whose unit or other state would be lost")
    return array


def _of_entries(entries: Any) -> Any:
    kinds = set(map(type, entries))
    if len(kinds) <= 1 and kinds <= {bool, int, float, complex}:
        array = numpy.array(entries)
        # NumPy rounds integers to floats if they fit neither int64 nor uint64 together.
        return numpy.array(entries, object) if int in kinds and array.dtype.kind == "f" else array
    if pandas.Series in kinds:
        raise NoArrayError("is a list of Series, whose labels would be lost")
    arrays = [array_of(one) for one in entries]
    present = [one for one in arrays if one is not None] or [numpy.array(math.nan)]
    if len({one.shape for one in present}) > 1:
        raise NoArrayError("is a list whose entries have unequal shapes")
    dtype = common_dtype(present, has_gaps=any(one is None for one in arrays))
    stacked = numpy.empty((len(arrays), *present[0].shape), dtype)
    for at, one in enumerate(arrays):
        stacked[at, ...] = missing_value(dtype) if one is None else converted(one, dtype)
    return stacked


def split_stacked(value: Any, stacked: dict[str, Any]) -> Iterator[tuple[Path, Any]]:
    """Like :func:`split`, for a run whose first output has the form of its ``result_shape``."""
    first, others = (("result_0",), value), []
    if isinstance(value, (list, tuple)) and not _is_one_output(value, stacked):
        entries = fields.entries_of(value if isinstance(value, tuple) else tuple(value), True)
        if entries is None:
            # They are too many for the columns of the table.
            entries = {f"result_{at}": one for at, one in enumerate(value)}
        first, *others = (((name,), entry) for name, entry in entries.items())
    yield first[0], _in_slot(first[1], stacked)
    for path, entry in others:
        yield from split(entry, path)


def _is_one_output(value: Any, stacked: dict[str, Any]) -> bool:
    """A list is several outputs unless it fits as a whole and its first entry does not."""
    try:
        whole = array_of(value)
    except NoArrayError:
        return False
    if len(whole) == 0 or whole.shape == _slot_of(whole, stacked):
        return True
    return _slot_of(whole, stacked) is not None and _slot_of(whole[0, ...], stacked) is None


def _slot_of(array: Any, stacked: dict[str, Any]) -> tuple[int, ...] | None:
    """The shape that an array has in ``result_shape`` before any padding, if it fits."""
    shape, varying = list(stacked["shape"]), stacked["varyingAxis"]
    if varying is not None:
        others = math.prod(shape[:varying] + shape[varying + 1 :])
        shape[varying] = min(array.size // max(others, 1), shape[varying])
    return tuple(shape) if math.prod(shape) == array.size else None


def _in_slot(value: Any, stacked: dict[str, Any]) -> Any:
    attrs = {} if stacked["units"] is None else {"units": stacked["units"]}
    if isinstance(value, xarray.DataArray):
        is_unnamed = value.dims == tuple(f"dim_{at}" for at in range(len(stacked["dims"])))
        names = dict(zip(value.dims, stacked["dims"], strict=True)) if is_unnamed else {}
        return value.rename(names).assign_attrs({**attrs, **value.attrs})
    try:
        array = array_of(value)
    except NoArrayError:
        # This is an error only if the output is selected.
        return value
    if array is None or (slot := _slot_of(array, stacked)) is None:
        return value
    array = array.reshape(slot)
    if list(slot) != stacked["shape"]:
        array = with_gaps(array, stacked["shape"])
    return Part(array, tuple(stacked["dims"]), attrs)
