"""Distributes a map's arguments over its calls.

By ACME's rules, each call gets one entry of every list, and other values whole. The markers
``each``, ``shared`` and ``grid``, defined here, let the user choose instead. Start at ``Calls``,
which applies both and holds the result as one ``Column`` per argument.
"""

from __future__ import annotations

import inspect
import itertools
import math
import numbers
import sys
from collections.abc import (
    Callable,
    Container,
    Iterable,
    Mapping,
    MappingView,
    MutableMapping,
    MutableSequence,
    MutableSet,
    Sequence,
)
from dataclasses import dataclass, field, replace
from typing import Any

from _acme.serving.keywords import signature_of
from acme_js._errors import with_short_traceback

#: The name and the values of one level of a pandas index.
IndexLevel = tuple[str, list[Any]]

#: The positional arguments and the keywords of one call of a pool.
Row = tuple[Sequence[Any], dict[str, Any]]

#: Makes a marker again, from what its lists hold now.
Again = Callable[[], Any] | None

#: The most calls that a grid or range may make, as for ``acme map --grid`` and run folders.
GRID_CALLS, RANGE_CALLS = 1_000_000, 10_000_000

_COLUMNS_NAMED = 5
_POSITIONAL = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)


@dataclass(frozen=True)
class Column:
    """The values of one argument: one for each call, or a single one that all calls share."""

    values: list[Any]
    is_shared: bool = False
    index: list[IndexLevel] = field(default_factory=list)
    #: False for values that cannot affect a result. They are sent, but never compared or shown.
    is_counted: bool = True
    again: Again = None


@dataclass(frozen=True)
class Columns:
    """Stands for several arguments; ``names`` is empty if they are positional."""

    columns: list[Column]
    names: list[str]
    index: list[IndexLevel] = field(default_factory=list)
    is_frame: bool = False
    again: Again = None

    def rows(self) -> Column:
        rows = zip(*(column.values for column in self.columns), strict=True)
        return Column(
            [dict(zip(self.names, row, strict=True)) if self.names else row for row in rows]
        )


def shared(value: Any) -> Column:
    """Passes a value whole to every call, as in ``ParallelMap(f, xs, shared([1, 2]))``."""
    return Column([value], is_shared=True)


def each(values: Iterable[Any]) -> Column | Columns:
    """Gives each call one of the values, as in ``ParallelMap(f, each(matrix), weights)``.

    An iterator is read at once. Arguments without a marker go whole to every call.

    A data frame gives each call one row, whose columns are the arguments of the same names. If no
    column is a parameter, or if the frame is given by keyword, the row is one ``dict``. The index
    of a frame or series is shown in the table, but is not passed to the function.
    """
    marker = _each(values)
    return replace(marker, again=lambda: each(values)) if _can_change(values) else marker


def _can_change(values: Any) -> bool:
    """Whether the program can change a collection, and it can be read a second time."""
    is_table = is_a(values, "pandas", "Series") or is_a(values, "pandas", "DataFrame")
    kinds = (MutableSequence, MutableSet, MutableMapping, MappingView)
    return is_table or isinstance(values, kinds) or is_a(values, "numpy", "ndarray")


def as_now(value: Any) -> Any:
    """Returns an argument of a map, with the present values if it is a marker."""
    return value.again() if isinstance(value, (Column, Columns)) and value.again else value


def _each(values: Iterable[Any]) -> Column | Columns:
    if is_a(values, "pandas", "Series"):
        return Column(list(values), index=_index_levels(values))
    if not is_a(values, "pandas", "DataFrame"):
        return Column(_as_list(values))
    frame: Any = values
    columns = [Column(column.tolist()) for _, column in frame.items()]
    names = [str(name) for name in frame.columns]
    # After set_index(drop=False), a level repeats a column.
    levels = [
        (name, labels)
        for name, labels in _index_levels(frame)
        if name not in names or repr(labels) != repr(columns[names.index(name)].values)
    ]
    return Columns(columns, names, levels, is_frame=True)


def _index_levels(data: Any) -> list[IndexLevel]:
    """Returns the levels of an index, or nothing for a default range index."""
    index = data.index
    if index.names == [None] and index.equals(sys.modules["pandas"].RangeIndex(len(index))):
        return []
    levels = []
    for at, name in enumerate(index.names):
        unnamed = "index" if index.nlevels == 1 else f"level_{at}"
        labels = index.get_level_values(at).tolist()
        levels.append((unnamed if name in (None, "") else str(name), labels))
    return levels


