"""Speeds up calls that print a lot, by buffering their output once their log is full.

The process is normally unbuffered, so that a log survives a crash. That costs two system calls for
each ``print``, and wakes the worker. Once the log is full, only the end of the output is still of
use, for the message of a failure. ``Printing`` then buffers bursts of output for a short time.
"""

from __future__ import annotations

import contextlib
import functools
import io
import os
import sys
import threading
from collections.abc import Callable
from typing import Any

from _acme.serving import line

#: More than a log keeps, which is ``callLimits.logBytes``.
UNBUFFERED_BYTES = 2**20
#: How long the streams buffer, and how much must be printed afterwards before they do so again.
BUFFERED_SECONDS = 0.1
RUSH_BYTES = 2**12
BUFFER_BYTES = 2**16


class Printing:
    """Hooks stdout and stderr when it is created. Call ``end_call`` after each call, to flush."""

    def __init__(self) -> None:
        self._streams: list[Any] = [one for one in (sys.stdout, sys.stderr) if _is_unbuffered(one)]
        self._bytes_left = UNBUFFERED_BYTES
        self._timer: threading.Timer | None = None
        self._is_buffering = False
        for stream in self._streams:
            # The streams stay the same objects, since libraries keep and inspect them.
            stream.buffer.write = functools.partial(self._write, stream, stream.buffer.write)
            stream._CHUNK_SIZE = BUFFER_BYTES
        # A child would have the buffered text and no timer, and does not learn when a call ends.
        os.register_at_fork(before=self._stop_buffering, after_in_child=self._never_buffer)

    def end_call(self) -> None:
        self._stop_buffering()
        self._bytes_left = UNBUFFERED_BYTES

    def _never_buffer(self) -> None:
        self._bytes_left = sys.maxsize

    def _write(self, stream: Any, write: Callable[[Any], int | None], data: Any) -> int | None:
        if line.current is not None and line.current.has_output:
            line.current.turn_to(1 if stream is self._streams[0] else 2)
            return write(data)
        if self._is_buffering:
            if stream is not self._streams[0]:
                # Keep the order, so that an error message follows what was printed before it.
                with contextlib.suppress(ValueError):
                    self._streams[0].flush()
            return write(data)
        count = write(data)
        self._bytes_left -= count or 0
        if self._bytes_left < 0:
            self._start_buffering()
        return count

    def _start_buffering(self) -> None:
        self._bytes_left = RUSH_BYTES
        timer = threading.Timer(BUFFERED_SECONDS, self._set_buffering, [False])
        timer.daemon = True
        self._set_buffering(True)
        try:
            timer.start()
            self._timer = timer
        except RuntimeError:
            # The process may have no further thread, or is exiting.
            self._set_buffering(False)

    def _stop_buffering(self) -> None:
        timer, self._timer = self._timer, None
        if timer is not None:
            timer.cancel()
            timer.join()
            self._set_buffering(False)

    def _set_buffering(self, is_on: bool) -> None:
        # Reconfiguring writes what was buffered, which must not count as a new rush.
        self._is_buffering = True
        for stream in self._streams:
            # The call may have closed or detached it.
            with contextlib.suppress(ValueError, OSError):
                by_line = is_on and stream is not self._streams[0]
                stream.reconfigure(write_through=not is_on, line_buffering=by_line)
                # Another thread may have printed meanwhile.
                stream.flush()
        self._is_buffering = is_on


def _is_unbuffered(stream: Any) -> bool:
    return type(stream) is io.TextIOWrapper and type(stream.buffer) is io.FileIO
