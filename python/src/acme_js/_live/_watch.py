"""Tells in microseconds that the program is as it was examined, which has taken milliseconds.

``Watch`` may raise a false alarm, which costs only another examination. It compares three things:
which objects the variables hold, the content of those that are data, and the process's settings.
"""

from __future__ import annotations

import ast
import contextlib
import contextvars
import copyreg
import gc
import hashlib
import operator
import os
import pickle
import sys
import threading
import time
import types
from collections.abc import Callable, Mapping
from typing import Any

from _acme.pickling import definitions, pickler
from acme_js._errors import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._live._glances import Settings
from acme_js._pickling._objects import PickledMap
from acme_js._program._history import Event, program_stack
from acme_js._sharing import is_shared

#: A variable is large if its pickle has this many bytes. Those of arrays are quicker to compare,
#: and count with this share.
LARGE_BYTES, ARRAY_SHARE = 2**16, 1 / 16
#: Until the program waits, a large variable is compared this often, or up to this many bytes.
COMPARISONS, COMPARED_BYTES = 2, 2**22
#: A short tuple is not compared, but only what it holds.
TUPLE_ENTRIES = 100
#: How many places in the program are remembered as examined.
PLACES_MAX = 1000

Reducer = Callable[[Any], Any]
Place = tuple[int, ...]
#: Where the program was examined, each with what keeps the ids in it valid.
Places = dict[Place, object]


class Doubt:
    """Belongs to the calls that were submitted without a comparison of the large variables."""

    def __init__(self) -> None:
        self.is_settled = False
        #: Set if a variable has changed, so that they may have got another value than in a loop.
        self.error: AcmeError | None = None


class Watch:
    """``restless`` has the names of the large variables that the program has changed in place."""

    def __init__(
        self, pickled: PickledMap, reducer: Reducer, restless: set[str], places: Places
    ) -> None:
        self._reducer, self._restless = reducer, restless
        self._holdings = holdings = _Holdings(pickled)
        self._held = holdings.read()
        self._small: list[Any] = []
        self._large: list[_Large] = []
        for name, value in holdings.data.values():
            digest, size = _digest(value, reducer)
            if size < LARGE_BYTES:
                self._small.append(value)
            else:
                self._large.append(_Large(name, value, digest, size))
        self._small_digest = _digest(self._small, reducer)
        self._settings = Settings()
        self.places = places
        self.data, self.has_large = holdings.data.keys(), bool(self._large)
        self._has_changed = False
        #: The comparisons of the large variables since the program has last waited.
        self._comparisons = 1
        self._compared_seconds = self._left_at = 0.0
        self.doubt: Doubt | None = None

    def add_place(self, place: Place) -> None:
        """Notes that the program was examined at this place, which must be the present one."""
        if self._holdings.is_complete and len(self.places) < PLACES_MAX:
            # The ids of the frames' code must stay theirs.
            self.places[place] = [one.f_code for one in program_stack()]

    def is_unchanged(self, place: Place) -> bool:
        """Sets ``doubt`` if it has left out the large variables."""
        is_set_up = place in self.places and self._settings.are_unchanged()
        return is_set_up and self.has_same_values(may_skip=True)

    def has_same_values(self, may_skip: bool) -> bool:
        if not self._has_changed:
            held = self._holdings.read()
            self._has_changed = (
                len(held) != len(self._held)
                or not all(map(operator.is_, held, self._held))
                or (bool(self._small) and _digest(self._small, self._reducer) != self._small_digest)
            )
        if self._large and may_skip and not self._has_changed and self._may_skip():
            self.doubt = self.doubt or Doubt()
        elif self._large and (self.doubt or not self._has_changed):
            self.compare_large()
        return not self._has_changed

    def note_submission(self) -> None:
        self._left_at = time.monotonic()

    def note_wait(self) -> None:
        self._comparisons = 0

    def has_paused(self) -> bool:
        """Whether more time has passed since the last submission than a comparison takes."""
        return time.monotonic() - self._left_at > self._compared_seconds

    def compare_large(self) -> None:
        """Also settles the doubt."""
        start = time.monotonic()
        changed = [one for one in self._large if _digest(one.value, self._reducer)[0] != one.digest]
        self._compared_seconds = time.monotonic() - start
        self._restless.update(one.name for one in changed if self._comparisons)
        self._comparisons += 1
        if self.doubt is not None:
            if names := [one.name for one in changed if one.has_other_fingerprint()]:
                self.doubt.error = _changed_in_place(names[0])
            self.doubt.is_settled, self.doubt = True, None
        elif not changed and self._is_budget_spent():
            for one in self._large:
                one.take_fingerprint()
        self._has_changed |= bool(changed)

    def _may_skip(self) -> bool:
        is_known = all(one.fingerprint and one.name not in self._restless for one in self._large)
        return is_known and self._is_budget_spent() and not self.has_paused()

    def _is_budget_spent(self) -> bool:
        size = sum(one.size for one in self._large)
        return self._comparisons >= COMPARISONS and self._comparisons * size >= COMPARED_BYTES


