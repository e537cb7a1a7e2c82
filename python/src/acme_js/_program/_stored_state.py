"""Finds the program's changes to its own modules, such as ``config.RATE = 2``, for workers.

Start at ``StoredState``, which checks the variables that a map's code can reach. A module may have
been imported before acme, so its original values were not recorded. A value is compared with the
module's source if that settles it. Otherwise it is compared with a fresh import, but only if the
program's source may change it. Workers import each module as usual, and then apply the differences
with their ``module_state.py``.
"""

from __future__ import annotations

import ast
import importlib
import io
import os
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from _acme import module_state
from _acme.indexing import syntax
from _acme.pickling import definitions, pickler
from _acme.randomness import generators
from acme_js import _sharing
from acme_js._errors import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._walk import has_identity
from acme_js._program._authors import Authors, assigned_by, is_constant
from acme_js._program._digest_trees import UNSENDABLE, DigestTree, DigestTrees, Place
from acme_js._program._fresh_import import Imported, freshly_imported
from acme_js._program._reloads import Reloads
from acme_js._program._setters import rules
from acme_js._user_code._module_files import ModuleFile
from acme_js._user_code._reach import Reach, origin_of

_NOT_REMOVED = (module_state.VALUE, module_state.RESULT)


class Change(NamedTuple):
    #: A function of ``module_state.py``.
    apply: Callable[..., None]
    place: Place
    value: Any


