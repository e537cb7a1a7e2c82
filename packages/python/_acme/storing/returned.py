"""Pickles a result that is not stored, but returned to the user's Python.

A large pickle is written to a file in the map's temporary folder while it is made, and only the
file's path is sent. The reader deletes the file.
"""

from __future__ import annotations

import contextlib
import errno
import io
import os
from typing import IO, Any

from _acme.pickling import pickler

#: Pickles of at least this size go through a file.
FILE_BYTES = 2**18
#: If the disk is full, a pickle of up to this size is sent instead.
SENT_BYTES = 2**28
#: What comes before the path. A pickle begins with another byte.
IN_FILE = b"@"


def pickle_or_path(value: Any, folder: str) -> bytes:
    output = _Output(folder)
    try:
        pickler.dump(value, output)
        return output.finish()
    except BaseException as error:
        output.discard()
        is_full = isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT)
        if is_full and len(data := pickler.dumps(value)) <= SENT_BYTES:
            return data
        if is_full:
            problem = f"there is no space for a result of {len(data) / 1e6:.0f} MB"
            raise OSError(errno.ENOSPC, problem, folder) from None
        raise


class _Output:
    """Collects bytes in memory, and moves them to a file once they are many."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._memory = io.BytesIO()
        self._file: IO[bytes] | None = None
        self._path = ""

    def write(self, data: Any) -> None:
        # The memory of an array in Fortran order can be written only as raw bytes.
        memory = data.raw() if hasattr(data, "raw") else memoryview(data)
        if self._folder and self._memory.tell() + memory.nbytes >= FILE_BYTES:
            self._move_to_file()
        (self._file or self._memory).write(memory)

    def _move_to_file(self) -> None:
        path, self._folder = os.path.join(self._folder, f"{os.urandom(16).hex()}.pickle"), ""
        # A worker that cannot see the folder sends the bytes themselves.
        with contextlib.suppress(OSError):
            self._file, self._path = io.BufferedWriter(io.FileIO(path, "x")), path
        if self._file is not None:
            self._file.write(self._memory.getbuffer())

    def finish(self) -> bytes:
        if self._file is None:
            return self._memory.getvalue()
        self._file.close()
        return IN_FILE + os.fsencode(self._path)

    def discard(self) -> None:
        if self._file is not None:
            with contextlib.suppress(OSError):
                os.remove(self._path)
            with contextlib.suppress(OSError):
                self._file.close()
