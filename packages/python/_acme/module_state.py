"""Repeats on a worker the changes that the user's program has made to its imported modules.

After ``config.RATE = 2``, for example, a fresh import would lack that value. So a map's pickles
call the public functions of this file by name. Each takes a module's name and the steps from there
to the value. A step is an attribute, an item, a variable of a closure, the value of a
``ContextVar``, or the result of a cached function without parameters.
"""

from __future__ import annotations

import collections
import importlib
import sys
import types
from collections.abc import Sequence
from typing import Any

from _acme.pickling import rebuild

ATTRIBUTE, ITEM, CELL = "attribute", "item", "cell"
VALUE, RESULT = "value", "result"

Step = tuple[str, Any]


def assign(module: str, steps: Sequence[Step], value: Any) -> None:
    holder, (kind, key) = _at(module, steps[:-1]), steps[-1]
    if kind == ITEM:
        holder[key] = value
    elif kind == CELL:
        _cell(holder, key).cell_contents = value
    elif kind == VALUE:
        holder.set(value)
    elif kind == RESULT:
        # The entry of a cache cannot be replaced, but it is a dict or has one.
        old, new = (one if isinstance(one, dict) else vars(one) for one in (holder(), value))
        entries = dict(new)
        old.clear()
        old.update(entries)
    elif isinstance(holder, type):
        rebuild.put(holder, key, value)
    elif isinstance(holder, types.FunctionType):
        setattr(holder, key, value)
    else:
        # The object may be frozen, and its `__setattr__` has already had its turn.
        vars(holder)[key] = value


def refill(module: str, steps: Sequence[Step], value: Any) -> None:
    """Like ``assign``, but changes a container in place, since other objects may hold it too."""
    old, kind = _at(module, steps), type(value)
    is_array = kind is getattr(sys.modules.get("numpy"), "ndarray", None)
    if type(old) is not kind or old is value:
        assign(module, steps, value)
    elif kind in (dict, set, collections.defaultdict, collections.OrderedDict):
        old.clear()
        old.update(value)
    elif kind in (list, collections.deque):
        old.clear()
        old.extend(value)
    elif is_array and old.flags.writeable and (old.shape, old.dtype) == (value.shape, value.dtype):
        old[...] = value
    else:
        assign(module, steps, value)


def remove(module: str, steps: Sequence[Step], _: None) -> None:
    holder, (kind, key) = _at(module, steps[:-1]), steps[-1]
    if isinstance(holder, type):
        delattr(holder, key)
    else:
        (holder if kind == ITEM else vars(holder)).pop(key, None)


def link(module: str, steps: Sequence[Step], value: Any) -> None:
    """Like ``assign``, but does nothing if the place does not exist yet. It gives a module the
    call's copy of an object, whose holder may be created only while a call runs.
    """
    if _exists(module, steps):
        assign(module, steps, value)


def refill_alias(module: str, steps: Sequence[Step], value: Any) -> None:
    """Like ``refill``, for another place of the same object, which only a call may have made."""
    if _exists(module, steps):
        refill(module, steps, value)


def _exists(module: str, steps: Sequence[Step]) -> bool:
    try:
        _at(module, steps)
    except (LookupError, AttributeError, TypeError):
        return False
    return True


def _at(module: str, steps: Sequence[Step]) -> Any:
    """Imports a module, and returns the value to which the steps lead."""
    value: Any = importlib.import_module(module)
    for kind, key in steps:
        if kind == ATTRIBUTE:
            own = getattr(value, "__dict__", {})
            value = own[key] if key in own else getattr(value, key)
        elif kind in (VALUE, RESULT):
            value = value.get() if kind == VALUE else value()
        else:
            value = value[key] if kind == ITEM else _cell(value, key).cell_contents
    return value


def _cell(function: Any, name: str) -> Any:
    return function.__closure__[function.__code__.co_freevars.index(name)]
