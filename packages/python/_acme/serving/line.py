"""The process's end of a "line", a byte channel to the user's program that Node only relays.

A map may ask for lines. A process then opens one before it loads the map, and has it in
``current`` until it unloads the map or exits. ``process-line.ts`` is the other side.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import select
import sys
import termios
import time
from collections.abc import Callable
from typing import Any

from _acme.serving import interrupts

#: The kinds of frames, as in ``line-frames.ts``.
MESSAGE, OPEN, RECORD = 1, 2, 6
#: How long a write waits for Node to read what has gone before it on another channel.
TURN_SECONDS = 0.05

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
        #: For stdout, stderr and records: a descriptor, and the query for its unread bytes.
        self._channels = {RECORD: (wire.answers.fileno(), termios.TIOCOUTQ)}
        self._last_channel = 0
        self.is_pool: bool = request["isPool"]
        self._records: Any = None
        if self.is_pool:
            interrupts.limit_to_calls()
        if self.has_output:
            self._take_output()
        if "handlers" in request:
            from _acme.serving import records

            self._records = records
            records.begin(records.Forwarder(request["handlers"], self.has_output, self._log))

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

    def turn_to(self, channel: int) -> None:
        """Precedes a write to descriptor 1 or 2, or a ``RECORD``, and keeps them in order."""
        last, self._last_channel = self._last_channel, channel
        if last == channel or last not in self._channels:
            return
        deadline = time.perf_counter() + TURN_SECONDS
        with contextlib.suppress(OSError):
            while any(fcntl.ioctl(*self._channels[last], bytes(4))):
                if time.perf_counter() > deadline:
                    return
                select.select((), (), (), TURN_SECONDS / 1000)

    def _log(self, record: bytes) -> None:
        self.turn_to(RECORD)
        with interrupts.writing():
            self._wire.send(RECORD, [record])

    def stop_records(self) -> None:
        if self._records is not None:
            self._records.begin(None)

    def close(self) -> None:
        self.stop_records()
        if self.is_pool:
            interrupts.end_limit()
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
                self._channels[number] = number, termios.FIONREAD


def begin(wire: Any, request: dict[str, Any] | None) -> None:
    global current
    end()
    current = None if request is None else Line(wire, request)


def prepare_exit() -> None:
    """Only a pool waits for what its processes log at their end."""
    if current is not None and not current.is_pool:
        current.stop_records()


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
