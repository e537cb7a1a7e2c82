"""Warms up a spare process for a future map by importing installed packages.

Large packages are slow to import, so ``Spare`` imports them before the function is known. When a
map arrives, ``Spare.suits`` checks that nothing which those imports used has changed since.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import os
import sys
from collections.abc import Iterable, Iterator
from typing import Any

from _acme.importing import search_path
from _acme.observing import observe
from _acme.observing.openers import Opener

#: The files in these folders have no persistent versions.
KERNEL_FOLDERS = ("/proc/", "/sys/", "/dev/")

_stat = os.stat
#: The observer replaces ``_stat`` too. Its wrapper is slow for the thousands of files of packages.
_plain_stat = functools.partial(os.stat)


class Spare:
    """Imports packages in advance. ``observer`` must be installed, to see the files they open."""

    def __init__(
        self, packages: Iterable[str], path: list[search_path.Entry], observer: Any
    ) -> None:
        self._observer = observer
        self._path = path
        search_path.apply(path)
        # Installing or removing a package changes its folder on `sys.path`.
        installed = [one for one in sys.path if one.endswith("-packages")]
        self._stamps = {one: stamp(one) for one in installed}
        #: Whether each path that an import checked existed.
        self._existed: dict[str, bool] = {}
        with self._noting_lookups():
            for name in packages:
                importlib.import_module(name)
        modules = [one for one in list(sys.modules.values()) if type(one) is type(sys)]
        files = [vars(one).get("__file__") for one in modules]
        opened = (path for head, path, _ in observer.events if head == observe.OPENED)
        files += [sys.executable, *(one for one in opened if not one.startswith(KERNEL_FOLDERS))]
        self._stamps.update({one: stamp(one) for one in files if isinstance(one, str)})

    @contextlib.contextmanager
    def _noting_lookups(self) -> Iterator[None]:
        """Records the paths that packages check or list while they are imported."""
        originals = {name: getattr(os, name) for name in ("stat", "access", "listdir", "scandir")}

        def record(function: Any, args: Any, keywords: Any) -> Any:
            path = args[0] if args else keywords.get("path", ".")
            # Record only during the imports, since a package may keep the wrapper.
            if os.stat is not _stat and isinstance(path, (str, os.PathLike)):
                path = os.path.abspath(path)
                self._existed[path] = stamp(path) is not None
                if function.__name__.endswith("dir"):
                    self._stamps[path] = stamp(path)
            return function(*args, **keywords)

        vars(os).update({name: Opener(one, record) for name, one in originals.items()})
        try:
            yield
        finally:
            vars(os).update(originals)

    def suits(
        self, project: list[str], path: list[search_path.Entry], users_modules: Iterable[str]
    ) -> bool:
        """Whether a process that started now would be in the same state after these imports."""
        importlib.invalidate_caches()
        return (
            project == self._observer.places.project
            and path == self._path
            and all(head != observe.MODULE for head, _, _ in self._observer.events)
            and sys.modules.keys().isdisjoint(users_modules)
            and all(stamp(one) == before for one, before in self._stamps.items())
            and all(os.path.exists(one) == was for one, was in self._existed.items())
        )


def stamp(path: str) -> tuple[int, int] | None:
    """The change time and inode of a file or folder, or None if it is missing."""
    try:
        status = _plain_stat(path)
    except OSError:
        return None
    return status.st_ctime_ns, status.st_ino
