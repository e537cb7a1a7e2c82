"""Computes fingerprints of functions and values that are the same in every process.

Hashing a pickle would not work: its bytes depend on comments, cell names and the order of sets.

- A map's code has one fingerprint per part: the function, and each variable that it uses, directly
  or through other functions. Each argument has a single fingerprint.
- Identity matters where a call can observe it. In ``[row, row]`` the second entry is marked as an
  object that was seen before, and so is an argument that is also a variable of the function.
- ``_libraries.py`` and ``_caches.py`` define what to ignore in well-known libraries' objects.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import dis
import hashlib
import marshal
import pickle
import re
import sys
import types
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import cloudpickle
import numpy

from _acme.pickling import definitions
from _acme.randomness import generators
from acme_js._fingerprints import _arrays, _bytecode, _caches, _estimators, _libraries, _omegaconf
from acme_js._fingerprints._fields import Field, attributes_of, entries_of, reduced_fields
from acme_js._program._modules import UsersModules

#: Hexadecimal digits of a fingerprint.
DIGITS = 32
#: The depth and number of attributes recorded per map, so that errors can name what changed.
DETAIL_DEPTH = 4
DETAILS_MAX = 5000

#: Docstrings and type hints count only for code that mentions one of these.
_READS_DOCSTRINGS = {"__doc__", "getdoc", "model_json_schema"}
_READS_HINTS = {"__annotations__", "annotation", "get_annotations", "get_type_hints"}


@dataclasses.dataclass
class Fingerprint:
    digest: str
    #: A stable label for each object whose identity matters, by the object's id.
    marks: dict[int, str]
    #: The class of an object in it whose state format 2 compared only in part.
    extended: str | None
    generators: dict[int, tuple[str, Any]]


class Fingerprints:
    """Computes fingerprints, and records the modules, names and sizes found along the way.

    It keeps all visited values alive, so use a new instance for each map. Without
    ``empties_caches``, the caches that format 2 did not know count as state. Without
    ``resolves_configs``, a config counts by its pickle, as it did up to 0.5.0.
    ``ignored_effort`` names parts of estimators that do not count: see ``_estimators.py``.
    """

    def __init__(
        self,
        empties_caches: bool = True,
        resolves_configs: bool = True,
        ignored_effort: frozenset[str] = frozenset(),
    ) -> None:
        self.ignored_effort = ignored_effort
        #: Those of them that the map has.
        self.dropped_effort: set[str] = set()
        self.resolves_configs, self.has_resolved_configs = resolves_configs, False
        self.empties_caches = empties_caches
        self.has_emptied_caches = False
        #: The class of an object whose state format 2 compared only in part, for each code part or
        #: argument digest that has one.
        self.extended: dict[str, str] = {}
        self.users_modules = UsersModules()
        #: The modules that workers must import, and the source files of code pickled by value.
        self.modules: set[str] = set()
        self.sources: set[str] = set()
        #: The functions, classes and modules that are pickled by value, and those imported, by id.
        self.definitions: dict[int, Any] = {}
        self.imported: dict[int, Any] = {}
        #: All global and attribute names in the user's code, and the global names alone.
        self.mentioned: set[str] = set()
        self.global_names: set[str] = set()
        #: The strings in the user's code that look like names of environment variables.
        self.variable_names: set[str] = set()
        #: The names that a string in that code calls, as a formula does.
        self.called_in_texts: set[str] = set()
        #: The variables that the initializer sets, by the id of their scope and by name.
        self.initialized: set[tuple[int, str]] = set()
        #: The size in bytes of each captured variable, by name.
        self.sizes: dict[str, int] = {}
        #: The random generators in each argument that has any, by the argument's id.
        self.generators: dict[int, dict[int, tuple[str, Any]]] = {}
        self.writable_files: set[str] = set()
        #: Short digests by attribute path, for each code part or argument digest.
        self.details: dict[str, dict[str, str]] = {}
        self.details_left = DETAILS_MAX
        self.code = _Walk(self, collections.deque())
        self._read_by_code: set[str] = set()
        self._digests: dict[int, tuple[Any, str]] = {}
        self._definitions: dict[int, Fingerprint] = {}
        #: Keeps visited objects alive, so that their ids are not reused.
        self.alive: list[Any] = []

    def parts(self, roots: Mapping[str, Any]) -> dict[str, str]:
        """Fingerprints a map's code. Call this once, before fingerprinting any argument."""
        parts = self.code.parts(roots)
        self._read_by_code = self.mentioned & (_READS_DOCSTRINGS | _READS_HINTS)
        if self._read_by_code:
            notes = sorted(map(self.notes_of, self.definitions.values()))
            parts["a docstring or type hint"] = joined(notes)
        self.details.update(self.code.details)
        self.extended.update(self.code.extended)
        return parts

    def further_parts(self, roots: Mapping[str, Any]) -> dict[str, str]:
        """Fingerprints values that count as code, and are found only after the arguments."""
        parts = self.code.parts(roots)
        del parts["the Python version"]
        self.details.update(self.code.details)
        return parts

    def of(self, name: str, value: Any, others: Sequence[Fingerprint] = ()) -> Fingerprint:
        """Fingerprints an argument, which may share objects with the code and other arguments."""
        walk = _Walk(self, None, [self.code.marks, *(one.marks for one in others)])
        digest = joined(["argument", walk.named(name, value)])
        if walk.details:
            self.details[digest] = {**walk.details[name], "": type(value).__name__}
        if walk.extended:
            self.extended[digest] = walk.extended[name]
        if walk.generators:
            self.generators[id(value)] = walk.generators
        return Fingerprint(digest, walk.marks, walk.extended.get(name), walk.generators)

    def of_definition(self, value: Any) -> Fingerprint:
        """Fingerprints a function or class together with everything that it uses."""
        if id(value) not in self._definitions:
            walk = _Walk(self, collections.deque())
            parts = sorted(walk.parts({getattr(value, "__name__", ""): value}).items())
            digest, extended = joined(map(str, parts)), min(walk.extended.values(), default=None)
            whole = Fingerprint(digest, walk.marks, extended, walk.generators)
            self._definitions[id(value)] = whole
        return self._definitions[id(value)]

    def names(self) -> list[str]:
        """Returns the names by which the map's code and arguments may reach the user's modules."""
        imported = (getattr(one, "__name__", "") for one in self.imported.values())
        names = {part for one in (*imported, *self.modules) for part in str(one).split(".")}
        return sorted(names | self.mentioned | self.called_in_texts)

    def packages(self, initializer: Any) -> list[str]:
        """Returns the installed modules that a spare process may import ahead of this map.

        Imports inside the function are excluded, since it may first set an environment variable.
        """
        names = {_module_name(one) for one in self.imported.values()}
        if self.modules <= names or self.mentioned.isdisjoint({"environ", "putenv"}):
            names.add("numpy")
        scopes = {name: getattr(sys.modules.get(name), "__dict__", {}) for name in names}
        installed = [name for name in names if "-packages/" in str(scopes[name].get("__file__"))]
        return sorted({*installed} - {"__main__"}) if initializer is None else []

    def notes_of(self, definition: Any) -> str:
        """Returns a definition's docstring and type hints, if the map's code reads them."""
        notes = [definition.__doc__] if self._read_by_code & _READS_DOCSTRINGS else []
        if self._read_by_code & _READS_HINTS and isinstance(definition, types.FunctionType):
            notes.append(definitions.annotations_of(definition))
        return ascii([getattr(definition, "__name__", ""), notes])

    def of_buffer(self, owner: Any, memory: Any = None) -> str:
        """Hashes ``memory``, or by default the array ``owner``. Cached per owner."""
        if id(owner) not in self._digests:
            data = _arrays.memory_of(owner) if memory is None else memory
            self._digests[id(owner)] = owner, _hash(data)
        return self._digests[id(owner)][1]

    def of_code(self, code: types.CodeType, is_users: bool) -> str:
        if id(code) not in self._digests:
            self._digests[id(code)] = code, _bytecode.digest(code)
            if is_users:
                self._note_code(code)
        return self._digests[id(code)][1]

    def _note_code(self, code: types.CodeType) -> None:
        self.sources.add(code.co_filename)
        self.global_names.update(definitions.global_names(code))
        for inner in definitions.nested_codes(code):
            for step in dis.get_instructions(inner):
                if step.opname == "IMPORT_NAME":
                    self.modules.add(step.argval)
                elif step.opname == "LOAD_CONST" and _is_variable_name(step.argval):
                    self.variable_names.add(step.argval)
                elif step.opname == "LOAD_CONST" and isinstance(step.argval, str):
                    self.called_in_texts.update(re.findall(r"(?<![\w.])(\w+)\(", step.argval))
                elif step.opname in ("LOAD_GLOBAL", "LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"):
                    self.mentioned.add(step.argval)


