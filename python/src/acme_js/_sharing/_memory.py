"""Finds out whether an object's bytes lie in shared memory, and which file is behind that.

Start at ``find``. Asking Linux about the address covers the memory of every library. Without its
``/proc``, only memory that an ``mmap`` object owns is recognized, and its file stays unknown.
"""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import mmap
import os
import sys
import weakref
from typing import Any, NamedTuple

import numpy

#: Bits of an entry of ``/proc/self/pagemap``.
_IS_PRESENT, _IS_FILE_OR_SHARED = 1 << 63, 1 << 61


class Region:
    """A mapping of this process. ``fd`` is None if other processes cannot map it too."""

    def __init__(self, start: int, size: int, is_shared: bool) -> None:
        #: Here, "shared" includes that it may be written to.
        self.start, self.size, self.is_shared = start, size, is_shared
        self.fd: int | None = None
        self.offset = 0
        self.has_path = False

    def open(self, inode: int, path: str) -> None:
        self.fd, self.has_path = _open(inode, path), os.path.isfile(path)
        if self.fd is not None:
            weakref.finalize(self, os.close, self.fd).atexit = False
            # The kernel rounds a mapping up to whole pages.
            self.size = min(self.size, os.fstat(self.fd).st_size - self.offset)


class Place(NamedTuple):
    region: Region
    #: The position of the object's first byte in the region.
    at: int
    #: The object that owns the memory.
    owner: Any


#: The region of each owner, by its id. Reading the list of mappings takes a millisecond.
_regions: dict[int, Region] = {}


def find(value: Any) -> Place | None:
    """``value`` is an array, a tensor's untyped storage, or has the buffer protocol."""
    owners = _owners(value)
    owner = owners[-1]
    if isinstance(owner, (numpy.ndarray, bytes, bytearray)) or not (address := _address(value)):
        return None
    # Such owners as capsules have no weak references.
    anchor = next((one for one in reversed(owners) if type(one).__weakrefoffset__), value)
    region = _regions.get(id(anchor))
    # An array may outlive its closed mapping. Its region then keeps others from reading it.
    is_open = isinstance(owner, mmap.mmap) and not owner.closed
    is_resized = region and is_open and region.size != len(owner)
    if region is None or is_resized or not 0 <= address - region.start < region.size:
        region = None if _is_private(address) else _region_at(address, owner)
        if region is None:
            return None
        _regions[id(anchor)] = region
        weakref.finalize(anchor, _regions.pop, id(anchor), None).atexit = False
    return Place(region, address - region.start, owner) if region.is_shared else None


def _owners(value: Any) -> list[Any]:
    """Lists a view and the objects whose memory it shows."""
    owners = [value]
    while True:
        last = owners[-1]
        # `as_strided` puts an object of its own between two arrays.
        is_view = isinstance(last, numpy.ndarray) or type(last).__name__ == "DummyArray"
        base = last.base if is_view else last.obj if type(last) is memoryview else None
        if base is None:
            return owners
        owners.append(base)


def _address(value: Any) -> int:
    """Returns 0 for an object without bytes, or one that is closed."""
    if isinstance(value, numpy.ndarray):
        return int(numpy.asarray(value).__array_interface__["data"][0]) if value.size else 0
    if hasattr(type(value), "data_ptr"):
        return int(value.data_ptr()) if value.nbytes() else 0
    with contextlib.suppress(TypeError):
        return ctypes.addressof(value)
    with contextlib.suppress(ValueError, BufferError):
        return _address(numpy.frombuffer(value, "u1"))
    return 0


def _is_private(address: int) -> bool:
    """A quick test that rules out the ordinary memory of libraries."""
    with contextlib.suppress(OSError), open("/proc/self/pagemap", "rb", 0) as pages:
        entry = os.pread(pages.fileno(), 8, address // mmap.PAGESIZE * 8)
        bits = int.from_bytes(entry, sys.byteorder)
        return bool(bits & _IS_PRESENT) and not bits & _IS_FILE_OR_SHARED
    return False


def _region_at(address: int, owner: Any) -> Region | None:
    whole = (_address(owner), len(owner)) if isinstance(owner, mmap.mmap) else None
    try:
        with open("/proc/self/maps", errors="surrogateescape") as file:
            lines = file.readlines()
    except OSError:
        return Region(*whole, is_shared=not memoryview(owner).readonly) if whole else None
    for line in lines:
        span, permissions, offset, _, inode, *path = line.rstrip("\n").split(None, 5)
        start, end = (int(one, 16) for one in span.split("-"))
        if start <= address < end:
            # The kernel may join neighbouring mappings of one file, or split one.
            region = Region(*whole or (start, end - start), permissions[1::2] == "ws")
            region.offset = int(offset, 16) + region.start - start
            if region.is_shared:
                region.open(int(inode), "".join(path))
            return region
    return None


def _open(inode: int, path: str) -> int | None:
    """Opens a mapped file. If it has been deleted, its owner usually still has a descriptor."""
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            if os.fstat(int(name)).st_ino == inode and os.readlink(f"/proc/self/fd/{name}") == path:
                if fcntl.fcntl(int(name), fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDWR:
                    return os.dup(int(name))
    with contextlib.suppress(OSError):
        if os.path.isfile(path) and os.stat(path).st_ino == inode:
            return os.open(path, os.O_RDWR)
    return None
