# The requests on standard input and the answers on what was standard output, each one a length and
# joined pieces of bytes. Must not know what they mean, nor who asks. The highest byte of the length
# is 0, except in the frames of a line (serving/line.py), where it is their kind.
import _thread
import io
import os
import struct

KIND_SHIFT = 56
HEAD = struct.Struct("<Q")
# A smaller message goes into the buffer in one piece, from which a write can be resumed.
WHOLE_BYTES = 4000


class Wire:
    def __init__(self):
        # What functions print, or a module while it is imported, must not get between the answers.
        self.answers = os.fdopen(os.dup(1), "wb")
        os.dup2(2, 1)
        # Nothing is read ahead, so that a poll tells whether a message waits.
        self.requests = io.BufferedReader(io.FileIO(os.dup(0)), 1)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        self._lock = _thread.RLock()
        self._is_writing = False
        self._unsent = []
        # Whether an exception from a signal handler has left half a message.
        self._is_cut = False
        self._pid = os.getpid()

    def read(self):
        """The kind and the bytes of the next message; None: there are no more."""
        head = b"" if self._is_cut else self.requests.read(8)
        if len(head) < 8:
            return None
        kind, size = divmod(HEAD.unpack(head)[0], 1 << KIND_SHIFT)
        body = self.requests.read(size)
        return (kind, body) if len(body) == size else None

    def receive(self):
        """The pieces of the next request; None: there are no more. Drops the frames of a line."""
        message = self.read()
        while message and message[0]:
            message = self.read()
        if message is None:
            return None
        body = message[1]
        (count,) = struct.unpack_from("<I", body)
        at = 4 + 8 * count
        pieces = []
        for length in struct.unpack_from(f"<{count}Q", body, 4):
            pieces.append(body[at : at + length])
            at += length
        return pieces

    def answer(self, *pieces):
        sizes = [len(piece) if type(piece) is bytes else memoryview(piece).nbytes for piece in pieces]
        self.send(0, (struct.pack(f"<I{len(sizes)}Q", len(sizes), *sizes), *pieces))

    def write(self, *parts):
        """An answer whose pieces are joined already."""
        self.send(0, parts)

    def send(self, kind, parts):
        """Writes one message, from any thread. That of a forked child is dropped."""
        if os.getpid() != self._pid:
            return
        size = 0
        for part in parts:
            size += len(part) if type(part) is bytes else memoryview(part).nbytes
        with self._lock:
            parts = (HEAD.pack(kind << KIND_SHIFT | size), *parts)
            self._unsent.append([b"".join(parts)] if size < WHOLE_BYTES else parts)
            # A signal handler or a finalizer may log in the middle of a write.
            if self._is_writing or self._is_cut:
                return
            self._is_writing = True
            try:
                while self._unsent:
                    parts = self._unsent.pop(0)
                    self._is_cut = len(parts) > 1
                    self.answers.writelines(parts)
                    self._is_cut = False
                    self.answers.flush()
            finally:
                self._is_writing = False
