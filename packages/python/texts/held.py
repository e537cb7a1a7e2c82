"""Pickles a result, and keeps its large arrays until the worker has said where they belong.

The worker lays out the file of the result and publishes it. This process only fills in the ranges
that it is given, so the arrays pass through no pipe. ``held-arrays.ts`` is the other side.
"""

from __future__ import annotations

import binascii
import errno
import io
import json
import os
import pickle
import sys
from typing import Any

#: Memory from this size on stays out of the pickle.
OUT_OF_BAND_BYTES = 65_536
#: Copied, summed and written at a time; it fits into the processor's cache.
CHUNK_BYTES = 262_144


class _Pickler(pickle.Pickler):
    """Notes the arrays whose memory is exactly what a file stores."""

    def __init__(self, file: io.BytesIO, buffers: list[pickle.PickleBuffer]) -> None:
        def stays_inside(buffer: pickle.PickleBuffer) -> bool:
            is_small = buffer.raw().nbytes < OUT_OF_BAND_BYTES
            if not is_small:
                buffers.append(buffer)
            return is_small

        super().__init__(file, protocol=5, buffer_callback=stays_inside)
        self.plain: dict[int, Any] = {}
        self.has_exception = False

    def reducer_override(self, value: Any) -> Any:
        # The buffer does not tell: NumPy hands over a transposed view of an array in another order.
        if type(value) is getattr(sys.modules.get("numpy"), "ndarray", None):
            is_numbers = value.dtype.kind in "iufc" and value.dtype.str[0] in "<|"
            if is_numbers and value.flags.c_contiguous:
                self.plain[id(value)] = value
        elif isinstance(value, BaseException):
            # The worker makes a message of its arguments, for which it needs their elements.
            self.has_exception = True
        return NotImplemented


def pickled(
    value: Any, may_hold: bool
) -> tuple[bytes, list[int | None], list[memoryview], list[memoryview]]:
    """The pickle, the sizes of its buffers, the buffers to send at once, and those to hold.

    The size of a buffer that is sent is None.
    """
    file = io.BytesIO()
    buffers: list[pickle.PickleBuffer] = []
    pickler = _Pickler(file, buffers)
    pickler.dump(value)
    plain = pickler.plain if may_hold and not pickler.has_exception else {}
    sizes: list[int | None] = []
    sent: list[memoryview] = []
    held: list[memoryview] = []
    for buffer in buffers:
        is_held = id(memoryview(buffer).obj) in plain
        (held if is_held else sent).append(buffer.raw())
        sizes.append(buffer.raw().nbytes if is_held else None)
    return file.getvalue(), sizes, sent, held


class Holder:
    """To be made before ``os.open`` is wrapped: a result is no file that the call wrote."""

    def __init__(self, wire: Any) -> None:
        self._wire = wire
        self._open = os.open
        #: Kept, because new memory for each chunk would cost page faults.
        self._chunk = memoryview(bytearray(CHUNK_BYTES))

    def hand_over(self, held: list[memoryview]) -> None:
        """Follows the worker's requests until it has no more use for the arrays."""
        while held:
            pieces = self._wire.receive()
            request: dict[str, Any] = json.loads(pieces[0]) if pieces else {"op": "release"}
            if request["op"] == "write":
                answer = self._write(request, held)
                self._wire.answer(json.dumps(answer).encode())
            elif request["op"] == "send":
                while held:
                    self._wire.write(held.pop(0))
            else:
                held.clear()

    def _write(self, request: dict[str, Any], held: list[memoryview]) -> dict[str, Any]:
        path, ranges = request["path"], request["ranges"]
        try:
            # Never created here: a file of that name in another folder would be of no use.
            fd = self._open(path.encode(), os.O_WRONLY)
        except OSError:
            return {}
        try:
            try:
                if not _resize(fd, request["size"]):
                    return {}
                parts = [(held[k][start:end], at) for k, start, end, at in ranges]
                sums = [_write_at(fd, memory, at, self._chunk) for memory, at in parts]
            finally:
                # Network file systems report a full quota only now.
                os.close(fd)
        except OSError as error:
            code = errno.errorcode.get(error.errno or errno.EIO, "EIO")
            return {"error": {"code": code, "message": f"{code}: {error.strerror}"}}
        return {"sums": sums}


def _resize(fd: int, size: int) -> bool:
    """False on a file system whose files can only be written from start to end."""
    try:
        os.ftruncate(fd, size)
    except OSError:
        return False
    return True


def _write_at(fd: int, memory: memoryview, position: int, chunk: memoryview) -> int:
    """Gives the CRC-32 of what was written."""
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
