"""Reads large results from their files, so that they need not pass through ``acme serve``."""

from __future__ import annotations

import binascii
import contextlib
import io
import os
from collections.abc import Iterator
from typing import IO, Any

import numpy

from acme_js._errors import AcmeError

#: The bytes that are read and checksummed at a time, chosen to fit the CPU cache.
CHUNK_BYTES = 2**20


def stored_parts(place: dict[str, Any], is_pickle: bool) -> list[Any]:
    """Returns the ranges of a result's file, as ``file`` of a ``value`` event describes them.

    The checksum is that of the bytes returned, since an update may replace the file at any time.
    """
    parts: list[Any] = [None] * len(place["ranges"])
    total, position = 0, place["at"]
    with contextlib.suppress(FileNotFoundError), _opened(place["path"]) as file:
        file.seek(position)
        for number, (at, length) in sorted(enumerate(place["ranges"]), key=lambda one: one[1]):
            if length > 0:
                total = binascii.crc32(file.read(at - position), total)
                position = at + length
            if is_pickle:
                # An unpickler reads from `bytes` without copying them.
                parts[number] = file.read(length)
                total = binascii.crc32(parts[number], total)
            else:
                parts[number] = numpy.empty(length, "u1")
                total = _fill(parts[number].data, file, total)
        total = binascii.crc32(file.read(place["at"] + place["bytes"] - position), total)
        if total == place["crc32"] and file.tell() == place["at"] + place["bytes"]:
            return parts
    raise AcmeError(f"{place['path']} has changed while it was read: try again", "NO_RESULT")


def _fill(memory: memoryview, file: io.BufferedReader, total: int) -> int:
    """Returns the CRC-32, continued from ``total``."""
    for start in range(0, len(memory), CHUNK_BYTES):
        chunk = memory[start : start + CHUNK_BYTES]
        file.readinto(chunk)
        total = binascii.crc32(chunk, total)
    return total


@contextlib.contextmanager
def handed_over(path: str) -> Iterator[IO[bytes]]:
    """Opens the file in which a worker has left an unstored result, and then deletes it."""
    try:
        with _opened(path) as file:
            yield file
    finally:
        with contextlib.suppress(OSError):
            os.remove(path)


def _opened(path: str) -> io.BufferedReader:
    """Avoids ``open``, which a worker records as a use of the file by its call."""
    return io.BufferedReader(io.FileIO(path))
