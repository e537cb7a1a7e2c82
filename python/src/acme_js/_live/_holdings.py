"""Finds the variables, cells and attributes through which examined code refers to values."""

from __future__ import annotations

import ast
import collections
import contextlib
import copyreg
import gc
import sys
import types
from collections.abc import Iterable, Mapping
from typing import Any

from _acme.pickling import definitions
from acme_js._pickling._objects import PickledMap
from acme_js._program._history import Event

#: A short tuple is not compared, but only what it holds.
TUPLE_ENTRIES = 100

#: Stands for the holder of what any call may use.
_ALL = 0


class Holdings:
    def __init__(self, pickled: PickledMap) -> None:
        found, surroundings = pickled.found, pickled.surroundings
        self._modules = found.users_modules.files
        self._holders: list[Any] = []
        self._members: list[Mapping[str, Any]] = []
        self._scopes: dict[int, tuple[Mapping[str, Any], dict[str, None]]] = {}
        self._seen: dict[int, Any] = {}
        #: The name and value of each variable that is neither immutable nor a definition, by id.
        self.data: dict[int, tuple[str, Any]] = {}
        #: The ids of the objects that each object refers to, by its id.
        self.references: dict[int, list[int]] = collections.defaultdict(list)
        reach = surroundings.state.reach
        self._pending = [("", one) for one in (*found.definitions.values(), *reach.functions)]
        unnamed = *surroundings.subclasses, *surroundings.functions.values(), *reach.functions
        self._refer(_ALL, [("initargs", (pickled.definition.initializer, *unnamed))])
        for module, name in reach.variables:
            self._add_variables(_ALL, vars(sys.modules[module]), [name], f"{module}.")
        # A module may get a variable that the code names.
        self._sized = [vars(sys.modules[one]) for one in reach.modules]
        #: False if the program may set up a library in a way that only an examination shows.
        self.is_complete = all(map(self._add_set_up, surroundings.set_up.take_statements()))
        while self._pending:
            self._add(*self._pending.pop())
        self._lengths = list(map(len, self._sized))

    def objects(self) -> set[int]:
        """Returns the ids of the data and definitions, whose identity a call could observe."""
        return {key for key, one in self._seen.items() if type(one) is not tuple}

    def reached_from(self, definition: Any) -> set[int]:
        """Returns the ids of the objects that a call of the definition may use."""
        reached, pending = set(), [_ALL, id(definition)]
        while pending:
            if (key := pending.pop()) not in reached:
                reached.add(key)
                pending += self.references.get(key, ())
        return reached

    def read(self) -> list[Any]:
        """Returns the objects that are held now."""
        held = gc.get_referents(*self._holders)
        for scope, names in self._scopes.values():
            held += map(scope.get, names)
        for members in self._members:
            held += members.values()
        held.append(list(map(len, self._sized)) == self._lengths)
        return held

    def _add_set_up(self, event: Event) -> bool:
        """Adds the variables of a statement that may run again. Returns whether they tell all."""
        own = getattr(event.node, "value", None) or getattr(event.node, "context_expr", None)
        targets = getattr(event.node, "targets", ())
        is_call = all(isinstance(one, ast.Name) for one in targets)
        if isinstance(event.node, ast.AugAssign) or any(x is None for x, *_ in event.conditions):
            return False
        roots = getattr(event.node, "decorator_list", [event.node])
        parts = [(one, event.scope) for one in roots]
        parts += [(test[0], scope) for test, scope, _ in event.conditions if test is not None]
        for root, scope in parts:
            for node in ast.walk(root):
                if isinstance(node, ast.Call) and not (is_call and node is own or node is root):
                    return False
                if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
                    home = scope.home_of(node.id)
                    if home.outer is not None:
                        return False
                    self._add_variables(_ALL, home.values, [node.id])
        return True

    def _add_variables(
        self, holder: int, scope: Mapping[str, Any], names: list[str], owner: str = ""
    ) -> None:
        self._scopes.setdefault(id(scope), (scope, {}))[1].update(dict.fromkeys(names))
        self._refer(holder, ((owner + name, scope.get(name)) for name in names))

    def _refer(self, holder: int, named: Iterable[tuple[str, Any]]) -> None:
        for name, value in named:
            self.references[holder].append(id(value))
            self._pending.append((name, value))

    def _add(self, name: str, value: Any) -> None:
        kind = type(value)
        if kind in definitions.PLAIN or id(value) in self._seen:
            return
        self._seen[id(value)] = value
        if kind is tuple and len(value) <= TUPLE_ENTRIES:
            self._refer(id(value), ((name, one) for one in value))
        elif not issubclass(kind, definitions.DEFINITIONS):
            self.data[id(value)] = name, value
        elif not definitions.is_imported(value) or self._is_users(value):
            self._add_definition(value)

    def _is_users(self, definition: Any) -> bool:
        """Of a module, only the variables that the code reaches count."""
        is_module = isinstance(definition, types.ModuleType)
        return not is_module and definition.__module__ in self._modules

    def _add_definition(self, value: Any) -> None:
        key, owner = id(value), getattr(value, "__name__", "")
        main, name = vars(sys.modules["__main__"]), getattr(value, "__qualname__", "")
        if main.get(name) is value:
            # A process has it under that name, also if no code names it so far.
            self._add_variables(key, main, [name])
        if isinstance(value, type):
            # The first pickle of an instance would store this in the class.
            with contextlib.suppress(Exception):
                vars(copyreg)["_slotnames"](value)
            self._refer(key, (("", one) for one in (type(value), *value.__bases__)))
        self._members.append(vars(value))
        self._refer(key, ((f"{owner}.{k}", x) for k, x in definitions.members_of(value).items()))
        if type(value) is types.FunctionType:
            self._holders += [value, *(value.__closure__ or ())]
            self._refer(key, ((name, one) for name, _, one in definitions.closure_of(value)))
            defaults = value.__defaults__, value.__kwdefaults__
            self._refer(key, [(f"a default of {owner}", defaults)])
            if not definitions.library_of(value):
                names = definitions.global_names(value.__code__)
                self._add_variables(key, value.__globals__, names)
        elif type(value) is definitions.CACHED_FUNCTION and definitions.is_imported(value):
            # Workers get what a module's cached function returns, such as its settings.
            self._holders.append(value)
            self._refer(key, ((f"{owner}()", one) for one in gc.get_referents(value)))
