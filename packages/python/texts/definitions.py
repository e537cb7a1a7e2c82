"""Takes the functions and classes of a notebook apart, and pickles them so that they behave alike.

The kernel uses this for a map's function and arguments, and for their fingerprints. Workers use it
for results. It builds on cloudpickle, and differs from it where a call could tell:

- Closures keep sharing their cells, and a class body finds the variables that it uses.
- A class keeps its slots and the order of its members, and its metaclass does not run again.
- Enums keep their aliases and the attributes of their members.
- A wrapper that a library has made uses that library's globals, not a copy of them.

Reading such a pickle needs only cloudpickle.
"""

from __future__ import annotations

import abc
import builtins
import copyreg
import dis
import enum
import functools
import hashlib
import importlib
import io
import marshal
import operator
import os
import re
import sys
import types
import typing
import weakref
from collections.abc import Callable, Iterator
from typing import Any

from cloudpickle import cloudpickle

CACHED_FUNCTION: Any = type(functools.lru_cache(len))
DEFINITIONS = (types.FunctionType, type, types.ModuleType, CACHED_FUNCTION)
PLAIN = {type(None), bool, int, float, complex, str, bytes}
#: The analysis of so many code objects is remembered.
CODES_MAX = 10_000

_HEAP_TYPE = 1 << 9
_STANDARD_LIBRARY = os.path.join(os.path.dirname(os.__file__), "")
#: Python fills these in by itself.
_AUTOMATIC = {"__weakref__", "__slotnames__", "_abc_impl", "__builtins__", "__warningregistry__"}
_AUTOMATIC |= {"__annotate__", "__annotate_func__", "__annotations_cache__"}
_AUTOMATIC |= {"__spec__", "__loader__", "__cached__"}
#: Functions that look up variables whose names they get as text.
_LOOKUPS = {"globals", "eval", "exec", "evaluate"}
#: Each process has its own of these, which ``from random import gauss`` would capture.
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
    path = function.__globals__.get("__file__") or ""
    is_installed = "-packages/" in path or path.startswith(_STANDARD_LIBRARY)
    return module if module and is_installed and vars(module) is function.__globals__ else None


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
    # PyTorch's `model.eval()` is no lookup, so only a global `eval` counts.
    if not _LOOKUPS.isdisjoint(names):
        names += re.findall(r"\w+", " ".join(texts))
    elif mentioned & {"query", "eval"}:
        names += re.findall(r"@(\w+)", " ".join(texts))
    return list(dict.fromkeys(names))


def globals_of(function: Any) -> dict[str, Any]:
    """The global variables that have to travel with a function."""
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
    """The name, cell and value of each variable of enclosing functions that has been set."""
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
    # A flag remembers the combinations that have been used.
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
        # Python 3.14 evaluates them only now.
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
    """Reduces the helpers of the standard library that pickle refuses; None for other values."""
    kind: Any = type(value)
    if home := home_of(value):
        return getattr, home
    if issubclass(kind, functools.cached_property):
        # Up to Python 3.11 it has a lock.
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


class Call:
    """Stands in a pickle for the result of a call, which is made when the pickle is read."""

    def __init__(self, function: Any, *args: Any) -> None:
        self._reduced = function, args

    def __reduce__(self) -> Any:
        return self._reduced

    def __call__(self, *_: Any) -> None:
        """Pickle insists that what stands for a function is callable."""


class _Later:
    """Stands for a list that is made only when the pickler gets to it."""

    def __init__(self, make: Callable[[], list[Any]]) -> None:
        self._make = make

    def __reduce__(self) -> Any:
        return list, (self._make(),)


@functools.cache
def _rebuild_module() -> Call:
    """Source rather than bytecode, so that another version of Python can read a result."""
    # Not `open`, which workers observe.
    text = __loader__.get_data(os.path.join(os.path.dirname(__file__), "rebuild.py"))  # type: ignore[name-defined]
    name = f"_acme_rebuild_{hashlib.sha256(text).hexdigest()[:12]}"
    once = "known.get(name) or exec(text, vars(new)) or known.setdefault(name, new)"
    known, new = Call(getattr, sys, "modules"), Call(types.ModuleType, name)
    return Call(eval, once, {"known": known, "new": new, "name": name, "text": text})