class StoredState:
    """Finds the ``changes`` when it is created. "Stored" here means set by the program.

    Create it once ``found`` has seen the function and all arguments.
    """

    def __init__(self, found: Fingerprints, function: Any, initializer: Any) -> None:
        self._found, self._modules = found, found.users_modules
        self.changes: list[Change] = []
        self._links: dict[int, list[Change]] = {}
        #: The fingerprints of the changes.
        self.parts: dict[str, str] = {}
        #: Whether a value from before a reload is left to the workers' import.
        self.has_equal_reloads = False
        roots = [*found.definitions.values(), *found.imported.values()]
        self.reach = Reach(self._modules, roots if self._modules.files else ())
        self._variables: dict[Place, Any] = {}
        self._edited = list(filter(self._is_edited, self.reach.functions))
        if not self.reach.variables:
            return
        self._imports = [name for name in self._modules.files if name in found.modules]
        self._authors = Authors(self._modules, self.reach, self._imports, function)
        self._trees = DigestTrees()
        self._initializer = Reach(self._modules, [initializer])
        self._initialized = assigned_by(self._initializer.functions)
        self._variables = {Place.of(*k): x for k, x in sorted(self.reach.variables.items())}
        for place, before in self._as_imported().items():
            self.changes += self._differences(place, self._variables[place], before)
        self.changes = [x for x in self.changes if not (_is_ours(x) or self._is_made_by_workers(x))]
        self._add_derived()
        if self.changes:
            self._add_aliases()
        self.parts = self._count()
        if _sharing.current().is_of_pool:
            self._add_inherited()
        for link in self._shared_objects():
            self._links.setdefault(id(link.value), []).append(link)

    def added_to(self, parts: dict[str, str]) -> dict[str, str]:
        """Returns the map's code fingerprints, extended by those of the changes."""
        return {**parts, **{k: parts.get(k, "") + one for k, one in self.parts.items()}}

    def is_used_by_program(self, name: str) -> bool:
        """Whether the program itself names a variable of ``reach``, also through its functions."""
        return name in self._authors.program.named

    def steps(self) -> list[Any]:
        """What a process does first. A module is filled before those that import it are loaded,
        unless the program has loaded those before its changes.
        """
        order = {name: at for at, name in enumerate(self._modules.files)}
        first = sorted(self._first_imports(), key=order.__getitem__)
        imports = [pickler.Call(importlib.import_module, name) for name in first]
        return [*imports, *_steps(sorted(self.changes, key=lambda one: order[one.place.module]))]

    def _first_imports(self) -> set[str]:
        """A change that undoes an edit or another context must precede the imports that use it."""
        if not self.changes or self._authors.outdated or self._authors.has_changed_context:
            return set()
        modules = {one.place.module for one in self.changes}
        is_edited = any(self._file(name).was_edited(sys.modules[name]) for name in modules)
        return set() if is_edited or self._edited else self._authors.first_imports()

    def links(self) -> list[Any]:
        """What each call does first, so that it shares objects with modules as the program does."""
        return _steps(self.shared_objects)

    @property
    def shared_objects(self) -> list[Change]:
        return [one for links in self._links.values() for one in links]

    def is_linked(self, value: Any) -> bool:
        return id(value) in self._links

    def refuse_edited_code(self) -> None:
        """Raises for an edit that the calls cannot undo. Most functions get their former code."""
        sent = {id(one.value) for one in self.changes}
        codes = (one.__code__ for one in self._edited if id(one) not in self._found.definitions)
        lost = [f"{x.co_name} in {x.co_filename}" for x in codes if id(x) not in sent]
        lost += [str(x.place) for x in self.changes if _is_home(x.place, x.value)]
        if lost:
            raise AcmeError(
                f"{lost[0]} was edited after it was imported, so calls would run other code than "
                "this process: call importlib.reload on its module and then on those that import "
                "from it, or restart Python",
                "MODULE_OUTDATED",
            )

    def refuse_mixed_settings(self) -> None:
        """Raises if calls would get some values from a changed file, and others from before."""
        if not self._variables:
            return
        files = {one for x in self.changes for one in self._authors.changed_files(x.place)}
        for place, value in self._places() if files else ():
            causes = files & self._authors.changed_files(place)
            if not causes or is_constant(value) or issubclass(type(value), io.IOBase):
                continue
            is_set = not self._initialized.isdisjoint(key for _, key in place.steps)
            is_whole = self._trees.members(place, value) is None
            if is_whole and not is_set and not self._is_sendable(value):
                raise AcmeError(
                    f"{os.path.relpath(min(causes).path)} has changed since the import made "
                    f"{place} from it, and that value cannot be sent to the workers: call "
                    "importlib.reload on the modules that use the file, or restart Python",
                    "MODULE_OUTDATED",
                )

    def _is_edited(self, function: types.FunctionType) -> bool:
        name, code = self.reach.module_of(function), function.__code__
        if name is None or code.co_filename != sys.modules[name].__file__:
            return False
        file = self._file(name)
        return file.may_be_edited(sys.modules[name]) and not file.has_code(code)

    def _file(self, module: str) -> ModuleFile:
        return ModuleFile.read(self._modules.files[module])

    def _as_imported(self) -> Imported:
        """What an import makes of each variable that may hold something else now."""
        known: Imported = {}
        doubtful = []
        reloads = Reloads(self._found, self.reach, self._authors.calls, self._trees)
        edited = {name for name, _ in self.reach.variables}
        edited = {name for name in edited if self._file(name).was_edited(sys.modules[name])}
        current = (one for one in self._edited if id(one) not in self._found.definitions)
        edited.update(filter(None, map(self.reach.module_of, current)))
        for place, value in self._variables.items():
            is_edited = place.module in edited or bool(self._authors.changed_files(place))
            if self._is_as_written(place, value, is_edited):
                continue
            file = self._file(place.module)
            statements = file.index.statements_of(place.name)
            is_sole = len(statements) == 1 and not self._may_change_at_import(place, value)
            is_new = not statements and not file.index.statements_of("*")
            if is_sole and place.name in file.constants:
                known[place] = self._trees.of(place, file.constants[place.name])
            elif _is_of_main(value) or (is_new and self._is_assigned_later(place.name)):
                known[place] = None
            elif is_sole and (origin := origin_of(self._modules, place.module, place.name)):
                if rules.get().knows_equal_values and reloads.is_equal(place, value, origin):
                    self.has_equal_reloads = True
                else:
                    known[place] = None
            elif is_edited or self._may_be_stored(place, value):
                doubtful.append(place)
            elif self._authors.has_changed_context and _may_read_context(file, place.name):
                doubtful.append(place)
        files = frozenset().union(*self._authors.outdated.values())
        imported = freshly_imported(self._modules, self._imports, doubtful, files)
        for place in doubtful:
            # If the import has failed, sending a value is safe, but stopping the map is not.
            value = self._variables[place]
            is_data = not issubclass(type(value), definitions.DEFINITIONS)
            is_set = is_data or place.name in self._authors.program.assigned
            if place in imported or (is_set and self._is_sendable(value)):
                known[place] = imported.get(place)
        return known

    def _is_as_written(self, place: Place, value: Any, is_edited: bool) -> bool:
        """Whether it is plainly what an import statement or a ``def`` has made."""
        origin = origin_of(self._modules, place.module, place.name)
        if origin is not None:
            return vars(sys.modules[origin[0]])[origin[1]] is value
        statements = self._file(place.module).index.statements_of(place.name)
        program = self._authors.program
        nodes = [one.node for one in statements]
        is_imported = any(isinstance(one, syntax.IMPORTS) for one in nodes)
        if isinstance(value, types.ModuleType) and not statements:
            return place.name not in program.assigned
        if isinstance(value, types.ModuleType) or is_imported:
            # What a library's own objects hold is a setting of that library.
            is_replaced = program.is_dynamic and is_constant(value)
            return not (is_edited or is_replaced or place.name in program.assigned)
        if is_edited or type(value) is not types.FunctionType or not _is_home(place, value):
            return False
        return not (vars(value) or value.__closure__ or len(statements) > 1)

    def _may_change_at_import(self, place: Place, value: Any) -> bool:
        imports = self._authors.imports
        if is_constant(value):
            return imports.is_dynamic or place.name in imports.assigned
        return imports.is_dynamic or imports.may_change(place.name)

    def _is_assigned_later(self, name: str) -> bool:
        imports = self._authors.imports
        is_imports = imports.is_dynamic or name in imports.assigned
        return name in self._authors.program.assigned and not is_imports

    def _may_be_stored(self, place: Place, value: Any) -> bool:
        is_whole = self._trees.members(place, value) is None
        if self._authors.is_left_to_workers(place, value, is_whole):
            return False
        # A library may fill a module that it is given.
        if place.module.rpartition(".")[2] in self._authors.program.passed:
            return True
        places = self._trees.places(place, value)
        return any(self._authors.may_be_stored(*one) for one in places if not one[0].is_item)

    def _is_sendable(self, value: Any) -> bool:
        return not self._trees.fingerprint(value).startswith(UNSENDABLE)

    def _differences(self, place: Place, value: Any, before: DigestTree | None) -> Iterator[Change]:
        """Yields the changes that turn ``before``, the imported value, into ``value``."""
        members, program = self._trees.members(place, value), self._authors.program
        is_assigned = place.name in (program.keys if place.is_item else program.assigned)
        is_new_item = before is None and place.is_item
        if not is_new_item and self._authors.is_left_to_workers(place, value, members is None):
            return
        is_same_object = before is not None and not is_assigned and not place.is_item
        apply = module_state.refill if is_same_object else module_state.assign
        whole = Change(module_state.assign if program.is_dynamic else apply, place, value)
        if before is None:
            yield whole
        elif members is None or before.members is None:
            digest = self._trees.digest(value)
            # Two connections look alike.
            is_replaced = is_assigned and digest.startswith(UNSENDABLE) and not is_constant(value)
            if members is not None or digest != before.digest or is_replaced:
                yield whole
        elif self._trees.kind(value) != before.digest:
            yield whole._replace(apply=module_state.assign)
        else:
            inner = [Change(module_state.remove, place.child(x), None) for x in before.members]
            inner = [one for one in inner if one.place.steps[-1] not in members]
            inner = [one for one in inner if one.place.steps[-1][0] not in _NOT_REMOVED]
            for step, one in members.items():
                inner += self._differences(place.child(step), one, before.members.get(step))
            kept = [step for step in before.members if step in members]
            is_reordered = isinstance(value, dict) and list(members)[: len(kept)] != kept
            is_replaced = is_assigned and bool(inner) and not _is_home(place, value)
            yield from [whole] if is_reordered or is_replaced else inner

    def _is_made_by_workers(self, change: Change) -> bool:
        """Whether the initializer sets it, or it is a resource that the program has not made."""
        names = [key for kind, key in change.place.steps if kind != module_state.ITEM]
        if not self._initialized.isdisjoint(names):
            return True
        is_reached = (change.place.module, names[0]) in self._initializer.variables
        is_programs = not is_reached and self._authors.is_named_by_program(change.place)
        return not is_programs and not self._is_sendable(change.value)

    def _add_derived(self) -> None:
        """Adds what an import has computed from a stored value, as ``from config import K`` does.

        That import may have run before the value was stored, or after. The program may also have
        put the original value back since.
        """
        lasting = {(one.place.module, one.place.steps[0][1]) for one in self.changes}
        program = self._authors.program
        of_program = program.assigned | program.changed
        touched = {one for one in self.reach.variables if one[1] in of_program}
        early = self._authors.first_imports() if touched - lasting else set()
        derived: set[tuple[str, str]] = set()
        reached = {module for module, _ in self.reach.variables}
        for module in filter(reached.__contains__, self._modules.files):
            stored = lasting if module in early else lasting | touched
            # Nothing was stored in a module before its own import.
            names = {name for other, name in stored if other != module} | {x for _, x in derived}
            readers = self._authors.readers_of(names)
            for statement in self._file(module).index.body() if names else ():
                uses = statement.uses
                targets = [*statement.binds, *sorted(uses.changed)]
                if "*" in targets:
                    targets = sorted(names)
                targets = [x for x in targets if (module, x.split(".")[0]) in self.reach.variables]
                if isinstance(statement.node, ast.ImportFrom):
                    origins = {x: origin_of(self._modules, module, x) for x in targets}
                    targets = [x for x in targets if origins[x] in stored | derived]
                elif names.isdisjoint(uses.named) and readers.isdisjoint(uses.called):
                    continue
                for target in targets:
                    if self._add_computed(Place.of(module, target), statement.node):
                        derived.add((module, target))
                        names.add(target.rpartition(".")[2])

    def _add_computed(self, place: Place, node: ast.AST) -> bool:
        """Returns whether the place holds data, from which further values may be derived."""
        value: Any = sys.modules[place.module]
        for _, name in place.steps:
            value = getattr(value, name, None)
        if isinstance(node, ast.ImportFrom):
            origin = origin_of(self._modules, place.module, place.name)
            assert origin is not None
            is_same = vars(sys.modules[origin[0]])[origin[1]] is value
            replaced = [one.place for one in self.changes if one.apply is module_state.assign]
            if is_same and Place.of(*origin) not in replaced:
                return True
        elif issubclass(type(value), definitions.DEFINITIONS) and definitions.is_imported(value):
            if isinstance(node, syntax.DEFINITIONS):
                return False
        change = Change(module_state.assign, place, value)
        is_left = self._authors.is_left_to_workers(place, value, True)
        if not is_left and not self._is_made_by_workers(change) and self._is_sendable(value):
            self.changes = [one for one in self.changes if not _is_inside(one.place, place)]
            self.changes.append(change)
        return True

    def _add_aliases(self) -> None:
        """An object that is sent whole also replaces its other occurrences."""
        sent = {id(one.value): one for one in self.changes if _is_mutable(one.value)}
        for place, value in self._places() if sent else ():
            if id(value) in sent and not any(_is_inside(place, x.place) for x in self.changes):
                apply = sent[id(value)].apply
                apply = module_state.refill_alias if apply is module_state.refill else apply
                self.changes.append(Change(apply, place, value))

    def _add_inherited(self) -> None:
        """Sends the locks, queues and shared memory of modules. They do not count as code."""
        last = Place("", ())
        for place, value in self._places():
            is_set = not self._initialized.isdisjoint(key for _, key in place.steps)
            if not is_set and not _is_inside(place, last) and _sharing.is_inherited(value):
                last = place
                self._found.modules.add(place.module)
                self.changes = [one for one in self.changes if not _is_inside(one.place, place)]
                self.changes.append(Change(module_state.assign, place, value))

    def _places(self) -> Iterator[tuple[Place, Any]]:
        for variable in self._variables.items():
            yield from self._trees.places(*variable)

    def _count(self) -> dict[str, str]:
        """Fingerprints the changes, so that they count as part of the map's code."""
        self._found.modules.update(one.place.module for one in self.changes)
        roots = {str(x.place): x.value for x in self.changes if x.apply is not module_state.remove}
        parts = self._found.further_parts(roots)
        return {**parts, **{str(x.place): "" for x in self.changes if str(x.place) not in roots}}

    def _shared_objects(self) -> Iterator[Change]:
        """Yields the objects that both the modules and the map's own variables have."""
        copied = {id(one) for one in self._found.alive}
        last = Place("", ())
        for place, value in self._places():
            if _is_inside(place, last):
                continue
            held = value if place.name == "__defaults__" and value else [value]
            if any(id(one) in copied and self._is_copied(one) for one in held):
                is_set = not self._initialized.isdisjoint(key for _, key in place.steps)
                if not is_set and (id(value) in copied or self._is_sendable(value)):
                    self._found.modules.add(place.module)
                    last = place
                    yield Change(module_state.link, place, value)

    def _is_copied(self, value: Any) -> bool:
        return not (generators.kind_of(value) or self._modules.home_of(value) or is_constant(value))


