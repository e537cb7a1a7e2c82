"""Keeps the calls that a generator gives to ``Parallel`` as they were when it yielded them.

A map starts only after its last input. Until then a generator may change an argument, as when it
refills a buffer, and the arguments together may not fit into memory. So each argument is copied as
it comes, a large one into a file. A call gets the copy only if the original has changed since, or
was given up to free its memory. Otherwise it gets the original, which may be the same object as
another argument or a variable.

Start at ``YieldedCalls``. The ``_Copy`` classes hold the copies, and ``_Spill`` is their file.
"""

from __future__ import annotations

import contextlib
import functools
import io
import mmap
import os
import pickle
import sys
import tempfile
import threading
from collections.abc import Iterator
from typing import IO, Any

import numpy

from _acme.pickling import definitions
from acme_js._fingerprints import _arrays
from acme_js._joblib._calls import Item, is_context
from acme_js._sharing import may_be_shared

#: An array or pickle of this size is copied into the file.
LARGE_BYTES = 2**16
#: Originals that only this module refers to are given up whenever the file has grown by this much.
HELD_BYTES = 2**25
#: A large argument that many calls have is compared with its copy for each of them, until that has
#: taken this many bytes without a change. Pickling is slower than reading an array.
COMPARED_ARRAY_BYTES, COMPARED_PICKLE_BYTES = 2**28, 2**24
#: A pickle up to this size is always compared.
SMALL_BYTES = 2**12
PIECE_BYTES = 2**20
#: How often the pages of the file leave this process's memory while it hashes and stores them.
RELEASE_SECONDS = 0.01

#: Replaces a copy's ``original`` once that has changed or has been freed.
_GONE = object()


class YieldedCalls:
    """Use ``add`` for each call, then ``finished`` to get them all, and finally ``close``.

    Without ``is_generated``, the calls come from a collection, and are kept as they are.
    """

    def __init__(self, folder: str | None, is_generated: bool) -> None:
        self._is_generated = is_generated
        self._file = _Spill(folder)
        self._items: list[Item] = []
        #: The latest copy of each object, by its id.
        self._latest: dict[int, _Copy] = {}
        #: The copies whose originals are or hold large arrays. Arrays come before their holders.
        self._heavy: list[_Copy] = []
        self._released_at = 0
        self._unpicklable: dict[int, Any] = {}

    @property
    def size(self) -> int:
        """The bytes of the large arguments."""
        return self._file.size

    def add(self, item: Item) -> None:
        if self._is_generated:
            function, args, keywords = item
            named = {k: x if is_context(function, k) else self.take(x) for k, x in keywords.items()}
            function = self.take(function) if type(function) is functools.partial else function
            item = function, [self.take(one) for one in args], named
            if self._file.size - self._released_at >= HELD_BYTES:
                self._release()
        self._items.append(item)

    @contextlib.contextmanager
    def finished(self) -> Iterator[list[Item]]:
        """Yields the calls, once the generator has ended."""
        for copy in list(self._latest.values()):
            self._confirm(copy, is_last=True)
        items: list[Item] = [
            (_value(function), [*map(_value, args)], {k: _value(x) for k, x in keywords.items()})
            for function, args, keywords in self._items
        ]
        with self._file.releasing_pages():
            yield items

    def close(self) -> None:
        self._items, self._latest, self._heavy, self._unpicklable = [], {}, [], {}
        self._file.close()

    def take(self, value: Any) -> Any:
        """Returns a copy of the value's present state, or the value if it cannot change."""
        if type(value) in definitions.PLAIN or _is_kept(value) or id(value) in self._unpicklable:
            return value
        last = self._latest.get(id(value))
        if last is not None and self._confirm(last, is_last=False):
            return last
        try:
            copy = _ArrayCopy(value, self._file) if _is_large(value) else _PickledCopy(value, self)
        except OSError:
            raise
        except Exception:
            # The map can send more than plain pickle, and explains what it cannot.
            return self._unpicklable.setdefault(id(value), value)
        copy.may_skip &= last is None
        self._latest[id(value)] = copy
        if copy.is_heavy:
            self._heavy.append(copy)
        return copy

    def _confirm(self, copy: _Copy, is_last: bool) -> bool:
        """Returns whether the original still equals its copy, and lets go of it if not."""
        if copy.original is _GONE:
            return False
        if copy.may_skip and copy.bytes_left <= 0 and not is_last:
            copy.was_skipped = True
            return True
        copy.bytes_left -= copy.size
        if copy.is_current():
            return True
        if copy.was_skipped:
            raise ValueError(
                f"the generator has changed a large {type(copy.original).__name__} that it had "
                "given to many calls, and it is unknown from which call on: yield a copy of it"
            )
        del self._latest[id(copy.original)]
        copy.original = _GONE
        return False

    def _release(self) -> None:
        """Frees the large originals that the program no longer refers to."""
        self._released_at = self._file.size
        for copy in reversed(self._heavy):
            # The two references are the attribute and the argument.
            is_unused = copy.original is not _GONE and sys.getrefcount(copy.original) <= 2
            if is_unused and self._confirm(copy, is_last=True):
                del self._latest[id(copy.original)]
                copy.original = _GONE
        self._heavy = [copy for copy in self._heavy if copy.original is not _GONE]


