"""Gives each call its own stream of random numbers; see ``Streams``.

Every process imports the user's modules anew, so all would draw the same numbers from a generator
that an import creates. Before each call, these generators are therefore set to a state of that
call. ``global_streams.py`` does the same for the global generators, and ``archive.py`` for a
notebook's.
"""

from __future__ import annotations

import contextlib
import copy
import multiprocessing
import pickle
import resource
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from _acme.importing import modules
from _acme.randomness import draws, generators, global_generators
from _acme.randomness.global_streams import GlobalStreams


class Parent(NamedTuple):
    """A generator that all calls have. ``acme_js`` stores these as plain tuples."""

    name: str
    generator: Any
    #: The digest from which its streams follow, or None if it cannot be split.
    root: str | None
    #: Its pickle from before any stream or child was taken.
    original: bytes | None


class Streams:
    """The generators of one map. Load the function inside ``importing``, which finds them, and run
    each call between ``begin_call``, which seeds them, and ``end_call``. ``spec`` is the worker's
    ``load`` request.
    """

    def __init__(self, module: str, spec: dict[str, Any]) -> None:
        pickled = spec.get("pickled")
        #: False for a map that was stored without streams, as joblib's calls are.
        self._is_on = pickled is None or "streams" in pickled
        self._map_number = pickled["streams"]["mapNumber"] if pickled and self._is_on else 0
        self._module = module
        #: The variables and attributes that the user's functions name.
        self._names: set[str] = set((pickled or {}).get("names", ()))
        self._parents: dict[int, Parent] = {}
        #: What the initializer has left in ``__main__``. The rest of that is new in each call.
        self.initialized: dict[str, Any] = {}
        self._is_importing = False
        #: Returns the key of the running call. Most maps never need it.
        self._key: Callable[[], str] | None = None
        self._clones = _Clones()
        self._has_copies = False
        self._children_work = _children_work()
        self.draws = draws.Draws(self._objects, self._names)
        seeds = (pickled or {}).get("seeds", {})
        self._globals = GlobalStreams(seeds, self._map_number) if self._is_on else None

    def close(self) -> None:
        if self._globals is not None:
            self._globals.close()

    @contextlib.contextmanager
    def importing(self) -> Iterator[None]:
        """Finds the generators that the imports in this block make or seed."""
        adopt = self._begin_import()
        try:
            yield
        finally:
            adopt()

    def note_code(self, name: str, code: types.CodeType, is_users: bool) -> None:
        """Listens to imports, since a call may make one too."""
        if not is_users or not self._is_on:
            return
        self._names.update(_names_in_functions(code))
        if self._key is not None and not self._is_importing:
            modules.around_import(name, self._begin_import)

    def add_names(self, names: Iterable[str]) -> None:
        """Takes the names in code that has come after the function, as in a live pool."""
        if self._is_on and not self._names.issuperset(names):
            self._names.update(names)
            self._adopt()

    def begin_call(self, key: Callable[[], str]) -> None:
        if self._globals is not None:
            self._key = key = _once(key)
            self._globals.begin_call(key)
            self._start(self._parents.values())
            self.draws.begin_call()

    def end_call(self) -> list[str]:
        """Returns the modules from whose global generators the call has drawn."""
        self.draws.end_call()
        self._key = None
        for parent in self._clones.end():
            self.draws.report(parent.name, str(parent.root))
        return self._globals.end_call() if self._globals else []

    def has_used_stream(self, drawn: list[str]) -> bool:
        """Whether the numbers of the call that has just ended may follow from its arguments.

        A generator can be copied, and a child process can draw, without a trace in this one.
        """
        seeded = self._globals.seeded if self._globals else ()
        has_children = bool(seeded) and (
            bool(multiprocessing.active_children()) or _children_work() != self._children_work
        )
        has_generators = self._has_copies or bool(self._parents)
        return has_generators or has_children or any(one in seeded for one in drawn)

    def add_copies(self, parents: Iterable[tuple[Any, ...]]) -> None:
        """Takes the generators that the running call has got from the notebook."""
        for parent in (Parent(*one) for one in parents):
            if parent.root is None:
                self.draws.watch(parent.name, parent.generator)
            else:
                self._has_copies = True
                self._clones.add(parent)

    def _start(self, parents: Iterable[Parent]) -> None:
        if self._key is None or not (started := list(parents)):
            return
        key = self._key()
        for parent in started:
            assert parent.root is not None
            generators.start_stream(parent.generator, parent.root, key)
            self._clones.add(parent)

    def _begin_import(self) -> Callable[[], None]:
        """Returns the function to call when the import has ended."""
        self._is_importing = True
        if self._globals is not None:
            self._globals.begin_import()

        def end() -> None:
            self._is_importing = False
            if self._globals is not None:
                self._globals.end_import()
                self._adopt()

        return end

    def _adopt(self) -> None:
        """Registers the generators in the user's modules, which get streams."""
        found: dict[int, tuple[str, Any]] = {}
        known = {*self._parents, *map(id, _global_generators())}
        for name, value in self._variables():
            if generators.can_split(value) and id(value) not in known:
                found.setdefault(id(value), (name, value))
        for key, (name, value) in found.items():
            root = generators.digest([generators.state_of(value), self._map_number])
            self._parents[key] = Parent(name, value, root, _pickled(value))
        self._start(self._parents[key] for key in found)

    def _variables(self) -> Iterator[tuple[str, Any]]:
        """Yields what functions can use directly. A generator that only an object uses must keep
        its state, since the object may be cloned or seeded by each call.
        """
        for name, value in self._module_variables():
            if name.rpartition(".")[2] in self._names:
                is_method = type(value) in (types.MethodType, types.BuiltinMethodType)
                yield name, value.__self__ if is_method else value
            if type(value) is types.FunctionType:
                yield from ((f"{name}.{key}", one) for key, one in draws.members(value))

    def _objects(self) -> Iterator[tuple[str, Any]]:
        """Yields the generators in modules that get no streams."""
        known = {*self._parents, *map(id, _global_generators())}
        found = draws.generators_in(self._module_variables())
        return (one for one in found if id(one[1]) not in known)

    def _module_variables(self) -> list[tuple[str, Any]]:
        of_main = draws.variables_of("__main__", self.initialized)
        return [*draws.module_variables(self._module), *of_main]


