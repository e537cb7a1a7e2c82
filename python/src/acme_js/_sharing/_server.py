"""Serves the program's semaphores, descriptors and keys to workers on this machine.

``address_for`` starts the server, and ``key_of`` makes an object available through it. Only
processes of the same user are answered. The other end is ``_acme/sharing/link.py``.
"""

from __future__ import annotations

import atexit
import contextlib
import itertools
import marshal
import multiprocessing
import os
import shutil
import socket
import sys
import tempfile
import threading
import time
import weakref
from typing import Any

from _acme.pickling.lost_state import is_a
from _acme.sharing.link import MESSAGE_BYTES, is_same_user

#: The pause after a connection could not be accepted, as for a lack of descriptors.
RETRY_SECONDS = 0.1

_lock = threading.RLock()
_server: _Server | None = None
#: The pools that have been given the address, and have not ended.
_users: set[object] = set()
_offered: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()
#: The keys of ``_offered`` by their objects' ids, which unlike keys are used again.
_keys: dict[int, int] = {}
_numbers = itertools.count(1)


def address_for(user: object) -> str:
    global _server
    with _lock:
        _server = _server or _Server()
        _users.add(user)
        return _server.address


def end_for(user: object) -> None:
    global _server
    with _lock:
        _users.discard(user)
        ending, _server = (None, _server) if _users else (_server, None)
    if ending is not None:
        ending.close()


def key_of(value: Any) -> int:
    with _lock:
        if _offered.get(_keys.get(id(value), 0)) is not value:
            key = _keys[id(value)] = next(_numbers)
            _offered[key] = value
            weakref.finalize(value, _keys.pop, id(value), None).atexit = False
        return _keys[id(value)]


class _Server:
    def __init__(self) -> None:
        # An abstract address leaves no file behind, however the program ends.
        self._folder = "" if sys.platform == "linux" else tempfile.mkdtemp(prefix="acme-")
        self.address = f"{self._folder}/s" if self._folder else f"\0acme-{os.urandom(16).hex()}"
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.settimeout(None)
        self.listener.bind(self.address)
        self.listener.listen(socket.SOMAXCONN)
        self._is_closed = False
        self.connections: dict[socket.socket, threading.Thread] = {}
        self._thread = threading.Thread(target=self._accept, name="acme sharing", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._is_closed = True
        # Closing the listener would not wake its thread.
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as waking:
            waking.connect(self.address)
            self._thread.join()
        self.listener.close()
        for connection, thread in self.connections.copy().items():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RD)
            thread.join()
        if self._folder:
            shutil.rmtree(self._folder, ignore_errors=True)

    def _accept(self) -> None:
        while not self._is_closed:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                time.sleep(RETRY_SECONDS)
                continue
            thread = threading.Thread(target=self._serve, args=[connection], daemon=True)
            self.connections[connection] = thread
            try:
                thread.start()
            except RuntimeError:
                del self.connections[connection]
                connection.close()

    def _serve(self, connection: socket.socket) -> None:
        caller = _Caller()
        with connection, contextlib.suppress(OSError):
            connection.settimeout(None)
            is_allowed = is_same_user(connection)
            while is_allowed and (data := connection.recv(MESSAGE_BYTES)):
                key, action, args = marshal.loads(data)
                if action == "leave":
                    caller.locks.clear()
                    break
                answer, descriptors = caller.answer(key, action, args)
                socket.send_fds(connection, [marshal.dumps(answer)], descriptors)
        if not self._is_closed:
            caller.free_locks()
        del self.connections[connection]


class _Caller:
    """Acts for one thread of a worker. Each action is the method of that name."""

    def __init__(self) -> None:
        #: The locks that it has acquired, by id.
        self.locks: dict[int, Any] = {}

    def answer(self, key: int, action: str, args: tuple[Any, ...]) -> tuple[Any, list[int]]:
        """Returns an exception's name or None with a value, and the descriptors to attach."""
        try:
            subject: Any = _offered.get(key) if key else multiprocessing.current_process()
            if subject is None or (hasattr(type(subject), "closed") and subject.closed):
                # The worker puts the object's label in place of the braces.
                raise ValueError("the program has closed or dropped {}: keep it until calls end")
            value = getattr(self, action)(subject, *args)
        except Exception as error:
            return (type(error).__name__, str(error)), []
        return (None, value), [value] if action == "descriptor" else []

    def free_locks(self) -> None:
        """A process that has died with a lock would make all others wait forever."""
        for lock in self.locks.values():
            with contextlib.suppress(ValueError):
                while lock._semlock._is_mine():
                    lock._semlock.release()

    def acquire(self, lock: Any, seconds: float) -> bool:
        is_acquired: bool = lock._semlock.acquire(True, seconds)
        if is_acquired and any(is_a(lock, _LOCKS, name) for name in ("Lock", "RLock")):
            self.locks[id(lock)] = lock
        return is_acquired

    def release(self, lock: Any) -> None:
        lock._semlock.release()
        if not lock._semlock._is_mine():
            self.locks.pop(id(lock), None)

    def inspect(self, lock: Any, method: str) -> Any:
        return getattr(lock._semlock, method)()

    def descriptor(self, owner: Any) -> int:
        return int(owner.fd if hasattr(owner, "fd") else owner.fileno())

    def authkey(self, owner: Any) -> bytes:
        return bytes(vars(owner).get("_authkey", multiprocessing.current_process().authkey))

    def is_there(self, _: Any) -> bool:
        return True

    def track(self, _: Any, name: str) -> bool:
        """A block that a call has created lasts until it is unlinked, or the program ends."""
        from multiprocessing import resource_tracker

        resource_tracker.register(name, "shared_memory")
        return True

    def untrack(self, process: Any, name: str) -> None:
        from multiprocessing import resource_tracker

        # The tracker prints an error for a name that it does not have.
        self.track(process, name)
        resource_tracker.unregister(name, "shared_memory")


_LOCKS = "multiprocessing.synchronize"


def _end() -> None:
    if _server is not None:
        _server.close()


def _forget() -> None:
    """A forked process must not keep its parent's sockets open."""
    global _lock, _server
    for one in (_server.listener, *_server.connections) if _server else ():
        one.close()
    _lock, _server = threading.RLock(), None
    _users.clear()


atexit.register(_end)
os.register_at_fork(after_in_child=_forget)
