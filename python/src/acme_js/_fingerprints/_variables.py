"""Separates a function's code from its variables, which the parts of a fingerprint mix.

An instance's fingerprint includes its methods, and that of a class its data. ``separated`` walks
them again, and sets the bytecode of each ``def`` aside. Lambdas and closures count as values.
"""

from __future__ import annotations

import collections
import types
from collections.abc import Iterator
from typing import Any, NamedTuple

from _acme.pickling import definitions
from acme_js._fingerprints import _libraries
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._fields import attributes_of
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._map_fingerprints import MapFingerprints
from acme_js._fingerprints._walk import Walk

VERSION, INITIALIZER = "the Python version", "the initializer"
NOTES = "a docstring or type hint"

Parts = dict[str, str]


class Separated(NamedTuple):
    #: The bytecode of each function and method, by its qualified name.
    code: Parts
    #: What each variable holds, apart from that bytecode.
    variables: Parts
    #: The same for names that a ``def``, a ``class`` or an import has bound. An edit may add some.
    definitions: Parts
    #: The value of each of those variables and names.
    values: dict[str, Any]


def separated(whole: MapFingerprints) -> Separated:
    found = Fingerprints(like=whole.found)
    found.code = walk = _WithoutCode(found)
    function, root, _, (initializer, args) = whole.definition
    start = {} if initializer is None else {INITIALIZER: initializer, "initargs": args}
    parts = walk.parts({root: function, **start})
    code = {VERSION: parts.pop(VERSION), **walk.code}
    if NOTES in whole.code_parts:
        code[NOTES] = whole.code_parts[NOTES]
    names = {k for k in parts if k not in walk.data_names}
    if isinstance(function, types.FunctionType):
        names.add(root)
    return Separated(
        code,
        {k: one for k, one in parts.items() if k not in names},
        {k: one for k, one in parts.items() if k in names},
        walk.values,
    )


class _WithoutCode(Walk):
    def __init__(self, found: Fingerprints) -> None:
        super().__init__(found, collections.deque())
        self.code: Parts = {}
        self.values: dict[str, Any] = {}
        self.data_names: set[str] = set()

    def named(self, name: str, value: Any) -> str:
        self.values.setdefault(name, value)
        kind = type(value)
        is_named = issubclass(kind, definitions.DEFINITIONS) or kind.__name__ in _COMPILED
        is_own_name = is_named and getattr(value, "__name__", None) == name
        if not (is_own_name or issubclass(kind, types.ModuleType)):
            self.data_names.add(name)
        return super().named(name, value)

    def _definition(self, value: Any) -> list[str]:
        if not _is_def(value):
            return super()._definition(value)
        name = value.__qualname__
        digest = self._found.of_code(value.__code__, is_users=False)
        self.code[name] = self.code.get(name, "") + digest
        # Its variables become parts of their own.
        *_, defaults = self._function(value)
        attributes = attributes_of(dict(sorted(definitions.members_of(value).items())))
        return [name, defaults, *self._fields(attributes)]

    def _members(self, value: Any) -> list[str]:
        pieces = super()._members(value)
        if not isinstance(value, type):
            return pieces
        # An edit may add or remove a method.
        members = _libraries.class_members(definitions.members_of(value))
        methods = sorted(_bare_methods(members))
        self.code[value.__qualname__] = self.code.get(value.__qualname__, "") + joined(methods)
        bare = {f".{name}{self._digest(members[name])}" for name in methods}
        return [one for one in pieces if one not in bare]


_COMPILED = ("builtin_function_or_method", "ufunc", "_ArrayFunctionDispatcher")


def _is_def(value: Any) -> bool:
    """Whether it is a function of the user's that its name identifies."""
    if type(value) is not types.FunctionType or definitions.is_imported(value):
        return False
    is_closure = bool({*value.__code__.co_freevars} - {"__class__"})
    return not (is_closure or value.__name__ == "<lambda>" or definitions.library_of(value))


def _bare_methods(members: dict[str, Any]) -> Iterator[str]:
    for name, one in members.items():
        if _is_def(one) and one.__name__ == name:
            if not (one.__defaults__ or one.__kwdefaults__ or vars(one)):
                yield name
