"""A pool of ``acme serve`` processes, reused across maps and reads to keep local workers warm.

It has a single process unless several threads need one at the same time.
"""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterator

from acme_js._display import Display
from acme_js._serve._connection import Connection, is_in_observed_call, surroundings
from acme_js._serve._nesting import refuse_during_import

#: The maximum number of processes kept after concurrent use.
KEPT_MAX = 4

_lock = threading.Lock()
#: The oldest comes first, so that maps keep using the one whose workers are warm.
_connections: list[Connection] = []


@contextlib.contextmanager
def borrowed(starts_workers: bool = False, only_reads: bool = False) -> Iterator[Connection]:
    """Lends a connection to this thread.

    With ``starts_workers``, servers that inherited an outdated environment from this process are
    replaced, so that the workers get the current one. In an observed call, ``only_reads`` gets a
    server of its own kind, whose files are not observed.
    """
    if starts_workers:
        refuse_during_import()
    records_reads = only_reads and is_in_observed_call()
    connection = _take_idle(records_reads)
    while connection and starts_workers and connection.surroundings != surroundings():
        connection.close()
        connection = _take_idle(records_reads)
    if connection is None:
        connection = Connection(only_reads)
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
    """Stops the unused processes and their workers. Returns whether there were any."""
    idle = list(iter(_take_idle, None))
    for connection in idle:
        connection.close()
    return bool(idle)


def end_kept_jobs() -> None:
    """Cancels the batch jobs that the unused processes have kept for further maps."""
    with contextlib.ExitStack() as ending:
        for connection in iter(_take_idle, None):
            ending.callback(connection.in_use.release)
            with Display() as display:
                connection.ask({"op": "endJobs"}, display)


def _take_idle(records_reads: bool | None = None) -> Connection | None:
    with _lock:
        # A connection with persistent workers now belongs to a `Cluster`, so drop it.
        _connections[:] = [one for one in _connections if one.is_open and one.cluster is None]
        fitting = (one for one in _connections if records_reads in (None, one.records_reads))
        return next((one for one in fitting if one.in_use.acquire(blocking=False)), None)


def _forget() -> None:
    """Empties the pool in a forked child, which must not use its parent's pipes."""
    global _lock
    _lock = threading.Lock()
    _connections.clear()


os.register_at_fork(after_in_child=_forget)
