"""Detects calls that draw the same random numbers, from a generator that all of them start with.

``Draws`` watches the generators for which ``streams.py`` gives a call no stream of its own. If a
call draws from one without seeding it, a digest of its state before the call is reported. The map
compares the digests of all calls: equal ones mean equal numbers. No generator's stream is changed,
and no seeding function is wrapped, because Numba recognizes those by identity.

The file has three parts: a ``Watch`` class for each kind of generator, then ``Draws``, and then the
functions that search the user's modules for generators.
"""

from __future__ import annotations

import _random
import collections
import contextlib
import functools
import hashlib
import itertools
import pickle
import random
import sys
import types
from collections.abc import Callable, Container, Iterator
from typing import Any

from _acme.randomness import generators

#: Generators in modules are watched only in a process's first calls, so that tiny calls stay fast.
WATCHED_CALLS = 20
GENERATORS_MAX = 16
#: How far the objects, lists and dicts of modules are searched for generators.
MEMBERS_MAX = 100
DEPTH_MAX = 4
SEARCHED_MAX = 20_000
#: Two reports show a repeat within one process.
REPORTS_MAX = 2
#: ``has_continued`` replays up to this many blocks of ``BLOCK_NUMBERS`` numbers. A generator that
#: has drawn more is assumed to have been seeded.
REPLAYED_BLOCKS = 64
BLOCK_NUMBERS = 65_536


class Watch:
    """Watches one generator during one call."""

    def __init__(self, generator: Any) -> None:
        self.generator = generator
        self.before = self.state()

    def state(self) -> Any:
        raise NotImplementedError

    def end(self) -> bool:
        """Stops watching, and returns whether the call seeded the generator."""
        return False


class _NotesSeeding(_random.Random):
    """Intercepts seeding. This class follows random.Random in the MRO, so that class's super()
    calls arrive here.
    """

    __slots__ = ()

    def seed(self, *args: Any) -> None:
        self.__class__ = random.Random  # type: ignore[assignment]
        _random.Random.seed(self, *args)

    def setstate(self, state: Any) -> None:
        self.__class__ = random.Random  # type: ignore[assignment]
        _random.Random.setstate(self, state)


class _Unseeded(random.Random, _NotesSeeding):
    """The class of a watched random.Random until it is seeded."""

    __slots__ = ()

    def __reduce__(self) -> tuple[Any, ...]:
        return random.Random, (), self.getstate()


class StandardWatch(Watch):
    def __init__(self, generator: Any) -> None:
        super().__init__(generator)
        generator.__class__ = _Unseeded

    def state(self) -> Any:
        return self.generator.getstate()

    def end(self) -> bool:
        was_seeded = type(self.generator) is not _Unseeded
        self.generator.__class__ = random.Random
        return was_seeded


class RandomStateWatch(Watch):
    """Detects seeding by checking the generator's seed sequence, which seed() discards.

    Drawing numbers never reads the sequence, so it can serve as a marker.
    """

    def __init__(self, generator: Any) -> None:
        super().__init__(generator)
        self._bits = generator._bit_generator
        self._first_state = self._bits.state
        self._own = self._bits._seed_seq
        if self._own is None:
            # Install a seed sequence as a marker. Only NumPy 2 allows this.
            with contextlib.suppress(TypeError, ValueError):
                self._set_sequence(sys.modules["numpy.random"].SeedSequence(0))
        self._marker = self._bits._seed_seq

    def state(self) -> Any:
        return pickle.dumps(self.generator.get_state(legacy=False))

    def end(self) -> bool:
        if self._bits._seed_seq is not self._marker:
            return True
        if self._marker is not self._own:
            self._set_sequence(self._own)
        if self.generator._bit_generator is not self._bits:
            return True
        if self._marker is not None or self.state() == self.before:
            return False
        return not has_continued(type(self._bits)(), self._first_state, self._bits.state)

    def _set_sequence(self, sequence: Any) -> None:
        self._bits.__setstate__((self._bits.state, sequence))


