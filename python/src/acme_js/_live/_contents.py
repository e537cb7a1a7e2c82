"""Hashes the content of a value, to notice that it has changed within this process.

Unlike a fingerprint, such a hash means nothing to another process, and is about as quick as pickle.
"""

from __future__ import annotations

import contextvars
import hashlib
import os
import pickle
import types
from collections.abc import Callable
from typing import Any, NamedTuple

from _acme.pickling import definitions, pickler
from acme_js._sharing import is_shared

#: The share with which the bytes of arrays count for a size, since they are quicker to hash.
ARRAY_SHARE = 1 / 16

Reducer = Callable[[Any], Any]


class Content(NamedTuple):
    digest: bytes
    size: float
    #: The ids of the objects in it that count only by their identity, such as its classes.
    references: list[int]


def content_of(value: Any, reducer: Reducer) -> Content:
    """``reducer`` is that with which the value is sent."""
    hashed = _Hashed()
    digester = _Digester(hashed, reducer)
    try:
        digester.dump(value)
    except Exception:
        # It is too deep, or another thread is changing it.
        hashed.hash.update(os.urandom(16))
    return Content(hashed.hash.digest(), hashed.size, digester.references)


class _Hashed:
    def __init__(self) -> None:
        self.hash = hashlib.sha256()
        self.size = 0.0

    def write(self, data: Any) -> None:
        is_array = type(data) is pickle.PickleBuffer
        memory = data.raw() if is_array else data
        self.hash.update(memory)
        self.size += len(memory) * (ARRAY_SHARE if is_array else 1)


class _Digester(pickle.Pickler):
    """Takes the identity of what is watched apart, or has no content that calls could get."""

    def __init__(self, file: _Hashed, reducer: Reducer) -> None:
        super().__init__(file, 5)
        self._reducer = reducer
        self.references: list[int] = []

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if value is int or value is tuple or kind is slice:
            return NotImplemented
        if kind is contextvars.ContextVar:
            return tuple, ([value.get(None)],)
        is_builtin = kind is types.BuiltinFunctionType and type(value.__self__) is types.ModuleType
        if not (is_builtin or issubclass(kind, _BY_IDENTITY) or is_shared(value)):
            try:
                reduced = self._reducer(value)
                if reduced is NotImplemented:
                    own = pickler.Pickler.dispatch_table.get(kind)
                    reduced = own(value) if own else kind.__reduce_ex__(value, 5)
                if type(reduced) is tuple:
                    return _flattened(*reduced)
            except Exception:
                pass
        self.references.append(id(value))
        return int, (id(value),)


_BY_IDENTITY = (*definitions.DEFINITIONS, types.CodeType, types.MethodDescriptorType)


def _flattened(
    make: Any, args: Any, state: Any = None, items: Any = None, entries: Any = None, _: Any = None
) -> Any:
    """Makes the function of a reduce tuple a mere value, since it is pickled by its identity."""
    return tuple, (make, args), state, items, entries
