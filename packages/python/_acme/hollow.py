# Opens a pickled graph whose large buffers have stayed where it came from, for materialize.py, and
# tells whether somebody has missed them.
import bisect
import ctypes
import io
import mmap
import operator
import pickle
import sys
import types

# `ArrayUnpickler` is slow: it is used only if so many bytes are missing for each that it reads.
SLOW_READING = 32


class Hollow:
    """Memory in place of large buffers: of their size, but none is taken while nobody reads it.

    To unfold a graph is to move its arrays about, not to look into them. Whether somebody has all
    the same is known from the pages, since the system gives one to whoever reads.
    """

    def __init__(self):
        # Address, place among the buffers, memory; in the order of their addresses.
        self.parts = []
        self.is_possible = True
        self.stand_ins = 0

    def open(self, payload, missing):
        """The value of a payload, some of whose frames are missing; see `fill`."""
        from distributed.protocol.serialize import deserialize

        frames = list(payload.frames)
        self.fill(frames, missing)
        kept = types.ModuleType("_acme_kept")
        kept.bytes = lambda at: self.stands_for(bytes, frames[at])
        kept.str = lambda at: self.stands_for(str, frames[at])
        sys.modules[kept.__name__] = kept
        try:
            if missing and has_array_bytes(frames[0], sum(missing.values())):
                buffers = [bytearray(one) if type(one) is bytes else one for one in frames[1:]]
                return ArrayUnpickler(io.BytesIO(frames[0]), buffers=buffers).load()
            return deserialize(payload.header, frames)
        finally:
            del sys.modules[kept.__name__]

    def fill(self, buffers, sizes):
        """Puts memory where `sizes`, by the place among the buffers, says that one is missing."""
        try:
            for at, size in sizes.items():
                flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | getattr(mmap, "MAP_NORESERVE", 0)
                buffers[at] = memory = mmap.mmap(-1, size, flags=flags)
                self.parts.append((address_of(memory), at, memory))
        except Exception:
            # Not every system has such memory.
            self.is_possible = False
            raise
        self.parts.sort(key=operator.itemgetter(0))

    def place(self, raw):
        """Where bytes would be found in what is missing: buffer, start, length; None: they are here."""
        address = address_of(raw) if self.parts else 0
        found = bisect.bisect_right(self.parts, address, key=operator.itemgetter(0)) - 1
        if found < 0:
            return None
        start, at, memory = self.parts[found]
        return [at, address - start, raw.nbytes] if address - start < len(memory) else None

    def stands_for(self, kind, buffer):
        """A text or bytes by the buffer they are in: themselves if that is here."""
        if type(buffer) is not mmap.mmap:
            return kind(buffer, *ENCODING[kind])
        self.stand_ins += 1
        return StandIn(self, kind, buffer)

    def was_read(self):
        return not self.is_possible or any(is_touched(at, memory) for at, _, memory in self.parts)


ENCODING = {bytes: (), str: ("utf-8", "surrogatepass")}


class StandIn:
    """In place of a long text or bytes; becomes them where the task is unpickled."""

    def __init__(self, hollow, kind, memory):
        self._parts = hollow, kind, memory

    @property
    def __class__(self):
        return self._parts[1]

    def __reduce_ex__(self, protocol):
        _, kind, memory = self._parts
        return kind, (pickle.PickleBuffer(memory), *ENCODING[kind])


def refuse(stand_in, *args, **kwargs):
    hollow = stand_in._parts[0]
    hollow.is_possible = False
    raise TypeError("these bytes are not here")


for name in {*dir(bytes), *dir(str)} - {*dir(object)} | {"__eq__", "__hash__", "__repr__"}:
    setattr(StandIn, name, refuse)


def has_array_bytes(pickled, missing_bytes):
    """Whether it may pay to read it with `ArrayUnpickler`."""
    if len(pickled) * SLOW_READING > missing_bytes:
        return False
    text = bytes(pickled)
    return b"_acme_kept\nbytes" in text and b"core.multiarray" in text


class ArrayUnpickler(pickle._Unpickler):
    """NumPy pickles a tile or some columns of an array as bytes, which `__setstate__` would copy.

    Only the unpickler that is written in Python lets an array of the missing memory take its place.
    """

    def load_build(self):
        empty, state = self.stack[-2:]
        numpy = sys.modules.get("numpy")
        if numpy is None or type(empty) is not numpy.ndarray or type(state[-1]) is not StandIn:
            return super().load_build()
        _, shape, dtype, is_fortran, data = state
        if not dtype.isnative:
            return super().load_build()
        array = numpy.ndarray(shape, dtype, data._parts[2], order="F" if is_fortran else "C")
        self.stack[-2:] = [array]
        self.memo[next(at for at in reversed(self.memo) if self.memo[at] is empty)] = array

    dispatch = {**pickle._Unpickler.dispatch, pickle.BUILD[0]: load_build}


def is_touched(start, memory):
    pages = (ctypes.c_ubyte * -(-len(memory) // mmap.PAGESIZE))()
    size = ctypes.c_size_t(len(memory))
    return ctypes.CDLL(None).mincore(ctypes.c_void_p(start), size, pages) != 0 or any(pages)


def address_of(buffer):
    view = PyBuffer()
    ctypes.pythonapi.PyObject_GetBuffer(ctypes.py_object(buffer), ctypes.byref(view), 0)
    try:
        return view.buf
    finally:
        ctypes.pythonapi.PyBuffer_Release(ctypes.byref(view))


class PyBuffer(ctypes.Structure):
    """CPython's `Py_buffer`; what follows the address is not looked at."""

    _fields_ = [("buf", ctypes.c_void_p), ("others", ctypes.c_void_p * 15)]