def has_continued(bits: Any, first: Any, last: Any) -> bool:
    """Replays a stream on a spare bit generator, and returns whether it leads from the first state
    to the last. If it does, nobody has seeded the generator in between.
    """
    bits.state = last
    wanted = bits.random_raw(2)
    bits.state = first
    for _ in range(REPLAYED_BLOCKS):
        block = bits.random_raw(BLOCK_NUMBERS)
        if ((block[:-1] == wanted[0]) & (block[1:] == wanted[1])).any():
            return True
    return False


class GeneratorWatch(Watch):
    """A NumPy Generator has no seed(), so a switch to another stream counts as seeding."""

    def __init__(self, generator: Any) -> None:
        super().__init__(generator)
        self._stream = self._current_stream()

    def state(self) -> Any:
        bits = self.generator.bit_generator
        return pickle.dumps(bits.state), getattr(bits._seed_seq, "n_children_spawned", 0)

    def _current_stream(self) -> Any:
        return self.generator.bit_generator.state["state"].get("inc")

    def end(self) -> bool:
        return bool(self._current_stream() != self._stream)


class SeedSequenceWatch(Watch):
    def state(self) -> Any:
        return repr(self.generator.state)


class TorchWatch(Watch):
    def __init__(self, generator: Any) -> None:
        super().__init__(generator)
        self._seed = generator.initial_seed()

    def state(self) -> Any:
        return bytes(self.generator.get_state().tolist())

    def end(self) -> bool:
        return bool(self.generator.initial_seed() != self._seed)


class SamplerWatch(Watch):
    """A quasi-random sampler counts its points. Choosing a position counts as seeding it."""

    #: The samplers whose position a call has chosen, by id.
    _positioned: set[int] = set()

    def __init__(self, generator: Any) -> None:
        super().__init__(generator)
        kind: Any = type(generator)
        self._note_positioning(kind)
        self._positioned.discard(id(generator))

    @classmethod
    @functools.cache
    def _note_positioning(cls, kind: type) -> None:
        def noting(method: Callable[..., Any]) -> Callable[..., Any]:
            @functools.wraps(method)
            def position(sampler: Any, *args: Any, **keywords: Any) -> Any:
                cls._positioned.add(id(sampler))
                return method(sampler, *args, **keywords)

            return position

        for name in ("reset", "fast_forward"):
            setattr(kind, name, noting(getattr(kind, name)))

    def state(self) -> Any:
        return int(self.generator.num_generated)

    def end(self) -> bool:
        is_positioned = id(self.generator) in self._positioned
        self._positioned.discard(id(self.generator))
        return is_positioned


WATCHES: dict[str | None, type[Watch]] = {
    "random.Random": StandardWatch,
    "numpy.random.RandomState": RandomStateWatch,
    "numpy.random.Generator": GeneratorWatch,
    "numpy.random.SeedSequence": SeedSequenceWatch,
    "torch.Generator": TorchWatch,
    **dict.fromkeys(generators.QUASI_RANDOM, SamplerWatch),
}


def begin_watch(generator: Any) -> Watch | None:
    """Failing to watch a generator never fails a call."""
    with contextlib.suppress(Exception):
        return WATCHES[generators.kind_of(generator)](generator)
    return None


