"""Builds the ``xarray.Dataset`` of a run from the rows of its table and its results.

Each result is written into its place as it arrives, so that no result is held twice.

The entry point is ``dataset_of``. ``Grid`` gives each call its place, and ``_Results`` collects one
``_Variable`` for each part of the results.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import Any

import numpy
import pandas
import xarray

from acme_js._errors import AcmeError, warn
from acme_js._names import free_name
from acme_js._results._grid import ABSENT, Grid, Input
from acme_js._results._result_parts import (
    NoArrayError,
    Part,
    Path,
    coords_of,
    part_of,
    split,
    split_stacked,
)
from acme_js._results._stacks import Memory, Stack
from acme_js._serve._connection import rows_in

#: How many of the results an error lists.
NAMES_LISTED = 20

_NEXT_STEP = 'read it from .results, and name any other results, as in to_xarray("loss")'


class Rows:
    """Collects the rows of a table by column, which takes less memory."""

    def __init__(self) -> None:
        self.count = 0
        self._columns: dict[str, list[Any]] = {}

    def add(self, event: dict[str, Any]) -> None:
        for row in rows_in(event):
            for name, cell in row.items():
                self.column(name).append(cell)
            self.count += 1

    def column(self, name: str) -> list[Any]:
        cells = self._columns.setdefault(name, [])
        cells += [ABSENT] * (self.count - len(cells))
        return cells


def dataset_of(
    rows: Rows,
    meta: dict[str, Any],
    read: Callable[[Sequence[int]], Iterator[Any]],
    names: Sequence[str],
) -> Any:
    """``meta`` is the answer to the ``table`` request, and ``read`` yields results by position."""
    if not all(isinstance(name, str) for name in names):
        raise TypeError('to_xarray() takes names of results, as in to_xarray("loss", "curve")')
    layout = meta["layout"]
    inputs = [
        Input(one["name"], one["path"], rows.column(one["name"]), one["isShared"], one["isExtra"])
        for one in layout["inputs"]
    ]
    grid = Grid(inputs, rows.count)
    statuses = rows.column("status")
    done = [at for at, status in enumerate(statuses) if status == "done"]
    results = _Results(grid, layout, names, len(done) < rows.count, Memory(meta["memoryBytes"]))
    for position, value in zip(done, read(done), strict=True):
        results.add(position, value)
    if done:
        results.refuse_unknown_names()
    coords = dict(grid.coords)
    per_call = {"call": range(rows.count), "status": statuses}
    if rows.column("call") != list(range(rows.count)):
        per_call[free_name("task_id", coords)] = rows.column("call")
    coords.update({k: (grid.dims, grid.arranged(numpy.array(one))) for k, one in per_call.items()})
    dataset = results.dataset(coords, {one.name for one in inputs if one.is_shared})
    for warning in layout["warnings"]:
        warn(warning)
    if lacking := Counter(status for status in statuses if status != "done"):
        counts = " and ".join(f"{count} {status}" for status, count in lacking.items())
        warn(f"the {rows.count} calls include {counts}: their results are NaN, which mean() skips")
    return dataset


class _Attributes:
    """The attributes that all calls agree on."""

    def __init__(self, owner: str, first: Mapping[Any, Any]) -> None:
        self._owner, self._first = owner, dict(first)
        self._differing: set[Any] = set()

    def add(self, attrs: Mapping[Any, Any], position: int) -> None:
        for key in (attrs.keys() | self._first.keys()) - self._differing:
            if not _are_equal(attrs.get(key, ABSENT), self._first.get(key, ABSENT)):
                if key == "units":
                    raise AcmeError(
                        f"{self._owner} has the units {attrs.get(key)!r} in call {position}, but "
                        f"had {self._first.get(key)!r}: return the same units, or {_NEXT_STEP}",
                        "RESULT_VALUE",
                    )
                self._differing.add(key)

    def common(self) -> dict[Any, Any]:
        if self._differing:
            listed = ", ".join(sorted(map(str, self._differing)))
            warn(
                f"attributes of {self._owner} differ between calls and are left out ({listed}): "
                "read them from results, or return them as coordinates"
            )
        return {key: one for key, one in self._first.items() if key not in self._differing}


class _Variable:
    """A variable or a coordinate of the results, and the form that its first call gave it."""

    def __init__(self, name: str, part: Part, position: int) -> None:
        self.name, self.position = name, position
        self.shape = part.values.shape
        self._form = _form_of(part)
        unnamed = tuple(f"{name}_dim_{at}" for at in range(len(self.shape)))
        self.dims = unnamed if part.dims is None else part.dims
        self.attributes = _Attributes(name, part.attrs)
        self.stack: Stack | None = None
        #: Of a coordinate that has not varied yet: its values, and the cells that have them.
        self.constant: Any = None
        self.cells: list[int] = []

    def check(self, part: Part, position: int) -> None:
        if (form := _form_of(part)) != self._form:
            raise AcmeError(
                f"{self.name} has {_form_text(*self._form)} in call {self.position}, but "
                f"{_form_text(*form)} in call {position}: return the same in all calls, padded "
                f"with NaN if need be, or {_NEXT_STEP}",
                "RESULT_SHAPE",
            )
        self.attributes.add(part.attrs, position)


def _form_of(part: Part) -> tuple[Any, Any, list[str]]:
    return part.values.shape, part.dims or None, sorted(part.coords)


def _form_text(shape: Any, dims: Any, coords: list[str]) -> str:
    labels = f" along {dims}" if dims else ""
    return f"the shape {shape}{labels}" + (f" with the coordinates {coords}" if coords else "")


class _Results:
    """Collects the results of all calls."""

    def __init__(
        self,
        grid: Grid,
        layout: dict[str, Any],
        names: Sequence[str],
        has_gaps: bool,
        memory: Memory,
    ) -> None:
        self._grid, self._wanted, self._has_gaps, self._memory = grid, names, has_gaps, memory
        self._stacked = layout["stacked"]
        self._columns = {tuple(one["path"]): one["name"] for one in layout["results"]}
        #: The names of all parts that calls have returned, whether selected or not.
        self._names: dict[Path, str] = {}
        self._variables: dict[Path, _Variable] = {}
        self._coords: dict[str, _Variable] = {}
        self._datasets: dict[Path, _Attributes] = {}

    def add(self, position: int, result: Any) -> None:
        coords: dict[str, Part] = {}
        for path, value in self._parts(result, position):
            is_dataset = isinstance(value, xarray.Dataset)
            name = (".".join(path) or "the dataset") if is_dataset else self._names[path]
            try:
                add = self._add_dataset if is_dataset else self._add_variable
                own = add(path, name, value, position)
            except NoArrayError as error:
                message = f"{name} of call {position} {error}: {_NEXT_STEP}"
                raise AcmeError(message, "RESULT_VALUE") from None
            for key, coord in own.items():
                if not _are_equal(coords.setdefault(key, coord).values, coord.values):
                    raise AcmeError(
                        f"{name} and another result of call {position} have different "
                        f"coordinates {key}: give those different names, or {_NEXT_STEP}",
                        "RESULT_SHAPE",
                    )
                self._add_coordinate(key, coord, position)

    def _add_variable(self, path: Path, name: str, value: Any, position: int) -> Mapping[str, Part]:
        """Returns the variable's coordinates."""
        part = part_of(value, name)
        if part is None:
            return {}
        if path not in self._variables:
            self._variables[path] = _Variable(name, part, position)
        variable = self._variables[path]
        variable.check(part, position)
        variable.stack = variable.stack or self._new_stack(name, part.values)
        variable.stack.put(self._grid.cells[position], part.values)
        return part.coords

    def _add_dataset(self, path: Path, name: str, value: Any, position: int) -> Mapping[str, Part]:
        """Returns the coordinates, some of which may belong to no variable."""
        self._datasets.setdefault(path, _Attributes(name, value.attrs)).add(value.attrs, position)
        return {} if self._wanted else coords_of(value)

    def _parts(self, result: Any, position: int) -> Iterator[tuple[Path, Any]]:
        """The selected parts of a result."""
        seen: set[Path] = set()
        for path, value in split_stacked(result, self._stacked) if self._stacked else split(result):
            if isinstance(value, xarray.Dataset):
                yield path, value
                continue
            if path not in self._names:
                self._names[path] = self._columns.get(path) or self._own_name(path)
            if self._wanted and self._names[path] not in self._wanted:
                continue
            if path in seen:
                message = f"call {position} has two results {self._names[path]}: {_NEXT_STEP}"
                raise AcmeError(message, "RESULT_VALUE")
            seen.add(path)
            yield path, value

    def _own_name(self, path: Path) -> str:
        """The name of a part that has no column in the table."""
        taken = {*self._grid.coords, *self._columns.values(), *self._names.values()}
        return free_name(".".join(path), taken | {"call", "status"}, "result_")

    def _new_stack(self, name: str, first: Any) -> Stack:
        return Stack(name, first, len(self._grid.cells), self._has_gaps, self._memory)

    def _add_coordinate(self, name: str, part: Part, position: int) -> None:
        if name not in self._coords:
            self._coords[name] = _Variable(name, part, position)
            self._coords[name].constant = part.values.copy()
        coord, cell = self._coords[name], self._grid.cells[position]
        coord.check(part, position)
        if coord.stack is None and _are_equal(coord.constant, part.values):
            coord.cells.append(cell)
            return
        if name in coord.dims:
            raise AcmeError(
                f"the coordinate {name} differs between the calls {coord.position} and {position}, "
                "so their values do not line up: return all on the same labels, with reindex() or "
                'interp(), or name results without it, as in to_xarray("loss")',
                "RESULT_SHAPE",
            )
        if coord.stack is None:
            coord.stack = self._new_stack(name, coord.constant)
            for earlier in coord.cells:
                coord.stack.put(earlier, coord.constant)
        coord.stack.put(cell, part.values)

    def refuse_unknown_names(self) -> None:
        known = list(self._names.values())
        for name in self._wanted:
            if name not in known:
                listed = ", ".join(known[:NAMES_LISTED]) + ", ..." * (len(known) > NAMES_LISTED)
                raise ValueError(f"no call has a result {name}: choose from {listed}")

    def dataset(self, given: dict[str, Any], shared: Container[str]) -> Any:
        """``given`` has the coordinates of the calls, of which ``shared`` names the shared ones."""
        own = dict.fromkeys([*self._dimensions(), *self._coords])
        taken = {*given, *own, *self._names.values()}

        def prefixed(name: str, prefix: str) -> str:
            taken.add(new := free_name(name, taken, prefix))
            return new

        # A shared argument, such as an array of times, leaves its name to the result's axis.
        coords = {
            prefixed(name, "input_") if name in own and name in shared else name: _variable(*one)
            for name, one in given.items()
        }
        renamed = {name: prefixed(name, "result_") if name in coords else name for name in own}
        coords.update({renamed[k]: self._finished(one, renamed) for k, one in self._coords.items()})
        variables = {}
        for path, name in self._names.items():
            if path in self._variables:
                variable = self._finished(self._variables[path], renamed)
            elif name in (self._wanted or self._columns.values()):
                # It was None in every call.
                variable = _variable(self._grid.dims, numpy.full(self._grid.shape, numpy.nan))
            else:
                continue
            is_taken = name in own or name in coords
            variables[prefixed(name, "result_") if is_taken else name] = variable
        attrs = {
            ".".join([*path, str(key)]) if path else key: one
            for path, attributes in self._datasets.items()
            for key, one in attributes.common().items()
        }
        return xarray.Dataset(variables, coords, attrs)

    def _dimensions(self) -> list[str]:
        first: dict[str, tuple[str, int]] = {}
        for variable in (*self._variables.values(), *self._coords.values()):
            for dim, size in zip(variable.dims, variable.shape, strict=True):
                name, length = first.setdefault(dim, (variable.name, size))
                if length != size:
                    raise AcmeError(
                        f"the dimension {dim} has the length {length} in {name}, but {size} in "
                        f"{variable.name}: name only one of them, as in to_xarray({name!r})",
                        "RESULT_SHAPE",
                    )
        return list(first)

    def _finished(self, variable: _Variable, renamed: dict[str, str]) -> Any:
        dims, attrs = tuple(renamed[one] for one in variable.dims), variable.attributes.common()
        if variable.stack is None:
            return _variable(dims, variable.constant, attrs)
        values = variable.stack.finished().reshape(self._grid.shape + variable.shape)
        return _variable(self._grid.dims + dims, values, attrs)


def _variable(dims: tuple[str, ...], values: Any, attrs: Any = None) -> Any:
    if values.dtype == object and values.ndim == 1 and any(one is None for one in values):
        # From an array, pandas would turn the None among texts into NaN.
        values = pandas.Index(values, dtype=object)
    return xarray.Variable(dims, values, attrs)


def _are_equal(first: Any, second: Any) -> bool:
    """Compares coordinates or attributes. NaN equals NaN, and what cannot be compared differs."""
    if first is second:
        return True
    if isinstance(first, Mapping) and isinstance(second, Mapping):
        return first.keys() == second.keys() and all(_are_equal(first[k], second[k]) for k in first)
    if isinstance(first, (list, tuple)) and isinstance(second, (list, tuple)):
        return len(first) == len(second) and all(map(_are_equal, first, second))
    try:
        if numpy.shape(first) != numpy.shape(second):
            return False
        return bool(numpy.all((first == second) | ((first != first) & (second != second))))
    except (TypeError, ValueError):
        return False
