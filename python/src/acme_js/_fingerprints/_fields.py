"""Splits an object into named parts ("fields"), which ``_walk.py`` hashes one by one.

The names let an error say what has changed, such as ``model.rate``. A part without a useful name is
called ``?``. ``reduced_fields`` splits what ``__reduce__`` returns, ``attributes_of`` a dict of
attributes, and ``entries_of`` a list, tuple or dict.
"""

from __future__ import annotations

import copyreg
from collections.abc import Iterator, Mapping
from typing import Any

from _acme.exemptions.objects import INCIDENTAL
from acme_js._fingerprints import _caches

#: The entries of a longer list or dict are not named.
DETAIL_ENTRIES = 100

#: The step from an object to one of its parts, such as ``.rate`` or ``[0]``, and that part.
Field = tuple[str, Any]


def reduced_fields(value: Any, reduced: Any) -> Iterator[Field]:
    if isinstance(reduced, str):
        yield "?", (getattr(value, "__module__", None), reduced)
        return
    padded: Any = (*reduced, None, None, None)
    make, args, state, items, entries = padded[:5]
    if isinstance(value, (set, frozenset)) and make is type(value):
        args = (set(value), args) if len(args) > 1 else set(value)
    yield "?", (make, args, list(items or ()))
    yield from entries_of(dict(entries)) if entries else ()
    has_slots = make is vars(copyreg)["__newobj__"] and not hasattr(type(value), "__setstate__")
    if has_slots and type(state) is tuple:
        state = {**(state[0] or {}), **state[1]}
    if type(state) is dict and all(type(name) is str for name in state):
        yield from attributes_of(_caches.without_caches(value, state))
    elif state is not None:
        yield "?", state


def attributes_of(state: Mapping[str, Any]) -> Iterator[Field]:
    for name, value in state.items():
        if name not in INCIDENTAL:
            yield name if name.startswith(("[", "?")) else f".{name}", value


def entries_of(collection: Any) -> Iterator[Field]:
    is_dict = type(collection) is dict
    is_short = len(collection) <= DETAIL_ENTRIES
    if is_dict:
        yield "?", tuple(collection)
        if not is_short:
            yield "?", tuple(collection.values())
            return
    for key, value in collection.items() if is_dict else enumerate(collection):
        yield f"[{key!r}]" if is_short and type(key) in (str, int) else "?", value
