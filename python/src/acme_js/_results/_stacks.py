"""Stacks the arrays that the calls returned into one array, for ``to_xarray``.

``Stack``, at the end, collects the rows. ``common_dtype`` chooses a type that changes no value and
has room for NaN where a call has no result. ``Memory`` refuses arrays that would not fit.
"""

from __future__ import annotations

import contextlib
import math
import resource
from collections.abc import Sequence
from typing import Any

import numpy

from acme_js._errors import AcmeError

#: The memory of an element of an object array: the pointer and a small Python object.
OBJECT_BYTES = 48

_OBJECT = numpy.dtype(object)


def common_dtype(arrays: Sequence[Any], has_gaps: bool = False) -> Any:
    """The type that holds all elements exactly, and a missing value if there are gaps."""
    dtypes = {one.dtype for one in arrays}
    kinds = {one.kind for one in dtypes}
    if not (kinds <= set("biufc") or kinds in ({"M"}, {"m"})):
        return _OBJECT
    dtype = numpy.result_type(*dtypes)
    if has_gaps and dtype.kind in "biu":
        dtype = numpy.dtype(float)
    return dtype if all(_fits(one, dtype) for one in arrays) else _OBJECT


def _fits(array: Any, dtype: Any) -> bool:
    if array.dtype == dtype or array.size == 0:
        return True
    if dtype.kind in "Mm":
        # A finer unit has a shorter range.
        return numpy.array_equal(array.astype(dtype).astype(array.dtype), array, equal_nan=True)
    if array.dtype.kind in "iu" and dtype.kind in "fc":
        return max(int(array.max()), -int(array.min())) <= 2 ** (numpy.finfo(dtype).nmant + 1)
    return True


def converted(array: Any, dtype: Any) -> Any:
    if dtype == _OBJECT and array.dtype.kind in "Mm":
        # astype() would give bare numbers of nanoseconds.
        return numpy.fromiter(array.flat, object, array.size).reshape(array.shape)
    return array.astype(dtype, copy=False)


def missing_value(dtype: Any) -> Any:
    return dtype.type("NaT") if dtype.kind in "Mm" else math.nan


def with_gaps(array: Any, shape: Sequence[int]) -> Any:
    """Pads an array to a shape with missing values."""
    dtype = common_dtype([array], has_gaps=True)
    padded = numpy.full(shape, missing_value(dtype), dtype)
    padded[(*map(slice, array.shape), ...)] = converted(array, dtype)
    return padded


class Memory:
    """Allocates arrays within the free memory, and raises for one that does not fit.

    The system would grant such an array, and kill the process later.
    """

    def __init__(self, limit_bytes: int) -> None:
        self._free = limit_bytes
        # Other systems than Linux have neither file.
        with contextlib.suppress(OSError):
            with open("/proc/self/statm") as pages:
                _, resident, shared, *_ = map(int, pages.read().split())
            self._free -= (resident - shared) * resource.getpagesize()
            with open("/proc/meminfo") as lines:
                found = [int(x.split()[1]) * 1024 for x in lines if x.startswith("MemAvailable:")]
            self._free = min([self._free, *found])
        self._used = 0

    def allocate(self, name: str, shape: tuple[int, ...], dtype: Any) -> Any:
        needed = self._used + _bytes_of(shape, dtype)
        if needed <= self._free:
            with contextlib.suppress(MemoryError):
                array = numpy.zeros(shape, dtype)
                self._used = needed
                return array
        left = f"the {_size_text(max(self._free, 0))} that are free"
        raise AcmeError(
            f"with {name}, the dataset needs {_size_text(needed)} of memory, more than "
            f"{left if needed > self._free else 'this process may have'}: name smaller results, as "
            'in to_xarray("loss"), or loop over .results, which reads a few at a time',
            "LIMIT_EXCEEDED",
        )

    def release(self, array: Any) -> None:
        self._used -= _bytes_of(array.shape, array.dtype)


def _size_text(size_bytes: int) -> str:
    return f"{size_bytes / 1e9:,.2f} GB"


def _bytes_of(shape: tuple[int, ...], dtype: Any) -> int:
    return math.prod(shape) * (OBJECT_BYTES if dtype == _OBJECT else dtype.itemsize)


class Stack:
    """An array with a row per call. It is copied only if a later row needs a wider type."""

    def __init__(self, name: str, first: Any, count: int, has_gaps: bool, memory: Memory) -> None:
        self._name, self._memory = name, memory
        self._rows = memory.allocate(name, (count, *first.shape), common_dtype([first], has_gaps))
        self._is_filled = numpy.zeros(count, bool)

    def put(self, row: int, array: Any) -> None:
        if array.dtype != self._rows.dtype:
            # Try the types alone first, since checking all earlier rows each time is quadratic.
            dtype = common_dtype([self._rows[:0], array])
            if dtype != self._rows.dtype:
                self._widen(common_dtype([self._rows, array]))
        self._rows[row, ...] = converted(array, self._rows.dtype)
        self._is_filled[row] = True

    def finished(self) -> Any:
        if not self._is_filled.all():
            self._widen(common_dtype([self._rows], has_gaps=True))
            self._rows[~self._is_filled] = missing_value(self._rows.dtype)
        return self._rows

    def _widen(self, dtype: Any) -> None:
        if dtype != self._rows.dtype:
            wider = self._memory.allocate(self._name, self._rows.shape, dtype)
            for row in numpy.flatnonzero(self._is_filled):
                wider[row, ...] = converted(self._rows[row, ...], dtype)
            self._memory.release(self._rows)
            self._rows = wider
