"""Inspects a notebook's functions and classes, for pickling and fingerprinting them."""

from __future__ import annotations

import abc
import builtins
import dis
import enum
import functools
import os
import re
import sys
import types
import typing
import weakref
from collections.abc import Iterator
from typing import Any

from cloudpickle import cloudpickle

CACHED_FUNCTION: Any = type(functools.lru_cache(len))
DEFINITIONS = (types.FunctionType, type, types.ModuleType, CACHED_FUNCTION)
PLAIN = {type(None), bool, int, float, complex, str, bytes}
#: How many code objects have their analysis cached.
CODES_MAX = 10_000

_HEAP_TYPE = 1 << 9
_STANDARD_LIBRARY = os.path.join(os.path.dirname(os.__file__), "")
#: Attributes that Python creates automatically.
_AUTOMATIC = {"__weakref__", "__slotnames__", "_abc_impl", "__builtins__", "__warningregistry__"}
_AUTOMATIC |= {"__annotate__", "__annotate_func__", "__annotations_cache__"}
_AUTOMATIC |= {"__spec__", "__loader__", "__cached__"}
#: Functions that look up variables by a name in a string.
_LOOKUPS = {"globals", "eval", "exec", "evaluate"}
#: Per-process objects that must not be copied. ``from random import gauss`` captures one of them.
_OF_PROCESS = (
    *(("random", "_inst"), ("numpy.random.mtrand", "_rand"), ("torch", "default_generator")),
    *(("os", "environ"), ("sys", "stdout"), ("sys", "stderr")),
)


def is_imported(value: Any) -> bool:
    """Whether a function, class or module is pickled by its name."""
    if isinstance(value, types.ModuleType):
        return _imported_module(value.__name__) is value
    if isinstance(value, type) and not value.__flags__ & _HEAP_TYPE:
        return True
    found = _imported_module(value.__module__)
    for part in getattr(value, "__qualname__", "").split("."):
        found = getattr(found, part, None)
    return found is value


def _imported_module(name: object) -> Any:
    if not isinstance(name, str) or name == "__main__":
        return None
    by_value = cloudpickle.list_registry_pickle_by_value()
    if any(f"{name}.".startswith(f"{one}.") for one in by_value):
        return None
    return sys.modules.get(name)


def library_of(function: Any) -> Any:
    """The installed module whose globals a function has, or None."""
    module = _imported_module(function.__globals__.get("__name__"))
    scope = function.__globals__
    return module if module and vars(module) is scope and is_installed(scope) else None


def is_installed(scope: dict[str, Any]) -> bool:
    """Whether these are the globals of a module of the standard library or an installed package."""
    path = str(scope.get("__file__"))
    return "-packages/" in path or path.startswith(_STANDARD_LIBRARY)


