"""Works out which code may have changed a variable in one of the user's modules.

It may be an import, the mapped function, or the rest of the program. Workers repeat the first two
themselves, so ``_stored_state.py`` sends only the program's changes. ``Authors`` decides from the
names in the source code; start at its ``may_be_stored`` and ``is_left_to_workers``.
"""

from __future__ import annotations

import collections
import datetime
import dis
import functools
import inspect
import itertools
import sys
import time
import types
from collections.abc import Iterable
from typing import Any

from _acme.indexing.index import Index, index_of
from _acme.indexing.statements import Statement
from _acme.indexing.syntax import imported_modules
from _acme.indexing.uses import COMMON_NAMES, Function, Uses, followed
from _acme.joblib_call import JoblibCall
from _acme.pickling import definitions
from _acme.randomness import generators
from acme_js._program._digest_trees import Place
from acme_js._program._history import program_stack
from acme_js._program._import_files import ChangedFile, outdated_variables
from acme_js._program._setters import rules
from acme_js._script import program_texts
from acme_js._user_code._module_files import ModuleFile, process_start
from acme_js._user_code._modules import UsersModules
from acme_js._user_code._reach import Reach, Variable

#: Through how many functions an assignment still counts as plainly the program's.
CALL_DEPTH_MAX = 4
#: If more functions have one name, that name alone does not tell which one is called.
NAMESAKES_MAX = 2

#: Functions, and IPython's magics, that change the working directory or the environment.
_CONTEXT_SETTERS = {"chdir", "putenv", "load_dotenv", "setup_root", "cd", "env", "set_env"}


