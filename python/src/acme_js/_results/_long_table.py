"""Builds the long table of a run: the frames in one field of its results, beside their inputs.

``frame-columns.ts`` names the columns by the same rules for ``acme results --frame``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import numpy
import pandas

from _acme.storing import fields
from acme_js._errors import warn
from acme_js._names import free_name

#: The fields that an error lists.
NAMES_LISTED = 40


def long_table(
    calls: Any, inputs: list[str], read: Callable[[Sequence[int]], Iterator[Any]], field: str
) -> Any:
    """``calls`` is the run's table, and ``read`` yields the results at ascending positions."""
    done = numpy.flatnonzero(calls["status"] == "done").tolist()
    found: dict[int, Any] = {}
    names: dict[str, None] = {}
    for position, result in zip(done, read(done), strict=True):
        # A key with a dot keeps its name before a nested field does.
        parts = sorted(fields.parts_of(result), key=lambda part: -len(part[0]))
        frames = {".".join(path): one for path, _, one in parts if _is_table(one)}
        names.update(dict.fromkeys(name for name, one in frames.items() if len(one) > 0))
        if field in frames:
            found[position] = _as_pandas(frames[field])
    if not found:
        listed = ", ".join(list(names)[:NAMES_LISTED]) + ", ..." * (len(names) > NAMES_LISTED)
        choice = f"choose from {listed}" if names else "the run has none"
        raise ValueError(
            f'no call has returned a data frame or a list of records as "{field}": {choice}'
        )
    _warn_of_lacking(len(calls), len(done), len(found))
    # Empty frames are often made without the usual index and types, which they would spoil.
    found = {at: one for at, one in found.items() if len(one) > 0} or found
    own = _joined(list(found.values()))
    positions = numpy.repeat(list(found), [len(one) for one in found.values()])
    # After an update that has moved calls, an input may share the name `task_id`.
    given = calls.loc[:, ~calls.columns.duplicated(keep="last")][["call", *inputs]]
    return _with_inputs(own, given, positions)


def _is_table(value: Any) -> bool:
    is_list = isinstance(value, (list, tuple))
    return all(isinstance(one, Mapping) for one in value) if is_list else fields.is_frame(value)


def _as_pandas(value: Any) -> Any:
    if isinstance(value, (pandas.DataFrame, pandas.Series)):
        return value
    if isinstance(value, (list, tuple)):
        return pandas.DataFrame(list(value))
    try:
        return value.to_pandas()
    except ImportError:
        # Polars converts through PyArrow, which it does not install.
        if hasattr(value, "columns"):
            return pandas.DataFrame(value.to_dict(as_series=False))
        return pandas.Series(value.to_list(), name=value.name)


def _warn_of_lacking(calls: int, done: int, frames: int) -> None:
    counts = {"failed or did not finish": calls - done, "returned no such frame": done - frames}
    if reasons := ", ".join(f"{count} {text}" for text, count in counts.items() if count):
        warn(f"the table lacks {calls - frames} of {calls} calls: {reasons}")


#: Identifies a column in all frames: its kind, its label, and how many before it have that label.
Key = tuple[str, Any, int]


def _joined(frames: list[Any]) -> Any:
    """Concatenates frames and series, with the levels of their index as the first columns."""
    # Once a frame has an index without a name, the row numbers of the others belong to it.
    keeps_numbers = any(_has_labels(one) and one.index.names == [None] for one in frames)
    places: dict[Key, int] = {}
    flat = []
    for frame in frames:
        keys, columns = _flattened(frame, keeps_numbers or _has_labels(frame))
        flat.append(columns.set_axis([places.setdefault(key, len(places)) for key in keys], axis=1))
    series_names = {_label(one.name) for one in frames if isinstance(one, pandas.Series)}
    series_name = series_names.pop() if len(series_names) == 1 else None
    labels = {key: series_name if key[0] == "series" else key[1] for key in places}
    is_index = {key: key[0] not in ("series", "column") for key in places}
    names: dict[Key, Any] = {}
    # A column keeps its name before a level of the index does, and a label before a default name.
    for key in sorted(places, key=lambda key: (labels[key] is None, is_index[key], key[2])):
        taken, label = set(names.values()), labels[key]
        if label is None:
            names[key] = free_name(key[0] if is_index[key] else "values", taken, "acme_")
        else:
            names[key] = free_name(str(label), taken) if label in taken else label
    order = sorted(places, key=lambda key: not is_index[key])
    joined = pandas.concat(flat, ignore_index=True)[[places[key] for key in order]]
    return joined.set_axis([names[key] for key in order], axis=1)


def _has_labels(frame: Any) -> bool:
    index = frame.index
    is_numbering = isinstance(index, pandas.RangeIndex) and (index.start, index.step) == (0, 1)
    return any(name is not None for name in index.names) or (len(index) > 0 and not is_numbering)


def _label(label: Any) -> Any:
    """Joins the levels of a label. Polars has an empty name where pandas has none."""
    if isinstance(label, tuple):
        label = ".".join(str(one) for one in label if str(one))
    return None if isinstance(label, str) and not label else label


def _flattened(frame: Any, with_index: bool) -> tuple[list[Key], Any]:
    is_series = isinstance(frame, pandas.Series)
    labels = [("series", None)] if is_series else [("column", _label(one)) for one in frame]
    columns = (frame.to_frame() if is_series else frame).set_axis(range(len(labels)), axis=1)
    if with_index:
        count = frame.index.nlevels
        defaults = ["index"] if count == 1 else [f"level_{at}" for at in range(count)]
        levels = zip(defaults, map(_label, frame.index.names), strict=True)
        labels[:0] = [(default if name is None else "level", name) for default, name in levels]
        columns = columns.rename_axis([f"level_{at}" for at in range(count)]).reset_index()
    counts: Counter[Any] = Counter()
    keys = []
    for kind, label in labels:
        keys.append((kind, label, counts[kind, label]))
        counts[kind, label] += 1
    return keys, columns


def _with_inputs(own: Any, given: Any, positions: Any) -> Any:
    """Adds the call, its inputs and position, which get a prefix if the frames have their name."""
    taken = set(own.columns)
    names = {}
    for name, prefix in [*((name, "input_") for name in given.columns[1:]), ("call", "acme_")]:
        taken.add(new := free_name(name, taken, prefix))
        names[name] = new
    # As in the table of the calls, constant inputs come last.
    constants = [name for name in given if len(given) > 1 and len(set(map(repr, given[name]))) == 1]
    rows = given.iloc[positions].reset_index(drop=True)
    first = rows.drop(columns=constants).rename(columns=names)
    last = pandas.DataFrame({free_name("position", taken, "acme_"): positions})
    return pandas.concat([first, own, rows[constants].rename(columns=names), last], axis=1)