class _Walk:
    """Traverses and hashes an object graph.

    ``pending`` queues the variables that functions use, to be hashed as separate parts. If it is
    None, as for an argument, they count as part of the function. ``outer`` has the marks of objects
    that other walks have visited.
    """

    def __init__(
        self, found: Fingerprints, pending: Any, outer: Sequence[dict[int, str]] = ()
    ) -> None:
        self._found = found
        self._pending = pending
        self._outer = list(outer)
        self._known: dict[int, tuple[Any, str]] = {}
        #: Gives a number to each of several objects that look alike, such as same-named variables
        #: of two closures. The inner keys are object ids.
        self._twins: dict[str, dict[int, int]] = {}
        self.marks: dict[int, str] = {}
        self.details: dict[str, dict[str, str]] = {}
        self.extended: dict[str, str] = {}
        #: The random generators with their names, by id.
        self.generators: dict[int, tuple[str, Any]] = {}
        self._name = ""
        self._path: list[str] = []
        #: How many of the enclosing objects are sets, and how many are library objects.
        self._sets = self._libraries = 0
        self._bytes = 0

    def parts(self, roots: Mapping[str, Any]) -> dict[str, str]:
        self._pending.extend(roots.items())
        parts = {"the Python version": "{}.{}".format(*sys.version_info)}
        while self._pending:
            name, value = self._pending.popleft()
            self._bytes = 0
            parts[name] = parts.get(name, "") + self.named(name, value)
            self._found.sizes[name] = max(self._found.sizes.get(name, 0), self._bytes)
        return parts

    def named(self, name: str, value: Any) -> str:
        self._name = name
        try:
            return self._digest(value)
        except Exception as error:
            raise TypeError(
                f"{self._place()} cannot be sent to the workers ({error}): make it inside the "
                "function, or once for each process with initializer="
            ) from error

    def _place(self) -> str:
        return self._name + "".join(self._path[:DETAIL_DEPTH]).partition("?")[0]

    def _field(self, step: str, value: Any) -> str:
        """Hashes a child object. ``step`` is its path segment, or ``?`` if it has no name."""
        self._path.append(step)
        digest = self._digest(value)
        is_named = len(self._path) <= DETAIL_DEPTH and "?" not in self._path
        is_shown = self._pending is None or self is self._found.code
        if is_named and is_shown and self._found.details_left > 0:
            self._found.details_left -= 1
            self.details.setdefault(self._name, {})["".join(self._path)] = joined([digest])[:8]
        self._path.pop()
        return step + digest

    def _digest(self, value: Any) -> str:
        kind: Any = type(value)
        if kind in definitions.PLAIN:
            return self._plain(value)
        if id(value) not in self._known:
            # A placeholder digest, used if the value contains itself.
            self._known[id(value)] = value, f"cycle {len(self._path)}"
            self._known[id(value)] = value, joined([kind.__name__, *self._pieces(value)])
        digest = self._known[id(value)][1]
        # Do not track identity inside sets, whose order differs between processes.
        if self._sets or digest.startswith("cycle") or not has_identity(value):
            return digest
        # Ignore shared data inside library objects, such as a model's training data.
        if self._libraries and kind.__hash__ is None:
            return digest
        for marks in (*self._outer, self.marks):
            if id(value) in marks:
                return joined([digest, "again", marks[id(value)]])
        self._found.alive.append(value)
        self.marks[id(value)] = f"{digest} {self._number(digest, value)}"
        return digest

    def _plain(self, value: Any) -> str:
        # Marshal version 2 writes no back-references, which would depend on reference counts.
        data = marshal.dumps(value, 2)
        self._bytes += len(data)
        return _hash(data)

    def _number(self, likeness: str, thing: Any) -> int:
        twins = self._twins.setdefault(likeness, {})
        return twins.setdefault(id(thing), len(twins))

    def _pieces(self, value: Any) -> list[str]:
        kind: Any = type(value)
        if kind in (list, tuple) and definitions.PLAIN.issuperset(map(type, value)):
            return [self._plain(value)]
        if kind in (list, tuple, dict):
            return self._fields(entries_of(value))
        if kind in (set, frozenset):
            self._sets += 1
            pieces = sorted(self._field("?", one) for one in value)
            self._sets -= 1
            return pieces
        if kind in (numpy.ndarray, numpy.memmap):
            return self._array(value)
        if kind in (bytearray, memoryview, pickle.PickleBuffer):
            self._bytes += memoryview(value).nbytes
            return [_hash(memoryview(value).tobytes())]
        if kind is types.CodeType:
            return [self._found.of_code(value, is_users=False)]
        if issubclass(kind, definitions.DEFINITIONS):
            return self._definition(value)
        is_own = not definitions.is_imported(kind)
        is_library = not is_own and kind.__module__ not in self._found.users_modules.files
        self._libraries += is_library
        pieces = self._fields(self._contents(value))
        self._libraries -= is_library
        return pieces

    def _fields(self, fields: Iterable[Field]) -> list[str]:
        return [self._field(step, part) for step, part in fields]

    def _array(self, array: Any) -> list[str]:
        layout = _arrays.layout_of(array)
        if array.dtype.hasobject:
            return [layout, self._field("?", array.ravel().tolist())]
        if _arrays.writes_to_file(array):
            self._found.writable_files.add(self._name)
        self._bytes += _arrays.stored_bytes(array)
        return [layout, self._found.of_buffer(array)]

    def _definition(self, value: Any) -> list[str]:
        found = self._found
        is_module = isinstance(value, types.ModuleType)
        name = "" if is_module else getattr(value, "__qualname__", "")
        if definitions.is_imported(value) or value is sys.modules["__main__"]:
            module = _module_name(value)
            found.modules.add(module)
            found.imported[id(value)] = value
            return [module, name, found.users_modules.pinned.get(module, "")]
        found.definitions[id(value)] = value
        # Give equal definitions different numbers, since rerunning a cell creates an equal but
        # distinct class.
        likeness = f"definition {name}"
        if isinstance(value, types.FunctionType):
            likeness += found.of_code(value.__code__, is_users=not definitions.library_of(value))
        if self._pending is None:
            whole = found.of_definition(value)
            self._outer.append(whole.marks)
            self.generators.update(whole.generators)
            if whole.extended:
                self.extended.setdefault(self._name, whole.extended)
            self._twins.setdefault(likeness, dict(found.code._twins.get(likeness, {})))
            pieces = [whole.digest, found.notes_of(value)]
        else:
            pieces = self._members(value)
        return [likeness, str(0 if self._sets else self._number(likeness, value)), *pieces]

    def _members(self, value: Any) -> list[str]:
        members = _libraries.class_members(definitions.members_of(value))
        # Ignore empty annotations, which merely reading `__annotations__` creates on a class.
        if not isinstance(value, type) or not members.get("__annotations__"):
            members.pop("__annotations__", None)
        # The order of methods is ignored, but that of data is visible through `vars(Settings)`.
        order = [k for k, one in members.items() if k[:1] != "_" and not hasattr(one, "__get__")]
        pieces = [*order, *self._fields(attributes_of(dict(sorted(members.items()))))]
        if isinstance(value, type):
            family = (type(value), value.__bases__, definitions.virtual_subclasses(value))
            pieces.append(self._field("?", family))
        elif isinstance(value, types.FunctionType):
            pieces += self._function(value)
        return pieces

    def _function(self, function: Any) -> Iterator[str]:
        scope = function.__globals__
        for name, value in definitions.globals_of(function).items():
            if (id(scope), name) not in self._found.initialized:
                yield self._variable(name, scope, value)
        is_wrapper = definitions.library_of(function) is not None
        for name, cell, value in definitions.closure_of(function):
            # The names inside a library's decorator would mean nothing to the user.
            yield self._field("?", value) if is_wrapper else self._variable(name, cell, value)
        yield self._field("?", (function.__name__, function.__defaults__, function.__kwdefaults__))

    def _variable(self, name: str, holder: Any, value: Any) -> str:
        if id(holder) not in self._twins.get(f"variable {name}", ()):
            self._pending.append((name, value))
        return f"{name} {self._number(f'variable {name}', holder)}"

    def _contents(self, value: Any) -> Iterator[Field]:
        kind: Any = type(value)
        if issubclass(kind, property):
            yield "?", (kind, value.fget, value.fset, value.fdel)
            yield from attributes_of(getattr(value, "__dict__", {}))
        elif definitions.is_own_member(value):
            yield "?", kind
            yield from attributes_of(definitions.members_of(value))
        elif reduced := definitions.reduce_machinery(value):
            yield from reduced_fields(value, reduced)
        elif home := _libraries.home_of(value):
            self._found.imported[id(value)] = value
            yield "?", home
        elif self._found.resolves_configs and (config := _omegaconf.resolved(value)):
            self._found.has_resolved_configs = True
            yield "?", config[0]
            yield from entries_of(config[1])
        else:
            yield from self._state(value)

    def _state(self, value: Any) -> Iterator[Field]:
        state, replaces_pickle = _libraries.whole_state(value)
        further = _libraries.further_state(value)
        if further or (state is not None and not replaces_pickle):
            self.extended.setdefault(self._name, type(value).__name__)
        if state is not None:
            yield "?", type(value)
            yield from attributes_of(state)
        if not replaces_pickle:
            yield from self._pickled(value)
        yield from attributes_of(further)

    def _pickled(self, value: Any) -> Iterator[Field]:
        kind: Any = type(value)
        if generators.kind_of(value):
            self.generators[id(value)] = self._place(), value
        if home := self._found.users_modules.home_of(value):
            yield "?", home
        reducer = cloudpickle.Pickler.dispatch_table.get(kind)
        reduced = reducer(value) if reducer else kind.__reduce_ex__(value, 5)
        emptied = _caches.emptied(value, reduced) if self._found.empties_caches else reduced
        self._found.has_emptied_caches |= emptied is not reduced
        if ignored := self._found.ignored_effort:
            emptied, dropped = _estimators.without_effort(value, emptied, ignored)
            self._found.dropped_effort |= dropped
        if isinstance(value, (set, frozenset)) and len(reduced[1]) > 1:
            self.extended.setdefault(self._name, kind.__name__)
        yield from reduced_fields(value, emptied)


