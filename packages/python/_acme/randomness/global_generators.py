"""Observes the global generators of ``random``, NumPy and PyTorch: their seeding and their draws.

The kernel and workers share this. ``observed`` returns the ``Global`` of a library that is
imported, and a ``Span`` tells what happens to one during a call, an import, or between two maps.

Numba and PyTorch's compiler recognize the seeding functions by identity, so those are not wrapped.
The hooks sit one level below them, and change no number.
"""

from __future__ import annotations

import _random
import contextlib
import functools
import random
import sys
from collections.abc import Callable
from typing import Any

from _acme.randomness import generators

#: The size of a Mersenne Twister's words and position in NumPy.
TWISTER_BYTES = 625 * 4


class Global:
    """A library's global generator. Its hooks report to the ``spans`` that are open."""

    def __init__(self, module: str, generator: Any) -> None:
        self.module, self.generator = module, generator
        self.spans: list[Span] = []

    def position(self) -> Any:
        """A value that changes with every draw."""
        raise NotImplementedError

    def stream(self) -> Any:
        """A value that changes with the kinds of seeding which pass no hook."""

    def has_returned(self) -> bool:
        """Whether the last seeding was undone in a way that passes no hook."""
        return False

    def drop_spare_number(self) -> None:
        """Makes sure that the next draw changes the ``position``."""

    def start_stream(self, root: str, key: str) -> None:
        generators.start_stream(self.generator, root, key)

    def before_seeding(self, is_seed: bool) -> None:
        for span in self.spans:
            span.leave(is_seed)

    def after_setting_state(self) -> None:
        for span in self.spans:
            span.check_return()


class Span:
    """Observes a generator from its creation until ``close``."""

    def __init__(self, source: Global) -> None:
        self.source = source
        self._before, self._stream = source.position(), source.stream()
        #: The last position in the first stream, as long as the generator is on another.
        self._left: Any = None
        self._has_drawn = False
        #: Whether it was given a seed, and not only a state, also if that was undone.
        self.had_seed = False
        source.spans.append(self)

    def leave(self, is_seed: bool) -> None:
        self.had_seed |= is_seed
        if self._left is None:
            self._left = self.source.position()
            self._has_drawn |= self._left != self._before

    def check_return(self) -> None:
        """Libraries save the state, seed the generator for their own use, and restore it."""
        if self.source.position() == self._left:
            self._left = None

    def is_seeded(self) -> bool:
        """Whether the generator has left the stream that it was on."""
        if self.source.stream() != self._stream:
            return True
        return self._left is not None and not self.source.has_returned()

    def has_drawn(self) -> bool:
        """Whether numbers were drawn from that first stream."""
        return self._has_drawn or (self.source.position() != self._before and not self.is_seeded())

    def close(self) -> None:
        self.source.spans.remove(self)


def _view_of(address: Callable[[], int], size: int) -> Any:
    """Shows a generator's memory, since asking for its state takes as long as a short call.

    Returns None in a Python that cannot do that.
    """
    with contextlib.suppress(ImportError):
        import ctypes

        if sys.implementation.name == "cpython":
            return (ctypes.c_char * size).from_address(address())
    return None


class _Standard(Global):
    def __init__(self, module: str, generator: Any) -> None:
        super().__init__(module, generator)
        source = self

        class Noting(_random.Random):
            """Follows ``random.Random`` in the MRO, so that its ``super()`` calls arrive here."""

            __slots__ = ()

            def seed(self, *args: Any) -> None:
                source.before_seeding(True)
                _random.Random.seed(self, *args)

            def setstate(self, state: Any) -> None:
                source.before_seeding(False)
                _random.Random.setstate(self, state)
                source.after_setting_state()

        class Random(random.Random, Noting):
            __slots__ = ()
            stands_for = random.Random

            def __reduce__(self) -> tuple[Any, ...]:
                return random.Random, (), self.getstate()

        generator.__class__ = Random
        start, end = object.__basicsize__, _random.Random.__basicsize__
        self._memory = _view_of(lambda: id(generator) + start, end - start)

    def position(self) -> Any:
        return self._memory.raw if self._memory else self.generator.getstate()

    def drop_spare_number(self) -> None:
        self.generator.gauss_next = None


