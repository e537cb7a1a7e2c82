"""Prepares a map's function and arguments for ``acme serve``, the Node process that runs maps.

``PickledMap.of`` fingerprints them. Its ``request`` is the JSON description to send, and its
``write`` stores the pickles that workers load.
"""

from __future__ import annotations

import contextlib
import functools
import keyword
import sys
from collections.abc import Callable, Iterator
from typing import Any

from _acme.indexing.local_names import OTHER_NAMES
from _acme.randomness import generators, global_generators
from acme_js._arguments import Calls
from acme_js._fingerprints._configs import describe_configs
from acme_js._fingerprints._fingerprint import Renamed
from acme_js._fingerprints._map_fingerprints import MapDefinition, MapFingerprints, fingerprint_map
from acme_js._fingerprints._spellings import Spellings, kept_digests
from acme_js._fingerprints._variables import Separated, separated
from acme_js._generators import Children, SharedGenerators, key_of_call, with_states
from acme_js._pickling._archive import ArchiveWriter
from acme_js._pickling._archive_stores import FolderArchive, MemoryArchive
from acme_js._pickling._labels import describe_arguments
from acme_js._program._lost_writes import only_written
from acme_js._program._surroundings import Surroundings

#: The format of the archive and the fingerprints.
FORMAT = 3
#: A captured variable larger than this causes a warning.
CAPTURED_BYTES = 100_000_000


