"""A submitted call of a live pool, and its future."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import Future, _base
from typing import Any, Protocol

from acme_js._live._watch import Doubt


class Owner(Protocol):
    def note_wait(self) -> None:
        """The program waits for a result."""

    def recall(self, call: Call) -> None:
        """Returns once the call has been taken back from its process, if that is possible."""


class Call:
    """Has the fields of the protocol ``Call`` in ``_dispatch.py``."""

    __slots__ = (
        *("map", "copy", "function", "size", "weight"),
        *("encoded", "files", "doubt", "future", "held"),
    )
    map: int
    copy: Any
    function: int
    size: int
    weight: float
    #: Its part of a chunk's message, and the files of large buffers that it needs.
    encoded: tuple[Any, ...]
    files: Sequence[str]
    #: Set if a large variable was not compared at its submission.
    doubt: Doubt | None
    future: CallFuture
    #: Keeps the locks and queues alive that it shares with the program.
    held: object

    def claim(self) -> bool:
        future = self.future
        with future._condition:
            if future._state == _base.PENDING:
                future._state = _base.RUNNING
            return future._state == _base.RUNNING

    def release(self) -> None:
        with self.future._condition:
            self.future._state = _base.PENDING

    def is_cancelled(self) -> bool:
        return self.future._state == _base.CANCELLED


class CallFuture(Future[Any]):
    """Can also be cancelled if it was sent ahead, and tells its pool when the program waits."""

    def __init__(self, owner: Owner, call: Call) -> None:
        super().__init__()
        self._owner = owner
        #: None once it has ended, so that its arguments are freed.
        self._call: Call | None = call
        # `wait` and `as_completed` add themselves here.
        self._waiters = waiters = _Waiters()
        waiters.owner = owner

    def cancel(self) -> bool:
        if self._state == _base.RUNNING and (call := self._call) is not None:
            self._owner.recall(call)
        return super().cancel()

    def result(self, timeout: float | None = None) -> Any:
        self._owner.note_wait()
        try:
            return super().result(timeout)
        finally:
            # The traceback of its own exception would keep the future alive.
            del self

    def exception(self, timeout: float | None = None) -> BaseException | None:
        self._owner.note_wait()
        return super().exception(timeout)


# Its text is that of any other future.
CallFuture.__name__ = "Future"


class _Waiters(list[Any]):
    __slots__ = ("owner",)
    owner: Owner

    def append(self, waiter: Any) -> None:
        self.owner.note_wait()
        super().append(waiter)
