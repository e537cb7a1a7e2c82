"""Finds the variables of the user's modules that a map's code can reach.

Only those variables need to be checked for changes that workers must repeat. ``Reach`` starts from
the map's functions and classes, and follows globals, closures, attributes and imports until it
finds nothing new.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import dis
import functools
import gc
import importlib.util
import itertools
import sys
import types
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from _acme.indexing.syntax import bindings, imported_modules
from _acme.pickling import definitions
from acme_js._user_code._module_files import ModuleFile
from acme_js._user_code._modules import UsersModules

#: How many objects inside one value are searched for functions, classes and modules.
OBJECTS_MAX = 5000

_LOOKUPS = {"getattr", "vars", "dir", "__dict__", "asdict", "getmembers", "attrgetter"}
_OF_IMPORT = {"__name__", "__file__", "__doc__", "__path__", "__package__", "__spec__"}
_OF_IMPORT |= {"__builtins__", "__loader__", "__cached__", "__annotations__"}

#: The name of a module and of a variable in it.
Variable = tuple[str, str]


class Reach:
    """Searches from ``roots`` when it is created, and fills ``variables`` and ``functions``.

    An attribute of a reachable module counts as reached if any reachable code has its name.
    """

    def __init__(self, modules: UsersModules, roots: Iterable[Any]) -> None:
        self._users = modules
        self._scopes = {id(vars(sys.modules[name])): name for name in modules.files}
        self.variables: dict[Variable, Any] = {}
        self.functions: list[types.FunctionType] = []
        #: The names in those functions, and also those from which imports compute the variables.
        self.names_in_functions: set[str] = set()
        self.names: set[str] = set()
        self.modules: set[str] = set()
        #: The modules that code uses as values, and those whose globals it enumerates.
        self._passed: set[str] = set()
        self._whole: set[str] = set()
        self._seen: dict[int, Any] = {}
        self._searched: set[str] = set()
        self._pending = list(roots)
        self._passed.update(x.__name__ for x in self._pending if self._is_held_module(x))
        while self._pending:
            while self._pending:
                self._search(self._pending.pop())
            self._add_attributes()

    @property
    def passes_module(self) -> bool:
        """Whether code uses one of the user's modules as a value."""
        return not self._passed.isdisjoint(self._users.files)

    def module_of(self, function: types.FunctionType) -> str | None:
        return self._scopes.get(id(function.__globals__))

    def _is_held_module(self, value: Any) -> bool:
        """Whether a root is a module that no function has as a global, and so an argument."""
        if type(value) is not types.ModuleType or value.__name__ not in self._users.files:
            return False
        functions = (one for one in self._pending if type(one) is types.FunctionType)
        held = (x for one in functions for x in definitions.globals_of(one).values())
        return not any(value is one for one in held)

    def _add_attributes(self) -> None:
        whole = self._whole | (set() if _LOOKUPS.isdisjoint(self.names) else self._passed)
        for module in sorted(self.modules):
            scope = vars(sys.modules[module])
            for name in list(scope):
                if name in self.names or (module in whole and not name.startswith("__")):
                    self._add_variable(module, name)

    def _add_variable(self, module: str, name: str) -> None:
        scope = vars(sys.modules[module])
        if (module, name) in self.variables or name not in scope or name in _OF_IMPORT:
            return
        self.variables[module, name] = scope[name]
        self._pending.append(scope[name])
        if origin := origin_of(self._users, module, name):
            self._add_variable(*origin)
        # The worker's import computes the value from these.
        for statement in ModuleFile.read(self._users.files[module]).index.statements_of(name):
            self.names |= statement.uses.named
            for other in sorted(statement.uses.named):
                self._add_variable(module, other)

    def _add_holder(self, module: str, definition: Any) -> None:
        """Adds the variable that holds a definition. A local one is sent whole, and needs none."""
        if "<locals>" not in definition.__qualname__:
            self._add_variable(module, definition.__qualname__.partition(".")[0])

    def _search(self, root: Any) -> None:
        queue = collections.deque([root])
        for _ in range(OBJECTS_MAX):
            if not queue:
                return
            value = queue.popleft()
            if id(value) not in self._seen:
                self._seen[id(value)] = value
                inner = (one for one in self._inside(value) if type(one) not in definitions.PLAIN)
                queue.extend(itertools.islice(inner, OBJECTS_MAX))

    def _inside(self, value: Any) -> Iterable[Any]:
        kind = type(value)
        if issubclass(kind, types.ModuleType):
            name = self._scopes.get(id(object.__getattribute__(value, "__dict__")))
            self.modules.update([name] if name else [])
            return ()
        if kind is types.FunctionType:
            self._add_function(value)
            cells = [one for _, _, one in definitions.closure_of(value)]
            return [*cells, value.__defaults__, value.__kwdefaults__, vars(value)]
        if issubclass(kind, type):
            if value.__module__ in self._users.files:
                self._add_holder(value.__module__, value)
            elif definitions.is_imported(value):
                return ()
            self._pending += [*value.__bases__, kind, *vars(value).values()]
            return ()
        if kind in (types.FrameType, types.CodeType) or kind.__module__ == "logging":
            return ()
        return [kind, *gc.get_referents(value)[:OBJECTS_MAX]]

    def _add_function(self, function: types.FunctionType) -> None:
        if definitions.is_installed(function.__globals__) and self.module_of(function) is None:
            if function.__globals__.get("__name__") != "__main__":
                return
        self.functions.append(function)
        scope, module = function.__globals__, self.module_of(function)
        uses = self._add_code(function.__code__, scope.get("__package__"))
        for name, value in definitions.globals_of(function).items():
            self._pending.append(value)
            if module is not None:
                self._add_variable(module, name)
        for first, *attributes in uses.values:
            value = scope.get(first, sys.modules.get(first))
            for name in attributes:
                value = vars(value).get(name) if type(value) is types.ModuleType else None
            if type(value) is types.ModuleType:
                self._passed.add(value.__name__)
        if module is not None:
            self._add_holder(module, function)
            if {"globals", "eval", "exec"} & set(definitions.global_names(function.__code__)):
                self.modules.add(module)
                self._whole.add(module)

    def _add_code(self, code: types.CodeType, package: str | None) -> _CodeUses:
        uses = _uses_of(code)
        self.names |= uses.names
        self.names_in_functions |= uses.names
        for relative in uses.imports:
            with contextlib.suppress(ImportError, ValueError):
                self._add_import(importlib.util.resolve_name(relative, package))
        if {"import_module", "__import__"} & uses.names or {"sys", "modules"} <= uses.names:
            self._pending += [sys.modules[one] for one in self._users.files]
        return uses

    def _add_import(self, name: str) -> None:
        if name in self._searched:
            return
        self._searched.add(name)
        package = name.rpartition(".")[0]
        if package:
            self._add_import(package)
        if name in self._users.files:
            self._pending.append(sys.modules[name])
        elif name not in sys.modules and (spec := self._users.find_unloaded(name)):
            # A module that only the calls import may use any loaded one that its text names.
            if (code := ModuleFile.read(str(spec.origin)).code) is not None:
                self._add_code(code, spec.parent)


