"""Prepares a map's function and arguments for ``acme serve``, the Node process that runs maps.

``PickledMap.of`` fingerprints them. Its ``request`` is the JSON description to send, and its
``write`` stores the pickles that workers load.
"""

from __future__ import annotations

import functools
import keyword
from collections.abc import Callable
from typing import Any

from _acme.randomness import generators
from acme_js._arguments import Calls
from acme_js._fingerprints._map_fingerprints import MapDefinition, fingerprint_map
from acme_js._generators import Children, SharedGenerators, key_of_call
from acme_js._migrations._migration import FORMAT, migrate
from acme_js._pickling._archive import ArchiveWriter
from acme_js._pickling._archive_stores import FolderArchive, MemoryArchive
from acme_js._pickling._labels import describe_arguments
from acme_js._program._surroundings import Surroundings

#: A captured variable larger than this causes a warning.
CAPTURED_BYTES = 100_000_000


class PickledMap:
    """A fingerprinted map. ``initializer`` is a pair: a function or None, and its arguments."""

    def __init__(
        self, function: Callable[..., Any], name: str, calls: Calls, initializer: tuple[Any, Any]
    ) -> None:
        self._map = fingerprint_map(MapDefinition(function, name, calls, initializer))
        self.found = found = self._map.found
        #: None if calls get plain copies of generators, as joblib's do.
        self.generators: SharedGenerators | None = None
        #: The warnings to show before the first call.
        self.warnings: list[str] = []
        #: Folders of other runs, by the name of a large buffer that each has. Writing adds to it.
        self.elsewhere: dict[str, str] = {}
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
        pickled = {
            "format": FORMAT,
            "parts": self._parts(),
            "details": found.details,
            "positional": calls.positional,
            "path": found.users_modules.folders,
            "searchPath": found.users_modules.search_path,
            "versions": self.surroundings.versions,
            "warningFilters": self.surroundings.warning_filters,
            "modules": found.users_modules.files,
            "pinned": list(found.users_modules.pinned),
            "packages": found.packages(initializer[0]),
            "names": found.names(),
            "variableNames": sorted(found.variable_names),
            "folder": "",
            "files": [],
        }
        if self.generators is not None:
            names = [one for one, *_ in self.generators.split]
            pickled["streams"] = {"mapNumber": self.generators.map_number, "generators": names}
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

    @property
    def _pickled(self) -> dict[str, Any]:
        pickled: dict[str, Any] = self.request["pickled"]
        return pickled

    def other_parts(self) -> dict[str, str]:
        """The fingerprints of what counts as code, besides the function and its variables."""
        return self.surroundings.added_to(self._map.setting_parts(self.surroundings.settings))

    def _parts(self) -> dict[str, str]:
        settings = self._map.setting_parts(self.surroundings.settings)
        return self.surroundings.added_to({**self._map.code_parts, **settings})

    def split_generators(
        self, earlier: Children | None, used: dict[int, Any] | None = None
    ) -> None:
        """Gives each call its own stream of the generators that it shares with others."""
        self.generators = SharedGenerators(self._map, earlier, used)

    def start_streams(self, position: int, copies: dict[int, Any]) -> None:
        """Seeds the copied generators for a call in this process, as a worker would.

        ``copies`` maps the id of each original to its copy.
        """
        for _, original, root, _ in self.generators.split if self.generators else ():
            if copies.get(id(original), original) is not original:
                key = key_of_call(self._map.references, position % self._map.definition.calls.count)
                generators.start_stream(copies[id(original)], root, key)

    def continue_from(self, stored: dict[str, Any] | None) -> None:
        """Adds what is needed to resume a run that an earlier release began."""
        states = self.generators.without_maps if self.generators else []
        migration = migrate(stored, self._map, self.surroundings.settings, states)
        if migration is None:
            return
        self.surroundings.settings = migration.settings
        if migration.record is not None:
            self._pickled.update(parts=self._parts(), migration=migration.record)
            self._pickled["extended"] = self.found.extended
        if "parts" in migration.former:
            # Earlier releases computed without these, so they are a change.
            migration.former["parts"] = self.surroundings.added_to(migration.former["parts"])
        self.request["former"] = migration.former
        self.warnings += migration.warnings

    def write(self, folder: str, syncs: bool) -> None:
        with FolderArchive(folder, syncs) as archive:
            archive.elsewhere = self.elsewhere
            self.write_to(archive)
        self.elsewhere.update(dict.fromkeys(archive.files[1:], folder))
        self._pickled.update(folder=folder, files=archive.files)

    def write_to(self, archive: FolderArchive | MemoryArchive) -> None:
        function, _, calls, initializer = self._map.definition
        shared = [*self.generators.split, *self.generators.watched] if self.generators else []
        writer = ArchiveWriter(self.found, archive, self.surroundings)
        writer.write((function, initializer), calls, self._map.references, shared)


def _is_module_name(name: str) -> bool:
    parts = name.split(".")
    is_valid = all(part.isidentifier() and not keyword.iskeyword(part) for part in parts)
    return is_valid and name != "__main__"