class _Clones:
    """Makes ``copy.deepcopy`` of a generator give its original state until the call draws from it.

    scikit-learn clones an estimator in this way, so in a loop all calls fit with the same numbers.
    """

    def __init__(self) -> None:
        self._started: dict[int, tuple[Parent, Any]] = {}
        self._cloned: dict[int, Parent] = {}
        self._copiers = vars(copy)["_deepcopy_dispatch"]

    def add(self, parent: Parent) -> None:
        if parent.original is not None:
            self._started[id(parent.generator)] = parent, generators.state_of(parent.generator)
            self._copiers[type(parent.generator)] = self._copy

    def end(self) -> list[Parent]:
        """Ends a call. Returns the generators that it has both cloned and drawn from, since in a
        loop the later calls would have cloned another state.
        """
        if not self._started:
            return []
        advanced = [one for one in self._cloned.values() if not self._is_unused(one.generator)]
        for parent, _ in self._started.values():
            self._copiers.pop(type(parent.generator), None)
        self._started, self._cloned = {}, {}
        return advanced

    def _is_unused(self, generator: Any) -> bool:
        started = self._started.get(id(generator))
        return bool(started and generators.digest(started[1]) == generators.digest_of(generator))

    def _copy(self, generator: Any, _: Any) -> Any:
        if not self._is_unused(generator):
            return pickle.loads(pickle.dumps(generator))
        parent = self._cloned[id(generator)] = self._started[id(generator)][0]
        return pickle.loads(parent.original or b"")


def _children_work() -> int:
    """Grows with each child process that has ended."""
    return resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt


def _once(key: Callable[[], str]) -> Callable[[], str]:
    """Like ``functools.cache``, whose set-up would show in the time of a short call."""
    known: list[str] = []

    def cached() -> str:
        if not known:
            known.append(key())
        return known[0]

    return cached


def _pickled(generator: Any) -> bytes | None:
    """Older versions of PyTorch can neither pickle nor copy a generator."""
    with contextlib.suppress(Exception):
        return pickle.dumps(generator)
    return None


def _global_generators() -> list[Any]:
    return list(map(global_generators.generator_of, global_generators.MODULES))


def _names_in_functions(code: types.CodeType) -> Iterator[str]:
    for inner in code.co_consts:
        if isinstance(inner, types.CodeType):
            yield from inner.co_names
            yield from _names_in_functions(inner)
