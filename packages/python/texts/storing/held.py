"""Pickles a result, and holds its large arrays until the worker says where to write them.

The worker lays out and publishes the result file. This process only fills in the given byte ranges,
so the arrays never pass through a pipe. ``held-arrays.ts`` is the other side.

``pickled`` separates the arrays from the pickle, and ``Holder.hand_over`` writes or sends them.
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

#: Buffers of at least this size are kept out of the pickle.
OUT_OF_BAND_BYTES = 65_536
#: The bytes copied, checksummed and written at a time, chosen to fit the CPU cache.
CHUNK_BYTES = 262_144


class _Pickler(pickle.Pickler):
    """Records the arrays whose memory can be written to a file unchanged."""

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
        # Check the array, not its buffer: NumPy passes a transposed view if it is not in C order.
        if type(value) is getattr(sys.modules.get("numpy"), "ndarray", None):
            is_numbers = value.dtype.kind in "iufc" and value.dtype.str[0] in "<|"
            if is_numbers and value.flags.c_contiguous:
                self.plain[id(value)] = value
        elif isinstance(value, BaseException):
            # Hold nothing, because the worker needs array elements to format the error message.
            self.has_exception = True
        return NotImplemented


def pickled(
    value: Any, may_hold: bool
) -> tuple[bytes, list[int | None], list[memoryview], list[memoryview]]:
    """Returns the pickle, the sizes of its buffers, the buffers to send now, and those to hold.

    The size is None for each buffer that is sent now.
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
    """Serves held arrays. Create it before ``os.open`` is wrapped, so its writes go unrecorded."""

    def __init__(self, wire: Any) -> None:
        self._wire = wire
        self._open = os.open
        #: Reused, because allocating memory for each chunk would cause page faults.
        self._chunk = memoryview(bytearray(CHUNK_BYTES))

    def hand_over(self, held: list[memoryview]) -> None:
        """Serves the worker's requests until it has fetched or released the arrays."""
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
            # Never create the file: if it is missing, this process sees a different folder.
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
