"""Describes a module's variable as a tree of digests, so that two processes can compare it.

``_stored_state.py`` compares the program's value with that of a fresh import, to find the parts
that the program has changed. Start at ``DigestTrees.of``. A ``Place`` is the path to such a part.
"""

from __future__ import annotations

import abc
import argparse
import collections
import contextlib
import contextvars
import sys
import threading
import types
import typing
from collections.abc import Iterator
from typing import Any, NamedTuple

from _acme import module_state
from _acme.pickling import definitions
from _acme.serving.keywords import signature_of
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._user_code import _bytecode

#: Deeper objects, and dicts with more entries, are compared and sent whole.
DEPTH_MAX = 5
ENTRIES_MAX = 200
#: The start of the digest of a value that cannot be pickled.
UNSENDABLE = "unsendable "

Step = tuple[str, Any]

_DICTS = (dict, collections.defaultdict, collections.OrderedDict)
_PLAIN_BASES = (object, abc.ABC, typing.Generic, types.SimpleNamespace, *argparse.Namespace.__mro__)
_TEXTS = {module_state.ITEM: "[{!r}]", module_state.VALUE: ".get()", module_state.RESULT: "()"}


class Place(NamedTuple):
    module: str
    steps: tuple[Step, ...]

    @staticmethod
    def of(module: str, dotted: str) -> Place:
        return Place(module, tuple((module_state.ATTRIBUTE, one) for one in dotted.split(".")))

    @property
    def name(self) -> str:
        return str(self.steps[-1][1])

    @property
    def is_item(self) -> bool:
        return bool(self.steps[-1][0] == module_state.ITEM)

    @property
    def is_cell(self) -> bool:
        return bool(self.steps[-1][0] == module_state.CELL)

    @property
    def is_result(self) -> bool:
        return bool(self.steps[-1][0] == module_state.RESULT)

    def child(self, step: Step) -> Place:
        return Place(self.module, (*self.steps, step))

    def __str__(self) -> str:
        texts = (_TEXTS.get(kind, ".{}").format(key) for kind, key in self.steps)
        return self.module + "".join(texts)


class DigestTree(NamedTuple):
    #: The digest of the whole value, or only its kind if it has ``members``.
    digest: str
    members: dict[Step, DigestTree] | None


class DigestTrees:
    """With ``fills_caches``, it calls a cached function to see its unchanged result."""

    def __init__(self, fills_caches: bool = False) -> None:
        # The locks and shared memory of two processes cannot be compared.
        self._found = Fingerprints(knows_sharing=False)
        self._fills_caches = fills_caches

    def of(self, place: Place, value: Any) -> DigestTree:
        members = self.members(place, value)
        if members is None:
            return DigestTree(self.digest(value), None)
        inner = {step: self.of(place.child(step), one) for step, one in members.items()}
        return DigestTree(self.kind(value), inner)

    def kind(self, value: Any) -> str:
        """Describes a value's type, or which function it is, without its contents."""
        if type(value) is types.FunctionType:
            code = value.__code__
            return f"{value.__globals__.get('__name__')} {code.co_name} {code.co_freevars}"
        kind = value if isinstance(value, type) else type(value)
        return f"{kind is value} {[(x.__module__, x.__qualname__) for x in kind.__mro__]}"

    def digest(self, value: Any) -> str:
        # A function's fingerprint would include the variables that it uses.
        if type(value) is types.FunctionType:
            return f"{self.kind(value)} {_bytecode.digest(value.__code__)}"
        return self.fingerprint(value)

    def fingerprint(self, value: Any) -> str:
        try:
            return self._found.of("", value).digest
        except TypeError:
            return UNSENDABLE + self.kind(value) + _rows_in_memory(value)

    def members(self, place: Place, value: Any) -> dict[Step, Any] | None:
        """The parts of a value that can be replaced one by one, or None if it is a whole."""
        kind = type(value)
        if len(place.steps) >= DEPTH_MAX or kind in definitions.PLAIN:
            return None
        if kind in _DICTS:
            if len(value) > ENTRIES_MAX or not {str, int}.issuperset(map(type, value)):
                return None
            return {(module_state.ITEM, key): one for key, one in value.items()}
        if kind is types.FunctionType:
            return _members_of_function(value)
        if kind in (staticmethod, classmethod):
            return _attributes({"__wrapped__": value.__wrapped__})
        if kind is definitions.CACHED_FUNCTION:
            return {**_attributes({"__wrapped__": value.__wrapped__}), **self._result(place, value)}
        if kind is contextvars.ContextVar:
            is_set = value in contextvars.copy_context()
            return {(module_state.VALUE, place.name): value.get()} if is_set else {}
        if issubclass(kind, threading.local) or (place.is_result and kind not in _DICTS):
            return _attributes(vars(value))
        if kind is property:
            return _attributes({"fget": value.fget, "fset": value.fset})
        if issubclass(kind, type):
            if str(place) != f"{value.__module__}.{value.__qualname__}":
                return None
            members = definitions.members_of(value).items()
            own = {k: x for k, x in members if k[:2] != "__" or type(x) is types.FunctionType}
            return _attributes(own)
        files = self._found.users_modules.files
        is_plain = all(one in _PLAIN_BASES or one.__module__ in files for one in kind.__mro__)
        has_slots = any(vars(one).get("__slots__") for one in kind.__mro__)
        if is_plain and kind.__dictoffset__ and not has_slots:
            return _attributes(vars(value))
        return None

    def _result(self, place: Place, cached: Any) -> dict[Step, Any]:
        """The settings that a function such as ``get_settings()`` keeps in its cache."""
        with contextlib.suppress(Exception):
            is_there = self._fills_caches or cached.cache_info().currsize == 1
            if is_there and not signature_of(cached).parameters:
                result, files = cached(), self._found.users_modules.files
                is_own = type(result).__module__ in files or type(result) in _PLAIN_BASES
                if type(result) in _DICTS or (is_own and hasattr(result, "__dict__")):
                    return {(module_state.RESULT, place.name): result}
        return {}

    def places(self, place: Place, value: Any) -> Iterator[tuple[Place, Any]]:
        """Yields a value and all its members."""
        yield place, value
        for step, one in (self.members(place, value) or {}).items():
            yield from self.places(place.child(step), one)


def _rows_in_memory(value: Any) -> str:
    """A digest of an SQLite database without a file, whose rows a new import would not have."""
    with contextlib.suppress(Exception):
        if isinstance(value, sys.modules["sqlite3"].Connection):
            [(*_, file), *_] = value.execute("pragma database_list")
            return "" if file else joined(value.iterdump())
    return ""


def _attributes(members: dict[str, Any]) -> dict[Step, Any]:
    return {(module_state.ATTRIBUTE, name): one for name, one in members.items()}


def _members_of_function(function: types.FunctionType) -> dict[Step, Any] | None:
    if definitions.library_of(function) and definitions.is_imported(function):
        if not hasattr(function, "__wrapped__"):
            return None
    defaults = {"__defaults__": function.__defaults__, "__kwdefaults__": function.__kwdefaults__}
    members = _attributes({**definitions.members_of(function), **defaults})
    members[module_state.ATTRIBUTE, "__code__"] = function.__code__
    cells = definitions.closure_of(function)
    return {**members, **{(module_state.CELL, name): one for name, _, one in cells}}
