"""The process's end of a "line", a byte channel to the user's program that Node only relays.

A map may ask for lines. A process then opens one before it loads the map, and has it in
``current`` until it unloads the map or exits. ``process-line.ts`` is the other side.
"""

from __future__ import annotations

import contextlib
import os
import select
import sys
from collections.abc import Callable
from typing import Any

#: The kinds of frames, as in ``line-frames.ts``.
MESSAGE, OPEN, RECORD = 1, 2, 6

current: Line | None = None


class Line:
    def __init__(self, wire: Any, request: dict[str, Any]) -> None:
        self._wire = wire
        self._poll = select.poll()
        self._poll.register(wire.requests, select.POLLIN)
        self.has_output: bool = request["output"]
        self.is_retiring = False
        #: Duplicates of stdout and stderr as they were before.
        self._originals: list[int] = []
        if self.has_output:
            self._take_output()

    def tell(self, *parts: Any) -> None:
        """Sends one message to the program. Any thread may call this."""
        self._wire.send(MESSAGE, parts)

    def hear(self) -> bytes:
        """Waits for the program's next message. Only the main thread may, within a map's call."""
        return self._next(MESSAGE)

    def has_mail(self) -> bool:
        """Whether ``hear`` would return at once."""
        return bool(self._poll.poll(0))

    def retire(self) -> None:
        """Makes the process exit normally after the current call of the map."""
        self.is_retiring = True

    def flush(self) -> None:
        flush()

    def close(self) -> None:
        if self.has_output:
            flush()
            _buffer_lines(False)
        for number, original in enumerate(self._originals, 1):
            os.dup2(original, number)
            os.close(original)

    def _next(self, kind: int) -> bytes:
        while frame := self._wire.read():
            if frame[0] == kind:
                data: bytes = frame[1]
                return data
        # The worker has gone.
        raise SystemExit

    def _take_output(self) -> None:
        """Gives stdout and stderr a pipe each. Otherwise they go on sharing one stream."""
        flush()
        _buffer_lines(True)
        with contextlib.suppress(OSError), contextlib.ExitStack() as ending:
            stem = f"{os.environ.get('TMPDIR') or '/tmp'}/acme-line-{os.urandom(12).hex()}"
            paths = [os.path.abspath(f"{stem}.{name}") for name in ("out", "err")]
            for path in paths:
                os.mkfifo(path, 0o600)
                ending.callback(os.unlink, path)
                # Without a writer, the worker would read the end of the pipe at once.
                ending.callback(os.close, os.open(path, os.O_RDWR))
            self._wire.send(OPEN, [b"\0".join(map(os.fsencode, paths))])
            for number, path in enumerate(paths[: self._next(OPEN)[0]], 1):
                pipe = os.open(path, os.O_WRONLY)
                self._originals.append(os.dup(number))
                os.dup2(pipe, number)
                os.close(pipe)


def begin(wire: Any, request: dict[str, Any] | None) -> None:
    global current
    current = None if request is None else Line(wire, request)


def end() -> None:
    global current
    if current is not None:
        current.close()
    current = None


def _buffer_lines(is_on: bool) -> None:
    """One write for each line keeps the lines of several processes apart."""
    for stream in (sys.__stdout__, sys.__stderr__):
        # A call may have closed or detached it.
        with contextlib.suppress(ValueError, OSError, AttributeError):
            stream.reconfigure(write_through=not is_on, line_buffering=is_on)  # type: ignore[union-attr]


def _c_flusher() -> Callable[[None], object]:
    try:
        import ctypes

        return ctypes.CDLL(None).fflush
    except (ImportError, OSError, AttributeError):
        return id


_fflush = _c_flusher()


def flush() -> None:
    """Writes out the buffers of Python's and C's streams."""
    for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__):
        try:  # noqa: SIM105, since a context manager would cost more than the flush
            stream.flush()  # type: ignore[union-attr]
        except Exception:
            pass
    _fflush(None)
