"""Detects edits of the user's modules, for the helper process that expands Dask graphs into tasks.

The helper must use the same code as the workers. A worker imports a file once, at some time after
its start, so if the file has changed since, only the worker knows which version it has. The import
hook ``UserCode`` refuses such a file. Installed packages are not watched: they have thousands of
files, and the helper is replaced together with the workers anyway.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from types import ModuleType

STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep


class ChangedModule(BaseException):
    """Not an ``Exception``, so that an optional import cannot fall back to other code."""


class UserCode:
    """An import hook that records the version of each of the user's files."""

    def __init__(self) -> None:
        #: When the oldest worker connected, in seconds since the epoch. None without workers.
        self.workers_since: float | None = None
        #: The folder of uploaded files, which every worker has received as they are here.
        self.uploads: str | None = None
        self._versions: dict[str, int | None] = {}

    def is_stale(self) -> bool:
        """Whether a file has changed since this process imported it."""
        return any(_changed_ns(path) != version for path, version in self._versions.items())

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        for finder in sys.meta_path:
            if finder is self or not hasattr(finder, "find_spec"):
                continue
            spec = finder.find_spec(name, path, target)
            if spec is not None:
                if spec.has_location and spec.origin and self._is_watched(spec.origin):
                    self._record(spec.origin)
                return spec
        return None

    def _is_watched(self, file: str) -> bool:
        is_uploaded = self.uploads is not None and file.startswith(self.uploads + os.sep)
        return not (is_uploaded or file.startswith(STANDARD_LIBRARY) or "-packages/" in file)

    def _record(self, file: str) -> None:
        version = _changed_ns(file)
        if version and self.workers_since is not None and version / 1e9 > self.workers_since:
            raise ChangedModule(
                f"{file} has changed since the workers started, so they may have another version: "
                "call client.restart()"
            )
        self._versions[file] = version


def _changed_ns(file: str) -> int | None:
    """Returns the ctime, which also changes if a copy keeps its original's modification time."""
    try:
        return os.stat(file).st_ctime_ns
    except OSError:
        return None
