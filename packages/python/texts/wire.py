# The requests on standard input and the answers on what was standard output, each one a length and
# joined pieces of bytes. Must not know what they mean, nor who asks.
import os
import struct


class Wire:
    def __init__(self):
        # What functions print, or a module while it is imported, must not get between the answers.
        self.answers = os.fdopen(os.dup(1), "wb")
        os.dup2(2, 1)
        self.requests = os.fdopen(os.dup(0), "rb")
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)

    def receive(self):
        """The pieces of the next request; None: there are no more."""
        head = self.requests.read(8)
        if len(head) < 8:
            return None
        (size,) = struct.unpack("<Q", head)
        body = self.requests.read(size)
        if len(body) < size:
            return None
        (count,) = struct.unpack_from("<I", body)
        at = 4 + 8 * count
        pieces = []
        for length in struct.unpack_from(f"<{count}Q", body, 4):
            pieces.append(body[at : at + length])
            at += length
        return pieces

    def answer(self, *pieces):
        sizes = [len(piece) if type(piece) is bytes else memoryview(piece).nbytes for piece in pieces]
        count = len(sizes)
        self.answers.write(struct.pack(f"<QI{count}Q", 4 + 8 * count + sum(sizes), count, *sizes))
        self.answers.writelines(pieces)
        self.answers.flush()

    def write(self, *parts):
        """An answer whose pieces are joined already."""
        self.answers.write(struct.pack("<Q", sum(memoryview(part).nbytes for part in parts)))
        for part in parts:
            self.answers.write(part)
        self.answers.flush()