class _Copy:
    """The state of an object at one time. ``original`` is the object, while it has that state."""

    is_heavy: bool
    size: int
    bytes_left: int

    def __init__(self, original: Any) -> None:
        self.original = original
        #: False for an object that has changed before.
        self.may_skip = True
        self.was_skipped = False

    def is_current(self) -> bool:
        raise NotImplementedError

    def load(self) -> Any:
        raise NotImplementedError

    @functools.cached_property
    def value(self) -> Any:
        return self.load() if self.original is _GONE else self.original


class _ArrayCopy(_Copy):
    is_heavy = True
    bytes_left = COMPARED_ARRAY_BYTES

    def __init__(self, array: Any, file: _Spill) -> None:
        super().__init__(array)
        self._file, self.size = file, array.nbytes
        self._form = _form_of(array)
        self._is_writeable = array.flags.writeable
        self._start = file.add(_bytes_of(array))

    def is_current(self) -> bool:
        return self.equals(self.original)

    def equals(self, array: Any) -> bool:
        return _form_of(array) == self._form and self._file.has(self._start, _bytes_of(array))

    def load(self) -> Any:
        shape, dtype, order = self._form
        array = numpy.ndarray(shape, dtype, self._file.mapped(), self._start, order=order)
        array.flags.writeable = self._is_writeable
        return array


class _PickledCopy(_Copy):
    bytes_left = COMPARED_PICKLE_BYTES

    def __init__(self, value: Any, calls: YieldedCalls) -> None:
        super().__init__(value)
        self._calls = calls
        data, parts = _pickled(value)
        self._parts = [calls.take(one) for one in parts]
        self.size = len(data)
        self.is_heavy = any(isinstance(one, _Copy) for one in self._parts)
        self.may_skip = self.size > SMALL_BYTES
        self._data = data if self.size < LARGE_BYTES else calls._file.add(data)

    def is_current(self) -> bool:
        try:
            data, parts = _pickled(self.original)
        except Exception:
            return False
        if len(data) != self.size or not all(map(self._is_same_part, parts, self._parts)):
            return False
        kept = self._data
        return self._calls._file.has(kept, data) if isinstance(kept, int) else kept == data

    def _is_same_part(self, now: Any, before: Any) -> bool:
        if not isinstance(before, _ArrayCopy):
            return now is before
        if now is before.original:
            return self._calls._confirm(before, is_last=False)
        # Some objects make new arrays whenever they are pickled.
        self.may_skip = True
        self.bytes_left -= before.size * COMPARED_PICKLE_BYTES // COMPARED_ARRAY_BYTES
        return _is_large(now) and before.equals(now)

    def load(self) -> Any:
        data = self._data
        if isinstance(data, int):
            data = self._calls._file.mapped()[data : data + self.size]
        return _Unpickler(data, self._parts).load()