def nested_codes(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from nested_codes(constant)


@functools.lru_cache(CODES_MAX)
def global_names(code: types.CodeType) -> list[str]:
    """The global variables that code may use, in the order of their first use."""
    names, texts = [], []
    for inner in nested_codes(code):
        for step in dis.get_instructions(inner):
            is_global = step.opname.endswith(("_GLOBAL", "_GLOBALS"))
            if is_global or (step.opname == "LOAD_NAME" and not step.argval.startswith("__")):
                names.append(step.argval)
            elif step.opname == "LOAD_CONST" and isinstance(step.argval, str):
                texts.append(step.argval)
    mentioned = {name for inner in nested_codes(code) for name in inner.co_names}
    # Only the global `eval` counts, since PyTorch's `model.eval()` looks nothing up.
    if not _LOOKUPS.isdisjoint(names):
        names += re.findall(r"\w+", " ".join(texts))
    elif mentioned & {"query", "eval"}:
        names += re.findall(r"@(\w+)", " ".join(texts))
    return list(dict.fromkeys(names))


def globals_of(function: Any) -> dict[str, Any]:
    """Returns the global variables that must be pickled with a function."""
    scope = {} if library_of(function) else function.__globals__
    names = global_names(function.__code__)
    variables = {name: scope[name] for name in names if name in scope}
    # IPython gives its cells a wrapper of `open`, and the built-in function `display`.
    if getattr(variables.get("open"), "__globals__", {}).get("__package__") == "IPython.core":
        del variables["open"]
    if scope and "display" in names and "display" in vars(builtins):
        variables.setdefault("display", vars(builtins)["display"])
    return variables


def closure_of(function: Any) -> Iterator[tuple[str, Any, Any]]:
    """Yields the name, cell and value of each closure variable that has a value."""
    is_functools = function.__globals__ is vars(functools)
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        try:
            value = cell.cell_contents
        except ValueError:
            continue
        # `singledispatch` remembers which implementation it has chosen for each class.
        if is_functools and name == "dispatch_cache":
            value = {}
        elif is_functools and name == "cache_token":
            value = value and -1
        yield name, cell, value


def members_of(holder: Any) -> dict[str, Any]:
    """The attributes of a definition or an enum's member, without Python's own caches."""
    members = {name: one for name, one in vars(holder).items() if name not in _AUTOMATIC}
    if isinstance(holder, type):
        slots = (types.MemberDescriptorType, types.GetSetDescriptorType)
        members = {
            name: one
            for name, one in members.items()
            if not (type(one) in slots and one.__objclass__ is holder)
        }
        if vars(holder).get("__annotate_func__"):
            members["__annotations__"] = annotations_of(holder)
    if "dispatch" in members:
        members.pop("_clear_cache", None)
    # A Flag caches the combinations that have been used.
    if isinstance(holder, enum.Flag):
        members.pop("_inverted_", None)
    if isinstance(holder, enum.EnumMeta):
        by_value = members["_value2member_map_"].items()
        members["_value2member_map_"] = {
            key: one
            for key, one in by_value
            if not isinstance(one, enum.Flag) or (_is_named(one) and key == one._value_)
        }
    return members


def annotations_of(holder: Any) -> dict[str, Any]:
    try:
        return dict(holder.__annotations__)
    except NameError:
        # Python 3.14 evaluates annotations lazily, so an undefined name raises here.
        return {}


def virtual_subclasses(kind: type) -> list[type]:
    if "_abc_impl" not in vars(kind):
        return []
    registered = filter(None, (reference() for reference in vars(abc)["_get_dump"](kind)[0]))
    return sorted(registered, key=repr)


def is_own_member(value: Any) -> bool:
    """Whether a value is a member of an enum that cannot be imported."""
    return issubclass(type(value), enum.Enum) and _is_named(value) and not is_imported(type(value))


def _is_named(member: Any) -> bool:
    return type(member)._member_map_.get(member._name_) is member


def objects_of_process() -> list[Any]:
    return [getattr(sys.modules.get(name), attribute, None) for name, attribute in _OF_PROCESS]


def home_of(value: Any) -> tuple[Any, str] | None:
    """The module and name of an object that must not be copied, such as ``dataclasses.MISSING``."""
    for name, attribute in _OF_PROCESS:
        module = sys.modules.get(name)
        if module is not None and vars(module).get(attribute, module) is value:
            return module, attribute
    if type(value).__module__ == "dataclasses":
        module = sys.modules["dataclasses"]
        return next(((module, name) for name, one in vars(module).items() if one is value), None)
    return None


def reduce_machinery(value: Any) -> Any:
    """Reduces standard-library helpers that pickle rejects. Returns None for other values."""
    kind: Any = type(value)
    if home := home_of(value):
        return getattr, home
    if issubclass(kind, functools.cached_property):
        # Omit the lock that cached_property has up to Python 3.11.
        return kind, (value.func,), {k: one for k, one in vars(value).items() if k != "lock"}
    if kind is functools.singledispatchmethod:
        return kind, (value.func,), {"dispatcher": value.dispatcher}
    if kind in (weakref.WeakKeyDictionary, weakref.WeakValueDictionary):
        return kind, (), None, None, iter(list(value.items()))
    if kind is weakref.ref and value() is not None:
        return kind, (value(),)
    if kind.__module__ == "typing":
        return _reduce_typing(value)
    return None


def _reduce_typing(value: Any) -> Any:
    kind: Any = type(value)
    if kind is typing.ForwardRef:
        return kind, (value.__forward_arg__,)
    if kind.__name__ not in ("TypeVar", "ParamSpec", "TypeVarTuple", "NewType", "TypeAliasType"):
        return None
    name = value.__name__
    if getattr(_imported_module(value.__module__), name, None) is value:
        return getattr, (sys.modules[value.__module__], name)
    if kind.__name__ == "NewType":
        return kind, (name, value.__supertype__), vars(value)
    if kind.__name__ == "TypeAliasType":
        return functools.partial(kind, type_params=value.__type_params__), (name, value.__value__)
    if kind.__name__ == "TypeVar":
        options = {k: getattr(value, f"__{k}__") for k in ("bound", "covariant", "contravariant")}
        return functools.partial(kind, **options), (name, *value.__constraints__)
    return kind, (name,)
