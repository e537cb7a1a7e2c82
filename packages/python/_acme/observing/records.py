"""The format of records, and the files to which several processes append them.

A record describes one thing that a call did, such as reading a file. It is three strings that each
end in NUL: a head that gives its kind, a path, and a second string. The header of ``observe.c``
describes the kinds. ``joined`` and ``parsed`` convert records to and from text, and
``AppendedFile`` reads the new records of a file.
"""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Iterable, Iterator

#: A head, a path and a second string.
Record = tuple[str, str, str]

#: Says that records were lost.
LOST: Record = ("G records", "", "")
#: A file of records is emptied once it has this size. The preloaded library stops at 64 MiB.
EMPTIED_BYTES = 4 * 2**20
#: How often a file that is due to be emptied is read again because it has grown meanwhile.
REREADS_MAX = 8

_SURROGATE = re.compile("[\ud800-\udfff]")


def version(found: os.stat_result) -> str:
    """Returns the part of a head that follows the kind. Times before 1970 wrap around, as in C."""
    modified, modified_ns = divmod(found.st_mtime_ns, 1_000_000_000)
    changed, changed_ns = divmod(found.st_ctime_ns, 1_000_000_000)
    return (
        f" {found.st_size} {modified % 2**64} {modified_ns} {found.st_ino}"
        f" {changed % 2**64} {changed_ns} {found.st_dev % 2**64}"
    )


def version_of(path: str) -> str | None:
    """Returns the version of a regular file, or None for anything else."""
    try:
        found = os.stat(path)
    except (OSError, ValueError):
        return None
    return version(found) if stat.S_ISREG(found.st_mode) else None


def joined(records: Iterable[Record]) -> str:
    """Returns the text of records. Bytes that are not UTF-8 are replaced, as in the library's."""
    text = "".join([f"{head}\0{path}\0{second}\0" for head, path, second in records])
    return text if text.isascii() else _SURROGATE.sub("\ufffd", text)


def parsed(text: str) -> Iterator[Record]:
    strings = iter(text.split("\0"))
    return zip(strings, strings, strings)


class AppendedFile:
    """Reads what has been appended to a file since the last time, while writers may be running.

    Emptying the file would lose what is appended just before, so that is done rarely. With
    ``erases``, what has been read is overwritten with zeros, because the preloaded library omits a
    record that it still finds where it last wrote it.
    """

    def __init__(self, descriptor: int, erases: bool) -> None:
        self._descriptor = descriptor
        self._erases = erases
        self._offset = 0
        #: How many zeros the last ``take`` has written.
        self.erased_bytes = 0

    def peek(self) -> list[Record]:
        """Returns what the next ``take`` would have."""
        try:
            size = os.fstat(self._descriptor).st_size - self._offset
            data = os.pread(self._descriptor, size, self._offset) if size else b""
        except (OSError, ValueError):
            return [LOST]
        return list(parsed(data.decode(errors="replace")))

    def take(self, size: int, is_damaged: bool = False) -> tuple[bytes, bool]:
        """Returns the new records of the file, which has this size, and whether any were lost.

        ``is_damaged`` says that a write has failed, so that a partial record will stay partial.
        """
        self.erased_bytes = 0
        if size == self._offset:
            return b"", False
        if size < self._offset:
            # Someone else has cut the file, perhaps within a record.
            self._offset = 0
            os.ftruncate(self._descriptor, 0)
            return b"", True
        if size >= EMPTIED_BYTES:
            return self._take_and_empty(size)
        data = os.pread(self._descriptor, size - self._offset, self._offset)
        whole = _whole_records(data)
        # A write that crosses a page becomes visible in parts, so its record is left for later.
        count = len(data if is_damaged else whole)
        if self._erases:
            self.erased_bytes = os.pwrite(self._descriptor, bytes(count), self._offset)
        self._offset += count
        return whole, False

    def _take_and_empty(self, size: int) -> tuple[bytes, bool]:
        data = b""
        for _ in range(REREADS_MAX):
            start = self._offset + len(data)
            data += os.pread(self._descriptor, max(0, size - start), start)
            size = os.lseek(self._descriptor, 0, os.SEEK_END)
            if size == self._offset + len(data):
                break
        os.ftruncate(self._descriptor, 0)
        is_complete = size == self._offset + len(data)
        self._offset = 0
        return _whole_records(data), not is_complete


def _whole_records(data: bytes) -> bytes:
    """Drops a partial record from the end. A whole record has three NULs."""
    end = len(data)
    for _ in range(data.count(0) % 3 + 1):
        end = data.rfind(0, 0, end)
    return data[: end + 1]