class Draws:
    """Watches generators during the calls of one map. Run each call between ``begin_call`` and
    ``end_call``, and then ``take`` its digests.

    ``find`` yields the generators in modules, with their names. ``names`` are the names that occur
    in the user's code.
    """

    def __init__(
        self, find: Callable[[], Iterator[tuple[str, Any]]], names: Container[str]
    ) -> None:
        self._find, self._names = find, names
        self._calls = 0
        self._module_count = 0
        self._generators: dict[str, Any] = {}
        self._watches: dict[int, tuple[str, Watch]] = {}
        self._reports: collections.Counter[str] = collections.Counter()
        self._digests: dict[str, str] = {}

    def begin_call(self) -> None:
        self._calls += 1
        self._digests = {}
        if self._calls <= WATCHED_CALLS:
            self._watch_modules()

    def end_call(self) -> None:
        watches, self._watches = self._watches, {}
        for name, watch in watches.values():
            with contextlib.suppress(Exception):
                if not watch.end() and watch.state() != watch.before:
                    self.report(name, hashlib.sha256(repr(watch.before).encode()).hexdigest())

    def watch(self, name: str, generator: Any) -> None:
        """Watches a generator until the running call ends."""
        if self._reports[name] >= REPORTS_MAX or id(generator) in self._watches:
            return
        watch = begin_watch(generator)
        # Giving PyTorch the seed that it already has leaves no trace.
        if watch and not (type(watch) is TorchWatch and "manual_seed" in self._names):
            self._watches[id(generator)] = name, watch

    def report(self, name: str, digest: str) -> None:
        self._digests[name] = digest[:16]

    def take(self) -> dict[str, str]:
        """Returns and clears the digests of the last call, by generator name."""
        digests, self._digests = self._digests, {}
        for name in digests:
            self._reports[name] += 1
        return digests

    def _watch_modules(self) -> None:
        # The first call may have made generators, and any call may have imported some.
        if self._calls <= 2 or len(sys.modules) != self._module_count:
            self._module_count = len(sys.modules)
            with contextlib.suppress(Exception):
                self._generators = dict(itertools.islice(self._find(), GENERATORS_MAX))
        for name, generator in self._generators.items():
            self.watch(name, generator)


#: The modules that were found not to be the user's. Large packages have thousands.
_installed: set[str] = set()


def module_variables(own_module: str) -> Iterator[tuple[str, Any]]:
    """Yields the qualified name and value of each variable in the user's modules."""
    names = [one for one in list(sys.modules) if one not in _installed or one == own_module]
    for module_name in names:
        module = sys.modules.get(module_name)
        if type(module) is not types.ModuleType:
            continue
        path = vars(module).get("__file__")
        is_users = _is_users(path) and not module_name.startswith("_acme.")
        if path is not None and not is_users:
            _installed.add(module_name)
        if module_name == own_module or (is_users and module_name != "__main__"):
            yield from variables_of(module_name, vars(module))


def variables_of(module_name: str, scope: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    for variable, value in list(scope.items()):
        if not variable.startswith("__"):
            yield f"{module_name}.{variable}", value


def generators_in(level: list[tuple[str, Any]]) -> Iterator[tuple[str, Any]]:
    """Yields the generators among these variables and inside their objects, the nearest first."""
    seen = set()
    for _ in range(DEPTH_MAX):
        deeper: list[tuple[str, Any]] = []
        for name, value in level:
            if id(value) in seen:
                continue
            seen.add(id(value))
            if generators.kind_of(value):
                yield name, value
            elif len(deeper) < SEARCHED_MAX:
                found = itertools.islice(members(value), MEMBERS_MAX)
                deeper += [(f"{name}.{key}", one) for key, one in found]
        level = deeper


def _is_users(path: object) -> bool:
    library = random.__file__.removesuffix("random.py")
    return isinstance(path, str) and not path.startswith(library) and "-packages/" not in path


def members(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yields a value's members without running user code, such as a lazy __getattr__."""
    kind = type(value)
    if kind is types.FunctionType:
        yield from enumerate(value.__defaults__ or ())
        yield from (value.__kwdefaults__ or {}).items()
        for name, cell in zip(value.__code__.co_freevars, value.__closure__ or ()):
            with contextlib.suppress(ValueError):
                yield name, cell.cell_contents
    elif kind is list or kind is tuple:
        yield from enumerate(value)
    elif kind is dict:
        yield from ((key, member) for key, member in value.items() if type(key) in (str, int))
    elif kind is not types.ModuleType:
        with contextlib.suppress(AttributeError, TypeError):
            yield from object.__getattribute__(value, "__dict__").items()
