"""Describes a module's variable as a tree of digests, so that two processes can compare it."""

from __future__ import annotations

import abc
import argparse
import collections
import types
import typing
from collections.abc import Iterator
from typing import Any, NamedTuple

from acme_js import _bytecode
from acme_js._fingerprint import Fingerprints
from acme_js._programs import definitions, program

#: Deeper objects, and dicts with more entries, are compared and sent whole.
DEPTH_MAX = 5
ENTRIES_MAX = 200
#: The start of the digest of a value that cannot be pickled.
UNSENDABLE = "unsendable "

module_state = program("module_state")
Step = tuple[str, Any]

_DICTS = (dict, collections.defaultdict, collections.OrderedDict)
_PLAIN_BASES = (object, abc.ABC, typing.Generic, types.SimpleNamespace, *argparse.Namespace.__mro__)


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

    def child(self, step: Step) -> Place:
        return Place(self.module, (*self.steps, step))

    def __str__(self) -> str:
        texts = (f"[{x!r}]" if kind == module_state.ITEM else f".{x}" for kind, x in self.steps)
        return self.module + "".join(texts)


class Snapshot(NamedTuple):
    #: Of a value with members, only what it is besides them.
    digest: str
    members: dict[Step, Snapshot] | None


class Snapshots:
    def __init__(self) -> None:
        self._found = Fingerprints()

    def of(self, place: Place, value: Any) -> Snapshot:
        members = self.members(place, value)
        if members is None:
            return Snapshot(self.digest(value), None)
        inner = {step: self.of(place.child(step), one) for step, one in members.items()}
        return Snapshot(self.kind(value), inner)

    def kind(self, value: Any) -> str:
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
            return UNSENDABLE + self.kind(value)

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
        if kind in (staticmethod, classmethod, definitions.CACHED_FUNCTION):
            return _attributes({"__wrapped__": value.__wrapped__})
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

    def places(self, place: Place, value: Any) -> Iterator[tuple[Place, Any]]:
        """Yields a value and all its members."""
        yield place, value
        for step, one in (self.members(place, value) or {}).items():
            yield from self.places(place.child(step), one)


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
