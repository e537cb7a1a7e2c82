"""Pickles a result for the worker, and writes its large buffers into the worker's layout.

The worker lays out and publishes each result file. This process only fills in the given byte
ranges, so large buffers never pass through a pipe. ``held-arrays.ts`` is the other side.

``Pickles.of`` separates the buffers from the pickle. Results that differ only in their arrays then
have the same pickle, and so the same layout. ``Holder`` waits for the layout of the first such
result, and gets those of the following calls with it.
"""

from __future__ import annotations

import binascii
import contextlib
import errno
import io
import json
import os
import pickle
import sys
from typing import Any, NamedTuple

from _acme.observing import native

#: Buffers of at least this size are held, or else sent as messages of their own.
LARGE_BYTES = 65_536
#: Further small arrays stay inside the pickle, since each buffer is a piece of the answer.
SMALL_BUFFERS_MAX = 64
#: The bytes copied, checksummed and written at a time, chosen to fit the CPU cache.
CHUNK_BYTES = 262_144


class Pickled(NamedTuple):
    body: bytes
    buffers: list[memoryview]
    #: The positions of the large buffers whose memory can be written to a file unchanged.
    holdable: list[int]


class Pickles(pickle.Pickler):
    """Pickles one result after another, with plain arrays outside of the pickle."""

    def __init__(self) -> None:
        self._file = io.BytesIO()
        super().__init__(self._file, protocol=5, buffer_callback=self._stays_inside)
        self._buffers: list[memoryview] = []
        self._holdable: list[int] = []
        self._plain: pickle.PickleBuffer | None = None
        self._has_exception = False

    def of(self, value: Any) -> Pickled:
        # A call's result is its kind and its content, which may be a pickle itself.
        if type(value) is tuple and type(value[1]) is bytes and len(value[1]) >= LARGE_BYTES:
            value = value[0], pickle.PickleBuffer(value[1])
        try:
            self.dump(value)
            # The worker needs the elements of an exception's arrays to format its message.
            holdable = [] if self._has_exception else self._holdable
            return Pickled(self._file.getvalue(), self._buffers, holdable)
        finally:
            # `clear_memo` would keep a large result's table, and walk it after each later result.
            self.memo = {}
            self._file.seek(0)
            self._file.truncate()
            self._buffers, self._holdable, self._plain = [], [], None
            self._has_exception = False

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if kind is getattr(sys.modules.get("numpy"), "ndarray", None):
            dtype = value.dtype.str
            if dtype[1] in "iufc" and dtype[0] in "<|" and value.flags.c_contiguous:
                # This is half as long as NumPy's own pickle, and quicker to write and to read.
                self._plain = pickle.PickleBuffer(value)
                return kind, (value.shape, dtype, self._plain)
        elif isinstance(value, BaseException):
            self._has_exception = True
        return NotImplemented

    def _stays_inside(self, buffer: pickle.PickleBuffer) -> bool:
        memory, is_plain = buffer.raw(), buffer is self._plain
        if len(memory) < LARGE_BYTES:
            if not is_plain or len(self._buffers) >= SMALL_BUFFERS_MAX:
                return True
        elif is_plain or _is_of_bytes(buffer):
            self._holdable.append(len(self._buffers))
        self._buffers.append(memory)
        return False


def _is_of_bytes(buffer: pickle.PickleBuffer) -> bool:
    """Whether a buffer is a byte string or a slice of one, and not an array's."""
    owner = memoryview(buffer).obj
    return type(owner.obj if type(owner) is memoryview else owner) is bytes


class Holder:
    """Writes held buffers. Create it before ``os.open`` is wrapped, so that goes unrecorded."""

    def __init__(self, wire: Any) -> None:
        self._wire = wire
        self._open = native.unrecorded_opener()
        #: Reused, because allocating memory for each chunk would cause page faults.
        self._chunk = memoryview(bytearray(CHUNK_BYTES))
        #: The files of the batch's next calls, last call first. They hold for equal pickles.
        self._layouts: list[list[dict[str, Any]]] = []

    def forget_layouts(self) -> None:
        self._layouts = []

    def write_ahead(self, held: list[memoryview]) -> list[list[int]] | None:
        """Writes the next call's files, and returns the checksums of their parts.

        Without a layout or after an error it returns None, and ``hand_over`` must follow.
        """
        if not self._layouts:
            return None
        files = self._layouts.pop()
        answers = [self._write(one, held, os.O_CREAT | os.O_EXCL) for one in files]
        if all("sums" in one for one in answers):
            return [one["sums"] for one in answers]
        for one in files:
            with contextlib.suppress(OSError):
                os.unlink(one["path"].encode())
        return None

    def hand_over(self, held: list[memoryview]) -> None:
        """Serves the worker's requests until it has fetched or released the buffers."""
        self._layouts = []
        while held:
            pieces = self._wire.receive()
            request: dict[str, Any] = json.loads(pieces[0]) if pieces else {"op": "release"}
            if request["op"] == "write":
                # Do not create the file: if it is missing, this process sees a different folder.
                self._wire.answer(json.dumps(self._write(request, held, 0)).encode())
            elif request["op"] == "send":
                while held:
                    self._wire.write(held.pop(0))
            else:
                self._layouts = request.get("layouts", [])[::-1]
                held.clear()

    def _write(self, file: dict[str, Any], held: list[memoryview], flags: int) -> dict[str, Any]:
        try:
            fd = self._open(file["path"].encode(), os.O_WRONLY | flags)
        except OSError:
            return {}
        try:
            try:
                if not _resize(fd, file["size"]):
                    return {}
                parts = [(held[k][start:end], at) for k, start, end, at in file["ranges"]]
                sums = [_write_at(fd, memory, at, self._chunk) for memory, at in parts]
            finally:
                # Network file systems report a full quota only now.
                os.close(fd)
        except OSError as error:
            code = errno.errorcode.get(error.errno or errno.EIO, "EIO")
            return {"error": {"code": code, "message": f"{code}: {error.strerror}"}}
        return {"sums": sums}


def _resize(fd: int, size: int) -> bool:
    """Returns False if the file system supports only sequential writes."""
    try:
        os.ftruncate(fd, size)
    except OSError:
        return False
    return True


def _write_at(fd: int, memory: memoryview, position: int, chunk: memoryview) -> int:
    """Writes memory at a file position, and returns its CRC-32."""
    total = 0
    for start in range(0, len(memory), CHUNK_BYTES):
        # A copy, so that checksum and file agree even if a thread still changes the array.
        rest = chunk[: len(memory) - start]
        rest[:] = memory[start : start + CHUNK_BYTES]
        total = binascii.crc32(rest, total)
        while rest:
            written = os.pwrite(fd, rest, position)
            if written == 0:
                raise OSError(errno.EIO, "the system wrote 0 bytes")
            position += written
            rest = rest[written:]
    return total
