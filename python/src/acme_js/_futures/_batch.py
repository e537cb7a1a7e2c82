"""Pickles calls when they are submitted, so that the program's later changes cannot affect them.

A ``Batch`` holds calls of one function that were submitted together. ``Batch.call`` returns the
data to send for one of them. ``_growing_maps.py`` uses the other methods to choose or start a map.
"""

from __future__ import annotations

import functools
import hashlib
import itertools
import json
import os
import pickle
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

import numpy

from _acme.indexing.local_names import OTHER_NAMES
from _acme.kernel.archive import BUNDLE_SUFFIX, linked_entry
from _acme.serving import warned
from acme_js._arguments import Calls
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._variables import INITIALIZER, VERSION, Separated
from acme_js._migrations import _adoption
from acme_js._pickling._archive_stores import MemoryArchive
from acme_js._pickling._labels import LABEL_ENTRIES, labels_of
from acme_js._pickling._objects import PickledMap

#: The entries of an archive that a process reads once. All calls of a growing map have the same.
_OF_PROCESS = ("process", "settings of ")
#: The most random generators that a pool remembers as used.
GENERATORS_MAX = 1000


class PickledCall(NamedTuple):
    #: Equal for calls with equal arguments.
    identity: str
    labels: dict[str, Any]
    references: dict[str, str]
    entries: dict[str, bytes]
    #: The large buffers that it needs, by their files' names.
    files: list[str]
    variables: dict[str, Any] | None = None


class Variant(NamedTuple):
    """A function with the values of its variables, in a stored run."""

    key: str
    #: Shown in the column ``acme_function``, unless it is empty.
    tag: str
    #: The ``variables`` of a ``SubmittedCall``.
    variables: dict[str, Any] | None


class Origin(NamedTuple):
    """The code that a growing map started with, taken from its first batch."""

    sources: bytes
    stamps: dict[str, tuple[int, int] | None]

    def suits(self, batch: Batch) -> bool:
        """Whether the user's module files that both have are unchanged since the first batch."""
        return all(batch.stamps.get(name, one) == one for name, one in self.stamps.items())