class _NumPy(Global):
    def __init__(self, module: str, generator: Any) -> None:
        super().__init__(module, generator)
        plain: Any = sys.modules[module].MT19937
        source = self

        class MT19937(plain):
            """NumPy compares this name with that in a state."""

            def _legacy_seeding(self, seed: Any) -> None:
                source.before_seeding(True)
                plain._legacy_seeding(self, seed)

            def _set_state(self, state: Any) -> None:
                source.before_seeding(False)
                plain.state.__set__(self, state)
                source.after_setting_state()

            state = property(plain.state.__get__, _set_state)

            def __reduce__(self) -> Any:
                copy = plain(0)
                copy.__setstate__(self.__getstate__())
                return copy.__reduce__()

        self._bits = MT19937(0)
        self._memory = _view_of(lambda: self._bits.ctypes.state_address, TWISTER_BYTES)
        if type(generator._bit_generator) is plain:
            state = generator.get_state(legacy=False)
            self._bits.__setstate__(generator._bit_generator.__getstate__())
            generator.__init__(self._bits)
            generator.set_state(state)

    def position(self) -> Any:
        if self.generator._bit_generator is not self._bits or self._memory is None:
            return generators.digest_of(self.generator)
        return self._memory.raw

    def stream(self) -> Any:
        return self.generator._bit_generator

    def drop_spare_number(self) -> None:
        self.generator.__init__(self.generator._bit_generator)


class _Torch(Global):
    """Stands for the generators of the CPU and of all other devices."""

    def __init__(self, module: str, generator: Any) -> None:
        super().__init__(module, generator)
        self._torch = sys.modules[module]
        self._given: int | None = None
        # `torch.manual_seed` calls this first, also without a GPU.
        seed_all = self._torch.cuda.manual_seed_all

        @functools.wraps(seed_all)
        def manual_seed_all(seed: Any) -> None:
            self.before_seeding(True)
            self._given = int(seed) % 2**64
            seed_all(seed)

        self._torch.cuda.manual_seed_all = manual_seed_all

    def position(self) -> Any:
        import ctypes

        state = self.generator.get_state()
        of_cpu = ctypes.string_at(state.data_ptr(), state.numel())
        on_gpus = [one.get_state().tolist() for one in self._torch.cuda.default_generators]
        # A GPU has a seed of 8 bytes and an offset. One that has only been started is left out.
        return of_cpu, [one for one in on_gpus if any(one[8:])]

    def stream(self) -> Any:
        return self.generator.initial_seed()

    def has_returned(self) -> bool:
        return bool(self.generator.initial_seed() != self._given)

    def start_stream(self, root: str, key: str) -> None:
        # The generator's own method would leave the other devices as they are.
        self._torch.manual_seed(generators.seed_of(root, key) % 2**63)


#: For each library, the module and the name of its generator.
_PLACES: dict[str, tuple[str, str, type[Global]]] = {
    "random": ("random", "_inst", _Standard),
    "numpy.random": ("numpy.random.mtrand", "_rand", _NumPy),
    "torch": ("torch", "default_generator", _Torch),
}
MODULES = tuple(_PLACES)

_observed: dict[str, Global] = {}


def generator_of(module: str) -> Any:
    """Returns a library's generator, or None if the library is not loaded. Sets no hook."""
    generator = generators.loaded(*_PLACES[module][:2])
    return generator if generators.can_split(generator) else None


def observed(module: str) -> Global | None:
    """Sets a library's hooks at the first call. Returns None if it is not loaded."""
    if module not in _observed and (generator := generator_of(module)) is not None:
        _observed[module] = _PLACES[module][2](module, generator)
    return _observed.get(module)


def setting_name(module: str) -> str:
    """How messages name the seed of a library."""
    return f"the seed of {module}"
