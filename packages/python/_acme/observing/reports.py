"""Reports to the worker what the import of a function, and then each call, has used.

Each report is a ``ProcessFiles`` (see ``call-process.ts``) with the activity since the previous
report. It holds raw records: the worker decides which of them concern the user's data.
"""

from __future__ import annotations

import functools
import os
import resource
import sys
import time
from typing import Any

from _acme.importing.places import Places
from _acme.observing import code_use, native, records
from _acme.observing.loaded_packages import LoadedPackages
from _acme.observing.observe import ALTERED, MODULE, OPENED, Observer
from _acme.observing.records import Record

#: Up to this many records, it is quicker to look at them than to report them.
PEEKED_MAX = 200
#: The records of writes and of variables; see ``observe.c``.
_NO_READS = "WADMFHV"


class Reports:
    """Builds the reports of one map. Call ``begin`` before each call, and ``take`` after it."""

    def __init__(self, observer: Observer, stored: Any, library: native.Library) -> None:
        self._observer = observer
        self._library = library
        self._is_first = True
        self._stored = stored
        if observer.packages is None:
            observer.packages = LoadedPackages(observer.places, observer.startup_modules)
        self._packages = observer.packages
        self._packages.begin_map()
        #: The hash of each imported module of the user's by path, or None if it was stored.
        self.modules: dict[str, str | None] = {}
        self._peeked: set[Record] = set()
        self._counters = _open_counters()
        self._uses: set[tuple[str, ...]] = set()
        observer.variables.begin_map()
        observer.code_uses.begin_map()
        self.begin()

    def begin(self, counts_writes: bool = True) -> None:
        """``counts_writes`` lets the report of a failure show that nothing was written."""
        self._start_ns = time.time_ns()
        self._counters_before = self._read_counters() if counts_writes else b""
        if counts_writes:
            self._children_before = resource.getrusage(resource.RUSAGE_CHILDREN)

    def has_new_reads(self) -> bool:
        """Whether the next report has a read that this method has not seen before."""
        pending = self._library.peek() + self._observer.peek()
        reads = {one for one in pending if one[0][:1].isupper() and one[0][0] not in _NO_READS}
        is_new = records.LOST in reads or not reads <= self._peeked
        self._peeked = (self._peeked if len(self._peeked) < PEEKED_MAX else set()) | reads
        return is_new or len(pending) > PEEKED_MAX

    def forget_peeked(self) -> None:
        self._peeked = set()

    def take(self, has_result: bool) -> dict[str, Any]:
        """Returns the report of the activity since the last one, omitting what is empty."""
        self._observer.variables.end_call()
        self._observer.code_uses.poll()
        events = self._observer.take() + self._packages.scan()
        report: dict[str, Any] = {}
        if events and (modules := self._new_modules(events)):
            report["modules"] = modules
        # Only events whose head is a capital letter are records for the worker.
        own = events and self._library.adopt([one for one in events if one[0][0].isupper()])
        # The library's records are taken last, or the next call would get those of the steps above.
        if text := self._library.take():
            self._observer.caches.note_unplaced(lambda: self._unplaced_reads(text, events))
        if (text or events) and (uses := self._new_uses(text, events)):
            report["uses"] = uses
        if text or own or self._is_first:
            times = {"startMs": _ms(self._start_ns), "endMs": _ms(time.time_ns())}
            report.update(records=text + records.joined(own), times=times)
        if self._is_first:
            self._is_first = False
            report.update(project=self._observer.places.project, hasLibrary=self._library.is_loaded)
            report["version"] = sys.version.split()[0]
        if caches := self._observer.caches.take():
            report["caches"] = caches
        if not has_result and (ALTERED, "", "") not in events and records.LOST not in events:
            report.update(self._bytes_written())
        return report

    def _new_modules(self, events: list[Record]) -> list[list[str]]:
        modules = []
        for head, path, sha256 in events:
            if head == MODULE and self.modules.get(path, "") != (sha256 or None):
                self.modules[path] = sha256 or None
                # Other modules of a container count as its image, or as files that were read.
                if not sha256 or (os.path.exists(path) and self._library.is_on_host(path)):
                    modules.append([path, sha256] if sha256 else [path])
        return modules

    def _new_uses(self, text: str, events: list[Record]) -> list[tuple[str, ...]]:
        uses = {(path, *use.split(" ")) for head, path, use in events if head == code_use.USE}
        paths = {*self.modules, *self._stored.texts} if ".py" in text or events else set()
        loads = [path for head, path, sha256 in events if head == MODULE and sha256]
        opened = [path for head, path, _ in events if head == OPENED]
        read = code_use.modules_read(text, opened, paths, loads)
        new = uses.union((path, "text", "") for path in read) - self._uses
        self._uses |= new
        return sorted(new)

    def _unplaced_reads(self, text: str, events: list[Record]) -> list[str]:
        """Returns the files that the library has seen being read, but Python's wrappers not."""
        is_library = self._observer.places.is_plainly_library
        # Read, opened for update, not found, and read from another run; see `observe.c`.
        kinds = ("R", "U", "N", "O")
        read = (path for head, path, _ in records.parsed(text) if head[:1] in kinds)
        paths = dict.fromkeys(Places.absolute(one) for one in read if not is_library(one))
        known = {path for head, path, _ in events if head == OPENED}.union(self.modules)
        return [one for one in paths if one not in known and not self._stored.has(one)]

    def _read_counters(self) -> bytes:
        try:
            return os.pread(self._counters, 4096, 0)
        except OSError:
            return b""

    def _bytes_written(self) -> dict[str, int]:
        """Counts all bytes that the process wrote, including printed output. Needs Linux.

        If they equal the printed bytes, the worker knows that the call wrote no file.
        """
        if resource.getrusage(resource.RUSAGE_CHILDREN) != self._children_before or _has_children():
            return {}
        try:
            before, after = (
                int(counters.split(b"wchar:")[1].split(None, 1)[0])
                for counters in (self._counters_before, self._read_counters())
            )
        except IndexError:
            return {}
        return {"writtenBytes": after - before - self._library.written_bytes}


@functools.cache
def _open_counters() -> int:
    """Returns a descriptor of this process's I/O counters, or -1 if it has none."""
    try:
        return os.open("/proc/self/io", os.O_RDONLY)
    except OSError:
        return -1


def _has_children() -> bool:
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    except AttributeError:
        pass
    return True


def _ms(nanoseconds: int) -> float:
    """Converts to milliseconds, rounding exactly as Node does."""
    seconds, rest = divmod(nanoseconds, 1_000_000_000)
    return seconds * 1000 + rest / 1e6
