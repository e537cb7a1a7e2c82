"""Checks that running the user's imports and set-up a second time leaves libraries unchanged.

A reused process imports the user's modules and runs the set-up for each map. After
``library.SCALE *= 2``, or a wrapper around a library's function, calls would then give other values
than in a new process. So ``Repeats`` compares the libraries' state before and after the first
repetition. If it differs, ``UnrepeatableError`` makes the worker start a new process.
"""

from __future__ import annotations

import collections
import contextlib
import operator
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

from _acme.importing import versions
from _acme.kernel import settings
from _acme.reusing.user_changes import is_in_package, settings_of

#: How many references are followed from the variables of a package's module.
DEPTH_MAX = 2
#: The items of a larger container are compared, but not what is inside them.
FOLLOWED_ITEMS_MAX = 1_000
#: The elements of a larger array are not compared.
ARRAY_BYTES_MAX = 2**16
#: These keep track of the classes and calls of each map.
_UNWATCHED = ("_acme", "acme_js", "cloudpickle", "__main__")
_SEQUENCES = (list, set, collections.deque)


class UnrepeatableError(BaseException):
    """Makes the worker start the call in a new process. ``except Exception`` must not catch it."""


class Repeats:
    """Compares the libraries' state around repeated code. A "holder" is a namespace, container or
    array whose contents are compared.
    """

    def __init__(self) -> None:
        #: Whether a repetition has changed a library.
        self.has_failed = False
        self._checked: set[str] = set()
        self._is_checking = False
        self._holders: list[Any] = []

    def begin(self, name: str, installed: set[str]) -> Callable[[], None]:
        """Records the state before the module or set-up with this name runs again. Call the
        returned function afterwards: it raises ``UnrepeatableError`` if the state has changed.
        """
        is_covered = name in self._checked or self._is_checking
        self._checked.add(name)
        if is_covered:
            return lambda: None
        self._is_checking = True
        self._holders = self._holders or _holders_in(installed)
        before = self._state()

        def end() -> None:
            self._is_checking = False
            self.has_failed |= not all(map(_is_same, before, self._state()))
            self.confirm()

        return end

    def confirm(self) -> None:
        if self.has_failed:
            raise UnrepeatableError("running the set-up again has changed a library")

    def end_map(self) -> None:
        self._holders = []

    def _state(self) -> list[list[Any]]:
        # Compiled libraries keep their settings where the search for holders does not look.
        compiled = [settings_of(name) for name in settings.LIBRARIES if name in sys.modules]
        return [compiled, *map(_contents, self._holders)]


def _holders_in(installed: set[str]) -> list[Any]:
    """Returns the namespaces of modules and classes, and the packages' containers and objects.

    The containers of the standard library are left out, since every import changes some.
    """
    names = [one for one in installed if one.partition(".")[0] not in _UNWATCHED]
    scopes = {name: versions.members_of(sys.modules.get(name)) for name in names}
    files = {name: one.get("__file__") for name, one in scopes.items()}
    ours = {name for name, file in files.items() if isinstance(file, str) and is_in_package(file)}
    standard = [one for name in scopes.keys() - ours for one in list(scopes[name].values())]
    seen = {*map(id, standard), *map(id, scopes.values())}
    holders: list[Any] = [*scopes.values()]
    holders += [versions.members_of(one) for one in standard if issubclass(type(one), type)]
    level: list[Any] = [scopes[name] for name in ours]
    for _ in range(DEPTH_MAX):
        values = {id(one): one for holder in level for one in _followed(holder)}
        level = [x for key in values.keys() - seen for x in _holders_of(values[key], ours)]
        seen.update(values)
        holders += level
    return holders


def _followed(holder: Any) -> list[Any]:
    if issubclass(type(holder), (dict, types.MappingProxyType)):
        contents = _contents(holder)
        pairs = zip(contents, contents[len(contents) // 2 :])
        values = [one for key, one in pairs if type(key) is not str or key[:2] != "__"]
    else:
        values = _contents(holder)
    is_namespace = type(holder) is dict and "__name__" in holder
    return values if is_namespace or len(values) <= FOLLOWED_ITEMS_MAX else []


def _holders_of(value: Any, packages: set[str]) -> Iterator[Any]:
    """Goes by types, since attributes may run code."""
    kind = type(value)
    if kind in (types.FunctionType, str, int, tuple) or issubclass(kind, types.ModuleType):
        return
    if issubclass(kind, (dict, *_SEQUENCES)):
        yield value
    elif kind is getattr(sys.modules.get("numpy"), "ndarray", None):
        yield from [value] if value.nbytes <= ARRAY_BYTES_MAX else []
    elif issubclass(kind, (type, types.SimpleNamespace)) or str(kind.__module__) in packages:
        yield versions.members_of(value)


def _contents(holder: Any) -> list[Any]:
    """Bypasses the methods of subclasses. A mapping gives its keys, and then its values."""
    kind = type(holder)
    if kind is types.MappingProxyType:
        return [*holder, *holder.values()]
    if issubclass(kind, dict):
        return [*dict.keys(holder), *dict.values(holder)]
    base: Any = next((one for one in _SEQUENCES if issubclass(kind, one)), None)
    return [holder.tobytes()] if base is None else list(base.__iter__(holder))


def _is_same(before: list[Any], after: list[Any]) -> bool:
    is_identical = all(map(operator.is_, before, after))
    return len(before) == len(after) and (is_identical or all(map(_is_equal, before, after)))


def _is_equal(one: Any, other: Any) -> bool:
    with contextlib.suppress(Exception):
        return one is other or (type(one) is type(other) and (one == other) is True)
    return False
