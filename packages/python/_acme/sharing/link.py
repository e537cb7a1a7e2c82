"""Asks the program, over a Unix socket, to work its locks and to hand over file descriptors.

Start at ``ask``. The other end is ``acme_js/_sharing/_server.py``. A request and its answer are one
small message each, and they alternate, so neither needs a frame.
"""

from __future__ import annotations

import atexit
import builtins
import contextlib
import marshal
import os
import socket
import struct
import threading
from typing import Any, NamedTuple

MESSAGE_BYTES = 4096


class Offer(NamedTuple):
    """Refers to an object of the program. It holds no secret, since run folders may store it."""

    address: str
    key: int
    #: How errors name the object.
    label: str


class UnreachableError(RuntimeError):
    pass


#: The idle connections by address and thread. The program serves each in a thread of its own, which
#: stands for this thread as the owner of a lock.
_idle: dict[tuple[str, int], list[socket.socket]] = {}


def ask(offer: Offer, action: str, *args: Any) -> Any:
    """Returns the program's answer, or the descriptor that came with it."""
    idle = _idle.setdefault((offer.address, threading.get_ident()), [])
    # A finalizer or signal handler that interrupts this request must not find its connection.
    connection = idle.pop() if idle else _connect(offer)
    try:
        connection.sendall(marshal.dumps((offer.key, action, args)))
        data, descriptors, _, _ = socket.recv_fds(connection, MESSAGE_BYTES, 1)
    except ConnectionError:
        data = b""
    except BaseException:
        connection.close()
        raise
    if not data:
        connection.close()
        raise UnreachableError(f"{offer.label} is gone, since its pool or program has ended")
    idle.append(connection)
    error, value = marshal.loads(data)
    if error:
        raise getattr(builtins, error, RuntimeError)(value.replace("{}", offer.label))
    for descriptor in descriptors:
        os.set_inheritable(descriptor, False)
    return descriptors[0] if descriptors else value


def _connect(offer: Offer) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(None)
    with contextlib.suppress(ConnectionError, FileNotFoundError):
        connection.connect(offer.address)
        if is_same_user(connection):
            return connection
    connection.close()
    raise UnreachableError(out_of_reach(offer.label))


def out_of_reach(label: str) -> str:
    return (
        f"{label} exists only on the program's machine, while the program runs, and this call on "
        f"{socket.gethostname()} cannot reach it: give local=True, or let the calls return values"
    )


def is_same_user(connection: socket.socket) -> bool:
    """Linux's abstract addresses have no permissions. Elsewhere the socket's folder has them."""
    if not hasattr(socket, "SO_PEERCRED"):
        return True
    layout = struct.Struct("iII")
    peer = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, layout.size)
    return bool(layout.unpack(peer)[1] == os.geteuid())


def leave() -> None:
    """Ends the connections in order. The program frees the locks of one that merely breaks."""
    for connection in [one for idle in list(_idle.values()) for one in idle]:
        with contextlib.suppress(OSError):
            connection.sendall(marshal.dumps((0, "leave", ())))
    _forget()


def _forget() -> None:
    while _idle:
        for connection in _idle.popitem()[1]:
            connection.close()


atexit.register(leave)
os.register_at_fork(after_in_child=_forget)