def _changed_in_place(name: str) -> AcmeError:
    return AcmeError(
        f"the large variable {name} was changed in place while calls were being submitted, so it "
        "is unknown which value this call should have got: wait for the results before you change "
        f"it, or assign a changed copy to {name}",
        "VARIABLE_CHANGED",
    )


class _Large:
    def __init__(self, name: str, value: Any, digest: bytes, size: float) -> None:
        self.name, self.value, self.digest, self.size = name, value, digest, size
        #: Unlike the digest of its pickle, this ignores what reading the value has cached in it.
        self.fingerprint: str | None = None

    def take_fingerprint(self) -> None:
        self.fingerprint = self.fingerprint or self._fingerprint()

    def has_other_fingerprint(self) -> bool:
        return self._fingerprint() != self.fingerprint

    def _fingerprint(self) -> str:
        try:
            return Fingerprints().of(self.name, self.value).digest
        except TypeError:
            # Such a variable of a module is left to the workers' import.
            return "unsent"


class _Holdings:
    """Finds everything through which the examined code refers to values."""

    def __init__(self, pickled: PickledMap) -> None:
        found, surroundings = pickled.found, pickled.surroundings
        self._modules = found.users_modules.files
        self._holders: list[Any] = []
        self._members: list[Mapping[str, Any]] = []
        self._scopes: dict[int, tuple[Mapping[str, Any], dict[str, None]]] = {}
        self._seen: dict[int, Any] = {}
        #: The name and value of each variable that is neither immutable nor a definition, by id.
        self.data: dict[int, tuple[str, Any]] = {}
        reach = surroundings.state.reach
        self._pending = [("", one) for one in (*found.definitions.values(), *reach.functions)]
        self._pending.append(("initargs", pickled.definition.initializer))
        for module, name in reach.variables:
            self._add_variables(vars(sys.modules[module]), [name], f"{module}.")
        # A module may get a variable that the code names.
        self._sized = [vars(sys.modules[one]) for one in reach.modules]
        #: False if the program may set up a library in a way that only an examination shows.
        self.is_complete = all(map(self._add_set_up, surroundings.set_up.statements()))
        while self._pending:
            self._add(*self._pending.pop())
        self._lengths = list(map(len, self._sized))

    def read(self) -> list[Any]:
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
                    self._add_variables(home.values, [node.id])
        return True

    def _add_variables(self, scope: Mapping[str, Any], names: list[str], owner: str = "") -> None:
        _, known = self._scopes.setdefault(id(scope), (scope, {}))
        for name in names:
            known[name] = None
            self._pending.append((owner + name, scope.get(name)))

    def _add(self, name: str, value: Any) -> None:
        kind = type(value)
        if kind in definitions.PLAIN or id(value) in self._seen:
            return
        self._seen[id(value)] = value
        if kind is tuple and len(value) <= TUPLE_ENTRIES:
            self._pending += [(name, one) for one in value]
        elif not issubclass(kind, definitions.DEFINITIONS):
            self.data[id(value)] = name, value
        elif not definitions.is_imported(value) or self._is_users(value):
            self._add_definition(value)

    def _is_users(self, definition: Any) -> bool:
        """Of a module, only the variables that the code reaches count."""
        is_module = isinstance(definition, types.ModuleType)
        return not is_module and definition.__module__ in self._modules

    def _add_definition(self, value: Any) -> None:
        owner = getattr(value, "__name__", "")
        if isinstance(value, type):
            # The first pickle of an instance would store this in the class.
            with contextlib.suppress(Exception):
                vars(copyreg)["_slotnames"](value)
        self._members.append(vars(value))
        self._pending += [(f"{owner}.{k}", x) for k, x in definitions.members_of(value).items()]
        if type(value) is types.FunctionType:
            self._holders += [value, *(value.__closure__ or ())]
            self._pending += [(name, one) for name, _, one in definitions.closure_of(value)]
            defaults = value.__defaults__, value.__kwdefaults__
            self._pending += [(f"a default of {owner}", one) for one in defaults]
            if not definitions.library_of(value):
                self._add_variables(value.__globals__, definitions.global_names(value.__code__))
        elif type(value) is definitions.CACHED_FUNCTION and definitions.is_imported(value):
            # Workers get what a module's cached function returns, such as its settings.
            self._holders.append(value)
            self._pending += [(f"{owner}()", one) for one in gc.get_referents(value)]


