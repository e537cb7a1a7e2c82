"""Takes the records of the preloaded library (``observe.c``) from their file after each call.

They show the files of compiled libraries and of child processes. The worker interprets them, but
cannot take them itself, because this process may have begun the next call of a batch by then.
"""

from __future__ import annotations

import contextlib
import os
import re
import stat
from collections.abc import Callable
from typing import Any

RECORD = re.compile(r"([RUXWNDMG])[ \da-z]*\0([^\0]*)\0([^\0]*)\0")
LOST = "G records\0\0\0"

# Taken before `openers.py` wraps it.
_posix_open = [os.open]


class Records:
    def __init__(self, path: str | None, places: Any) -> None:
        self._places = places
        self._descriptor = -1
        #: How many bytes the library had written when the records were last taken.
        self.taken_bytes = 0
        # The variable is gone if a wrapper has started this interpreter without the library.
        if path is not None and os.environ.get("ACME_FILE_RECORDS") == path:
            with contextlib.suppress(OSError):
                self._descriptor = _posix_open[0](path, os.O_RDWR)
                self._inode = os.fstat(self._descriptor).st_ino

    @property
    def are_available(self) -> bool:
        return self._descriptor >= 0

    def take(self, is_known: Callable[[str], bool]) -> tuple[str, list[str]]:
        """Returns the new records about the user's files, and the paths that they show as read.

        Reads of files for which ``is_known`` is true are left out.
        """
        kept, reads = [], []
        for record in RECORD.finditer(self._read()):
            kind, *paths = record.groups()
            if kind != "G" and not any(one and self._places.is_users_data(one) for one in paths):
                continue
            if kind in "RUN":
                path = self._places.absolute(paths[0])
                if is_known(path):
                    continue
                reads.append(path)
            kept.append(record.group())
        return "".join(kept), reads

    def _read(self) -> str:
        self.taken_bytes = 0
        if not self.are_available:
            return ""
        try:
            found = os.fstat(self._descriptor)
            # The function may have closed the descriptor, or deleted the file.
            if found.st_ino != self._inode or found.st_nlink == 0:
                return LOST
            lost = LOST if found.st_mode & stat.S_IXUSR else ""
            if lost:
                os.fchmod(self._descriptor, 0o600)
            if found.st_size == 0:
                return lost
            data = os.pread(self._descriptor, found.st_size, 0)
            os.ftruncate(self._descriptor, 0)
        except OSError:
            return LOST
        self.taken_bytes = len(data)
        return data.decode(errors="replace") + lost
