"""Pickles the functions and classes of a notebook so that they behave as they do there.

The kernel uses this for a map's function and arguments, and workers for results. It builds on
cloudpickle, and differs from it where a call could tell:

- Closures keep sharing their cells, and a class body finds the variables that it uses.
- A class keeps its slots and the order of its members, and its metaclass does not run again.
- Enums keep their aliases and the attributes of their members.
- A wrapper that a library has made uses that library's globals, not a copy of them.
- Molecules keep their properties, and subclasses of arrays and data frames their attributes.

Reading such a pickle needs only cloudpickle.

Start at ``dumps`` and ``Pickler.reducer_override``. A definition is pickled as an empty object and
a list of "steps": ``Call`` objects that fill it in while it is unpickled.
"""

from __future__ import annotations

import builtins
import contextvars
import copyreg
import functools
import hashlib
import importlib
import io
import marshal
import operator
import os
import sys
import types
import weakref
from collections.abc import Callable
from typing import Any

from cloudpickle import cloudpickle

from _acme.pickling import definitions, lost_state

#: ctypes reads these members when a class is created.
_CTYPES_LAYOUT = ("_type_", "_length_", "_fields_", "_pack_", "_align_", "_layout_", "_anonymous_")

#: While it is set, it returns the reduce tuple of a definition that the reader has already.
references: contextvars.ContextVar[Callable[[Any], Any] | None]
references = contextvars.ContextVar("references", default=None)


class Call:
    """Pickles as a call, so that it unpickles as that call's result."""

    def __init__(self, function: Any, *args: Any) -> None:
        self._reduced = function, args

    def __reduce__(self) -> Any:
        return self._reduced

    def __call__(self, *_: Any) -> None:
        """Exists because pickle requires the function in a reduce tuple to be callable."""


class _Later:
    """Pickles as a list that is built only when the pickler reaches it."""

    def __init__(self, make: Callable[[], list[Any]]) -> None:
        # The pickler's memo holds this object, so a strong reference would be a cycle.
        self._make = weakref.WeakMethod(make)

    def __reduce__(self) -> Any:
        make: Any = self._make()
        return list, (make(),)


@functools.cache
def _rebuild_module() -> Call:
    """Embeds ``rebuild.py`` as source, so that other Python versions can read the pickle."""
    # Avoid `open`, which workers record as a file read.
    text = __loader__.get_data(os.path.join(os.path.dirname(__file__), "rebuild.py"))  # type: ignore[name-defined]
    name = f"_acme_rebuild_{hashlib.sha256(text).hexdigest()[:12]}"
    once = "known.get(name) or exec(text, vars(new)) or known.setdefault(name, new)"
    known, new = Call(getattr, sys, "modules"), Call(types.ModuleType, name)
    return Call(eval, once, {"known": known, "new": new, "name": name, "text": text})


@functools.cache
def helper(name: str) -> Call:
    """Returns a placeholder that unpickles as a function of ``rebuild.py``."""
    return Call(getattr, _rebuild_module(), name)


def with_steps(function: Any, args: tuple[Any, ...], steps: list[Any]) -> Any:
    """Returns a reduce tuple whose steps run after the object exists, and so can refer to it."""
    # The steps are the object's state. Unpickling them does the work, so the setter is a no-op.
    return function, args, steps, None, None, operator.is_


