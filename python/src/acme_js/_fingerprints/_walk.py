"""Hashes a value with everything that it refers to, for ``_fingerprint.py``.

``Walk.named`` hashes one value, and ``Walk.parts`` hashes functions with each variable that they
use. Both recurse through ``_digest``, which handles cycles and objects that occur twice.
"""

from __future__ import annotations

import datetime
import marshal
import pickle
import sys
import types
import weakref
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import cloudpickle
import numpy

from _acme.pickling import definitions
from _acme.randomness import generators
from acme_js import _sharing
from acme_js._fingerprints import _arrays, _estimators, _libraries
from acme_js._fingerprints._digests import digest_of, joined
from acme_js._fingerprints._fields import Field, attributes_of, entries_of, reduced_fields

if TYPE_CHECKING:
    from acme_js._fingerprints._fingerprint import Fingerprints

#: The depth of the attributes that are recorded, so that errors can name what changed.
DETAIL_DEPTH = 4

_CODE = (types.FunctionType, types.ModuleType)


class Walk:
    """Traverses and hashes an object graph.

    ``pending`` queues the variables that functions use, to be hashed as separate parts. If it is
    None, as for an argument, they count as part of the function. ``outer`` has the marks of objects
    that other walks have visited.
    """

    def __init__(
        self, found: Fingerprints, pending: Any, outer: Sequence[dict[int, str]] = ()
    ) -> None:
        # It has a walk of its own, and a cycle would keep the arguments alive.
        self._found: Fingerprints = weakref.proxy(found)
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
        except _sharing.RefusedError as error:
            raise TypeError(f"{self._place()} cannot be sent to the workers: {error}") from None
        except Exception as error:
            advice = "make it inside the function, or once for each process with initializer="
            if name in ("initargs", "the initializer"):
                advice = "let the initializer itself create it"
            if "_thread." in str(error):
                advice += ". To share it, take a multiprocessing.Lock, Event or Queue"
            message = f"{self._place()} cannot be sent to the workers ({error}): {advice}"
            raise TypeError(message) from error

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
        if kind in _CODE and (self._path or self._pending is None):
            self._found.held.add(id(value))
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
        return digest_of(data)

    def _number(self, likeness: str, thing: Any) -> int:
        """Numbers the distinct objects that have the same ``likeness``, in order of appearance."""
        twins = self._twins.setdefault(likeness, {})
        return twins.setdefault(id(thing), len(twins))

    def _pieces(self, value: Any) -> list[str]:
        """Returns the texts that make up a value's digest, according to its type."""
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
        if self._found.knows_sharing and (reference := self._shared(value)):
            return [self._field("?", reference)]
        if kind in (numpy.ndarray, numpy.memmap):
            return self._array(value)
        if kind in (bytearray, memoryview, pickle.PickleBuffer):
            self._bytes += memoryview(value).nbytes
            return [digest_of(memoryview(value).tobytes())]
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

    def _shared(self, value: Any) -> Any:
        """Returns what stands for a lock, a queue or shared memory, and None for other values."""
        if issubclass(type(value), numpy.ndarray) and value.base is not None:
            self._found.view_names.setdefault(id(value), self._name)
        return _sharing.fingerprinted(value)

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
            module = module_name(value)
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
        elif config := self._found.resolved_config(value):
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
        emptied = self._found.without_caches(value, reduced)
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


def module_name(value: Any) -> str:
    is_module = isinstance(value, types.ModuleType)
    return value.__name__ if is_module else str(getattr(value, "__module__", None))
