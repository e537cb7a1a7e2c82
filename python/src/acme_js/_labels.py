"""The labels under which tables, reports and messages show the arguments of a map."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import math
import os
import types
from typing import Any

import numpy

from acme_js._arguments import Calls

#: A label shows a list or dict of at most so many entries, to this depth; any other value in short.
LABEL_ENTRIES = 100
LABEL_DEPTH = 3
LABEL_CHARS = 80
#: More than any path has.
LABEL_TEXT_CHARS = 16_384


def describe_arguments(calls: Calls, references: dict[str, list[str]]) -> list[dict[str, Any]]:
    """The ``arguments`` of a request. Two values are equal if their references are."""
    return [
        {
            "name": name,
            "isShared": column.is_shared,
            "references": references[name],
            "labels": [_label(one, LABEL_DEPTH) for one in column.values],
        }
        for name, column in calls.columns.items()
    ]


def _label(value: Any, depth: int) -> Any:
    """What the table shows, and where acme looks for the names of input files."""
    if isinstance(value, numpy.generic) and value.dtype.kind in "biufU":
        value = value.item()
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return value[:LABEL_TEXT_CHARS]
    if isinstance(value, float):
        is_plain = math.isfinite(value) and not value.is_integer()
        return value if is_plain else {"$float": repr(float(value))}
    if isinstance(value, int) and abs(value) <= 2**53:
        return value
    if isinstance(value, (os.PathLike, datetime.date)):
        return str(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        value = {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
    if isinstance(value, (list, tuple, dict)) and depth > 0 and len(value) <= LABEL_ENTRIES:
        if isinstance(value, dict):
            return {str(key).lstrip("$"): _label(one, depth - 1) for key, one in value.items()}
        return [_label(one, depth - 1) for one in value]
    kind = type(value).__name__
    if isinstance(getattr(value, "shape", None), tuple) and not isinstance(value, numpy.generic):
        return f"{kind} {value.shape}"
    if isinstance(value, (list, tuple, dict, set, frozenset, bytes, bytearray)):
        return f"{kind} of {len(value)}"
    # The user's classes may raise.
    with contextlib.suppress(Exception):
        text = value.__name__ if isinstance(value, (type, types.FunctionType)) else repr(value)
        if len(text) <= LABEL_CHARS and " at 0x" not in text:
            return text
    return kind