class Pickler(cloudpickle.Pickler):
    """``acme_js`` overrides the public methods, to place definitions in a call's ``__main__``."""

    def __init__(self, file: Any, buffer_callback: Any = None) -> None:
        super().__init__(file, protocol=5, buffer_callback=buffer_callback)
        #: The placeholder for each scope and cell, by its id.
        self.stand_ins: dict[int, Call] = {}
        #: The variables already pickled, as (id of the holder's placeholder, name).
        self.sent: set[tuple[int, str]] = set()
        self._open_classes = 0
        self._waiting: list[Call] = []

    def module_of(self, function: Any) -> Call:
        """Returns the placeholder for the module that holds the function's globals."""
        return self._module_with(function.__globals__)

    def is_unsent(self, holder: Call, name: str) -> bool:
        """Marks a variable as pickled, and returns whether it was new."""
        is_new = (id(holder), name) not in self.sent
        self.sent.add((id(holder), name))
        return is_new

    def tracking_id(self, kind: type) -> str | None:
        """Returns the id by which an unpickler reuses a class that it already has."""
        return cloudpickle._get_or_create_tracker_id(kind)

    def last_steps(self, definition: Any) -> list[Call]:
        """Returns further steps to run after a definition is rebuilt. For subclasses to override.
        """
        return []

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind is types.CodeType:
            # cloudpickle drops the file name, by which tracebacks find their lines.
            return marshal.loads, (marshal.dumps(value),)
        if not issubclass(kind, definitions.DEFINITIONS):
            return _reduce_machinery(value) or self._instance(value)
        if kind is types.ModuleType and value is sys.modules["__main__"]:
            return NotImplemented
        if definitions.is_imported(value):
            if issubclass(kind, types.ModuleType):
                return importlib.import_module, (value.__name__,)
            return super().reducer_override(value)
        if (refer := references.get()) and (reference := refer(value)):
            return reference
        if kind is types.FunctionType:
            return self._function(value)
        if kind is definitions.CACHED_FUNCTION:
            settings = value.cache_parameters()
            decorator = Call(functools.lru_cache, settings["maxsize"], settings["typed"])
            attributes = Call(helper("set_state"), value, definitions.members_of(value))
            return with_steps(
                decorator, (value.__wrapped__,), [attributes, *self.last_steps(value)]
            )
        if issubclass(kind, type):
            return self._class(value)
        module = self._module_with(vars(value))
        return with_steps(
            operator.getitem, ([module], 0), self._assign(module, definitions.members_of(value))
        )

    def _module_with(self, scope: dict[str, Any]) -> Call:
        return self.stand_ins.setdefault(id(scope), Call(types.ModuleType, ""))

    def _assign(self, module: Call, variables: dict[str, Any]) -> list[Call]:
        steps: list[Call] = []
        for name, value in variables.items():
            if self.is_unsent(module, name):
                # Defer data while a class is incomplete, since its instances may not hash yet.
                is_data = type(value) not in definitions.PLAIN and not issubclass(
                    type(value), definitions.DEFINITIONS
                )
                place = self._waiting if is_data and self._open_classes else steps
                place.append(Call(setattr, module, name, value))
        return steps

    def _function(self, function: Any) -> Any:
        code, scope = function.__code__, function.__globals__
        cells = [self._cell(one) for one in function.__closure__ or ()]
        names = ("__qualname__", "__module__", "__doc__", "__defaults__", "__kwdefaults__")
        attributes = {name: getattr(function, name) for name in names}
        attributes.update(
            __annotations__=definitions.annotations_of(function),
            __dict__=definitions.members_of(function),
        )
        steps = [Call(setattr, function, *one) for one in attributes.items() if one[1] != {}]
        variables = definitions.globals_of(function)
        used = list(variables.values())
        for _, cell, value in definitions.closure_of(function):
            used.append(value)
            if self.is_unsent(self._cell(cell), ""):
                steps.append(Call(setattr, self._cell(cell), "cell_contents", value))
        module = definitions.library_of(function)
        if module is None:
            module = self.module_of(function)
            about = {k: scope[k] for k in ("__name__", "__package__", "__file__") if k in scope}
            about["__builtins__"] = Call(vars, builtins)
            steps += self._assign(module, {**about, **variables})
        # `scipy.signal.welch` works only once the submodule has been imported.
        for inner in definitions.nested_codes(code):
            steps += cloudpickle._find_imported_submodules(inner, used)
        args = (code, Call(vars, module), function.__name__, None, tuple(cells))
        return with_steps(types.FunctionType, args, steps + self.last_steps(function))

    def _cell(self, cell: Any) -> Call:
        return self.stand_ins.setdefault(id(cell), Call(types.CellType))

    def _class(self, kind: Any) -> Any:
        members = definitions.members_of(kind)
        early: dict[str, Any] = {"__qualname__": kind.__qualname__}
        early.update({k: members.pop(k) for k in ("__slots__", "__dict__") if k in members})
        early.update({k: members[k] for k in ("__module__", "__orig_bases__") if k in members})
        if type(kind).__module__ in ("_ctypes", "ctypes._endian"):
            return self._ctypes_class(kind, early, members)
        maker = next(filter(definitions.is_imported, type(kind).__mro__))
        hooked = [base for base in kind.__mro__[1:] if not definitions.is_imported(base)]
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
            Call(helper("finish"), kind, definitions.virtual_subclasses(kind)),
            *self.last_steps(kind),
            _Later(self._close_class),
        ]
        args = (make, kind.__name__, kind.__bases__, early, self.tracking_id(kind), None)
        return with_steps(cloudpickle._make_skeleton_class, args, steps)

    def _ctypes_class(self, kind: Any, early: dict[str, Any], members: dict[str, Any]) -> Any:
        """Its metaclass cannot be imported or bypassed, and its layout is set only once."""
        if kind.__base__.__name__ == "Array" and kind is kind._type_ * kind._length_:
            return operator.mul, (kind._type_, kind._length_)
        early.update({k: members.pop(k) for k in _CTYPES_LAYOUT if k in members})
        steps = [Call(setattr, kind, *one) for one in members.items()]
        make = Call(type, kind.__base__)
        args = (make, kind.__name__, kind.__bases__, early, self.tracking_id(kind), None)
        return with_steps(cloudpickle._make_skeleton_class, args, steps + self.last_steps(kind))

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
        if kind in (Call, _Later) or kind in self.dispatch_table:
            return NotImplemented
        if definitions.is_own_member(value):
            return _reduce_member(value)
        return _reduce_instance(value)


