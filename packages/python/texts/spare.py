"""Prepares a process for a map that has not come yet, by importing installed packages."""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Iterable
from typing import Any


class Spare:
    """``observer`` is installed already, so that the libraries open files through it."""

    def __init__(self, packages: Iterable[str], observer: Any) -> None:
        self._observer = observer
        # Installing or removing a package changes its folder on `sys.path`.
        installed = [one for one in sys.path if one.endswith("-packages")]
        self._stamps = {path: _stamp(path) for path in installed}
        for name in packages:
            importlib.import_module(name)
        modules = [one for one in list(sys.modules.values()) if type(one) is type(sys)]
        files = [vars(one).get("__file__") for one in modules]
        files += [sys.executable, *(path for _, path, _ in observer.events)]
        self._stamps.update({path: _stamp(path) for path in files if isinstance(path, str)})

    def suits(self, project: list[str], users_modules: Iterable[str]) -> bool:
        """Whether a process that started now would be in the same state after these imports."""
        importlib.invalidate_caches()
        return (
            project == self._observer.places.project
            and all(kind != "module" for kind, _, _ in self._observer.events)
            and sys.modules.keys().isdisjoint(users_modules)
            and all(_stamp(path) == stamp for path, stamp in self._stamps.items())
        )


def _stamp(path: str) -> tuple[int, int] | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ctime_ns, status.st_ino
