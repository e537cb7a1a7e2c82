"""Notices that a map's function was defined again after the map was made.

A loop would call the new function. But a script may also use one name for the functions of several
maps, so only the user knows which is meant.
"""

from __future__ import annotations

import functools
import inspect
import types
from typing import Any

from acme_js._errors import AcmeError
from acme_js._user_code import _bytecode


class Definition:
    """Remembers the function that a name of its notebook or module refers to."""

    def __init__(self, function: Any) -> None:
        self._function = _innermost(function)
        is_plain = type(self._function) is types.FunctionType
        self._was_named = is_plain and self._named() is self._function

    def refuse_if_replaced(self) -> None:
        now = self._named() if self._was_named else None
        if type(now) is types.FunctionType and not _is_like(now, self._function):
            raise AcmeError(
                f"{self._function.__name__} was defined again after this map was made, and the map "
                "still has the earlier function: make a new ParallelMap for the new one, or give "
                "that another name",
                "FUNCTION_REDEFINED",
            )

    def _named(self) -> Any:
        return _innermost(self._function.__globals__.get(self._function.__name__))


def _innermost(value: Any) -> Any:
    while type(value) is functools.partial:
        value = value.func
    # Other objects may make up any attribute.
    return inspect.unwrap(value, stop=lambda one: "__wrapped__" not in getattr(one, "__dict__", ()))


def _is_like(one: types.FunctionType, other: types.FunctionType) -> bool:
    """A loop that makes a map in each round runs the same ``def``, and so may a cell."""
    if one.__code__ is other.__code__:
        return True
    defaults = [repr((x.__defaults__, x.__kwdefaults__)) for x in (one, other)]
    is_same_code = _bytecode.digest(one.__code__) == _bytecode.digest(other.__code__)
    return is_same_code and defaults[0] == defaults[1]
