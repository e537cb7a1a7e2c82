"""Reads the versions of loaded packages, in the same way in a kernel and in a worker's process."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Mapping
from typing import Any

#: The spec and version of each package that ``loaded`` has seen.
_first_seen: dict[str, tuple[object, str | None]] = {}


class Versions:
    """Lists each folder of packages once, so it does not notice later installations."""

    def __init__(self) -> None:
        self._by_folder: dict[str, dict[str, str]] = {}

    def of(self, name: str, members: Mapping[str, Any]) -> str | None:
        """The version of a top-level installed package, given its globals. None for others."""
        path, version = members.get("__file__"), members.get("__version__")
        if "." in name or not isinstance(path, str) or "-packages/" not in path:
            return None
        if isinstance(version, str):
            return str(version)
        return self._in_folder(path.rpartition("-packages/")[0]).get(name.lower())

    def _in_folder(self, stem: str) -> dict[str, str]:
        """Reads versions from folder names, as importlib.metadata is slower than many calls."""
        if stem not in self._by_folder:
            names = []
            with contextlib.suppress(OSError):
                names = [one for one in os.listdir(f"{stem}-packages") if one.endswith("-info")]
            parts = (name.rpartition(".")[0].lower().partition("-") for name in names)
            self._by_folder[stem] = {name: version for name, _, version in parts}
        return self._by_folder[stem]


def members_of(module: object) -> Mapping[str, Any]:
    """Reads ``__dict__`` directly, since normal attribute access would load a lazy module."""
    try:
        members: Mapping[str, Any] = object.__getattribute__(module, "__dict__")
    except AttributeError:
        return {}
    return members


def loaded() -> dict[str, str]:
    """The versions of this process's packages.

    A version is read once per import, because an upgrade renames the folder that tells it.
    """
    versions = Versions()
    found = {}
    for name, module in sys.modules.copy().items():
        if "." not in name:
            members = members_of(module)
            spec = members.get("__spec__")
            if name not in _first_seen or _first_seen[name][0] is not spec:
                _first_seen[name] = spec, versions.of(name, members)
            if version := _first_seen[name][1]:
                found[name] = version
    return found
