"""Passes Ctrl-C on to a pool's running calls, also if the program catches it.

A terminal and Jupyter signal the program's process group, to which standard workers belong. Ours
are in another session, or on another machine. So an idle child stands for them in the group. A
signal handler would have to replace the program's own.
"""

from __future__ import annotations

import contextlib
import os
import signal
import threading
from collections.abc import Iterator

from _acme.pickling import definitions
from acme_js._serve._lines import Lines

#: The child ends at once, unless someone has stopped it.
END_SECONDS = 1


@contextlib.contextmanager
def forwarding_interrupts(lines: Lines) -> Iterator[None]:
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        yield
        return
    child = _Child(lines)
    watcher = threading.Thread(target=child.watch, name="acme-interrupts", daemon=True)
    watcher.start()
    try:
        yield
    finally:
        child.end()
        watcher.join(END_SECONDS)


class _Child:
    """Reads a line that comes only at the end. It also ends with this process."""

    def __init__(self, lines: Lines) -> None:
        self._lines: Lines | None = lines
        self._read, self._write = os.pipe()

    def watch(self) -> None:
        # Starting the next child would otherwise take the signal from a main thread that sleeps.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
        # The program may reap the child itself.
        with contextlib.suppress(OSError):
            while self._wait() == -signal.SIGINT and (lines := self._lines) is not None:
                if not _has_own_handler():
                    lines.signal(signal.SIGINT)
        os.close(self._read)

    def end(self) -> None:
        self._lines = None
        # Closing would not do, since forked processes may hold the pipe.
        with contextlib.suppress(OSError):
            os.write(self._write, b"\n")
        os.close(self._write)

    def _wait(self) -> int:
        actions = [(os.POSIX_SPAWN_DUP2, self._read, 0)]
        actions += [(os.POSIX_SPAWN_CLOSE, 1), (os.POSIX_SPAWN_CLOSE, 2)]  # type: ignore[list-item]
        command = ["/bin/sh", "-c", "read acme_pool"]
        # Jupyter ignores the signal between cells.
        pid = os.posix_spawn(
            command[0], command, {}, file_actions=actions, setsigdef=[signal.SIGINT], setsigmask=[]
        )
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def _has_own_handler() -> bool:
    """Forked workers would inherit it, and their calls go on."""
    scope = getattr(signal.getsignal(signal.SIGINT), "__globals__", None)
    return scope is not None and not definitions.is_installed(scope)
