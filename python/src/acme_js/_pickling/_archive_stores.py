"""Stores an archive, the pickled function and arguments of a map (see ``_archive.py``).

``FolderArchive`` writes a zip file, with large buffers as separate files beside it.
``MemoryArchive`` keeps the same entries in this process.
"""

from __future__ import annotations

import contextlib
import io
import os
import uuid
import zipfile
from collections.abc import Iterator
from typing import IO, Any


class FolderArchive(contextlib.ExitStack):
    """Use it in a ``with`` block, whose end publishes the zip file.

    It reuses the large buffers of earlier maps.
    """

    def __init__(self, folder: str, syncs: bool) -> None:
        super().__init__()
        self._folder, self._syncs = folder, syncs
        self._files = {f"{uuid.uuid4().hex}.zip": None}
        #: Folders of other runs, by the name of a large buffer that each has.
        self.elsewhere: dict[str, str] = {}
        self._names: set[str] = set()
        file = self.enter_context(self._publishing(self.files[0]))
        self._zipped = self.enter_context(zipfile.ZipFile(file, "w"))

    @property
    def files(self) -> list[str]:
        """The first is the zip file."""
        return list(self._files)

    def add(self, name: str, data: bytes | memoryview) -> None:
        if name not in self._names:
            self._zipped.writestr(name, data)
            self._names.add(name)

    def add_large(self, name: str, buffer: memoryview) -> None:
        path = os.path.join(self._folder, name)
        if name in self.elsewhere:
            # The file system may have no hard links, and the other run may be gone.
            with contextlib.suppress(OSError):
                os.link(os.path.join(self.elsewhere[name], name), path)
        # Another user's file of this name cannot be read, and is replaced.
        if not os.access(path, os.R_OK):
            with self._publishing(name) as file:
                file.write(buffer)
        self._files[name] = None

    def _publishing(self, name: str) -> contextlib.AbstractContextManager[Any]:
        return publishing(os.path.join(self._folder, name), self._syncs)


class MemoryArchive:
    """Copies small entries, but only refers to large buffers: use those before they change."""

    def __init__(self) -> None:
        self.entries: dict[str, bytes] = {}
        self.buffers: dict[str, memoryview] = {}

    def add(self, name: str, data: bytes | memoryview) -> None:
        if name not in self.entries:
            self.entries[name] = bytes(data)

    def add_large(self, name: str, buffer: memoryview) -> None:
        self.buffers[name] = buffer

    def zipped(self) -> bytes:
        file = io.BytesIO()
        with zipfile.ZipFile(file, "w") as zipped:
            for name, data in self.entries.items():
                zipped.writestr(name, data)
        return file.getvalue()

    def write(self, folder: str, syncs: bool) -> list[str]:
        """Returns the files written."""
        with FolderArchive(folder, syncs) as archive:
            for name, data in self.entries.items():
                archive.add(name, data)
            for name, buffer in self.buffers.items():
                archive.add_large(name, buffer)
        return archive.files


@contextlib.contextmanager
def publishing(path: str, syncs: bool = False) -> Iterator[IO[bytes]]:
    """Writes a file atomically and, with ``syncs``, durably. It is private: it may hold a key."""
    temporary = f"{path}.{uuid.uuid4().hex}.tmp"
    try:
        with open(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
            yield file
            file.flush()
            if syncs:
                os.fsync(file.fileno())
        os.replace(temporary, path)
    finally:
        if os.path.exists(temporary):
            os.remove(temporary)