class Authors:
    """Sorts the names in the source by who uses them: ``imports``, ``calls`` or ``program``.

    The argument ``imports`` has the modules that a worker imports first, and ``mapped`` is the
    function.
    """

    def __init__(
        self, modules: UsersModules, reach: Reach, imports: list[str], mapped: Any
    ) -> None:
        sources = {name: ModuleFile.read(path).index for name, path in modules.files.items()}
        texts = [] if sys.flags.interactive else program_texts()
        cells = list(map(index_of, texts))
        self.functions = [x for one in sources.values() for x in one.functions]
        self.functions += (x for one in cells for x in one.functions_of_main)
        self._volatile = {name for one in sources.values() for name in one.volatile}
        self._root = getattr(_unwrapped(mapped), "__name__", "")
        reached = {one.__code__.co_name for one in reach.functions}
        self._of_calls = {x for x in reached if x in reach.names_in_functions or x[:2] == "__"}
        # The wrapper that a decorator makes runs under another name.
        wrappers = (one for one in reach.functions if one.__code__.co_flags & inspect.CO_NESTED)
        self._of_calls.update(one.__code__.co_name for one in wrappers)
        self._of_calls.add(self._root)
        self._modules = {id(x): name for name, one in sources.items() for x in one.functions}
        of_script = (one for one in reach.functions if reach.module_of(one) is None)
        self._of_script = {name for x in of_script for name in (x.__name__, x.__code__.co_name)}
        #: The names that the calls' code uses. That code has run here if the user has tried it.
        self.calls = Uses()
        for function in self.functions:
            if self._is_of_calls(function):
                self.calls.add(function.uses)
            if function.is_cached_property:
                self.calls.assigned |= function.names
        repeated = _with_their_imports(imports, sources)
        #: The variables that an import may have taken from files which have changed since.
        self.outdated = outdated_variables(modules, repeated | {x for x, _ in reach.variables})
        #: The names used by the imports that workers repeat.
        self.imports = followed([sources[name].top for name in repeated], self.functions)
        # A program whose text is unknown may have done anything.
        start = [*(x.top for x in cells), Uses(named=_running_functions(), is_dynamic=not texts)]
        self._names = collections.Counter(x for one in self.functions for x in one.names)
        #: The modules that the program imports or is running.
        imported = (x for one in cells for node in one.imports for x in imported_modules(node))
        self._near = {part for name in imported for part in name.split(".")}
        on_stack = (str(one.f_globals.get("__name__")) for one in program_stack())
        self._near.update(name.rpartition(".")[2] for name in on_stack)
        self._instances = _instances(reach.variables)
        others = [one.top for name, one in sources.items() if name not in repeated]
        #: What the program plainly does. In a large package, names soon lead to all of its code.
        self.program = followed(start, self.functions, self._part_of_program, CALL_DEPTH_MAX)
        self.program.assigned.update(name for one in others for name in one.assigned)
        #: A wider estimate of ``program``, used only to choose which values to compare.
        self._possible = followed([*start, *others], self.functions, self._run_by_program)
        late = [*_after_first_import(cells, sources), *others]
        running = Uses(named=_running_functions())
        after = followed([*late, running], self.functions, self._run_by_program)
        #: Whether workers may import the modules in another directory or with other variables.
        self.has_changed_context = _changes_context(after)
        self._cells, self._sources, self._repeated = cells, sources, repeated

    def first_imports(self) -> set[str]:
        """Those of the workers' imports that the program has run before it could store anything."""
        if "reload" in self._possible.named or "IPython.extensions.autoreload" in sys.modules:
            return set()
        found: set[str] = set()
        bound: set[str] = set()
        for statement in (one for cell in self._cells for one in cell.body()):
            uses = followed([statement.uses], self.functions)
            names = _with_their_imports(list(imported_modules(statement.node)), self._sources)
            # A module that only the program imports may be the one that stores.
            tops = [self._sources[name].top for name in names - self._repeated]
            others = followed(tops, self.functions)
            if uses.is_dynamic or bound & uses.named or (names and statement.conditions):
                break
            if others.is_dynamic or others.assigned or others.changed:
                break
            found |= names & self._repeated
            if names:
                bound |= statement.variables
            if "*" in bound:
                break
        return found

    def _is_of_calls(self, function: Function) -> bool:
        """The script's ``fit`` does not belong to the calls just because they run ``model.fit``."""
        names = function.names & self._of_calls
        return bool(names if id(function) in self._modules else names & self._of_script)

    def _run_by_program(self, function: Function, program: Uses) -> Uses | None:
        """Returns a function's uses, or None if it belongs to the calls and not to the program."""
        if not self._is_of_calls(function):
            return function.uses
        is_called = self._root not in function.names and function.names & program.called
        return function.uses if is_called else None

    def _part_of_program(self, function: Function, program: Uses) -> Uses | None:
        """Like ``_run_by_program``, but omits ambiguous names and the caches that calls fill."""
        uses = self._run_by_program(function, program)
        if uses is None or not self._is_meant(function, program):
            return None
        self._near.add(self._modules.get(id(function), "").rpartition(".")[2])
        return function.settings if self._is_of_calls(function) else uses

    def _is_meant(self, function: Function, program: Uses) -> bool:
        """Whether the program's use of a name refers to this function.

        A common name such as ``update`` does only if the program also uses the function's module or
        class.
        """
        module = self._modules.get(id(function))
        is_rare = all(self._names[x] <= NAMESAKES_MAX for x in function.names)
        if module is None or (is_rare and COMMON_NAMES.isdisjoint(function.names)):
            return True
        if function.owner is None:
            name = module.rpartition(".")[2]
            return name in self._near or name in program.named
        return not program.named.isdisjoint({function.owner, *self._instances[function.owner]})

    def readers_of(self, names: set[str]) -> set[str]:
        """The functions that use one of these names, also through others."""
        named, called = self._users
        readers = new = {one for name in names for one in named[name]}
        for _ in range(CALL_DEPTH_MAX - 1):
            new = {one for name in new for one in called[name]} - readers
            readers = readers | new
        return readers

    @functools.cached_property
    def _users(self) -> tuple[dict[str, set[str]], dict[str, set[str]]]:
        """The functions that have each name, and those that call it."""
        named, called = collections.defaultdict(set), collections.defaultdict(set)
        for function in self.functions:
            for name in function.uses.named:
                named[name].update(function.names)
            for name in function.uses.called - COMMON_NAMES:
                called[name].update(function.names)
        return named, called

    def changed_files(self, place: Place) -> set[ChangedFile]:
        """The files from which a worker's import may give a place another value."""
        return self.outdated.get(place.steps[0][1]) or self.outdated.get("*", set())

    def is_named_by_program(self, place: Place) -> bool:
        program = self.program
        names = {key for _, key in place.steps}
        return program.is_dynamic or bool(names & (program.named | program.assigned))

    def may_be_stored(self, place: Place, value: Any) -> bool:
        """Whether the program may have assigned or changed this very value."""
        program, name = self._possible, place.name
        if name in program.assigned or self.program.is_dynamic:
            return True
        if place.is_cell and not self.is_left_to_workers(place, value, True):
            # The program calls a closure by another name than its own.
            return any(name in x.uses.assigned or name in x.uses.changed for x in self.functions)
        if issubclass(type(value), definitions.DEFINITIONS):
            # A function's own methods store in it, as `register` of `singledispatch` does.
            is_used = name in program.receivers and not isinstance(value, type)
            return (is_used or name in program.changed) and not isinstance(value, types.ModuleType)
        return not is_constant(value) and (name in program.named or name in program.changed)

    def is_left_to_workers(self, place: Place, value: Any, is_whole: bool) -> bool:
        """Whether a difference from a new import is not due to the program."""
        program, name = self.program, place.name
        if name in (program.keys if place.is_item else program.assigned):
            return False
        is_outdated = bool(self.changed_files(place))
        if generators.kind_of(value):
            return not is_outdated
        if is_whole and name in self._volatile and name not in program.changed:
            return not program.is_dynamic or _is_time_of_process(value)
        if is_outdated or place.is_item or issubclass(type(value), definitions.DEFINITIONS):
            return False
        if name in self.calls.assigned:
            return not (name in program.changed or (program.is_dynamic and is_constant(value)))
        if name in self.calls.changed:
            # The members of an object are told apart by their own names.
            return (is_whole or isinstance(value, dict)) and not program.may_change(name)
        is_named = name in program.named or program.is_dynamic or len(place.steps) > 1
        return self.calls.may_change(name) and not is_named and not is_constant(value)


