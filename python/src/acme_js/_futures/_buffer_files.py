"""Keeps the large buffers of submitted calls in files, for as long as calls need them.

Workers map such a file, so that an array that many calls get is in a node's memory once.
"""

from __future__ import annotations

import collections
import contextlib
import os
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from acme_js._pickling._archive_stores import publishing


class BufferFiles:
    """Counts the references to each file: ``hold`` writes it, and the last ``release`` deletes it.

    The folder is made for the first buffer, so that small calls touch no disk. ``place`` asks the
    server for one. Unless the calls are local, it is in ``parent``, or else in the working
    directory of this moment: a later one may be temporary.
    """

    def __init__(
        self,
        is_local: Callable[[], bool],
        place: Callable[[dict[str, Any]], Any],
        parent: str | None = None,
    ) -> None:
        self.folder = ""
        self._is_local, self._place = is_local, place
        self._parent = parent or os.getcwd()
        self._lock = threading.Lock()
        self._holds: collections.Counter[str] = collections.Counter()
        self._written: set[str] = set()
        #: The latest buffers. They get an extra hold, since the next calls often need them too.
        self._latest: Sequence[str] = ()

    def new_folder(self) -> str:
        """Makes a folder that the workers see, and that stays until the pool ends."""
        wish = {"isTemporary": True, "isLocal": self._is_local(), "parent": self._parent}
        return str(self._place(wish)["objects"])

    def hold(self, names: Sequence[str], buffers: Mapping[str, memoryview]) -> None:
        if not names:
            return
        if not os.path.isdir(self.folder):
            self.folder, self._written = self.new_folder(), set()
        distinct = list(dict.fromkeys(names))
        with self._lock:
            new = [name for name in distinct if name not in self._written]
            self._written.update(new)
            self._holds.update([*names, *distinct])
        try:
            for name in new:
                with publishing(os.path.join(self.folder, name)) as file:
                    file.write(buffers[name])
        except BaseException:
            self.release([*names, *distinct])
            raise
        before, self._latest = self._latest, distinct
        self.release(before)

    def release(self, names: Sequence[str]) -> None:
        with self._lock:
            self._holds.subtract(names)
            for name in {name for name in names if self._holds[name] == 0}:
                del self._holds[name]
                self._written.discard(name)
                with contextlib.suppress(OSError):
                    os.remove(os.path.join(self.folder, name))
