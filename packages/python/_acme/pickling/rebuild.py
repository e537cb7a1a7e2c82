"""Rebuilds the classes that ``pickler.py`` has pickled. Each such pickle contains this text."""

from __future__ import annotations

import abc
import contextlib
import enum
import sys
from typing import Any

UNFINISHED = "__acme_unfinished__"


def new_class(meta: Any, maker: Any, hooked: list[type], *args: Any) -> Any:
    """An empty class. The notebook's metaclasses and subclass hooks have already had their turn."""
    kind = None
    # An imported hook may refuse a class that has no members yet.
    with contextlib.suppress(Exception):
        if not issubclass(meta, enum.EnumMeta):
            make = meta if maker is meta else lambda *args: maker.__new__(meta, *args)
            kind = without_hooks(hooked, make, *args)
    if kind is None:
        plain = abc.ABCMeta if issubclass(meta, abc.ABCMeta) else type
        ancestors = [one for base in args[1] for one in base.__mro__]
        kind = without_hooks(ancestors, plain.__new__, meta, *args)
    put(kind, UNFINISHED, True)
    return kind


def without_hooks(bases: list[type], make: Any, *args: Any) -> Any:
    name = "__init_subclass__"
    hooks = {one: vars(one)[name] for one in bases if type(vars(one).get(name)) is classmethod}
    try:
        for base in hooks:
            put(base, name, classmethod(lambda _: None))
        return make(*args[:-1], dict(args[-1]))
    finally:
        for base, hook in hooks.items():
            put(base, name, hook)


def put(kind: type, name: str, value: Any) -> None:
    try:
        type.__setattr__(kind, name, value)
    except TypeError:
        # A compiled metaclass cannot be bypassed.
        setattr(kind, name, value)


def fill(kind: Any, members: dict[str, Any]) -> None:
    """A class that the reader already has is left as it is."""
    if UNFINISHED in vars(kind):
        for name, value in members.items():
            put(kind, name, value)


def finish(kind: Any, virtual_subclasses: list[type]) -> None:
    if UNFINISHED in vars(kind):
        try:
            type.__delattr__(kind, UNFINISHED)
        except TypeError:
            delattr(kind, UNFINISHED)
        for subclass in virtual_subclasses:
            abc.ABCMeta.register(kind, subclass)


def enum_member(kind: Any, name: str, new: Any, args: tuple[Any, ...]) -> Any:
    member = (vars(kind).get("_member_map_") or {}).get(name)
    if member is None:
        member = new(kind, *args)
        vars(member)["_name_"] = name
    return member


def fill_member(member: Any, attributes: dict[str, Any]) -> None:
    if "_value_" not in vars(member):
        vars(member).update(attributes)


def main_sentinel(copy: Any) -> Any:
    """Prefers the reader's own variable to the copy, so that ``result is MISSING`` holds."""
    found = vars(sys.modules["__main__"]).get(copy.__name__)
    return found if type(found) is type(copy) else copy


def deferred_alias(name: str, parameters: tuple[Any, ...], holder: list[Any]) -> Any:
    """A type alias whose value is appended to ``holder`` later."""

    def value(*own: Any) -> Any:
        # The statement has made type parameters of its own.
        by_name = {one.__name__: one for one in own}
        used = getattr(holder[0], "__parameters__", ())
        return holder[0][tuple(by_name[one.__name__] for one in used)] if used else holder[0]

    stars = {"TypeVarTuple": "*", "ParamSpec": "**"}
    declared = [stars.get(type(one).__name__, "") + one.__name__ for one in parameters]
    head = f"{name}[{', '.join(declared)}]" if declared else name
    scope = {"__name__": "__main__", "_value": value}
    exec(f"type {head} = _value({', '.join(one.__name__ for one in parameters)})", scope)
    return scope[name]


def set_state(instance: Any, state: Any) -> None:
    """Replaces all attributes, without asking the instance's own ``__getattr__``."""
    attributes, slots = state if isinstance(state, tuple) else (state, {})
    if attributes is not None:
        vars(instance).clear()
        vars(instance).update(attributes)
    for name, value in slots.items():
        object.__setattr__(instance, name, value)
