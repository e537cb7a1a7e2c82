"""The processes of ``acme serve`` that stay between the maps and reads of this process.

There is one, unless several threads need one at the same time. It keeps its local workers warm.
"""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterator

from acme_js._connection import Connection, surroundings

#: So many stay after threads have used them side by side.
KEPT_MAX = 4

_lock = threading.Lock()
#: The oldest comes first, so that maps keep using the one whose workers are warm.
_connections: list[Connection] = []


@contextlib.contextmanager
def borrowed(starts_workers: bool = False) -> Iterator[Connection]:
    """A connection that no other thread uses meanwhile. A new map gets the present environment."""
    connection = _take_idle()
    while connection and starts_workers and connection.surroundings != surroundings():
        connection.close()
        connection = _take_idle()
    if connection is None:
        connection = Connection()
        connection.in_use.acquire()
        with _lock:
            _connections.append(connection)
    try:
        yield connection
    finally:
        with _lock:
            is_surplus = connection in _connections[KEPT_MAX:]
        if is_surplus and connection.cluster is None:
            connection.close()
        connection.in_use.release()


def close_idle() -> bool:
    """Ends the processes that no thread uses, with their workers. Says whether there were any."""
    idle = list(iter(_take_idle, None))
    for connection in idle:
        connection.close()
    return bool(idle)


def _take_idle() -> Connection | None:
    with _lock:
        # One whose workers were asked to stay now belongs to a `Cluster`.
        _connections[:] = [one for one in _connections if one.is_open and one.cluster is None]
        return next((one for one in _connections if one.in_use.acquire(blocking=False)), None)


def _forget() -> None:
    """A forked process must not use its parent's pipes."""
    global _lock
    _lock = threading.Lock()
    _connections.clear()


os.register_at_fork(after_in_child=_forget)