def origin_of(modules: UsersModules, module: str, name: str) -> Variable | None:
    """Returns the variable of another user module from which a ``from … import`` takes this one."""
    index = ModuleFile.read(modules.files[module]).index
    for statement in index.statements_of(name) or index.statements_of("*"):
        if isinstance(statement.node, ast.ImportFrom):
            original = dict(bindings(statement.node)).get(name, name).rpartition(".")[2]
            for source in imported_modules(statement.node, sys.modules[module].__package__)[:1]:
                is_other = source != module and source in modules.files
                if is_other and original in vars(sys.modules[source]):
                    return source, original
    return None


class _CodeUses(NamedTuple):
    #: Attributes, and texts that could name one.
    names: set[str]
    #: Modules, with leading dots if they are relative.
    imports: list[str]
    #: The dotted names whose values it uses, such as ``["config", "RATE"]``.
    values: list[list[str]]


@functools.lru_cache(definitions.CODES_MAX)
def _uses_of(code: types.CodeType) -> _CodeUses:
    uses = _CodeUses(set(), [], [])
    for inner in definitions.nested_codes(code):
        uses.names.update(inner.co_names, _texts(inner.co_consts))
        steps = [one for one in dis.get_instructions(inner) if one.opname != "EXTENDED_ARG"]
        chain: list[str] = []
        for at, step in enumerate(steps):
            if step.opname in ("LOAD_ATTR", "LOAD_METHOD"):
                chain += [] if step.argval == "__dict__" else [step.argval]
                continue
            chain = []
            if step.opname.startswith(("LOAD_GLOBAL", "LOAD_FAST", "LOAD_DEREF")):
                chain.append(step.argval[-1] if type(step.argval) is tuple else step.argval)
                uses.values.append(chain)
            elif step.opname == "IMPORT_NAME":
                level, members = steps[at - 2].argval, steps[at - 1].argval
                base = "." * (level if type(level) is int else 0) + step.argval
                prefix = f"{base}." if step.argval else base
                uses.imports.extend([base, *(prefix + one for one in members or () if one != "*")])
    return uses


def _texts(constants: Iterable[Any]) -> Iterator[str]:
    for one in constants:
        if type(one) is str and one.isidentifier():
            yield one
        elif type(one) in (tuple, frozenset):
            yield from _texts(one)
