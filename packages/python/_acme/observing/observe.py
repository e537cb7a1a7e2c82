"""Collects the files and modules that a function's process and its process pools use, so that a
later change to them can outdate the results.

``Observer.install`` sets the hooks of the other modules in this folder. They all report to
``Observer.note``, and ``reports.py`` passes the events on to the worker after each call. An event's
head gives its kind: capital letters such as "R" (read) and "W" (written) are listed in
``observe.c``.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from _acme.importing.places import Places
from _acme.observing import code_use, environment, lookups, openers, records
from _acme.observing.caches import Caches
from _acme.observing.loaded_packages import LoadedPackages
from _acme.observing.records import Record

#: The heads of the events that stay in Python: a module of the user's was loaded (with its hash, or
#: "" if it was stored), a file was opened for reading, and some file may have been changed.
MODULE, OPENED, ALTERED = "module", "opened", "altered"
#: A report with more events has a gap instead of the rest.
EVENTS_MAX = 500_000
#: Arguments of statx(2): the working directory, "ask the server", and the fields of `stat`.
AT_FDCWD, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS = -100, 0x2000, 0x7FF


class Observer:
    """Collects events, which have the form of records. Children write theirs to ``journal``."""

    def __init__(self, places: Places, journal: int, has_library: bool) -> None:
        self.places = places
        self.journal = journal
        #: Whether the preloaded library records the files that this process opens.
        self.has_library = has_library
        self.events: list[Record] = []
        self.is_child = False
        #: Also receives each record, at once.
        self.copy_to: Callable[[Record], None] | None = None
        #: Receives each file of a library that is opened for reading. These get no records.
        self.on_library_read: Callable[[str], None] = lambda _path: None
        #: Made when the first function is loaded.
        self.packages: LoadedPackages | None = None
        self.caches = Caches(places)
        self.variables = environment.VariableReads(places, self.note)
        self.code_uses = code_use.CodeUses(self.note, lambda: self.is_child)
        #: The modules that the interpreter's .pth files and acme have imported at the start.
        self.startup_modules = set(sys.modules)
        self._journal_inode = os.fstat(journal).st_ino
        self._journal = records.AppendedFile(journal, erases=False)
        self._seen: set[Record] = set()
        self._seed = ""
        self._refresh = _attribute_refresher()
        fcntl.fcntl(journal, fcntl.F_SETFL, os.O_APPEND)

    def install(self) -> None:
        hooks = lookups.Lookups(self.places, self.note)
        openers.install(self, hooks.wrappers())
        hooks.watch_globs()
        self.variables.install()
        self.caches.install()
        self.code_uses.install()
        os.register_at_fork(after_in_child=lambda: setattr(self, "is_child", True))

    def opening(
        self,
        rule: openers.Rule,
        function: Callable[..., Any],
        args: Sequence[Any],
        keywords: Mapping[str, Any],
    ) -> Any:
        """Calls a function wrapped by ``openers.py``, and notes its file access."""
        given, access = rule(args, keywords)
        if access != "read":
            self.note(ALTERED)
        reads = access in ("read", "update")
        path = self._absolute(given) if reads or not self.has_library else ""
        is_library = self.places.is_plainly_library if self.has_library else self.places.is_library
        if not path or is_library(path):
            if path and reads:
                self.on_library_read(path)
            return function(*args, **keywords)
        if self.has_library:
            result = function(*args, **keywords)
        elif reads:
            result = self._reading(path, access, lambda: function(*args, **keywords))
        else:
            result = function(*args, **keywords)
            self._note_change(path, access, args, keywords)
        if reads:
            self.note(OPENED, path)
            if not self.is_child:
                self.caches.note(path)
        return result

    def _reading(self, path: str, access: str, opens: Callable[[], Any]) -> Any:
        """Calls ``opens``, and records the read with the file's version, as the library would."""
        # Stat before opening, so that a file replaced in between outdates the result.
        self._refresh(path)
        version = records.version_of(path)
        try:
            opened = opens()
        except Exception:
            # Record the read anyway: the function may catch the error and return a result.
            if version is not None:
                self.note("R" + version, path)
            elif not os.path.exists(path):
                self.note("N", path)
            raise
        if version is not None:
            self.note(("R" if access == "read" else "U") + version, path)
        elif version := records.version_of(path):
            # The file was created just now, or NFS had cached that it did not exist.
            self.note("R" + version if access == "read" else "W", path)
        return opened

    def _note_change(
        self, path: str, access: str, args: Sequence[Any], keywords: Mapping[str, Any]
    ) -> None:
        if access == "remove":
            self.note("D", path)
        elif access == "rename" and keywords.get("src_dir_fd") is None:
            self.note("M", path, self._absolute(args[0] if args else keywords["src"]))
        elif os.path.isfile(path):
            self.note("A" if access == "append" else "W", path)

    def _absolute(self, given: Any) -> str:
        """Returns the absolute path, or "" for a descriptor, file object or URL."""
        try:
            path = os.fsdecode(given)
            return "" if "://" in path or "\0" in path or not path else self.places.absolute(path)
        except (TypeError, ValueError, OSError):
            return ""

    def note(self, head: str, path: str = "", second: str = "") -> None:
        """Records an event, unless it repeats one since the last report."""
        event = (head, path, second)
        # The seed tells calls apart, also those of two maps with the same number.
        if self.is_child and (seed := environment.unnoted("ACME_SEED")) != self._seed:
            self._seed = seed
            self._seen.clear()
        if head in ("D", "M"):
            # From here on, the same path may mean another file.
            self._seen.clear()
        elif event in self._seen and not (head == OPENED and path.endswith(".py")):
            # The reads of a module are counted, to tell others from its import.
            return
        else:
            self._seen.add(event)
        if self.copy_to is not None and head[0].isupper():
            self.copy_to(event)
        if self.is_child:
            self._write(event)
        elif len(self.events) < EVENTS_MAX or head in (MODULE, code_use.USE):
            self.events.append(event)
        else:
            self._seen.discard(event)

    def _write(self, event: Record) -> None:
        # Write immediately, because pools kill their processes. Check the inode in case the child
        # has closed the descriptor.
        with contextlib.suppress(OSError):
            if os.fstat(self.journal).st_ino == self._journal_inode:
                os.write(self.journal, "\0".join([*event, ""]).encode(errors="surrogatepass"))

    def peek(self) -> list[Record]:
        """Returns the events that the next ``take`` would have."""
        return self.events + self._journal.peek()

    def take(self) -> list[Record]:
        """Returns and clears the events of this process and its descendants."""
        events, self.events, self._seen = self.events, [], set()
        is_full = len(events) >= EVENTS_MAX
        data, has_lost = self._journal.take(os.lseek(self.journal, 0, os.SEEK_END))
        if data:
            events += records.parsed(data.decode(errors="surrogatepass"))
        if is_full or has_lost:
            events.append(records.LOST)
        return events


def _attribute_refresher() -> Callable[[str], object]:
    """Returns a function that makes NFS and FUSE fetch a file's attributes from the server.

    Opening the file would do that too, but closing it would release this process's locks on it,
    such as SQLite's.
    """
    try:
        import ctypes

        statx = ctypes.CDLL(None).statx
    except (ImportError, OSError, AttributeError):
        return lambda _path: None
    unused = ctypes.create_string_buffer(256)
    flags = (AT_STATX_FORCE_SYNC, STATX_BASIC_STATS)
    return lambda path: statx(AT_FDCWD, os.fsencode(path), *flags, unused)