def grid(*lists: Any, **named: Iterable[Any]) -> Columns:
    """Makes one call for each combination of the values. The last list varies fastest.

    Lists given by name, or in a ``dict``, are passed like the columns of a data frame in
    :func:`each`. Lists given by position are positional arguments.

    >>> ParallelMap(fit, X, grid(rate=[0.1, 1], depth=[2, 4, 8])).n_inputs  # doctest: +SKIP
    6
    """
    table = lists[0] if len(lists) == 1 and isinstance(lists[0], Mapping) else None
    #: The values of each axis that cannot be read again, with the axis itself, by its id.
    fixed: dict[int, tuple[Any, Any]] = {}

    def read(axis: Any) -> Any:
        if isinstance(axis, range) or _can_change(axis):
            return axis if isinstance(axis, range) else list(axis)
        if id(axis) not in fixed:
            fixed[id(axis)] = axis, list(axis)
        return fixed[id(axis)][1]

    def combined() -> Columns:
        unnamed, by_name = (lists, named) if table is None else ((), {**table, **named})
        axes = [*unnamed, *by_name.values()]
        if bool(unnamed) == bool(by_name) or any(isinstance(axis, str) for axis in axes):
            raise TypeError("grid() takes lists, either all by name or all by position")
        axes = list(map(read, axes))
        _refuse_above(GRID_CALLS, math.prod(map(_size_of, axes)), "grid()")
        rows = list(itertools.product(*axes))
        columns = [Column([row[at] for row in rows]) for at in range(len(axes))]
        return Columns(columns, list(by_name), again=combined)

    return combined()


