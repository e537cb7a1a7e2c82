"""Builds the data frame of a run, with column types that keep its values as they were."""

from __future__ import annotations

from typing import Any

import pandas

#: Floats represent every integer up to this exactly.
EXACT_INTEGERS = 2**53


def frame_of(rows: list[dict[str, Any]], columns: list[str], inputs: list[str]) -> Any:
    """Builds the frame. Rows may lack fields, such as the results of a failed call.

    Constant inputs follow the results, which the entries of a config would push out of sight.
    """
    # Inputs and results lie between the first column, `call`, and `status`.
    fields = set(columns[1 : columns.index("status")])
    series = {}
    for name in columns:
        values = [row[name] for row in rows if name in row]
        dtype = _dtype(values, len(values) < len(rows), name in inputs) if name in fields else None
        gap = pandas.NA if name in inputs and None in values else None
        series[name] = pandas.Series([row.get(name, gap) for row in rows], dtype=dtype)
    constants = [name for name in inputs if _is_constant(rows, name)]
    varying = [name for name in columns if name not in constants]
    at = varying.index("status")
    order = varying[:at] + constants + varying[at:]
    frame = pandas.DataFrame({name: series[name] for name in order})
    if frame["call"].tolist() != list(range(len(rows))):
        # After an update, call numbers may differ from positions. Put the position in `call`, so
        # that it indexes `results`, and the number in `task_id`.
        frame.insert(1, "task_id", frame["call"], allow_duplicates=True)
        frame["call"] = range(len(rows))
    return frame


def _is_constant(rows: list[dict[str, Any]], name: str) -> bool:
    """Whether several rows all have one value. By ``repr``, 1 is not 1.0, and NaN is NaN."""
    texts = (repr(row.get(name)) for row in rows)
    first = next(texts, None)
    return len(rows) > 1 and all(text == first for text in texts)


def _dtype(values: list[Any], has_gaps: bool, is_input: bool) -> str | None:
    """Chooses a column's dtype, or returns None if pandas can infer one without changing values.

    Inputs may be passed to the function again, so None stays None. Results are sorted and averaged,
    so numeric results that include None get a nullable dtype.
    """
    kinds = {type(one) for one in values if one is not None}
    has_none = None in values
    if not kinds or not kinds <= {int, float} or (has_none and is_input):
        return "object" if has_none or len(kinds) > 1 else None
    integers = {one for one in values if type(one) is int}
    largest = max(map(abs, integers), default=0)
    if kinds == {int}:
        return "object" if largest >= 2**63 else "Int64" if has_none or has_gaps else None
    floats = [one for one in values if type(one) is float]
    # To scikit-learn, for example, max_features=1 and max_features=1.0 mean different things.
    if largest > EXACT_INTEGERS or (is_input and not integers.isdisjoint(floats)):
        return "object"
    if has_none:
        # Float64 would turn NaN and None into the same value.
        return "object" if any(one != one for one in floats) else "Float64"
    return None
