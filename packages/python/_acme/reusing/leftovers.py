"""Finds what a finished map has left behind that prevents reusing its process (``reuse.py``).

``Leftovers`` looks for exit handlers, running threads and child processes, and files that are
locked or open for writing.
"""

from __future__ import annotations

import atexit
import contextlib
import functools
import inspect
import os
import stat
import sys
import threading
import weakref
from collections.abc import Iterator
from typing import Any

from _acme.importing.places import Places
from _acme.reusing.user_changes import call_after, is_called_by_package
from _acme.serving.ending import exit_finalizers

# The observer's hooks would take these lookups for the user's.
_open, _listdir = inspect.unwrap(os.open), inspect.unwrap(os.listdir)
#: Enough for the start of a descriptor's information, and of a command line.
READ_BYTES = 4096


class Leftovers:
    """Create it before any code of the user's runs. It needs the ``/proc`` of Linux."""

    def __init__(self, places: Places) -> None:
        self._threads: weakref.WeakSet[threading.Thread] = weakref.WeakSet()
        self._has_exit_handler = False
        self._own_files = {path for path, _ in _open_files()}
        call_after(threading.Thread, "start", self._note_thread)
        register: Any = atexit.register

        @functools.wraps(register)
        def noting(*args: Any, **keywords: Any) -> Any:
            # Only the direct caller counts: `import logging` and `tempfile` register handlers too.
            self._has_exit_handler |= places.is_users_frame(sys._getframe(1))
            return register(*args, **keywords)

        atexit.register = noting

    def _note_thread(self, thread: threading.Thread) -> None:
        if not is_called_by_package():
            self._threads.add(thread)

    def unfinished_work(self) -> str | None:
        """Describes something that only the exit of the process completes."""
        if self._has_exit_handler:
            return "your code has registered an atexit handler"
        if any(map(_is_urgent, exit_finalizers())):
            return "multiprocessing has a finalizer or a queue to finish at its exit"
        if any(one.is_alive() for one in self._threads):
            return "a thread that your code has started is still running"
        # multiprocessing's tracker holds no code, and stays after its pool has ended.
        if any("resource_tracker" not in _text(f"/proc/{one}/cmdline") for one in _children()):
            return "a process that it has started is still running"
        for path, info in _open_files():
            flags = int(info.partition("flags:")[2].partition("\n")[0] or "0", 8)
            if flags & (os.O_WRONLY | os.O_RDWR) and path not in self._own_files:
                return f"{path} is still open for writing"
        return None

    def held_lock(self) -> str | None:
        """HDF5 locks a file even to read it, which would keep the user from rewriting it."""
        return next((f"{path} is locked" for path, info in _open_files() if "lock:" in info), None)


def _is_urgent(finalizer: Any) -> bool:
    """False for those that only remove a temporary folder or the name of a lock."""
    name = getattr(finalizer._callback, "__qualname__", "")
    return name not in ("_remove_temp_dir", "SemLock._cleanup")


def _open_files() -> Iterator[tuple[str, str]]:
    """Yields the path and the kernel's information of each open regular file that has a name."""
    for number in _names_in("/proc/self/fd"):
        with contextlib.suppress(OSError):
            status = os.fstat(int(number))
            if stat.S_ISREG(status.st_mode) and status.st_nlink > 0:
                yield os.readlink(f"/proc/self/fd/{number}"), _text(f"/proc/self/fdinfo/{number}")


def _children() -> Iterator[str]:
    for thread in _names_in("/proc/self/task"):
        yield from _text(f"/proc/self/task/{thread}/children").split()


def _names_in(folder: str) -> list[str]:
    with contextlib.suppress(OSError):
        return list(_listdir(folder))
    return []


def _text(path: str) -> str:
    with contextlib.suppress(OSError):
        descriptor = _open(path, os.O_RDONLY)
        try:
            return os.read(descriptor, READ_BYTES).decode(errors="replace")
        finally:
            os.close(descriptor)
    return ""
