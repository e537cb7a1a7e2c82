"""Keeps the large buffers of submitted calls in files, for as long as calls need them.

Workers map such a file, so that an array that many calls get is in a node's memory once.
"""

from __future__ import annotations

import collections
import contextlib
import os
import threading
from collections.abc import Callable, Mapping, Sequence

from acme_js._pickling._archive_stores import publishing


class BufferFiles:
    """Counts the references to each file: ``hold`` writes it, and the last ``release`` deletes it.

    ``make_folder`` is called for the first buffer, so that small calls touch no disk.
    """

    def __init__(self, make_folder: Callable[[], str]) -> None:
        self.folder = ""
        self._make_folder = make_folder
        self._lock = threading.Lock()
        self._holds: collections.Counter[str] = collections.Counter()
        #: The latest buffers. They get an extra hold, since the next calls often need them too.
        self._latest: Sequence[str] = ()

    def hold(self, names: Sequence[str], buffers: Mapping[str, memoryview]) -> None:
        if not names:
            return
        self.folder = self.folder or self._make_folder()
        distinct = list(dict.fromkeys(names))
        with self._lock:
            new = [name for name in distinct if name not in self._holds]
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
                with contextlib.suppress(OSError):
                    os.remove(os.path.join(self.folder, name))