def _value(argument: Any) -> Any:
    return argument.value if isinstance(argument, _Copy) else argument


def _is_kept(value: Any) -> bool:
    """Whether a value is passed on uncopied, since a copy would lose its identity or be larger."""
    if may_be_shared(value):
        return True
    if type(value) is numpy.ndarray:
        return _arrays.stored_bytes(value) < value.nbytes
    kinds = (*definitions.DEFINITIONS, numpy.memmap, numpy.number)
    return type(value) is object or issubclass(type(value), kinds)


def _is_large(value: Any) -> bool:
    is_plain_array = type(value) is numpy.ndarray and not value.dtype.hasobject
    return is_plain_array and value.nbytes >= LARGE_BYTES


def _form_of(array: Any) -> tuple[Any, Any, Any]:
    return array.shape, array.dtype, "F" if array.flags.fnc else "C"


def _bytes_of(array: Any) -> Any:
    return numpy.ascontiguousarray(array.T if array.flags.fnc else array).reshape(-1).view("u1")


def _part(number: int) -> Any:
    """Stands in a pickle for an object that is not in it."""
    raise NotImplementedError


def _pickled(value: Any) -> tuple[bytes, list[Any]]:
    """Returns a pickle, and the large arrays and definitions that it refers to."""
    file = io.BytesIO()
    pickler = _Pickler(file)
    pickler.dump(value)
    return file.getvalue(), pickler.parts


class _Pickler(pickle.Pickler):
    def __init__(self, file: IO[bytes]) -> None:
        super().__init__(file, 5)
        self.parts: list[Any] = []

    def reducer_override(self, value: Any) -> Any:
        # Unlike `persistent_id`, this is not called for each number of a long list.
        is_part = _is_large(value) or (_is_kept(value) and not isinstance(value, numpy.number))
        if value is _part or not is_part:
            return NotImplemented
        self.parts.append(value)
        return _part, (len(self.parts) - 1,)


class _Unpickler(pickle.Unpickler):
    def __init__(self, data: bytes, parts: list[Any]) -> None:
        super().__init__(io.BytesIO(data))
        self._parts = parts

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        parts = self._parts
        return (lambda number: _value(parts[number])) if found is _part else found


class _Spill:
    """A temporary file without a name, so that a killed process leaves nothing behind.

    It is mapped into memory once it is complete.
    """

    def __init__(self, folder: str | None) -> None:
        self._folder = folder
        self._file: IO[bytes] | None = None
        self._mapped: mmap.mmap | None = None
        self.size = 0

    def add(self, data: Any) -> int:
        """Returns where the data start."""
        if self._file is None:
            if self._folder is not None:
                os.makedirs(self._folder, exist_ok=True)
            self._file = tempfile.TemporaryFile(dir=self._folder)
        start = self.size + -self.size % mmap.PAGESIZE
        self._file.seek(start)
        self._file.write(data)
        self._file.flush()
        self.size = start + len(data)
        return start

    def has(self, start: int, data: Any) -> bool:
        assert self._file is not None
        view = memoryview(data)
        for at in range(0, len(view), PIECE_BYTES):
            piece = view[at : at + PIECE_BYTES].tobytes()
            if os.pread(self._file.fileno(), len(piece), start + at) != piece:
                return False
        return True

    def mapped(self) -> mmap.mmap:
        if self._mapped is None:
            assert self._file is not None
            self._mapped = mmap.mmap(self._file.fileno(), self.size)
        return self._mapped

    @contextlib.contextmanager
    def releasing_pages(self) -> Iterator[None]:
        """Regularly releases the mapped pages, which count as this process's memory once read."""
        mapped, has_ended = self._mapped, threading.Event()

        def release() -> None:
            while mapped is not None and not has_ended.wait(RELEASE_SECONDS):
                mapped.madvise(mmap.MADV_DONTNEED)

        if mapped is not None:
            threading.Thread(target=release, name="acme inputs", daemon=True).start()
        try:
            yield
        finally:
            has_ended.set()

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
        self._file = self._mapped = None