def _reduce_machinery(value: Any) -> Any:
    """Like ``definitions.reduce_machinery``, with the cases that need ``rebuild.py``."""
    reduced = definitions.reduce_machinery(value)
    if not reduced or reduced[0] is getattr:
        return reduced
    if definitions.is_own_sentinel(value):
        if vars(sys.modules["__main__"]).get(value.__name__) is value:
            return helper("main_sentinel"), (Call(reduced[0], *reduced[1]),), reduced[2]
    elif definitions.is_recursive_alias(value):
        # The alias must exist before its value, and only the statement defers a value.
        holder = Call(list)
        args = (value.__name__, value.__type_params__, holder)
        fill = Call(list.append, holder, definitions.alias_value(value))
        return with_steps(helper("deferred_alias"), args, [fill])
    return reduced


def _reduce_instance(value: Any) -> Any:
    """Reduces an instance, avoiding class methods that pickle would call incorrectly."""
    kind: Any = type(value)
    if issubclass(kind, property) and hasattr(value, "__dict__"):
        accessors = Call(property.__init__, value, value.fget, value.fset, value.fdel)
        attributes = Call(helper("set_state"), value, vars(value))
        return with_steps(property.__new__, (kind,), [accessors, attributes])
    if lost_state.is_molecule(value):
        return lost_state.reduce_molecule(value)
    if lost := lost_state.attributes(value):
        make, args, state = value.__reduce_ex__(5)[:3]
        restore = Call(kind.__setstate__, value, state)
        return with_steps(make, args, [restore, Call(dict.update, Call(vars, value), lost)])
    has_new = isinstance(kind.__new__, types.FunctionType)
    if not (has_new or hasattr(kind, "__getattr__") or issubclass(kind, (dict, BaseException))):
        return NotImplemented
    reduced = kind.__reduce_ex__(value, 5)
    if isinstance(reduced, str):
        return reduced
    make, args, state, items, entries, setter = reduced + (None,) * (6 - len(reduced))
    if has_new and make is vars(copyreg)["__newobj__"] and not _new_works(kind, args):
        make = _compiled_new(kind)
    elif kind.__reduce__ is BaseException.__reduce__ and not definitions.is_imported(kind):
        make, args = _compiled_new(kind), (kind, *args)
    if setter is None and hasattr(kind, "__getattr__") and not hasattr(kind, "__setstate__"):
        setter = helper("set_state")
    # A dict whose keys are its attributes, through `self.__dict__ = self`.
    if issubclass(kind, dict) and getattr(value, "__dict__", None) is value:
        state, setter = Call(object.__setattr__, value, "__dict__", value), operator.is_
    return make, args, state, items, entries, setter


def _new_works(kind: Any, args: tuple[Any, ...]) -> bool:
    """Whether pickle can safely call ``__new__``.

    For example, SciPy's ``Normal.__new__`` returns a different class if it has no arguments.
    """
    if isinstance(getattr(kind, "__getnewargs__", None), types.FunctionType):
        return True
    try:
        # Keep `__new__` for imported classes, since singletons rely on it.
        return definitions.is_imported(kind) and type(kind.__new__(*args)) is kind
    except Exception:
        return False


def _compiled_new(kind: type) -> Any:
    methods = (one.__new__ for one in kind.__mro__)
    return next(one for one in methods if isinstance(one, types.BuiltinFunctionType))


def _reduce_member(member: Any) -> Any:
    base = type(member)._member_type_
    new = _compiled_new(base)
    if new is object.__new__:
        args = ()
    elif hasattr(new.__self__, "__getnewargs__"):
        args = new.__self__.__getnewargs__(member)
    else:
        args = base.__reduce__(member)[1]
    identity = (type(member), member._name_, new, args)
    return (
        helper("enum_member"),
        identity,
        definitions.members_of(member),
        None,
        None,
        helper("fill_member"),
    )


def dumps(value: Any) -> bytes:
    file = io.BytesIO()
    dump(value, file)
    return file.getvalue()


def dump(value: Any, file: Any) -> None:
    pickler = Pickler(file)
    pickler.dump(value)
    # After a class, the memo refers to the pickler. The garbage collector does not see into it, so
    # the value would never be freed.
    pickler.clear_memo()
