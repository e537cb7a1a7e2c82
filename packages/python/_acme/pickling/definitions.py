"""Helpers that inspect a notebook's functions and classes, for pickling and fingerprinting them.

``is_imported`` decides whether a definition is pickled by its name. For those that are not,
``globals_of``, ``closure_of`` and ``members_of`` list what must be pickled with them.
``reduce_machinery`` handles objects of the standard library that pickle rejects.
"""

from __future__ import annotations

import _thread
import abc
import builtins
import contextlib
import dis
import enum
import functools
import itertools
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
#: What a name from ``lazy import`` holds until its first use, from Python 3.15 on.
_LAZY_IMPORT: Any = getattr(types, "LazyImportType", None)
#: The slots of a ``ForwardRef`` that hold the scope in which it was made, or are caches.
_FORWARD_CONTEXT = ("__globals__", "__cell__", "__code__", "__ast_node__", "__resolved_str_cache__")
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
    if _LAZY_IMPORT is not None:
        variables = {name: _resolved(one, function.__code__) for name, one in variables.items()}
    # IPython gives its cells a wrapper of `open`, and the built-in function `display`.
    if getattr(variables.get("open"), "__globals__", {}).get("__package__") == "IPython.core":
        del variables["open"]
    if scope and "display" in names and "display" in vars(builtins):
        variables.setdefault("display", vars(builtins)["display"])
    return variables


def _resolved(value: Any, code: types.CodeType) -> Any:
    """Performs the lazy imports that running the code would, so that a first use is no change.

    An import that fails stays lazy, since the call may never reach it.
    """
    with contextlib.suppress(Exception):
        if type(value) is _LAZY_IMPORT:
            value = value.resolve()
    # After `lazy import a.b`, the submodule is imported only when the attribute is read.
    if type(value) is types.ModuleType:
        names = {name for inner in nested_codes(code) for name in inner.co_names}
        prefix = f"{value.__name__}."
        for pending in [one for one in vars(sys)["lazy_modules"] if one.startswith(prefix)]:
            attributes = itertools.takewhile(names.__contains__, pending[len(prefix) :].split("."))
            with contextlib.suppress(Exception):
                functools.reduce(getattr, attributes, value)
    return value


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
        # From Python 3.15 on, `object` owns the descriptors of `__dict__` and `__weakref__`.
        members = {
            name: one
            for name, one in members.items()
            if not (type(one) in slots and one.__objclass__ in (holder, object))
            # ctypes makes these descriptors from `_fields_`.
            and type(one).__name__ != "CField"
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
    except Exception:
        # Python 3.14 evaluates annotations lazily, so one that is invalid raises only here.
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


def is_own_sentinel(value: Any) -> bool:
    """Whether a value is a ``sentinel`` of Python 3.15 that cannot be imported."""
    if type(value) is not getattr(builtins, "sentinel", None):
        return False
    found = _imported_module(value.__module__)
    for part in value.__name__.split("."):
        found = getattr(found, part, None)
    return found is not value


def alias_value(alias: Any) -> Any:
    """The value of a ``type`` statement, or ``Any`` if it uses a name that is not defined."""
    try:
        return alias.__value__
    except Exception:
        return Any


def is_recursive_alias(value: Any) -> bool:
    kind = getattr(typing, "TypeAliasType", None)
    if type(value) is not kind:
        return False
    seen, pending = {}, [alias_value(value)]
    while pending:
        one = pending.pop()
        if id(one) not in seen:
            seen[id(one)] = one
            if type(one) is kind:
                pending.append(alias_value(one))
            else:
                # The parameters of a `Callable` are a list.
                pending += one if type(one) is list else typing.get_args(one)
                pending.append(typing.get_origin(one))
    return id(value) in seen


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
    if kind is _thread._local and not vars(value):
        # An initializer or the calls fill it in each process.
        return kind, ()
    if kind is weakref.ref and value() is not None:
        return kind, (value(),)
    if is_own_sentinel(value):
        make = functools.partial(kind, repr=repr(value))
        return make, (value.__name__,), (None, {"__module__": value.__module__})
    if kind is _LAZY_IMPORT:
        return _reduce_lazy_import(value)
    if kind.__module__ == "annotationlib" and kind.__name__ == "ForwardRef":
        return _reduce_forward_reference(value)
    if kind.__module__ == "typing":
        return _reduce_typing(value)
    return None


def _reduce_lazy_import(value: Any) -> Any:
    """Repeats the import statement. Only the object's ``repr`` tells what it imports."""
    whole = repr(value).split("'")[1]
    first, (package, _, last) = whole.partition(".")[0], whole.rpartition(".")
    if not package or vars(sys.modules["__main__"]).get(first) is value:
        statement, name = f"lazy import {whole}", first
    else:
        statement, name = f"lazy from {package} import {last}", last
    return eval, (f"(lambda scope: exec({statement!r}, scope) or scope[{name!r}])({{}})", {})


def _reduce_forward_reference(value: Any) -> Any:
    """Omits the globals that a ``ForwardRef`` has from Python 3.14 on: they are the whole notebook.

    Without them, it is evaluated in the module of the class or function that owns it. Caches are
    omitted too, except where stored runs have them: 3.14 compiles a quoted hint as it creates it.
    """
    if value.__globals__ is None and sys.version_info < (3, 15):
        return None
    make, args, (_, slots), *_ = value.__reduce_ex__(5)
    slots = {name: None if name in _FORWARD_CONTEXT else one for name, one in slots.items()}
    return make, args, (None, {**slots, "__arg__": value.__forward_arg__})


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
        make = functools.partial(kind, type_params=value.__type_params__)
        return make, (name, alias_value(value))
    if kind.__name__ == "TypeVar":
        options = {k: getattr(value, f"__{k}__") for k in ("bound", "covariant", "contravariant")}
        return functools.partial(kind, **options), (name, *value.__constraints__)
    return kind, (name,)
