"""Gives each call its own stream of the global generators that the program or an import has seeded.

It also finds the calls that draw from a global generator, since only those depend on its seed.
"""

from __future__ import annotations

import types
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from _acme.observing.openers import after_import, remove_callbacks
from _acme.randomness import generators, global_generators
from _acme.randomness.global_generators import Global, Span


class GlobalStreams:
    """The global generators during one map.

    ``seeds`` has a pair for each module whose generator the kernel has seeded: the digest from
    which the streams follow, and whether a statement of the program has set that seed. If none has,
    the seed may stem from an import, which then decides here too.
    """

    def __init__(self, seeds: Mapping[str, Sequence[Any]], map_number: int) -> None:
        self._roots: dict[str, str] = {module: root for module, (root, _) in seeds.items()}
        self._stated = {module for module, (_, is_stated) in seeds.items() if is_stated}
        self._map_number = map_number
        self._sources: list[Global] = []
        #: Returns the key of the running call.
        self._key: Callable[[], str] | None = None
        #: By module. Those of a call serve the next one too if nothing has happened to them.
        self._of_call: dict[str, Span] = {}
        self._of_import: list[Span] | None = None
        self._drawn: list[str] = []
        for module in global_generators.MODULES:
            after_import(module, self._add)

    @property
    def seeded(self) -> Collection[str]:
        """The modules whose generators give streams."""
        return self._roots.keys()

    def close(self) -> None:
        remove_callbacks(self)
        self._close_spans()

    def begin_import(self) -> None:
        self._of_import = [Span(one) for one in self._sources]

    def end_import(self) -> None:
        spans, self._of_import = self._of_import or [], None
        for span in spans:
            span.close()
            source = span.source
            if span.had_seed or span.is_seeded():
                if source.module not in self._stated:
                    state = generators.state_of(source.generator)
                    self._roots[source.module] = generators.digest([state, self._map_number])
                if self._key is not None:
                    self._start(source)
        if self._key is None:
            self._close_spans()

    def begin_call(self, key: Callable[[], str]) -> None:
        self._key, self._drawn = key, []
        for source in self._sources:
            if source.module not in self._of_call:
                self._start(source)

    def end_call(self) -> list[str]:
        """Returns the modules from whose generators the call has drawn without seeding them."""
        self._key = None
        for module, span in list(self._of_call.items()):
            if span.has_drawn():
                self._drawn.append(module)
            elif module not in self._roots and not span.is_seeded():
                continue
            self._of_call.pop(module).close()
        return self._drawn

    def _add(self, module: types.ModuleType) -> None:
        if (source := global_generators.observed(module.__name__)) is None:
            return
        self._sources.append(source)
        if self._key is not None:
            self._start(source)
        if self._of_import is not None:
            self._of_import.append(Span(source))

    def _start(self, source: Global) -> None:
        assert self._key is not None
        if earlier := self._of_call.pop(source.module, None):
            earlier.close()
            self._drawn += [source.module] * earlier.has_drawn()
        if root := self._roots.get(source.module):
            source.start_stream(root, self._key())
        else:
            source.drop_spare_number()
        self._of_call[source.module] = Span(source)

    def _close_spans(self) -> None:
        while self._of_call:
            self._of_call.popitem()[1].close()
