"""Finds the random generators that a call draws from without having seeded them.

It reports a digest of the state that such a generator had before the call. The map compares the
digests of all processes: equal ones mean equal numbers. No generator's stream is changed, and no
seeding function is wrapped, because Numba recognizes those by their identity.
"""

from __future__ import annotations

import _random
import contextlib
import hashlib
import itertools
import pickle
import random
import sys
import types
from collections.abc import Iterator
from typing import Any

#: Only a process's first calls are watched, so that tiny calls stay fast.
WATCHED_CALLS = 20
GENERATORS_MAX = 16
#: How many members of each global object, list or dict are searched for generators.
MEMBERS_MAX = 100
#: With NumPy 1, a call that draws more than this is taken to have seeded the generator.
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
        return self._marker is None and self.state() != self.before and not self._has_continued()

    def _set_sequence(self, sequence: Any) -> None:
        self._bits.__setstate__((self._bits.state, sequence))

    def _has_continued(self) -> bool:
        """Replays the stream from its state before the call, and returns whether it contains the
        generator's next numbers. If it does, the call has not seeded the generator.
        """
        replay = type(self._bits)()
        replay.state = self._bits.state
        wanted = replay.random_raw(2)
        replay.state = self._first_state
        for _ in range(REPLAYED_BLOCKS):
            block = replay.random_raw(BLOCK_NUMBERS)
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


#: The module, class and watcher of each generator type. Subclasses may differ and are skipped.
KINDS: tuple[tuple[str, str, type[Watch]], ...] = (
    ("random", "Random", StandardWatch),
    ("numpy.random", "RandomState", RandomStateWatch),
    ("numpy.random", "Generator", GeneratorWatch),
    ("numpy.random", "SeedSequence", SeedSequenceWatch),
    ("torch", "Generator", TorchWatch),
)

#: The module, variable and display name of each global generator.
GLOBAL_GENERATORS = (
    ("random", "_inst", "random"),
    ("numpy.random.mtrand", "_rand", "numpy.random"),
    ("torch", "default_generator", "torch"),
)


class Draws:
    """Reports each generator once per process. Failing to watch one never fails a call."""

    def __init__(self, module: str) -> None:
        self._module = module
        self._calls = 0
        self._module_count = 0
        self._generators: dict[str, tuple[Any, type[Watch]]] = {}
        self._reported: set[str] = set()
        self._digests: dict[str, str] = {}

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        self._calls += 1
        watches = self._begin() if self._calls <= WATCHED_CALLS else {}
        try:
            yield
        finally:
            for name, watch in watches.items():
                with contextlib.suppress(Exception):
                    if not watch.end() and watch.state() != watch.before:
                        self._reported.add(name)
                        digest = hashlib.sha256(repr(watch.before).encode())
                        self._digests[name] = digest.hexdigest()[:16]

    def take(self) -> dict[str, str]:
        """Returns and clears the collected digests, by generator name."""
        digests, self._digests = self._digests, {}
        return digests

    def _begin(self) -> dict[str, Watch]:
        # The first call may have made generators, and any call may have imported some.
        if self._calls <= 2 or len(sys.modules) != self._module_count:
            self._module_count = len(sys.modules)
            with contextlib.suppress(Exception):
                self._generators = _find_generators(self._module)
        watches = {}
        for name, (generator, kind) in self._generators.items():
            if name not in self._reported:
                with contextlib.suppress(Exception):
                    watches[name] = kind(generator)
        return watches


def _find_generators(own_module: str) -> dict[str, tuple[Any, type[Watch]]]:
    kinds = {_loaded(module, name): kind for module, name, kind in KINDS}
    # Look classes up by id, since a metaclass may make a class unhashable.
    kind_of = {id(cls): kind for cls, kind in kinds.items() if cls is not None}
    found: dict[int, tuple[str, Any]] = {}
    for name, value in _candidates(own_module):
        if id(type(value)) in kind_of and len(found) < GENERATORS_MAX:
            found.setdefault(id(value), (name, value))
    return {name: (value, kind_of[id(type(value))]) for name, value in found.values()}


def _loaded(module: str, name: str) -> Any:
    return getattr(sys.modules.get(module), "__dict__", {}).get(name)


def _candidates(own_module: str) -> Iterator[tuple[str, Any]]:
    for module_name, variable, label in GLOBAL_GENERATORS:
        yield label, _loaded(module_name, variable)
    for module_name, module in list(sys.modules.items()):
        if type(module) is not types.ModuleType:
            continue
        if module_name == own_module or _is_users(vars(module).get("__file__")):
            for variable, value in list(vars(module).items()):
                if not variable.startswith("__"):
                    yield f"{module_name}.{variable}", value
                    for key, member in itertools.islice(_members(value), MEMBERS_MAX):
                        yield f"{module_name}.{variable}.{key}", member


def _is_users(path: object) -> bool:
    library = random.__file__.removesuffix("random.py")
    return isinstance(path, str) and not path.startswith(library) and "-packages/" not in path


def _members(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yields a value's members without running user code, such as a lazy __getattr__."""
    kind = type(value)
    if kind is types.FunctionType:
        yield from enumerate(value.__defaults__ or ())
        yield from (value.__kwdefaults__ or {}).items()
    elif kind is list or kind is tuple:
        yield from enumerate(value)
    elif kind is dict:
        yield from ((key, member) for key, member in value.items() if type(key) in (str, int))
    elif kind is not types.ModuleType:
        with contextlib.suppress(AttributeError, TypeError):
            yield from object.__getattribute__(value, "__dict__").items()
