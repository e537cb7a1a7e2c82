"""Describes a config entry by entry, so that two versions of it can be compared in the same way.

A config is a dict, dataclass or namespace of plain data. ``Trees.of`` gives its ``ConfigTree``; see
``config-flows.ts``. The tree has digests instead of values.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import hashlib
import pathlib
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any

#: A value with more entries is data and no config, and counts whole. So is one with longer lists.
ENTRIES_MAX = 20_000
ITEMS_MAX = 200_000
#: JavaScript cannot tell larger keys apart.
KEY_MAX = 2**53

#: The digest of a value that has no entries, or a node.
Tree = Any

_SCALARS = {type(None), bool, int, float, complex, str, bytes, range, pathlib.PosixPath}
_SCALARS |= {datetime.date, datetime.datetime, datetime.time, datetime.timedelta}
#: With these, an attribute that a call reads need not be the field that the program has set.
_INTERCEPTORS = ("__getattribute__", "__reduce__", "__reduce_ex__", "__setstate__")


class NotPlainError(Exception):
    """The value is no config."""


class Trees:
    """Describes configs that may share parts.

    ``describe`` returns a text for the class of a dataclass, and for any value that is not built
    in. It raises ``NotPlainError`` if it cannot.
    """

    def __init__(self, describe: Callable[[Any], str]) -> None:
        self._describe = describe
        self._places: dict[int, tuple[str, Any]] = {}
        #: The outermost places whose objects occurred before, with the place where they did.
        self._shared: dict[str, str] = {}
        self._count = self._items = 0

    def of(self, name: str, value: Any) -> Tree | None:
        """Returns None for a value that is not plain data."""
        self._shared, self._count, self._items = {}, 0, 0
        earlier = dict(self._places)
        try:
            tree = self._tree(name, value)
        except (NotPlainError, RecursionError, ValueError):
            self._places = earlier
            return None
        if not self._shared:
            return tree
        # A call that writes to one place would see that in the other.
        if isinstance(tree, str):
            return _digest([tree, str(self._shared)])
        return {**tree, **{k: _digest([tree[k], str(self._shared)]) for k in ("shape", "whole")}}

    def has(self, value: Any) -> bool:
        """Whether this very object is one of the configs, or is inside one."""
        return id(value) in self._places

    def _tree(self, place: str, value: Any) -> Tree:
        kind = type(value)
        if kind in _SCALARS:
            return _digest([repr(value)])
        if kind in (tuple, frozenset):
            return self._collection(place, value)
        first = self._places.setdefault(id(value), (place, value))[0]
        if first != place and not any(place.startswith(f"{one}[") for one in self._shared):
            self._shared[place] = first
        if kind in (list, set):
            return self._collection(place, value)
        if (entries := entries_of(value)) is None:
            return _digest([self._describe(value)])
        self._add(len(entries))
        is_record = not isinstance(value, dict)
        name = self._describe(kind) if dataclasses.is_dataclass(kind) else kind.__name__
        trees = [(key, self._tree(f"{place}[{key!r}]", one)) for key, one in entries.items()]
        whole = _digest(
            [name, self._collection(place, list(entries)), *(_whole(x) for _, x in trees)]
        )
        if not all(map(_is_key, entries)):
            return whole
        listed = [[int(key) if type(key) is bool else key, one] for key, one in trees]
        return {"isRecord": is_record, "shape": "", "whole": whole, "entries": listed}

    def _collection(self, place: str, values: Any) -> str:
        self._items += len(values)
        if self._items > ITEMS_MAX:
            raise NotPlainError
        if _SCALARS.issuperset(map(type, values)):
            items = list(map(repr, values))
        else:
            self._add(len(values))
            items = [_whole(self._tree(f"{place}[{at}]", one)) for at, one in enumerate(values)]
        is_set = isinstance(values, (set, frozenset))
        return _digest([type(values).__name__, *(sorted(items) if is_set else items)])

    def _add(self, count: int) -> None:
        self._count += count
        if self._count > ENTRIES_MAX:
            raise NotPlainError


def entries_of(value: Any) -> dict[Any, Any] | None:
    """The items of a dict or the fields of a dataclass or namespace, and otherwise None."""
    kind = type(value)
    if kind in (dict, collections.OrderedDict):
        return None if getattr(value, "__dict__", None) else dict(value)
    if kind in (types.SimpleNamespace, getattr(sys.modules.get("argparse"), "Namespace", None)):
        return dict(vars(value))
    classes = [vars(one) for one in kind.__mro__[:-1]]
    if not classes or not all("__dataclass_fields__" in one for one in classes):
        return None
    # `dataclass` gives a frozen class with slots a `__setstate__` that changes nothing.
    own = (one[name] for one in classes for name in _INTERCEPTORS if name in one)
    if any(getattr(one, "__name__", "") != "_dataclass_setstate" for one in own):
        return None
    names = [*(one.name for one in dataclasses.fields(value)), *getattr(value, "__dict__", ())]
    members = (type(one[name]) for one in classes for name in names if name in one)
    if any(hasattr(one, "__set__") and one is not types.MemberDescriptorType for one in members):
        return None
    return {name: getattr(value, name) for name in names if hasattr(value, name)}


def _is_key(key: Any) -> bool:
    return type(key) in (str, type(None)) or (
        type(key) in (bool, int, float) and abs(key) < KEY_MAX
    )


def _whole(tree: Tree) -> str:
    return tree if isinstance(tree, str) else str(tree["whole"])


def _digest(texts: Iterable[str]) -> str:
    return hashlib.sha256(ascii(list(texts)).encode()).hexdigest()[:20]