def place_of(function: int) -> Place:
    """Where the program submits a function, which decides what set-up it has made."""
    place = [function]
    frames: list[types.FrameType | None] = [sys._getframe(1)]
    if threading.get_ident() != (main := threading.main_thread().ident):
        frames.append(sys._current_frames().get(main or 0))
    for frame in frames:
        while frame is not None:
            place += id(frame.f_code), frame.f_lasti
            frame = frame.f_back
    return tuple(place)


def _digest(value: Any, reducer: Reducer) -> tuple[bytes, float]:
    """Returns a hash of the value's pickle, and its size."""
    hashed = _Hashed()
    try:
        _Digester(hashed, reducer).dump(value)
    except Exception:
        # It is too deep, or another thread is changing it.
        return os.urandom(16), hashed.size
    return hashed.hash.digest(), hashed.size


class _Hashed:
    def __init__(self) -> None:
        self.hash = hashlib.sha256()
        self.size = 0.0

    def write(self, data: Any) -> None:
        is_array = type(data) is pickle.PickleBuffer
        memory = data.raw() if is_array else data
        self.hash.update(memory)
        self.size += len(memory) * (ARRAY_SHARE if is_array else 1)


class _Digester(pickle.Pickler):
    """Takes the identity of what is watched apart, or has no content that calls could get."""

    def __init__(self, file: _Hashed, reducer: Reducer) -> None:
        super().__init__(file, 5)
        self._reducer = reducer

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if value is int or value is tuple:
            return NotImplemented
        if kind is contextvars.ContextVar:
            return tuple, ([value.get(None)],)
        if not issubclass(kind, _BY_IDENTITY) and not is_shared(value):
            try:
                reduced = self._reducer(value)
                if reduced is NotImplemented:
                    own = pickler.Pickler.dispatch_table.get(kind)
                    reduced = own(value) if own else kind.__reduce_ex__(value, 5)
                if type(reduced) is tuple:
                    return _flattened(*reduced)
            except Exception:
                pass
        return int, (id(value),)


_BY_IDENTITY = (*definitions.DEFINITIONS, types.CodeType, types.MethodDescriptorType)


def _flattened(
    make: Any, args: Any, state: Any = None, items: Any = None, entries: Any = None, _: Any = None
) -> Any:
    """Makes the function of a reduce tuple a mere value, since it is pickled by its identity."""
    return tuple, (make, args), state, items, entries
