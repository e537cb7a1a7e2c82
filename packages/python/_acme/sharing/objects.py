"""Rebuilds the objects that ``acme_js/_sharing/_reducers.py`` has pickled.

Only semaphores, descriptors and keys come from the program. The classes of ``multiprocessing`` that
are built on them run their own code. Stored runs name ``lock``, ``proxy``, ``deferring``
and ``absent_pool``.
"""

from __future__ import annotations

import functools
import importlib
import mmap
import multiprocessing
import multiprocessing.context
import os
import sys
import time
import weakref
from typing import Any, NoReturn

from _acme.sharing import guard
from _acme.sharing.link import Offer, UnreachableError, ask

#: A thread of the program waits this long for a lock, so that it notices a caller that has died.
WAIT_SECONDS = 0.2

_mappings: weakref.WeakValueDictionary[tuple[str, int], mmap.mmap] = weakref.WeakValueDictionary()


class _Semaphore:
    """Has the interface of ``_multiprocessing.SemLock``.

    With the start method ``fork``, a semaphore has no name by which this process could open it.
    """

    def __init__(self, offer: Offer, maxvalue: int) -> None:
        self._offer, self.maxvalue = offer, maxvalue

    def acquire(self, block: bool = True, timeout: float | None = None) -> bool:
        end = time.monotonic() + (0 if not block else float("inf") if timeout is None else timeout)
        while True:
            left = max(end - time.monotonic(), 0)
            if ask(self._offer, "acquire", float(min(left, WAIT_SECONDS))):
                return True
            if left <= WAIT_SECONDS:
                return False

    def release(self) -> None:
        ask(self._offer, "release")

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def __getattr__(self, name: str) -> Any:
        if name not in ("_count", "_is_mine", "_get_value", "_is_zero"):
            raise AttributeError(name)
        return functools.partial(ask, self._offer, "inspect", name)


def lock(kind: Any, offer: Offer, maxvalue: int) -> Any:
    made = kind.__new__(kind)
    made._semlock = _Semaphore(offer, maxvalue)
    made._make_methods()
    made.__reduce_ex__ = functools.partial(_reduce_lock, kind, offer, maxvalue)
    return made


def _reduce_lock(kind: Any, offer: Offer, maxvalue: int, _protocol: int) -> Any:
    """Lets a call pass the lock on to a process that it starts."""
    multiprocessing.context.assert_spawning(kind.__new__(kind))
    return lock, (kind, offer, maxvalue)


def queue(kind: Any) -> Any:
    made = kind.__new__(kind)
    guard.queues.add(made)
    return made


def descriptor(offer: Offer) -> int:
    return int(ask(offer, "descriptor"))


def arena(offer: Offer, size: int) -> Any:
    """The memory behind ``multiprocessing.Value`` and ``Array``."""
    from multiprocessing import heap, util

    made = heap.Arena(size, descriptor(offer))
    util.Finalize(made, os.close, (made.fd,))
    return made


def mapping(offer: Offer, offset: int, size: int) -> mmap.mmap:
    known = _mappings.get(offer[:2])
    if known is None or known.closed or len(known) != size:
        opened = descriptor(offer)
        try:
            known = _mappings[offer[:2]] = mmap.mmap(opened, size, offset=offset)
        finally:
            os.close(opened)
    return known


def storage(offer: Offer, offset: int, size: int, span: slice, dtype: Any) -> Any:
    """The memory of a tensor, which is the ``span`` of a mapping. Its ``dtype`` may be None."""
    torch = importlib.import_module("torch")
    if dtype is not None:
        untyped = storage(offer, offset, size, span, None)
        return torch.TypedStorage(wrap_storage=untyped, dtype=dtype, _internal=True)
    if offset or span.start:
        memory = memoryview(mapping(offer, offset, size))[span]
        return torch.frombuffer(memory, dtype=torch.uint8).untyped_storage()
    opened = descriptor(offer)
    try:
        return torch.UntypedStorage._new_shared_fd_cpu(opened, span.stop)
    finally:
        os.close(opened)


def connection(kind: Any, offer: Offer, readable: bool, writable: bool) -> Any:
    try:
        return kind(descriptor(offer), readable, writable)
    except (ValueError, UnreachableError) as error:
        # A queue can still be built on it.
        closed = kind.__new__(kind)
        closed._handle, closed._readable, closed._writable = None, readable, writable
        closed._check_closed = _Unusable(type(error), str(error))
        return closed


def deferring(label: str, make: Any, *args: Any) -> Any:
    """Makes an object whose original may be gone by now. That fails only the calls that use it.

    A pool's processes also load the variables of the functions that were submitted earlier.
    """
    try:
        return make(*args)
    except (OSError, EOFError, UnreachableError, ValueError, _remote_error()) as error:
        message = str(error) if label in str(error) else f"{label} cannot be reached: {error}"
        return _Unusable(RuntimeError, message)


def _remote_error() -> Any:
    return getattr(sys.modules.get("multiprocessing.managers"), "RemoteError", OSError)


def proxy(offer: Offer, rebuild: Any, args: tuple[Any, ...]) -> Any:
    key = multiprocessing.process.AuthenticationString(ask(offer, "authkey"))  # type: ignore[attr-defined]
    return rebuild(*args[:-1], {**args[-1], "authkey": key})


def manager(offer: Offer, kind: Any, address: Any, serializer: str) -> Any:
    from multiprocessing import managers

    made = kind.__new__(kind)
    managers.BaseManager.__init__(made, address, ask(offer, "authkey"), serializer)
    made.connect()
    return made


def absent_pool(label: str) -> Any:
    """Stands for a pool that the function's variables hold, as DEAP's toolbox does."""
    return _Unusable(
        RuntimeError,
        f"this call uses the program's {label}, which only the program can use: make a pool inside "
        "the function, or use the built-in map there",
    )


class _Unusable:
    """Raises an error at any use. It can be pickled, as within a result."""

    def __init__(self, kind: type[Exception], message: str) -> None:
        vars(self).update(_kind=kind, _message=message)

    def __call__(self, *_: Any, **_keywords: Any) -> NoReturn:
        raise self._kind(self._message)

    __enter__ = __exit__ = __iter__ = __len__ = __contains__ = __call__
    __getitem__ = __setitem__ = __delitem__ = __setattr__ = __call__

    def __bool__(self) -> bool:
        return True

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        self()