def is_constant(value: Any) -> bool:
    """Whether a value can only be replaced, and not changed."""
    if type(value) in (tuple, frozenset):
        return all(map(is_constant, value))
    return type(value) in definitions.PLAIN or rules.get().has_no_state(type(value))


def _after_first_import(cells: list[Index], modules: dict[str, Index]) -> list[Uses]:
    """What the program does once it has imported one of the user's modules."""

    def is_earlier(statement: Statement) -> bool:
        return modules.keys().isdisjoint(imported_modules(statement.node))

    statements = (one for cell in cells for one in cell.body())
    return [one.uses for one in itertools.dropwhile(is_earlier, statements)]


def _changes_context(uses: Uses) -> bool:
    return "environ" in uses.changed or not _CONTEXT_SETTERS.isdisjoint(uses.called)


def _instances(variables: dict[Variable, Any]) -> dict[str, set[str]]:
    """The names of the variables that hold an instance or a subclass, by the class's name."""
    found = collections.defaultdict(set)
    for (_, name), value in variables.items():
        for kind in (value if isinstance(value, type) else type(value)).__mro__:
            found[kind.__name__].add(name)
    return found


def _is_time_of_process(value: Any) -> bool:
    seconds = value.timestamp() if type(value) is datetime.datetime else value
    return type(seconds) in (int, float) and process_start() - 1 <= seconds <= time.time()


def assigned_by(functions: Iterable[types.FunctionType]) -> set[str]:
    """The globals and attributes that these functions assign before any branch."""
    names: set[str] = set()
    for function in functions:
        steps = dis.get_instructions(function)
        first = itertools.takewhile(lambda one: "JUMP" not in one.opname, steps)
        if function.__name__ != "__init__":
            names.update(x.argval for x in first if x.opname in ("STORE_GLOBAL", "STORE_ATTR"))
    return names


def _unwrapped(function: Any) -> Any:
    """Finds the function in a ``functools.partial``, and in a call of the joblib backend."""
    if type(function) is functools.partial:
        return _unwrapped(function.func)
    if type(function) is JoblibCall:
        return _unwrapped(function.function)
    return function if hasattr(function, "__name__") else type(function).__call__


def _with_their_imports(names: list[str], sources: dict[str, Index]) -> set[str]:
    found: set[str] = set()
    pending = list(names)
    while pending:
        name = pending.pop()
        pending += filter(None, [name.rpartition(".")[0]])
        if name in sources and name not in found:
            found.add(name)
            for statement in sources[name].body():
                pending += imported_modules(statement.node, sys.modules[name].__package__)
    return found


def _running_functions() -> set[str]:
    """A framework may have called the program's function, as Hydra and pytest do."""
    return {one.f_code.co_name for one in program_stack() if _is_programs(one.f_globals)}


def _is_programs(scope: dict[str, Any]) -> bool:
    is_ours = str(scope.get("__package__")).partition(".")[0] == "acme_js"
    return not is_ours and not definitions.is_installed(scope)
