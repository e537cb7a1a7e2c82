"""Collects the file accesses that ``observe.c``, a C library preloaded into this process, records.

The library appends its records to a file, and ``Library.take`` reads the new ones after each call.
The worker interprets them, but cannot read the file itself, because this process may have begun the
next call of a batch by then.
"""

from __future__ import annotations

import contextlib
import os
import stat
from collections.abc import Callable

from _acme.observing import records

VARIABLE = "ACME_FILE_RECORDS"
LOST = records.joined([records.LOST])


class Library:
    def __init__(self, path: str | None) -> None:
        #: Whether this process runs with the library.
        self.is_loaded = False
        #: How many bytes were written for the records that were last taken, and to erase them.
        self.written_bytes = 0
        self._container: _Container | None = None
        # The variable is gone if a wrapper has started this interpreter without the library.
        here = os.environ.get(VARIABLE, "")
        if path is not None and os.path.basename(here) == os.path.basename(path):
            with contextlib.suppress(OSError, ImportError, AttributeError):
                # In a container the file has another path, and so may any other.
                self._container = _Container() if here != path else None
                self._descriptor = os.open(here, os.O_RDWR)
                self._appending = os.open(here, os.O_WRONLY | os.O_APPEND)
                self._inode = os.fstat(self._descriptor).st_ino
                self._file = records.AppendedFile(self._descriptor, erases=True)
                self._record_libraries = _libraries_recorder()
                self.is_loaded = True

    def append(self, record: records.Record) -> None:
        """Adds a record of Python's own hooks, unless the function has closed the descriptor."""
        with contextlib.suppress(OSError):
            if self._container is not None:
                self._container.append(record)
            elif self.is_loaded and os.fstat(self._appending).st_ino == self._inode:
                os.write(self._appending, records.joined([record]).encode())

    def adopt(self, own: list[records.Record]) -> list[records.Record]:
        """Takes over the records of Python's hooks if they need translating. Returns the others."""
        if self._container is None or not self.is_loaded:
            return own
        for record in own:
            self.append(record)
        return []

    def is_on_host(self, path: str) -> bool:
        """Whether the worker knows a file by this path."""
        return self._container is None or self._container.is_in_place(path)

    def peek(self) -> list[records.Record]:
        return self._file.peek() if self.is_loaded else []

    def take(self) -> str:
        """Returns the records since the last time."""
        self.written_bytes = 0
        if not self.is_loaded:
            return ""
        self._record_libraries()
        try:
            found = os.fstat(self._descriptor)
            # The function may have closed the descriptor, or deleted the file.
            if found.st_ino != self._inode or found.st_nlink == 0:
                return LOST
            is_damaged = bool(found.st_mode & stat.S_IXUSR)
            if is_damaged:
                os.fchmod(self._descriptor, 0o600)
            data, has_lost = self._file.take(found.st_size, is_damaged)
        except OSError:
            return LOST
        self.written_bytes = len(data) + self._file.erased_bytes
        return data.decode(errors="replace") + (LOST if is_damaged or has_lost else "")


def _libraries_recorder() -> Callable[[], object]:
    """Returns the function that records what ``dlopen`` has loaded, which no wrapper sees."""
    try:
        import ctypes

        record = ctypes.CDLL(None).acme_record_libraries
    except (ImportError, OSError, AttributeError):
        return lambda: None
    record.restype = None
    return record


class _Container:
    """The library's functions for the paths of a container; see ``host-paths.h``."""

    def __init__(self) -> None:
        import ctypes

        library = ctypes.CDLL(None)
        self._append, self._is_in_place = library.acme_append_record, library.acme_is_in_place

    def append(self, record: records.Record) -> None:
        """Appends a record with the host's paths, unless it is about the image."""
        data = records.joined([record]).encode()
        self._append(data, len(data))

    def is_in_place(self, path: str) -> bool:
        return bool(self._is_in_place(os.fsencode(path)))


def unrecorded_opener() -> Callable[[bytes, int], int]:
    """Returns a function like ``os.open``, for acme's own files, that leaves no record."""
    system_open = os.open
    try:
        import ctypes

        library_open = ctypes.CDLL(None).acme_open_unrecorded
    except (ImportError, OSError, AttributeError):
        return lambda path, flags: system_open(path, flags, 0o666)

    def opened(path: bytes, flags: int) -> int:
        descriptor: int = library_open(path, flags)
        if descriptor < 0:
            raise OSError(-descriptor, os.strerror(-descriptor))
        return descriptor

    return opened
