"""Keeps a call's writes to shared memory and queues from being lost in silence.

A process calls ``begin`` when it loads a map, and makes each call inside ``with watching:``. Stored
runs name ``read_only`` and ``unchanging``, which mark the copies of memory that is not shared.
"""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import time
import weakref
import zlib
from typing import Any

from _acme.observing.openers import after_import

#: The longest wait after a call for the items that it has put into a queue to be sent.
FLUSH_SECONDS = 10.0
FLUSH_STEP_SECONDS = 0.0001

#: This process's ends of the program's ``multiprocessing.Queue`` objects.
queues: weakref.WeakSet[Any] = weakref.WeakSet()

#: The address of the program, if its pool stores nothing.
_address: str | None = None
#: The process that runs the calls. Those that a call starts inherit this module.
_pid = 0
#: What to tell a call that writes to a read-only copy.
_explanations: dict[str, None] = {}
#: The storages of tensors, each with its checksum and explanation.
_unchanging: list[tuple[weakref.ref[Any], int, str]] = []
#: The names of the ``SharedMemory`` blocks that this process has created.
_created: set[str] = set()


def begin(address: str | None) -> None:
    global _address, _pid
    is_first, _address, _pid = not _pid, address, os.getpid()
    _explanations.clear()
    _unchanging.clear()
    if link := sys.modules.get("_acme.sharing.link"):
        link.leave()
    if is_first:
        after_import("multiprocessing.shared_memory", _watch_blocks)
        after_import("multiprocessing.connection", _take_authkey)
    elif "multiprocessing.connection" in sys.modules:
        _take_authkey(None)


class _Watching:
    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _frames: object) -> None:
        if queues:
            _flush_queues()
        if error is None and _unchanging:
            _check_unchanged()
        elif _explanations and type(error) in (ValueError, TypeError):
            if error is not None and "read-only" in str(error):
                error.args = (". ".join([str(error), *_explanations]),)


watching = _Watching()


def read_only(array: Any, explanation: str) -> Any:
    _explanations[explanation] = None
    return array


def unchanging(storage: Any, explanation: str) -> Any:
    """A tensor cannot be made read-only, so its content is compared after each call."""
    memory = getattr(storage, "_untyped_storage", storage)
    _unchanging.append((weakref.ref(memory), _checksum(memory), explanation))
    return storage


def _checksum(storage: Any) -> int:
    import ctypes

    return zlib.crc32((ctypes.c_char * storage.nbytes()).from_address(storage.data_ptr()))


def _check_unchanged() -> None:
    _unchanging[:] = [one for one in _unchanging if one[0]() is not None]
    for reference, checksum, explanation in _unchanging:
        if (storage := reference()) is not None and _checksum(storage) != checksum:
            raise ValueError(f"the call has written to a tensor. {explanation}")


def _flush_queues() -> None:
    """A thread sends a queue's items. The program expects them once it has the call's result."""
    import select

    end = time.monotonic() + FLUSH_SECONDS
    for queue in list(queues):
        while _is_sending(queue) and time.monotonic() < end:
            room = select.poll()
            with contextlib.suppress(OSError):
                room.register(queue._writer, select.POLLOUT)
            # The program may read a full pipe only after the call.
            if not room.poll(0):
                break
            time.sleep(FLUSH_STEP_SECONDS)


def _is_sending(queue: Any) -> bool:
    thread = getattr(queue, "_thread", None)
    is_running = thread is not None and thread.is_alive()
    return is_running and bool(queue._buffer or not queue._notempty._waiters)


def _ask_program(action: str, *args: Any) -> Any:
    """Returns None if the pool stores results, or the program is on another machine."""
    if _address is None:
        return None
    from _acme.sharing import link

    with contextlib.suppress(link.UnreachableError):
        return link.ask(link.Offer(_address, 0, ""), action, *args)
    return None


def _take_authkey(_: object) -> None:
    """Managers, and the descriptors that are sent through queues, ask for the program's key."""
    if key := _ask_program("authkey"):
        sys.modules["multiprocessing.process"].current_process().authkey = key


def _watch_blocks(module: Any) -> None:
    """Python's resource tracker would unlink every block that this process opens, at its end."""
    tracker, initialize = module.resource_tracker, module.SharedMemory.__init__
    register, unregister = tracker.register, tracker.unregister
    tracked_here: set[str] = set()

    def forget(name: str, kind: str) -> None:
        if kind != "shared_memory" or name in tracked_here:
            tracked_here.discard(name)
            unregister(name, kind)
        else:
            _ask_program("untrack", name)

    @functools.wraps(initialize)
    def opening(self: Any, name: Any = None, create: bool = False, *args: Any, **more: Any) -> None:
        try:
            initialize(self, name, create, *args, **more)
        except FileNotFoundError as error:
            if _address is not None and not _ask_program("is_there"):
                from _acme.sharing.link import out_of_reach

                error.strerror = f"{error.strerror}; {out_of_reach('a SharedMemory block')}"
                error.args = error.errno, error.strerror
            raise
        if create:
            _created.add(self._name)
            if getattr(self, "_track", True) and not _ask_program("track", self._name):
                tracked_here.add(self._name)
                register(self._name, "shared_memory")
        elif _address is None and self._name not in _created and os.getpid() == _pid:
            self._buf = read_only(self._buf.toreadonly(), _OF_STORED_BLOCK)

    tracker.register = lambda name, kind: kind == "shared_memory" or register(name, kind)
    tracker.unregister = forget
    module.SharedMemory.__init__ = opening


_OF_STORED_BLOCK = (
    "A SharedMemory block of another process is read-only in a call whose result is stored, since "
    "a replayed call would skip its writes. Return the values, or use a pool without output_dir"
)
