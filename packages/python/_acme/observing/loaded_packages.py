"""Records the packages and compiled modules that a process has imported.

Results depend on this software. ``LoadedPackages.scan`` runs after each call, and returns an "I"
record for each new installed package and a "C" record for each compiled module of the user's (see
``observe.c``).
"""

from __future__ import annotations

import os
import sys

from _acme.importing import search_path, versions
from _acme.importing.places import Places
from _acme.observing import records
from _acme.observing.records import Record

#: What acme imports in order to call a notebook's function.
OWN_PACKAGES = ("acme_js", "cloudpickle")


class LoadedPackages:
    """Tracks new entries in ``sys.modules`` and the versions of their packages."""

    def __init__(self, places: Places, startup_modules: set[str]) -> None:
        self._places = places
        self._startup_modules = startup_modules | search_path.startup_modules
        self._names: set[str] = set()
        self._count = 0
        #: The top-level names that need no further record.
        self._packages = set(OWN_PACKAGES)
        #: The records of all maps, and how many of them the current map has got.
        self._records: list[Record] = []
        self._reported_count = 0

    def begin_map(self) -> None:
        """The modules that earlier maps have left are reported again, but not examined again."""
        self._names.intersection_update(sys.modules)
        self._count = self._reported_count = 0

    def scan(self) -> list[Record]:
        """Returns records for the new packages, and for the user's modules that have no source."""
        if len(sys.modules) == self._count:
            return []
        modules = sys.modules.copy()
        self._count = len(modules)
        found = self._records
        for name in [one for one in modules if one not in self._names]:
            # A package that a .pth file has imported counts once more of it is imported.
            package = name.partition(".")[0]
            if package not in self._packages and name not in self._startup_modules:
                place = _place_of(modules.get(package))
                if place and self._places.is_installed_package(place):
                    self._packages.add(package)
                    found.append(("I", place, ""))
            path = versions.members_of(modules[name]).get("__file__")
            if not isinstance(path, str) or path.endswith(".py"):
                continue
            if self._places.is_users_module(os.path.abspath(path)):
                if version := records.version_of(path):
                    found.append(("C" + version, self._places.absolute(path), ""))
        self._names = set(modules)
        start, self._reported_count = self._reported_count, len(found)
        return found[start:]


def _place_of(module: object) -> str | None:
    """Returns the file of a module, or the first folder of a namespace package."""
    members = versions.members_of(module)
    place = members.get("__file__")
    if place is None:
        # Iterating over a namespace package's path would search `sys.path` again.
        folders = getattr(members.get("__path__"), "_path", members.get("__path__"))
        place = folders[0] if isinstance(folders, list) and folders else None
    return os.path.abspath(place) if isinstance(place, str) else None
