"""Finds the grid that the inputs of a run form, from the columns of its table.

A set of columns is a grid if each combination of their values occurs in exactly one call. All other
columns then follow from those, and become coordinates. Without a grid, the only axis is ``call``.

``_xarray.py`` creates a ``Grid`` from the ``Input`` columns; ``_find_axes`` does the search.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy

from acme_js._results._table import EXACT_INTEGERS

#: Inputs with a single value are dimensions only up to this many in all. NumPy 1 allows 32 axes.
DIMENSIONS_MAX = 16
#: The cell of a field that a call's arguments lack, as opposed to None.
ABSENT = ...


@dataclass(frozen=True)
class Input:
    """A column of the table. ``path`` begins with the name of the argument."""

    name: str
    path: Sequence[str]
    cells: list[Any]
    is_shared: bool
    #: Whether the function does not get it, as with a frame's index.
    is_extra: bool


class Axis:
    """The distinct values of one or more columns, numbered in the order of their first calls."""

    def __init__(self, name: str, columns: Sequence[Input]) -> None:
        self.name, self.columns = name, columns
        numbers: dict[str, int] = {}
        # Compare reprs, since 1 == 1.0 == True, NaN != NaN, and lists have no hash.
        keys = map(repr, zip(*(one.cells for one in columns), strict=True))
        self.codes = numpy.array([numbers.setdefault(key, len(numbers)) for key in keys], int)
        self.size = len(numbers)
        self.first_calls = numpy.unique(self.codes, return_index=True)[1].tolist()

    def labels(self) -> Any:
        """Labels that differ by ``==``, so that ``sel`` never takes one input for another."""
        rows = [[one.cells[at] for one in self.columns] for at in self.first_calls]
        if len(self.columns) == 1:
            labels = _array_of([cell for [cell] in rows])
            is_unique = len(set(labels.tolist())) == self.size
            return labels if is_unique else _array_of([repr(cell) for [cell] in rows])
        names = [one.name for one in self.columns]
        pairs = (zip(names, row, strict=True) for row in rows)
        return _array_of([", ".join(f"{k}={x!r}" for k, x in p if x is not ABSENT) for p in pairs])


class Grid:
    """The place of each call in an array, and the coordinates of that array."""

    def __init__(self, inputs: Sequence[Input], count: int) -> None:
        axes = _find_axes(inputs, count)
        self.dims = tuple(one.name for one in axes) or ("call",)
        self.shape = tuple(one.size for one in axes) or (count,)
        #: For each call, its index in the flattened array.
        self.cells = _combined(axes) if axes else numpy.arange(count)
        self.coords: dict[str, tuple[tuple[str, ...], Any]] = {
            one.name: ((one.name,), one.labels()) for one in axes
        }
        for one in inputs:
            if one.name not in self.coords:
                self.coords[one.name] = self._coordinate(one)

    def arranged(self, values: Any) -> Any:
        """Arranges an array with an element per call."""
        return values[numpy.argsort(self.cells)].reshape(self.shape)

    def _coordinate(self, column: Input) -> tuple[tuple[str, ...], Any]:
        """A column along only those dimensions on which it depends."""
        if column.is_shared:
            return (), _array_of(column.cells[:1]).reshape(())
        values = self.arranged(_array_of(column.cells))
        if self.dims == ("call",):
            return self.dims, values
        codes = self.arranged(Axis(column.name, [column]).codes)
        varies = [(codes != codes.take([0], at)).any() for at in range(codes.ndim)]
        dims = tuple(name for name, one in zip(self.dims, varies, strict=True) if one)
        return dims, values[(*(slice(None) if one else 0 for one in varies), ...)]


def _find_axes(inputs: Sequence[Input], count: int) -> list[Axis]:
    """The axes of the grid, the slowest first. Empty if there is none."""
    arguments: dict[str, list[Input]] = {}
    for one in inputs:
        if not one.is_shared and not one.is_extra:
            arguments.setdefault(one.path[0], []).append(one)
    extras = {one.name: [one] for one in inputs if one.is_extra}
    fields, wholes = [], []
    for name, columns in arguments.items():
        # This column tells apart values whose labels are equal, such as a text and a path.
        kinds = extras.get(f"{name}_type", [])
        own = [Axis(one.name, [one, *(kinds if len(one.path) == 1 else [])]) for one in columns]
        fields += own
        taken = {"call", "status", *(one.name for one in inputs if one.path[0] != name)}
        wholes += own if len(own) == 1 or name in taken else [Axis(name, columns + kinds)]
    for candidates in (fields, wholes):
        varying = [one for one in candidates if one.size > 1]
        if sum(one.size > 1 for one in fields) > 1:
            # An input that differs in every call, such as a file name, would be a grid by itself.
            varying = [one for one in varying if one.size < count]
        # The second order finds the grid if an input comes before the one from which it follows.
        for order in (varying, sorted(varying, key=lambda one: -one.size)):
            axes = _independent(order)
            if math.prod(one.size for one in axes) == count:
                return _in_order(axes, candidates)
    return []


def _independent(candidates: Sequence[Axis]) -> list[Axis]:
    """Takes each axis with which all combinations still occur equally often."""
    axes: list[Axis] = []
    for axis in candidates:
        size = axis.size * math.prod(one.size for one in axes)
        if len(axis.codes) % size == 0:
            counts = numpy.bincount(_combined([*axes, axis]), minlength=size)
            if counts.min() == counts.max():
                axes.append(axis)
    return axes


def _in_order(axes: list[Axis], candidates: list[Axis]) -> list[Axis]:
    """Sorts axes as nested loops have them, and adds the inputs with one value in their places."""
    slowest_first = iter(sorted(axes, key=lambda one: -one.first_calls[1]))
    places = [one for one in candidates if one in axes or one.size == 1]
    if len(places) > DIMENSIONS_MAX:
        return list(slowest_first)
    return [one if one.size == 1 else next(slowest_first) for one in places]


def _combined(axes: Sequence[Axis]) -> Any:
    return numpy.ravel_multi_index([one.codes for one in axes], [one.size for one in axes])


def _array_of(cells: list[Any]) -> Any:
    """An array that keeps the cells' values. Lists become text, which ``sel`` can select."""
    cells = [str(one) if isinstance(one, (list, dict)) else one for one in cells]
    cells = [math.nan if one is ABSENT else one for one in cells]
    kinds = set(map(type, cells))
    integers = {one for one in cells if type(one) is int}
    largest = max(map(abs, integers), default=0)
    if kinds == {int, float}:
        floats = (one for one in cells if type(one) is float)
        is_numeric = largest <= EXACT_INTEGERS and integers.isdisjoint(floats)
    else:
        is_numeric = kinds in ({bool}, {int}, {float}) and largest < 2**63
    return numpy.array(cells, None if is_numeric else object)
