"""Lets a function whose local variables were renamed keep the digest that it has in a run.

A run stores the ``spellings`` of its functions: their digests, under a key that does not depend on
those names. The digests themselves do, since they also identify stored classes and random streams.
"""

from __future__ import annotations

import types
import weakref
from collections.abc import Iterable

from _acme.indexing.local_names import EVALUATORS, FRAME_READERS
from acme_js._fingerprints._fingerprint import Fingerprints, Renamed
from acme_js._user_code import _bytecode

#: The digests that maps of this process have taken from their runs. With them, a stored result
#: finds its class although a variable in a method has been renamed.
kept_digests: weakref.WeakKeyDictionary[types.CodeType, str] = weakref.WeakKeyDictionary()


class Spellings:
    """``names`` are those that the map's code uses in the user's modules."""

    def __init__(self, found: Fingerprints, names: Iterable[str]) -> None:
        self._found = found
        self._codes: dict[str, list[types.CodeType]] = {}
        if (EVALUATORS | FRAME_READERS).isdisjoint([*found.names(), *names]):
            for code in found.users_codes:
                key = f"{code.co_name} {_bytecode.digest_without_locals(code)[:32]}"
                self._codes.setdefault(key, []).append(code)

    def digests(self) -> dict[str, list[str]]:
        of_code = self._found.of_code
        return {key: [of_code(x, is_users=True) for x in one] for key, one in self._codes.items()}

    def renamed_since(self, stored: dict[str, list[str]]) -> Renamed:
        """The stored digest of each function that has other names now."""
        return {
            code: before
            for key, codes in self._codes.items()
            for code, before in zip(codes, stored.get(key, ()), strict=False)
            if before != self._found.of_code(code, is_users=True)
        }