def _size_of(values: Any) -> int:
    """Like ``len``, but also works for a range beyond 2**63."""
    if isinstance(values, range):
        return max(0, -((values.start - values.stop) // values.step))
    return len(values)


def _refuse_above(limit: int, count: int, source: str) -> None:
    if count > limit:
        message = f"{source} would make {count:,} calls, more than {limit:,}: give fewer values"
        raise with_short_traceback(ValueError(message))


def _as_list(values: Iterable[Any]) -> list[Any]:
    if isinstance(values, range):
        _refuse_above(RANGE_CALLS, _size_of(values), repr(values))
    return list(values)



def parameters_of(function: Callable[..., Any]) -> Mapping[str, inspect.Parameter] | None:
    try:
        return signature_of(function).parameters
    except ValueError:
        # Built-in functions may have no signature.
        return None


def positional_names(function: Any, count: int, keywords: Container[str]) -> list[str]:
    """Returns the names of a function's first parameters, and numbers where those would mislead."""
    parameters = (parameters_of(function) if callable(function) else None) or {}
    names = [name for name, one in parameters.items() if one.kind in _POSITIONAL]
    return [
        names[at] if at < len(names) and names[at] not in keywords else f"(argument {at + 1})"
        for at in range(count)
    ]


class Calls:
    """The arguments of all calls by name, and which of them are passed by position."""

    def __init__(
        self, function: Callable[..., Any], args: Iterable[Any], keywords: dict[str, Any], n: Any
    ) -> None:
        if n != "auto" and (not isinstance(n, numbers.Real) or n != int(n) or n < 1):  # type: ignore[call-overload]
            raise ValueError(f'n_inputs is {n!r}: give "auto" or a whole number of at least 1')
        self._parameters = parameters_of(function) or {}
        args = list(args)
        markers = [one for one in (*args, *keywords.values()) if isinstance(one, (Column, Columns))]
        # Deduplicate the index of Series from one frame. Compare reprs, since pd.NA breaks ==.
        self.indexes = list({repr(level): level for one in markers for level in one.index}.values())
        given = self._bind(function, *self._expand(args, keywords))
        marked = {name: one for name, one in given.items() if isinstance(one, Column)}
        lengths = {name: len(one.values) for name, one in marked.items() if not one.is_shared}
        lists = {name: self._length(name, one) for name, one in given.items() if name not in marked}
        self.count = _marked_count(lengths, n) if lengths else self._acme_count(given, lists, n)
        spread = [name for name, length in lists.items() if length == self.count]
        #: Whether one of several arguments is spread without a marker, for the user to check.
        self.is_guessed = bool(spread) and len(given) > 1
        if lengths and spread:
            raise ValueError(
                f"{spread[0]} has as many entries as there are calls: say with each({spread[0]}) "
                f"that each call gets one, or with shared({spread[0]}) that all get it whole"
            )
        for name in lists:
            # Like ACME, do not split an array of shape (1, n), and convert ranges to lists.
            is_spread = name in spread and len(given[name]) == self.count
            whole = _as_list(given[name]) if isinstance(given[name], range) else given[name]
            marked[name] = Column(list(whole)) if is_spread else shared(whole)
        self.columns = {name: marked[name] for name in given}

    @classmethod
    def of_columns(cls, columns: dict[str, Column], positional: list[str], count: int) -> Calls:
        """Builds calls from finished columns, without checking that the function accepts them."""
        calls = cls.__new__(cls)
        calls.columns, calls.positional, calls.count = columns, positional, count
        calls.indexes, calls.is_guessed = [], False
        return calls

    def arguments(self, position: int) -> tuple[list[Any], dict[str, Any]]:
        named = {
            name: column.values[0 if column.is_shared else position]
            for name, column in self.columns.items()
        }
        return [named.pop(name) for name in self.positional], named

    def _expand(
        self, args: Iterable[Any], keywords: dict[str, Any]
    ) -> tuple[list[Any], dict[str, Any]]:
        """Replaces each grid or data frame by the arguments that it stands for."""
        positional: list[Any] = []
        named = {k: one.rows() if isinstance(one, Columns) else one for k, one in keywords.items()}
        takes_any = any(one.kind is one.VAR_KEYWORD for one in self._parameters.values())
        for value in args:
            if not isinstance(value, Columns):
                positional.append(value)
            elif not value.names:
                positional += value.columns
            elif not takes_any and self._parameters.keys().isdisjoint(value.names):
                positional.append(value.rows())
            else:
                if value.is_frame and not takes_any:
                    self._refuse_other_columns(value.names)
                for name, column in zip(value.names, value.columns, strict=True):
                    if name in named:
                        raise TypeError(f"the argument {name} is given twice")
                    named[name] = column
        return positional, named

    def _refuse_other_columns(self, names: list[str]) -> None:
        taken = [name for name in names if name in self._parameters]
        others = [repr(name) for name in names if name not in self._parameters]
        if others:
            listed = ", ".join(others[:_COLUMNS_NAMED]) + ", ..." * (len(others) > _COLUMNS_NAMED)
            message = (
                f"the function does not take the frame's column{'s' * (len(others) > 1)} {listed}: "
                f"select its arguments with each(frame[{taken}])"
            )
            raise with_short_traceback(TypeError(message))

    def _bind(
        self, function: Callable[..., Any], args: list[Any], named: dict[str, Any]
    ) -> dict[str, Any]:
        """As in ACME, positional arguments go to the parameters that were not given by name."""
        given: dict[str, Any] = {}
        for name, parameter in self._parameters.items():
            if parameter.kind in _POSITIONAL and args:
                given[name] = named.pop(name) if name in named else args.pop(0)
        given.update({f"argument_{len(given) + at + 1}": one for at, one in enumerate(args)})
        self.positional = list(given)
        if parameters_of(function) is not None:
            try:
                signature_of(function).bind(*given.values(), **named)
            except TypeError as error:
                refusal = TypeError(f"the function cannot take these arguments: {error}")
                raise with_short_traceback(refusal) from None
        return {**given, **named}

    def _default(self, name: str) -> Any:
        return getattr(self._parameters.get(name), "default", None)

    def _length(self, name: str, value: Any) -> int | None:
        """Returns the length of a value that ACME may spread over calls, and otherwise None."""
        if isinstance(value, (list, tuple, range)) or is_a(value, "acme_js._run", "Results"):
            return _size_of(value)
        is_array = is_a(value, "numpy", "ndarray") and value.squeeze().ndim == 1
        return (
            value.size if is_array and not is_a(self._default(name), "numpy", "ndarray") else None
        )

    def _acme_count(self, given: dict[str, Any], lists: dict[str, int | None], n: Any) -> int:
        """Returns the number of calls by ACME's rules, if no marker determines it."""
        def resembles_default(name: str) -> bool:
            both = (given[name], self._default(name))
            return all(isinstance(one, (list, tuple, range)) for one in both) and (
                len(both[0]) == len(both[1])
            )

        lengths = {
            k: one for k, one in lists.items() if one is not None and not resembles_default(k)
        }
        found = set(lengths.values())
        if n == "auto" and len(found) == 1:
            return found.pop()
        if n != "auto" and (n in found or found <= {1}):
            return int(n)
        wanted = "the number of calls is unknown" if n == "auto" else f"n_inputs is {n}"
        raise ValueError(
            f"{wanted}, and {_listed(lengths) or 'no argument is a list'}: give n_inputs, or mark "
            "arguments with each(), shared() or grid()"
        )


def _marked_count(lengths: dict[str, int], n: Any) -> int:
    counts = set(lengths.values()) | ({n} - {"auto"})
    if len(counts) > 1:
        wanted = "" if n == "auto" else f"n_inputs is {n}, but "
        raise ValueError(f"{wanted}{_listed(lengths)}: make them equally long, or use one grid()")
    return int(counts.pop())


def _listed(lengths: dict[str, int]) -> str:
    return ", ".join(f"{name} has {length} entries" for name, length in lengths.items())


def is_a(value: Any, module: str, name: str) -> bool:
    """Like ``isinstance``, but without importing the class's module."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))