class PickledMap:
    """A fingerprinted map. ``initializer`` is a pair: a function or None, and its arguments."""

    def __init__(
        self,
        function: Callable[..., Any],
        name: str,
        calls: Calls,
        initializer: tuple[Any, Any],
        renamed: Renamed | None = None,
    ) -> None:
        self._map = fingerprint_map(MapDefinition(function, name, calls, initializer), renamed)
        self.found = found = self._map.found
        #: None if calls get plain copies of generators, as joblib's do.
        self.generators: SharedGenerators | None = None
        #: The warnings to show before the first call.
        self.warnings: list[str] = []
        #: Folders of other runs, by the name of a large buffer that each has. Writing adds to it.
        self.elsewhere: dict[str, str] = {}
        #: Those of ``code_parts`` that identify the run's code.
        self.run_parts = self._map.code_parts
        self.surroundings = Surroundings(found, function, initializer[0])
        self.warnings += [
            f"{name} uses the variable {variable} ({size / 1e6:.0f} MB), which is stored with the "
            "run and read by every worker; if calls need only a part, pass that"
            for variable, size in found.sizes.items()
            if size > CAPTURED_BYTES and variable in self._map.code_parts
        ]

    @classmethod
    def of(
        cls, function: Callable[..., Any], name: str, calls: Calls, initializer: tuple[Any, Any]
    ) -> PickledMap:
        """Creates the map, a second time if fingerprinting has loaded more of the user's modules.
        """
        pickled = cls(function, name, calls, initializer)
        is_outdated = pickled.found.users_modules.are_outdated()
        return cls(function, name, calls, initializer) if is_outdated else pickled

    def spelled_like(self, stored: dict[str, Any] | None) -> PickledMap:
        """Returns the map with a run's digests for functions whose variables were only renamed."""
        renamed = self._spellings.renamed_since(stored.get("spellings", {})) if stored else {}
        kept_digests.update(renamed)
        return PickledMap(*self.definition, renamed) if renamed else self

    @functools.cached_property
    def _spellings(self) -> Spellings:
        return Spellings(self.found, self.surroundings.state.reach.names)

    @property
    def definition(self) -> MapDefinition:
        return self._map.definition

    @property
    def fingerprints(self) -> MapFingerprints:
        return self._map

    @property
    def code_parts(self) -> dict[str, str]:
        return self._map.code_parts

    @property
    def references(self) -> dict[str, list[str]]:
        return self._map.references

    @functools.cached_property
    def request(self) -> dict[str, Any]:
        """The map's description for ``acme serve``. Most ``Executor`` batches never need it."""
        found, (_, name, calls, initializer) = self.found, self._map.definition
        pickled: dict[str, Any] = {
            "format": FORMAT,
            "parts": self.parts(),
            "details": found.details,
            "positional": calls.positional,
            "path": found.users_modules.folders,
            "searchPath": found.users_modules.search_path,
            "versions": self.surroundings.versions,
            "warningFilters": self.surroundings.warning_filters,
            "modules": found.users_modules.files,
            "pinned": list(found.users_modules.pinned),
            "packages": found.packages(initializer[0]),
            "names": found.names() + [OTHER_NAMES] * self._holds_module(),
            "spellings": self._spellings.digests(),
            "variableNames": sorted(found.variable_names),
            "settings": self.surroundings.call_settings(),
            "folder": "",
            "files": [],
        }
        if self.generators is not None:
            names = [one for one, *_ in self.generators.split]
            pickled["streams"] = {"mapNumber": self.generators.map_number, "generators": names}
            pickled["seeds"] = self.generators.globals.for_workers()
            for module, seed in pickled["seeds"].items():
                setting = global_generators.setting_name(module)
                pickled["settings"][setting] = generators.digest(seed)
        request: dict[str, Any] = {
            "name": name,
            "imports": sorted(filter(_is_module_name, found.modules)),
            "count": calls.count,
            "arguments": describe_arguments(calls, self._map.references),
            "isGuessed": calls.is_guessed,
            "pickled": pickled,
        }
        if searched := found.users_modules.search_imports(request["imports"]):
            request["searched"] = searched
        return request

    def _holds_module(self) -> bool:
        """Whether one of the user's modules may be handed to code that takes anything from it."""
        found = self.found
        modules = (id(sys.modules.get(name)) for name in found.users_modules.files)
        return self.surroundings.state.reach.passes_module or not found.held.isdisjoint(modules)

    @property
    def stored_function(self) -> dict[str, Any]:
        """The part of ``request`` that a run stores as its function."""
        pickled: dict[str, Any] = self.request["pickled"]
        return pickled

    def separated(self) -> Separated:
        return separated(self._map)

    def other_parts(self) -> dict[str, str]:
        """The fingerprints of what counts as code, besides the function and its variables."""
        return self.surroundings.added_to(self._map.setting_parts(self.surroundings.settings))

    def parts(self) -> dict[str, str]:
        return self.surroundings.added_to(self.own_parts())

    def own_parts(self) -> dict[str, str]:
        return {**self.run_parts, **self._map.setting_parts(self.surroundings.settings)}

    def only_written(self) -> list[str]:
        """The names of the containers to which the calls would write in vain."""
        return only_written(self._map, self.surroundings.state)

    def split_generators(
        self, earlier: Children | None, used: dict[int, Any] | None = None
    ) -> None:
        """Gives each call its own stream of the generators that it shares with others."""
        history = self.surroundings.set_up.history
        self.generators = SharedGenerators(self._map, history, earlier, used)

    def add_configs(self) -> None:
        """Lets the map's configs count by entry. A map that gets further functions must not."""
        if configs := describe_configs(self._map, self.surroundings.state):
            self.stored_function["configs"] = configs

    def start_streams(self, position: int, copies: dict[int, Any]) -> None:
        """Seeds the copied generators for a call in this process, as a worker would.

        ``copies`` maps the id of each original to its copy.
        """
        for _, original, root, _ in self.generators.split if self.generators else ():
            if copies.get(id(original), original) is not original:
                key = key_of_call(self._map.references, position % self._map.definition.calls.count)
                generators.start_stream(copies[id(original)], root, key)

    @contextlib.contextmanager
    def global_streams(self, position: int) -> Iterator[None]:
        """Gives the global generators the streams of a call, and afterwards their states back."""
        seeds = self.generators.globals.for_workers() if self.generators else {}
        started = {root: global_generators.generator_of(one) for one, (root, _) in seeds.items()}
        with with_states([(one, generators.state_of(one)) for one in started.values()]):
            for root, generator in started.items():
                key = key_of_call(self._map.references, position % self._map.definition.calls.count)
                generators.start_stream(generator, root, key)
            yield

    def write(self, folder: str, syncs: bool) -> None:
        with FolderArchive(folder, syncs) as archive:
            archive.elsewhere = self.elsewhere
            self.write_to(archive)
        self.elsewhere.update(dict.fromkeys(archive.files[1:], folder))
        self.stored_function.update(folder=folder, files=archive.files)

    def write_to(self, archive: FolderArchive | MemoryArchive) -> None:
        function, _, calls, initializer = self._map.definition
        shared = [*self.generators.split, *self.generators.watched] if self.generators else []
        self.writer = ArchiveWriter(self.found, archive, self.surroundings)
        self.writer.write((function, initializer), calls, self._map.references, shared)


def _is_module_name(name: str) -> bool:
    parts = name.split(".")
    is_valid = all(part.isidentifier() and not keyword.iskeyword(part) for part in parts)
    return is_valid and name != "__main__"
