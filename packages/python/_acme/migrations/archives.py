"""Opens the archive of a map in the format that it has."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any

from _acme.kernel.archive import Archive, Entries
from _acme.randomness import generators


def open_archive(spec: dict[str, Any]) -> Archive:
    entries = Entries(spec)
    return Archive(entries) if "shared" in entries else _ArchiveWithoutLayers(entries)


class _ArchiveWithoutLayers(Archive):
    """0.3.0 pickled the function and each argument separately, and had no set-up."""

    def initialize(self, setting_up: Any = contextlib.nullcontext) -> None:
        pass

    def load(
        self, references: Mapping[str, str], carried: Mapping[str, Any] | None = None
    ) -> tuple[Any, dict[str, Any]]:
        self.entries.begin_call({})
        function = self._value("#function", ())
        names = (one for one in references if one != generators.REPEAT)
        return function, {name: self._value(references[name], ()) for name in names}
