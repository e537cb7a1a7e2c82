"""Finds the seeds that the program has given the global generators of ``random``, NumPy and torch.

Calls get streams that follow from such a seed, from the function's name, and from the number of
that function's maps since the seed was set. Numbers that the program draws itself therefore change
nothing, and no generator needs to be advanced. Start at ``GlobalSeeds``.

A seed usually precedes the import of this package, so it is found afterwards: in the generator's
state if that shows it, and otherwise by the statements that the program has run.
"""

from __future__ import annotations

import ast
import collections
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

from _acme.randomness import generators, global_generators
from _acme.randomness.global_generators import Span
from acme_js._program._history import UNKNOWN, History
from acme_js._program._twister import seeded_block

#: How many blocks of 624 numbers a state is traced back: if nothing suggests a seed, if a statement
#: proves one, and if only the state can decide. A thousand take about 50 ms.
BLOCKS_UNSEEDED, BLOCKS_PROVEN, BLOCKS_UNDECIDED = 32, 2_000, 20_000
#: PyTorch's own seeds have 53 or 64 random bits.
TORCH_SEED_MAX = 2**32

#: The functions of each library that set a seed, and that set a state.
_SETTERS = {
    "random": (("seed",), "setstate"),
    "numpy.random": (("seed",), "set_state"),
    "torch": (("manual_seed", "seed"), "set_rng_state"),
}
#: What the program's last such statement has given a generator, if that is known for certain.
_SEED, _ENTROPY, _STATE, _UNDECIDED = "seed", "entropy", "state", "undecided"


class Seed(NamedTuple):
    """What the streams of one map follow from."""

    #: A digest of the seed.
    origin: str
    #: How many maps of the same function have preceded this one since the seed was set.
    number: int


class _Seeding(NamedTuple):
    origin: str
    #: Shows whether the generator has been seeded again since the last map.
    span: Span
    counts: collections.Counter[str]


_seedings: dict[str, _Seeding] = {}
#: The last state of each generator that was found to have no seed.
_unseeded: dict[str, Any] = {}


class GlobalSeeds:
    """The ``seeds`` of one map, by module. ``earlier`` has those of a previous start of its run."""

    def __init__(self, history: History, name: str, earlier: dict[str, Seed]) -> None:
        self._name = name
        self._stated = dict(_statements(history))
        self.seeds: dict[str, Seed] = {}
        for module in global_generators.MODULES:
            if origin := self._origin(module):
                before = earlier.get(module)
                is_same = before is not None and before.origin == origin
                number = before.number if before and is_same else _counts(module, origin)[name]
                self.seeds[module] = Seed(origin, number)

    def for_workers(self) -> dict[str, tuple[str, bool]]:
        """The ``seeds`` of ``global_streams.py``."""
        return {
            module: (generators.digest([*seed, self._name]), module in self._stated)
            for module, seed in self.seeds.items()
        }

    def take(self) -> None:
        """Counts this map, so that the next one gets other streams."""
        for module, (origin, number) in self.seeds.items():
            counts = _counts(module, origin)
            counts[self._name] = max(counts[self._name], number + 1)
            if module in _seedings:
                _seedings.pop(module).span.close()
            if source := global_generators.observed(module):
                _seedings[module] = _Seeding(origin, Span(source), counts)

    def _origin(self, module: str) -> str | None:
        """Returns a digest of the seed, or None if the generator has none."""
        generator, last = global_generators.generator_of(module), _seedings.get(module)
        if generator is None:
            return None
        if last is not None and not last.span.is_seeded():
            return last.origin
        given = self._stated.get(module)
        if given == _STATE:
            return generators.digest_of(generator)
        if module == "torch":
            seed = generator.initial_seed()
            return str(seed) if seed < TORCH_SEED_MAX or given == _SEED else None
        # The seed itself does not depend on how many numbers the program has drawn since.
        start = _start_of(module, generator, given)
        return start or (generators.digest_of(generator) if given == _SEED else None)


def _counts(module: str, origin: str) -> collections.Counter[str]:
    """The maps since the seed was set. Setting it again starts the same streams again."""
    last = _seedings.get(module)
    if last is None or last.origin != origin or (last.span.had_seed and last.span.is_seeded()):
        return collections.Counter()
    return last.counts


def _start_of(module: str, generator: Any, given: str | None) -> str | None:
    """A digest of the state that a seed has given a Mersenne Twister, if there was one."""
    state = generators.state_of(generator)
    if module == "random":
        words, is_suspected = list(state[1][:-1]), False
    elif state["bit_generator"] == "MT19937":
        # `seed` drops the sequence, also if it gets no value.
        words = state["state"]["key"].tolist()
        is_suspected = generator._bit_generator._seed_seq is None and given != _ENTROPY
    else:
        return None
    if _unseeded.get(module) == words:
        return None
    is_undecided = is_suspected or given == _UNDECIDED
    blocks = BLOCKS_UNDECIDED if is_undecided else BLOCKS_UNSEEDED
    start = seeded_block(words, BLOCKS_PROVEN if given == _SEED else blocks)
    if start is None:
        _unseeded[module] = words
    return start and generators.digest(start)  # type: ignore[return-value]


def _statements(history: History) -> Iterator[tuple[str, str]]:
    """Yields each module that a statement may have seeded, and what it has given the generator."""
    setters = {
        id(generators.loaded(module, name)): (module, name == of_state)
        for module, (of_seed, of_state) in _SETTERS.items()
        for name in (*of_seed, of_state)
        if name in getattr(sys.modules.get(module), "__dict__", ())
    }
    for event in history.events:
        call = getattr(event.node, "value", None)
        setter = isinstance(call, ast.Call) and setters.get(id(event.scope.resolve(call.func)))
        if not isinstance(call, ast.Call) or not setter or (has_run := event.has_run()) is False:
            continue
        module, sets_state = setter
        arguments = [*call.args, *(one.value for one in call.keywords)]
        value = event.value(arguments[0]) if arguments else None
        # PyTorch takes no None for a seed.
        is_known = value is not UNKNOWN or sets_state or module == "torch"
        if not (has_run and is_known):
            yield module, _UNDECIDED
        else:
            yield module, _STATE if sets_state else _ENTROPY if value is None else _SEED
