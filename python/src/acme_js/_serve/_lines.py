"""The program's end of the "lines": byte channels to the Python processes that run its calls.

All lines of a connection share one socket to ``acme serve``, which only relays their frames; see
``line-frames.ts``. ``Lines`` writes out what the processes print and log, and passes their messages
to a handler.
"""

from __future__ import annotations

import codecs
import contextlib
import io
import socket
import struct
import sys
import threading
from collections.abc import Callable
from typing import Any, Protocol

from acme_js._serve import _records

#: The size of the data, the kind of the frame, and its line.
HEAD = struct.Struct("<IBQ")
#: The start of a message to a process, which also has the round.
MESSAGE_HEAD = struct.Struct("<IBQd")
MESSAGE, OPEN, END, STDOUT, STDERR, RECORD, SYNC, SIGNAL = range(1, 9)
READ_BYTES = 2**18
#: A signal cannot split a write of this size.
ATOMIC_BYTES = 2**14
#: How often a waiting reader checks that the server lives, whose children may hold the socket.
CHECK_SECONDS = 1


class Handler(Protocol):
    """Its methods are called in the reading thread, in the order of the events."""

    def on_messages(self, messages: list[tuple[int, bytes]]) -> None: ...

    def on_synced(self, line: int) -> None: ...

    def on_end(self, line: int) -> None: ...