@functools.cache
def helper(name: str) -> Call:
    """Stands for a function of ``rebuild.py``."""
    return Call(getattr, _rebuild_module(), name)


def with_steps(function: Any, args: tuple[Any, ...], steps: list[Any]) -> Any:
    """A reduction whose steps are read once the object exists, so that they may refer to it."""
    return function, args, steps, None, None, operator.is_


class Pickler(cloudpickle.Pickler):
    """``acme_js`` overrides the public methods, to place definitions in a call's ``__main__``."""

    def __init__(self, file: Any, buffer_callback: Any = None) -> None:
        super().__init__(file, protocol=5, buffer_callback=buffer_callback)
        #: What stands for each scope and cell, by its id.
        self.stand_ins: dict[int, Call] = {}
        #: The variables that are in the pickle, by the id of their holder's stand-in and by name.
        self.sent: set[tuple[int, str]] = set()
        self._open_classes = 0
        self._waiting: list[Call] = []

    def module_of(self, function: Any) -> Call:
        """Stands for the module whose variables are the function's globals."""
        return self._module_with(function.__globals__)

    def is_unsent(self, holder: Call, name: str) -> bool:
        """True only the first time that it is asked for a variable."""
        is_new = (id(holder), name) not in self.sent
        self.sent.add((id(holder), name))
        return is_new

    def tracking_id(self, kind: type) -> str | None:
        """A reader who already has a class with this id uses that class."""
        return cloudpickle._get_or_create_tracker_id(kind)

    def last_steps(self, definition: Any) -> list[Call]:
        return []

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind is types.CodeType:
            # cloudpickle drops the file name, by which tracebacks find their lines.
            return marshal.loads, (marshal.dumps(value),)
        if not issubclass(kind, DEFINITIONS):
            return reduce_machinery(value) or self._instance(value)
        if kind is types.ModuleType and value is sys.modules["__main__"]:
            return NotImplemented
        if is_imported(value):
            if issubclass(kind, types.ModuleType):
                return importlib.import_module, (value.__name__,)
            return super().reducer_override(value)
        if kind is types.FunctionType:
            return self._function(value)
        if kind is CACHED_FUNCTION:
            settings = value.cache_parameters()
            decorator = Call(functools.lru_cache, settings["maxsize"], settings["typed"])
            attributes = Call(helper("set_state"), value, members_of(value))
            return with_steps(
                decorator, (value.__wrapped__,), [attributes, *self.last_steps(value)]
            )
        if issubclass(kind, type):
            return self._class(value)
        module = self._module_with(vars(value))
        return with_steps(operator.getitem, ([module], 0), self._assign(module, members_of(value)))

    def _module_with(self, scope: dict[str, Any]) -> Call:
        return self.stand_ins.setdefault(id(scope), Call(types.ModuleType, ""))

    def _assign(self, module: Call, variables: dict[str, Any]) -> list[Call]:
        steps: list[Call] = []
        for name, value in variables.items():
            if self.is_unsent(module, name):
                # Data may hold instances of an open class, which could not be hashed yet.
                is_data = type(value) not in PLAIN and not issubclass(type(value), DEFINITIONS)
                place = self._waiting if is_data and self._open_classes else steps
                place.append(Call(setattr, module, name, value))
        return steps

    def _function(self, function: Any) -> Any:
        code, scope = function.__code__, function.__globals__
        cells = [self._cell(one) for one in function.__closure__ or ()]
        names = ("__qualname__", "__module__", "__doc__", "__defaults__", "__kwdefaults__")
        attributes = {name: getattr(function, name) for name in names}
        attributes.update(__annotations__=annotations_of(function), __dict__=members_of(function))
        steps = [Call(setattr, function, *one) for one in attributes.items() if one[1] != {}]
        variables = globals_of(function)
        used = list(variables.values())
        for _, cell, value in closure_of(function):
            used.append(value)
            if self.is_unsent(self._cell(cell), ""):
                steps.append(Call(setattr, self._cell(cell), "cell_contents", value))
        module = library_of(function)
        if module is None:
            module = self.module_of(function)
            about = {k: scope[k] for k in ("__name__", "__package__", "__file__") if k in scope}
            about["__builtins__"] = Call(vars, builtins)
            steps += self._assign(module, {**about, **variables})
        # `scipy.signal.welch` works only once the submodule has been imported.
        for inner in nested_codes(code):
            steps += cloudpickle._find_imported_submodules(inner, used)
        args = (code, Call(vars, module), function.__name__, None, tuple(cells))
        return with_steps(types.FunctionType, args, steps + self.last_steps(function))

    def _cell(self, cell: Any) -> Call:
        return self.stand_ins.setdefault(id(cell), Call(types.CellType))

    def _class(self, kind: Any) -> Any:
        members = members_of(kind)
        early: dict[str, Any] = {"__qualname__": kind.__qualname__}
        early.update({k: members.pop(k) for k in ("__slots__", "__dict__") if k in members})
        early.update({k: members[k] for k in ("__module__", "__orig_bases__") if k in members})
        maker = next(filter(is_imported, type(kind).__mro__))
        hooked = [base for base in kind.__mro__[1:] if not is_imported(base)]
        make = functools.partial(helper("new_class"), type(kind), maker, hooked)
        # Methods come before data, which may hold instances of the class itself.
        data = {
            name: one
            for name, one in members.items()
            if not name.startswith("__") and not hasattr(type(one), "__get__")
        }
        steps = [
            _Later(self._open_class),
            Call(helper("fill"), kind, {**members, **dict.fromkeys(data)}),
            Call(helper("fill"), kind, data),
            Call(helper("finish"), kind, virtual_subclasses(kind)),
            *self.last_steps(kind),
            _Later(self._close_class),
        ]
        args = (make, kind.__name__, kind.__bases__, early, self.tracking_id(kind), None)
        return with_steps(cloudpickle._make_skeleton_class, args, steps)

    def _open_class(self) -> list[Any]:
        self._open_classes += 1
        return []

    def _close_class(self) -> list[Any]:
        self._open_classes -= 1
        if self._open_classes > 0:
            return []
        waiting, self._waiting = self._waiting, []
        return waiting

    def _instance(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind in (Call, _Later) or is_imported(kind):
            return NotImplemented
        if is_own_member(value):
            return _reduce_member(value)
        return reduce_instance(value)


def reduce_instance(value: Any) -> Any:
    """Copies an instance of a notebook's class without running its constructor again."""
    kind: Any = type(value)
    if kind in copyreg.dispatch_table:
        return copyreg.dispatch_table[kind](value)
    if issubclass(kind, property):
        accessors = Call(property.__init__, value, value.fget, value.fset, value.fdel)
        attributes = Call(helper("set_state"), value, vars(value))
        return with_steps(property.__new__, (kind,), [accessors, attributes])
    reduced = kind.__reduce_ex__(value, 5)
    if isinstance(reduced, str):
        return reduced
    make, args, state, items, entries, setter = reduced + (None,) * (6 - len(reduced))
    own_classes = [one for one in kind.__mro__ if not is_imported(one)]
    own = {name for one in own_classes for name in vars(one)}
    if own.isdisjoint({"__reduce__", "__reduce_ex__", "__getnewargs__", "__getnewargs_ex__"}):
        if make is vars(copyreg)["__newobj__"] and "__new__" in own:
            make = _imported_new(kind)
        elif kind.__reduce__ is BaseException.__reduce__ and "__init__" in own:
            make, args = _imported_new(kind), (kind, *args)
    if setter is None and "__getattr__" in own and not hasattr(kind, "__setstate__"):
        setter = helper("set_state")
    # A dict whose keys are its attributes, through `self.__dict__ = self`.
    if issubclass(kind, dict) and getattr(value, "__dict__", None) is value:
        state, setter = Call(object.__setattr__, value, "__dict__", value), operator.is_
    return make, args, state, items, entries, setter


def _imported_new(kind: type) -> Any:
    return next(one.__new__ for one in kind.__mro__ if "__new__" in vars(one) and is_imported(one))


def _reduce_member(member: Any) -> Any:
    base = type(member)._member_type_
    new = _imported_new(base)
    if new is object.__new__:
        args = ()
    elif hasattr(new.__self__, "__getnewargs__"):
        args = new.__self__.__getnewargs__(member)
    else:
        args = base.__reduce__(member)[1]
    identity = (type(member), member._name_, new, args)
    return helper("enum_member"), identity, members_of(member), None, None, helper("fill_member")


def dumps(value: Any) -> bytes:
    file = io.BytesIO()
    Pickler(file).dump(value)
    return file.getvalue()
