"""Shuts down a function's process as cleanly as a normal script, even after SIGTERM.

Its open files may hold buffered output of finished calls. So threads are joined, exit handlers run
and buffers are flushed. A second SIGTERM does not interrupt this; only the SIGKILL after the grace
period does.
"""

from __future__ import annotations

import _signal
import atexit
import os
import signal
import sys
import threading
import time
from typing import Any

#: The exit code after SIGTERM, as a shell reports it.
TERMINATED = 128 + signal.SIGTERM
#: A result that a signal may have cut short waits for this share of its time, at most this long.
SIGNAL_WAIT_SHARE = 0.05
SIGNAL_WAIT_SECONDS = 0.5


def exit_finalizers() -> list[Any]:
    """Returns what ``multiprocessing`` runs at the exit, in its order."""
    registry = getattr(sys.modules.get("multiprocessing.util"), "_finalizer_registry", {}).copy()
    keys = sorted((key for key in registry if key[0] is not None), reverse=True)
    return [registry[key] for key in keys]


def users_finalizers() -> list[Any]:
    """Leaves out those of queues and pools, which threads may still need."""
    owners = {one: str(getattr(one._callback, "__module__", "")) for one in exit_finalizers()}
    return [k for k, one in owners.items() if "multiprocessing" not in one and "loky" not in one]


class Ending:
    """Handles SIGTERM. Create it before importing user code, which may set its own handler."""

    def __init__(self) -> None:
        self.has_begun = False
        self.pid = os.getpid()
        self._forking = threading.local()
        signal.signal(signal.SIGTERM, self._on_signal)
        # Ignore SIGTERM in the last exit handler. Python removes its signal handlers before it
        # flushes files, but leaves SIG_IGN in place.
        atexit.register(signal.signal, signal.SIGTERM, signal.SIG_IGN)
        os.register_at_fork(
            before=self._block, after_in_parent=self._unblock, after_in_child=self._leave_child
        )

    def begin(self) -> None:
        """Precedes a normal exit. A worker of a standard pool runs its finalizers before it waits
        for its threads, so one may be needed to end a thread.
        """
        self.has_begun = True
        if any(not one.daemon for one in threading.enumerate()[1:]):
            for finalizer in users_finalizers():
                try:
                    finalizer()
                except Exception:
                    sys.excepthook(*sys.exc_info())

    def await_signal(self, seconds: float, has_child_ended: bool) -> None:
        """A signal to the whole job can reach a call or its children before the worker."""
        if has_child_ended or self._handler() not in (signal.SIG_DFL, self._on_signal):
            time.sleep(min(seconds * SIGNAL_WAIT_SHARE, SIGNAL_WAIT_SECONDS))

    def confirm_outcome(self) -> None:
        """Exits after a call whose outcome must not be sent."""
        if os.getpid() != self.pid:
            # The function forked, and this is the child returning from it.
            os._exit(0)
        if self.has_begun:
            # The call was interrupted by SIGTERM.
            sys.exit(TERMINATED)

    def _handler(self) -> object:
        """Avoids signal.getsignal, whose enum conversion is too slow to run for every call."""
        return _signal.getsignal(signal.SIGTERM)

    def suspend_users_handler(self) -> Any:
        """Between calls, the user's SIGTERM handler could keep an idle process from exiting.

        Returns what ``restore`` takes before the next call.
        """
        if self._handler() == self._on_signal:
            return None
        return signal.signal(signal.SIGTERM, self._on_signal) or signal.SIG_DFL

    def restore(self, handler: Any) -> None:
        if handler is not None and not self.has_begun:
            signal.signal(signal.SIGTERM, handler)

    def _on_signal(self, _number: int, _frame: object) -> None:
        if not self.has_begun:
            self.has_begun = True
            sys.exit(TERMINATED)

    def _block(self) -> None:
        """Blocks SIGTERM during a fork.

        Python drops a signal that reaches a new child too early, and its pool would wait forever.
        """
        self._forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    def _unblock(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._forking.mask)

    def _leave_child(self) -> None:
        """Restores the default handler in a child, since pools expect SIGTERM to kill it."""
        if self._handler() == self._on_signal:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        self._unblock()
