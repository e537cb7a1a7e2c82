"""Selects the memory of a NumPy array to hash and store, and pickles the array accordingly.

A fingerprint hashes ``layout_of`` and ``memory_of``, and ``reduce`` makes the pickle. An array
whose elements overlap, such as a broadcast one, is represented by the memory that it spans, which
is smaller than its elements.
"""

from __future__ import annotations

from typing import Any

import numpy


def layout_of(array: Any) -> str:
    """Describes the type, shape and order, which the bytes from ``memory_of`` do not show."""
    is_transposed = array.flags.f_contiguous and not array.flags.c_contiguous
    order = array.strides if _overlaps(array) else is_transposed
    return f"{array.dtype!r} {array.dtype.metadata} {array.shape} {order}"


def stored_bytes(array: Any) -> int:
    return _span_bytes(array) if _overlaps(array) else array.nbytes


def memory_of(array: Any) -> Any:
    if array.nbytes == 0:
        return b""
    if _overlaps(array):
        return _span(array)
    if array.dtype.names:
        # Skip the padding between fields, which is uninitialized, as in decision tree nodes.
        return b"".join(array[name].tobytes() for name in array.dtype.names)
    ordered = array.T if array.flags.f_contiguous else array
    return numpy.ascontiguousarray(ordered).reshape(-1).view("u1")


def reduce(array: Any, is_base_sent: bool) -> Any:
    """Keeps the elements out of the pickle, so that workers can map them.

    A view of an array that the call gets too stays a view of it.
    """
    plain, base = numpy.asarray(array), array.base
    is_view = is_base_sent and type(base) is numpy.ndarray and base.flags.forc and array.size > 0
    if is_view and array.flags.writeable == base.flags.writeable and not base.dtype.hasobject:
        start = plain.__array_interface__["data"][0] - base.__array_interface__["data"][0]
        return numpy.ndarray, (plain.shape, plain.dtype, base, start, plain.strides)
    if _overlaps(plain):
        start = sum((1 - n) * step for n, step in _axes(plain) if step < 0)
        return numpy.ndarray, (plain.shape, plain.dtype, _span(plain), start, plain.strides)
    return (plain if plain.flags.forc else numpy.ascontiguousarray(plain)).__reduce_ex__(5)


def writes_to_file(array: Any) -> bool:
    """Whether the array is a writable memory map of a file, or a view of one."""
    if not array.flags.writeable:
        return False
    while isinstance(array, numpy.ndarray) and not isinstance(array, numpy.memmap):
        array = array.base
    return isinstance(array, numpy.memmap) and array.mode in ("r+", "w+")


def _axes(array: Any) -> Any:
    return zip(array.shape, array.strides, strict=True)


def _span_bytes(array: Any) -> int:
    return array.itemsize + sum((n - 1) * abs(step) for n, step in _axes(array))


def _overlaps(array: Any) -> bool:
    """Whether elements share memory, as in sliding windows and broadcast arrays."""
    return not array.flags.forc and not array.dtype.hasobject and _span_bytes(array) < array.nbytes


def _span(array: Any) -> Any:
    """The bytes from the array's lowest address to its highest."""
    lowest = array[tuple(slice(-1, None) if step < 0 else slice(1) for step in array.strides)]
    first = numpy.asarray(lowest).reshape(1).view("u1")
    return numpy.lib.stride_tricks.as_strided(first, (_span_bytes(array),), (1,))
