"""Tells whether a name from ``from config import CFG`` still equals what a reload has made.

If so, a worker's plain import gives the calls the same, and no result is outdated.
"""

from __future__ import annotations

import enum
import functools
import sys
import types
from collections.abc import Iterator
from typing import Any

from _acme import module_state
from _acme.indexing.uses import Uses
from _acme.pickling import definitions
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._program._digest_trees import UNSENDABLE, DigestTree, DigestTrees, Place
from acme_js._user_code._reach import Reach, Variable

#: The variables by which a method refers to its class.
_OWN_CLASS = {(module_state.CELL, "cls"), (module_state.CELL, "__class__")}


class Reloads:
    """``calls`` has the uses of the calls' code."""

    def __init__(
        self, found: Fingerprints, reach: Reach, calls: Uses, trees: DigestTrees
    ) -> None:
        self._found, self._reach, self._calls = found, reach, calls
        self._trees = trees

    def is_equal(self, place: Place, value: Any, origin: Variable) -> bool:
        """Whether calls cannot tell a value from that of the variable which it was taken from."""
        # On a worker the two are one object, and would both show a change.
        if not (self._calls.changed | self._calls.assigned).isdisjoint((place.name, origin[1])):
            return False
        home = Place.of(*origin)
        if not self._look_alike(home, value, vars(sys.modules[origin[0]])[origin[1]]):
            return False
        return all(map(self._is_like_successor, self._definitions_in(home, value)))

    def _look_alike(self, place: Place, old: Any, new: Any) -> bool:
        one, other = (_text_of(self._trees.of(place, value)) for value in (old, new))
        return one == other and UNSENDABLE not in one

    def _is_like_successor(self, old: Any) -> bool:
        if isinstance(old, types.FunctionType):
            # A module that was imported anew, and not reloaded, has other globals.
            return old.__globals__ is vars(sys.modules[old.__module__])
        new = vars(sys.modules[old.__module__]).get(old.__qualname__)
        if new is old:
            return True
        # `isinstance` and the `==` of a dataclass tell the two classes apart.
        if not isinstance(new, type) or isinstance(old, enum.EnumMeta) or id(new) in self._in_use:
            return False
        return self._look_alike(Place.of(old.__module__, old.__qualname__), old, new)

    def _definitions_in(self, place: Place, value: Any) -> Iterator[Any]:
        """The user's functions in a value, and the user's classes of its parts."""
        for _, one in self._trees.places(place, value):
            kinds = (one if isinstance(one, type) else type(one)).__mro__
            found = [one] if isinstance(one, types.FunctionType) else kinds
            yield from (x for x in found if x.__module__ in self._found.users_modules.files)

    @functools.cached_property
    def _in_use(self) -> set[int]:
        """The ids of the definitions that calls get as arguments, or through a variable."""
        reach = self._reach
        named = {
            (reach.module_of(one), name)
            for one in reach.functions
            for name in definitions.global_names(one.__code__)
        }
        used = set(self._found.imported)
        for (module, name), value in reach.variables.items():
            if (module, name) in named or module in reach.modules:
                used.update(map(id, self._definitions_in(Place.of(module, name), value)))
        return used


def _text_of(tree: DigestTree) -> str:
    """Unlike the tree itself, it differs by the order of entries."""
    members = (tree.members or {}).items()
    return f"{tree.digest} {[(k, _text_of(one)) for k, one in members if k not in _OWN_CLASS]}"
