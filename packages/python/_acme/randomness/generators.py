"""Reads, sets and splits the state of the random generators of ``random``, NumPy and PyTorch.

The kernel and workers share this. A generator is always changed in place, because other objects
and bound methods such as ``rng.normal`` refer to it.

To "split" a generator is to give each call its own stream from it, which ``start_stream`` does.
"""

from __future__ import annotations

import hashlib
import json
import sys
from collections.abc import Iterable, Mapping
from typing import Any

#: The module of each class. Subclasses may keep further state, and are not known.
MODULES = {
    "random": ("Random",),
    "numpy.random": ("RandomState", "Generator", "SeedSequence"),
    "torch": ("Generator",),
    "scipy.stats._qmc": ("Sobol", "Halton"),
    "torch.quasirandom": ("SobolEngine",),
}
#: The kinds whose numbers follow from a position in a sequence, and not from a state.
QUASI_RANDOM = (
    *("scipy.stats._qmc.Sobol", "scipy.stats._qmc.Halton"),
    "torch.quasirandom.SobolEngine",
)
#: Among a call's references, the number of earlier calls with equal arguments.
REPEAT = "(repeat)"

_NAMES = {name for names in MODULES.values() for name in names}


def loaded(module: str, name: str) -> Any:
    """Returns a module's variable, or None if the module is not loaded. Imports nothing."""
    return getattr(sys.modules.get(module), "__dict__", {}).get(name)


def kind_of(value: Any) -> str | None:
    """Returns a name such as ``torch.Generator``, or None if the value is no generator."""
    kind = type(value)
    if kind.__name__ in _NAMES:
        # `global_generators.py` observes a generator through a subclass.
        kind = vars(kind).get("stands_for", kind)
        for module in MODULES:
            if loaded(module, kind.__name__) is kind:
                return f"{module}.{kind.__name__}"
    return None


def can_split(value: Any) -> bool:
    """Whether calls can get their own streams from a value. A ``SeedSequence`` is excluded: it is a
    seed, with which calls may want to draw the same numbers. So are quasi-random samplers, whose
    points are spread evenly only if they are consecutive.
    """
    return kind_of(value) not in (None, "numpy.random.SeedSequence", *QUASI_RANDOM)


def state_of(generator: Any) -> Any:
    kind = kind_of(generator)
    if kind == "numpy.random.Generator":
        return generator.bit_generator.state
    if kind == "numpy.random.RandomState":
        return generator.get_state(legacy=False)
    return generator.get_state() if kind == "torch.Generator" else generator.getstate()


def set_state(generator: Any, state: Any) -> None:
    kind = kind_of(generator)
    if kind == "numpy.random.Generator":
        generator.bit_generator.state = state
    elif kind == "random.Random":
        generator.setstate(state)
    else:
        generator.set_state(state)


def digest_of(generator: Any) -> str:
    return digest(state_of(generator))


def digest(value: Any) -> str:
    text = json.dumps(value, sort_keys=True, default=lambda array: array.tolist())
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def advance(generator: Any) -> None:
    """Draws one number, so that the streams of the next map differ."""
    if kind_of(generator) == "torch.Generator":
        sys.modules["torch"].rand(1, generator=generator, device=generator.device)
    else:
        generator.random()


def call_key(references: Mapping[str, str]) -> str:
    """Identifies a call of a notebook's function by its arguments."""
    return digest(dict(references))


def seed_of(root: str, key: str) -> int:
    return int(digest([root, key]), 16)


def start_streams(parents: Iterable[tuple[Any, ...]], key: str) -> None:
    """Seeds those that can be split among generators in the form of ``Parent``."""
    for _, generator, root, _ in parents:
        if root is not None:
            start_stream(generator, root, key)


def start_stream(generator: Any, root: str, key: str) -> None:
    """Seeds a generator for the call with this key. ``root`` is the digest of its parent."""
    seed = seed_of(root, key)
    kind = kind_of(generator)
    if kind == "random.Random":
        generator.seed(seed)
    elif kind == "torch.Generator":
        generator.manual_seed(seed % 2**63)
    elif kind == "numpy.random.Generator":
        # Setting the state would keep the seed sequence, from which `spawn` makes its children.
        bits = generator.bit_generator
        type(bits).__init__(bits, seed)
    elif type(generator._bit_generator).__name__ == "MT19937":
        generator.seed([seed >> shift & 0xFFFFFFFF for shift in range(0, 128, 32)])
    else:
        generator.set_state(state_of(type(generator)(type(generator._bit_generator)(seed))))