def has_identity(value: Any) -> bool:
    """Whether an object's identity matters: it is mutable, or compared by identity."""
    kind: Any = type(value)
    if issubclass(kind, (*definitions.DEFINITIONS, numpy.ufunc, datetime.tzinfo)):
        return False
    if definitions.is_own_sentinel(value):
        return True
    if kind.__module__ == "builtins":
        return not _libraries.home_of(value) if kind is object else kind.__hash__ is None
    if kind.__hash__ is None or kind.__hash__ is object.__hash__:
        return not (definitions.home_of(value) or _libraries.home_of(value))
    # Frozen dataclasses are often compared with `is`, and a tensor's hash is its id.
    is_tensor = issubclass(kind, getattr(sys.modules.get("torch"), "Tensor", ()))
    return is_tensor or hasattr(kind, "__dataclass_fields__")


def _module_name(value: Any) -> str:
    is_module = isinstance(value, types.ModuleType)
    return value.__name__ if is_module else str(getattr(value, "__module__", None))


def _is_variable_name(constant: object) -> bool:
    return isinstance(constant, str) and constant.isidentifier() and constant.isupper()


def joined(pieces: Iterable[str]) -> str:
    """Returns one fingerprint for a sequence of texts."""
    return _hash("\n".join(pieces).encode(errors="surrogatepass"))


def _hash(data: Any) -> str:
    return hashlib.sha256(data).hexdigest()[:DIGITS]