def _is_ours(change: Change) -> bool:
    """Whether our backend has added it to joblib, which counts as the user's outside a site."""
    if change.place.module.partition(".")[0] != "joblib":
        return False
    scope = getattr(change.value, "__globals__", {})
    return scope.get("__name__", getattr(change.value, "__module__", None)) == "acme_js.joblib"


def _may_read_context(file: ModuleFile, name: str) -> bool:
    """Whether a variable, or a member of it, may come from the directory or the environment."""
    return any(
        statement.uses.named and not isinstance(statement.node, ast.ClassDef)
        for statement in file.index.body()
        if name in statement.variables
    )


def _is_mutable(value: Any) -> bool:
    return not is_constant(value) and has_identity(value)


def _is_of_main(value: Any) -> bool:
    return issubclass(type(value), (type, types.FunctionType)) and value.__module__ == "__main__"


def _is_home(place: Place, value: Any) -> bool:
    """Whether a function or class is pickled as this place's name, so that sending does nothing."""
    if not issubclass(type(value), (type, types.FunctionType, definitions.CACHED_FUNCTION)):
        return False
    return str(place) == f"{value.__module__}.{value.__qualname__}"


def _is_inside(place: Place, outer: Place) -> bool:
    return place.module == outer.module and place.steps[: len(outer.steps)] == outer.steps


def _steps(changes: list[Change]) -> list[Any]:
    return [pickler.Call(one.apply, *one.place, one.value) for one in changes]