class Lines:
    """Reads in a thread of its own, between ``attach`` and ``detach``."""

    def __init__(self, channel: socket.socket, is_served: Callable[[], bool]) -> None:
        self._socket, self._is_served = channel, is_served
        timeout = struct.pack("ll", CHECK_SECONDS, 0)
        channel.setblocking(True)
        channel.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeout)
        self._sending = threading.Lock()
        self._changed = threading.Condition()
        self._handler: Handler | None = None
        self._is_attached = False
        self._reader: threading.Thread | None = None
        self._unread = b""
        #: The open lines, each with the decoders of its streams.
        self._open: dict[int, dict[int, codecs.IncrementalDecoder]] = {}
        #: How many echoes were asked of the server itself, and how many have come.
        self._pings = self._echoes = 0

    def attach(self, handler: Handler | None = None) -> None:
        with self._changed:
            self._handler, self._is_attached = handler, True
            if self._reader is None:
                self._reader = threading.Thread(target=self._read, name="acme-lines", daemon=True)
                self._reader.start()

    def detach(self) -> None:
        """Ends the thread, after it has handled what the server has by now."""
        reader = self._reader
        self._catch_up()
        self._handler, self._is_attached = None, False
        if reader is not None and reader is not threading.current_thread():
            self._ping()
            reader.join()

    def send(self, line: int, *parts: Any, round: int | None = None) -> None:
        """Sends one message. A process that is outdated in ``round`` gets the empty one instead.

        The server queues whatever the process has not read, so the caller must limit that.
        """
        size = sum([len(one) if type(one) is bytes else memoryview(one).nbytes for one in parts])
        head = MESSAGE_HEAD.pack(size + 8, MESSAGE, line, -1 if round is None else round)
        if size < ATOMIC_BYTES:
            self._write(b"".join((head, *parts)))
        elif threading.current_thread() is not threading.main_thread():
            self._write(head, *parts)
        else:
            # A KeyboardInterrupt would leave half a frame.
            writer = threading.Thread(target=self._write, args=(head, *parts), daemon=True)
            writer.start()
            writer.join()

    def sync(self, line: int) -> None:
        """``on_synced`` follows all that the process wrote before it could read earlier sends."""
        self._write(HEAD.pack(0, SYNC, line))

    def signal(self, number: int) -> None:
        """Sends a signal to the process group of each process with an open line."""
        self._write(HEAD.pack(1, SIGNAL, 0) + bytes([number]))

    def wait_closed(self) -> None:
        """Waits until all lines have ended. The reading thread itself does not wait."""
        self._catch_up()
        self._wait_for(lambda: not self._open)

    def _catch_up(self) -> None:
        if self._reader is not None:
            count = self._ping()
            self._wait_for(lambda: self._echoes >= count)

    def _ping(self) -> int:
        with self._changed:
            self._pings += 1
            self.sync(0)
            return self._pings

    def _wait_for(self, is_done: Callable[[], bool]) -> None:
        with self._changed:
            if self._reader is not threading.current_thread():
                self._changed.wait_for(lambda: self._reader is None or is_done())

    def _write(self, *parts: Any) -> None:
        # If the server has gone, the reader ends all lines.
        with self._sending, contextlib.suppress(OSError):
            for part in parts:
                self._socket.sendall(part)

    def _read(self) -> None:
        try:
            while True:
                self._take(self._unread + self._receive(READ_BYTES))
                with self._changed:
                    if not self._is_attached and self._echoes >= self._pings:
                        self._reader = None
                        self._changed.notify_all()
                        return
        except EOFError:
            for line in list(self._open):
                self._handle(END, line, b"")
            with self._changed:
                self._reader = None
                self._changed.notify_all()

    def _receive(self, size: int, flags: int = 0) -> bytes:
        while True:
            try:
                if data := self._socket.recv(size, flags):
                    return data
            except BlockingIOError:
                if self._is_served():
                    continue
            except OSError:
                pass
            raise EOFError

    def _take(self, data: bytes) -> None:
        messages: list[tuple[int, bytes]] = []
        at, last_head = 0, len(data) - HEAD.size
        try:
            while at <= last_head:
                size, kind, line = HEAD.unpack_from(data, at)
                at += HEAD.size + size
                body = data[at - size : at]
                if len(body) < size:
                    body = self._completed(body, size)
                if kind == MESSAGE:
                    messages.append((line, body))
                    continue
                if messages:
                    self._tell("on_messages", messages)
                    messages = []
                self._handle(kind, line, body)
        finally:
            self._unread = data[at:]
            if messages:
                self._tell("on_messages", messages)

    def _completed(self, start: bytes, size: int) -> bytes:
        pieces, missing = [start], size - len(start)
        while missing:
            pieces.append(self._receive(missing, socket.MSG_WAITALL))
            missing -= len(pieces[-1])
        return b"".join(pieces)

    def _handle(self, kind: int, line: int, data: bytes) -> None:
        if kind in (STDOUT, STDERR):
            self._print(kind, line, data)
        elif kind == RECORD:
            _guarded(_records.deliver, data)
        elif kind == OPEN:
            self._open[line] = {}
        elif kind == SYNC and line:
            self._tell("on_synced", line)
        elif kind in (SYNC, END):
            if kind == END:
                self._tell("on_end", line)
            with self._changed:
                self._open.pop(line, None)
                self._echoes += kind == SYNC
                self._changed.notify_all()

    def _tell(self, method: str, argument: object) -> None:
        if (handler := self._handler) is not None:
            _guarded(getattr(handler, method), argument)

    def _print(self, kind: int, line: int, data: bytes) -> None:
        stream = sys.stdout if kind == STDOUT else sys.stderr
        # The stream may be closed, broken or None.
        with contextlib.suppress(Exception):
            # Other objects may lend out the buffer of a stream that they wrap, as a tee does.
            if isinstance(stream, io.TextIOWrapper):
                stream.flush()
                rest = memoryview(data)
                # An unbuffered stream may take only a part.
                while rest:
                    rest = rest[stream.buffer.write(rest) or 0 :]
            else:
                new = codecs.getincrementaldecoder("utf-8")("replace")
                stream.write(self._open[line].setdefault(kind, new).decode(data))
            stream.flush()


def _guarded(function: Callable[[Any], None], argument: object) -> None:
    try:
        function(argument)
    except BaseException:
        # Without the reading thread, the processes would wait forever.
        with contextlib.suppress(Exception):
            sys.excepthook(*sys.exc_info())
