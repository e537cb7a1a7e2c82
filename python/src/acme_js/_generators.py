"""Keeps calls that share a random generator from all drawing the same numbers.

``SharedGenerators`` finds such generators and records the current state of each, called its
"child". Workers derive a stream for each call from it. The generator then draws one number, so that
the next map differs. ``spawn`` would leave its state unchanged, so a program that saves the state
and continues later would repeat its maps.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import os
import pickle
import types
from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy

from _acme.pickling import definitions
from _acme.randomness import generators
from _acme.randomness.draws import has_continued
from acme_js._fingerprints._map_fingerprints import MapFingerprints
from acme_js._program._history import History
from acme_js._program._seeds import GlobalSeeds, Seed

#: The most generators inside objects that workers watch. Each is unpickled for every call.
WATCHED_MAX = 32


class Children(NamedTuple):
    """The states that a map has recorded from its shared generators."""

    #: The number of earlier maps of this process, which varies the generators of modules.
    map_number: int
    #: Each generator with the state that it had.
    states: list[tuple[Any, Any]]
    seeds: dict[str, Seed]


_map_count = 0
_by_run: dict[tuple[str, str], Children] = {}
#: A generator and the state that it would have without maps, by its id and its present digest.
_without_maps: dict[tuple[int, str], tuple[Any, Any]] = {}


class SharedGenerators:
    """The shared generators of one map. Create it inside ``rewound``, and call ``take`` later.

    ``earlier`` is the record of a previous start of the same run. ``used`` holds, by id, the
    generators of an ``Executor``'s earlier calls. This map's generators are added to it.
    """

    def __init__(
        self,
        fingerprints: MapFingerprints,
        history: History,
        earlier: Children | None,
        used: dict[int, Any] | None,
    ) -> None:
        self._earlier = earlier
        name = fingerprints.definition.name
        self.globals = GlobalSeeds(history, name, earlier.seeds if earlier else {})
        self.map_number = _map_count if earlier is None else earlier.map_number
        shared = _shared(fingerprints, used or {})
        if used is not None:
            for ones in fingerprints.found.generators.values():
                used.update(ones)
        direct = set(map(id, _direct_values(fingerprints))) if shared else set()
        split = {
            key: (name, one)
            for key, (name, one) in shared.items()
            if key in direct and generators.can_split(one)
        }
        self._states = [(one, generators.state_of(one)) for _, one in split.values()]
        roots = {key: generators.digest_of(one) for key, (_, one) in split.items()}
        #: The generators that earlier maps have advanced, with the states from before that.
        self.without_maps = [_without_maps[one] for one in roots.items() if one in _without_maps]
        with with_states(self.without_maps):
            #: The generators that get streams, and the others, as ``Parent`` in ``streams.py``.
            self.split = [
                (name, one, roots[key], pickle.dumps(one)) for key, (name, one) in split.items()
            ]
        others = [one for key, one in shared.items() if key not in split][:WATCHED_MAX]
        self.watched = [(name, one, None, None) for name, one in others]

    def take(self, folder: str | None, name: str) -> Children:
        """Advances the generators, except those that were only rewound to an earlier child."""
        for _, generator, root, _ in self.split:
            if generators.digest_of(generator) == root:
                now = generator, generators.state_of(generator)
                before = _without_maps.get((id(generator), root), now)
                generators.advance(generator)
                _without_maps[id(generator), generators.digest_of(generator)] = before
        self.count_map()
        children = Children(self.map_number, self._states, self.globals.seeds)
        if folder:
            _by_run[os.path.realpath(folder), name] = children
        return children

    def count_map(self) -> None:
        """Gives the next map other streams of the global generators, and of those in modules."""
        global _map_count
        _map_count += self._earlier is None
        self.globals.take()


def earlier_children(folder: str | None, name: str) -> Children | None:
    """Returns the states that this process has recorded for a run, if its folder still exists."""
    path = os.path.realpath(os.path.expanduser(folder)) if folder else ""
    return _by_run.get((path, name)) if os.path.isdir(path) else None


def rewound(children: Children | None) -> contextlib.AbstractContextManager[None]:
    """Temporarily resets generators to their recorded states, unless they were seeded anew."""
    return with_states([one for one in children.states if _follows(*one)] if children else [])


@contextlib.contextmanager
def with_states(states: list[tuple[Any, Any]]) -> Iterator[None]:
    with contextlib.ExitStack() as restoring:
        for generator, state in states:
            restoring.callback(generators.set_state, generator, generators.state_of(generator))
            generators.set_state(generator, state)
        yield


def key_of_call(references: dict[str, list[str]], position: int) -> str:
    """Returns the key that a worker derives from a call's arguments and ``repeatCounts``."""

    def row(at: int) -> dict[str, str]:
        return {name: one[min(at, len(one) - 1)] for name, one in references.items()}

    repeat = sum(row(at) == row(position) for at in range(position))
    return str(generators.call_key({**row(position), generators.REPEAT: str(repeat)}))


def _follows(generator: Any, state: Any) -> bool:
    """Whether a generator has got from this state to its present one by drawing numbers."""
    now, kind = generators.state_of(generator), generators.kind_of(generator)
    if kind == "torch.Generator":
        then = type(generator)(generator.device)
        then.set_state(state)
        return bool(then.initial_seed() == generator.initial_seed())
    if kind == "random.Random":
        state, now = (
            {"bit_generator": "MT19937", "state": {"key": words[:-1], "pos": words[-1]}}
            for _, words, _ in (state, now)
        )
    elif kind == "numpy.random.Generator" or now["bit_generator"] != "MT19937":
        # These have no seed(), but can be given the state of another stream.
        return bool(now["state"].get("inc") == state["state"].get("inc"))
    return bool(has_continued(numpy.random.MT19937(0), state, now))


def _shared(fingerprints: MapFingerprints, used: dict[int, Any]) -> dict[int, tuple[str, Any]]:
    """The generators of the code, and those that several calls have, with their names by id."""
    found, calls = fingerprints.found, fingerprints.definition.calls
    shared = dict(found.code.generators)
    first_rows: dict[int, int] = {}
    for column in calls.columns.values() if found.generators else ():
        for at, value in enumerate(column.values):
            for key, one in found.generators.get(id(value), {}).items():
                if column.is_shared or key in used or first_rows.setdefault(key, at) != at:
                    shared.setdefault(key, one)
    # Workers report by name.
    counts: dict[str, Iterator[int]] = collections.defaultdict(lambda: itertools.count(1))
    for key, (name, one) in shared.items():
        number = next(counts[name])
        shared[key] = name if number == 1 else f"{name} ({number})", one
    return shared


def _direct_values(fingerprints: MapFingerprints) -> Iterator[Any]:
    """Yields the arguments, and the variables of the functions."""
    function, _, calls, _ = fingerprints.definition
    values: list[Any] = [function]
    values += [one for column in calls.columns.values() for one in column.values]
    for holder in fingerprints.found.definitions.values():
        if isinstance(holder, types.FunctionType):
            values += definitions.globals_of(holder).values()
            values += [one for _, _, one in definitions.closure_of(holder)]
            values += [*(holder.__defaults__ or ()), *(holder.__kwdefaults__ or {}).values()]
    for value in values:
        yield value
        if type(value) is functools.partial:
            values += [value.func, *value.args, *value.keywords.values()]
        elif type(value) in (types.MethodType, types.BuiltinMethodType):
            yield value.__self__