class Batch:
    """Calls of one function, with the state that the program had when they were submitted.

    ``used_generators`` has the random generators of earlier calls by id, and gets those of these.
    It is None if calls are to get plain copies. ``stored`` finds the function of a run by its name.
    With ``is_held``, the generators keep their states until ``advance_generators``.
    """

    def __init__(
        self,
        function: Callable[..., Any],
        name: str,
        calls: Calls,
        initializer: tuple[Any, Any],
        used_generators: dict[int, Any] | None,
        stored: Callable[[str], dict[str, Any] | None] = lambda _: None,
        is_held: bool = False,
    ) -> None:
        self.name, self.calls = name, calls
        self.pickled = pickled = PickledMap.of(function, name, calls, initializer)
        surroundings = pickled.surroundings
        if surroundings.unsent and (earlier := stored(name)):
            surroundings.waived = _adoption.waived(earlier, surroundings) or []
        surroundings.refuse_differences()
        if used_generators is not None:
            pickled.split_generators(None, used_generators)
        self.archive = MemoryArchive()
        pickled.write_to(self.archive)
        if not is_held:
            self.advance_generators()
        #: Whether an edit of the function outdates its run. Closures and the objects of methods
        #: usually differ between calls, so they count like arguments.
        self.is_code = not isinstance(function, types.MethodType) and not (
            getattr(function, "__closure__", None) or name == "lambda"
        )
        if not self.is_code:
            pickled.run_parts = {VERSION: pickled.code_parts[VERSION]}
        modules = pickled.found.users_modules
        #: The time and size of each module file of the user's. A reload changes no fingerprint.
        self.stamps = {name: _stamp(path) for name, path in modules.files.items()}
        self.context = self._context()
        #: What calls carry for each layer: entries, and the names of files.
        self._carried: dict[str, tuple[dict[str, bytes], list[str]]] = {}

    def advance_generators(self) -> None:
        """Makes the program's next batch get other random numbers."""
        if self.pickled.generators is not None:
            self.pickled.generators.take(None, self.name)

    @functools.cached_property
    def separated(self) -> Separated:
        return self.pickled.separated()

    @property
    def of_process(self) -> str:
        """A digest of the initializer with its arguments and variables."""
        has_initializer = INITIALIZER in self.pickled.code_parts
        return hashlib.sha256(self.archive.entries["process"] * has_initializer).hexdigest()

    def _of_modules(self) -> list[Any]:
        """What decides which of the user's modules a map sends."""
        found = self.pickled.found
        own = sorted(found.modules & found.users_modules.files.keys())
        return [own, own and found.names()]

    def _context(self) -> str:
        """A digest of all that a map gives its processes besides functions and arguments."""
        found = self.pickled.found
        digest = hashlib.sha256()
        for name, data in self.archive.entries.items():
            digest.update(data if name.startswith(_OF_PROCESS) else b"")
        state: list[Any] = [*self._of_modules(), found.users_modules.search_path]
        state += [self.pickled.other_parts(), sorted(found.writable_files)]
        state += warned.deciding_errors(self.pickled.surroundings.warning_filters)
        state += [os.getcwd(), sys.argv, vars(os.environ)["_data"]]
        digest.update(repr(state).encode(errors="replace"))
        return digest.hexdigest()

    def call(self, at: int, origin: Origin, variant: Variant, sent_bytes: int) -> PickledCall:
        """``sent_bytes`` is the size from which a layer goes into a file instead of being sent."""
        references = {
            name: values[0 if self.calls.columns[name].is_shared else at]
            for name, values in self.pickled.references.items()
        }
        stored = [one[1:] for one in references.values() if one[0] == "#"]
        own = {k: one for k, one in references.items() if not self.calls.columns[k].is_shared}
        layers = ["shared", *stored, linked_entry(own)]
        entries: dict[str, bytes] = {}
        files: list[str] = []
        for layer in filter(self.archive.entries.__contains__, layers):
            own_entries, own_files = self.carried(layer, sent_bytes)
            entries.update(own_entries)
            files += own_files
        if self.archive.entries["sources"] != origin.sources:
            entries["sources"] = self.archive.entries["sources"]
        # The suffix of a fingerprint says only where the value is stored.
        values = [one.partition("/")[0] if one[0] == "#" else one for one in references.values()]
        order = [*self.calls.positional, "*", *self.calls.columns]
        labels = self._labels(at, references)
        if variant.tag:
            labels["acme_function"] = f"{self.name} #{variant.tag}"
        identity = joined([variant.key, *values, *order])
        return PickledCall(identity, labels, references, entries, files, variant.variables)

    def carried(self, layer: str, sent_bytes: int) -> tuple[dict[str, bytes], list[str]]:
        """Returns the entries that a call carries for a layer, and the names of its files."""
        if layer not in self._carried:
            self._carried[layer] = self._bundled(*self._entries_of([layer]), sent_bytes)
        return self._carried[layer]

    def _bundled(
        self, entries: dict[str, bytes], files: list[str], sent_bytes: int
    ) -> tuple[dict[str, bytes], list[str]]:
        """Replaces large entries by the name of a file, which becomes one of the large buffers."""
        if sum(map(len, entries.values())) < sent_bytes:
            return entries, files
        data = pickle.dumps(entries, 5)
        name = hashlib.sha256(data).hexdigest()[:32] + BUNDLE_SUFFIX
        self.archive.buffers[name] = memoryview(data)
        return {name: b""}, [*files, name]

    def _entries_of(self, layers: Iterable[str]) -> tuple[dict[str, bytes], list[str]]:
        """Returns those entries with their small buffers, and the names of their large ones."""
        known = self.archive.entries
        entries = {name: known[name] for name in layers}
        buffers = [x for one in entries.values() for x in json.loads(one[: one.index(b"\n")])]
        entries.update({name: known[name] for name in buffers if name in known})
        return entries, [name for name in buffers if name not in known]

    def _labels(self, at: int, references: dict[str, str]) -> dict[str, Any]:
        labels = {}
        for name, column in self.calls.columns.items():
            value = column.values[0 if column.is_shared else at]
            # The points of a search are short arrays, and tell nothing without their numbers.
            if type(value) is numpy.ndarray and value.size <= LABEL_ENTRIES:
                value = value.tolist()
            labels[name] = labels_of(name, [value], [references[name]])[0]
        return labels

    def archive_of_map(self) -> MemoryArchive:
        """What a process reads before its first call."""
        archive = MemoryArchive()
        archive.entries, files = self._entries_of(["process", "shared"])
        archive.buffers = {name: self.archive.buffers[name] for name in files}
        for name, data in self.archive.entries.items():
            if name.startswith((*_OF_PROCESS, "sources", "kernel")):
                archive.entries[name] = data
        return archive

    def request(self, name: str, where: dict[str, Any]) -> dict[str, Any]:
        """Describes the map that begins with this batch. ``where`` locates its archive."""
        request = self.pickled.request
        # Later batches may bring functions that name other things.
        names = [*self.pickled.found.names(), OTHER_NAMES]
        pickled = {**request["pickled"], **where, "names": names}
        return {**request, "name": name, "arguments": [], "pickled": pickled}

    def origin(self) -> Origin:
        return Origin(self.archive.entries["sources"], self.stamps)


def forget_oldest(entries: dict[int, Any], most: int) -> None:
    for key in list(itertools.islice(entries, max(len(entries) - most, 0))):
        del entries[key]


def _stamp(path: str) -> tuple[int, int] | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size
