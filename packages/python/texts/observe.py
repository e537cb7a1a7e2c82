"""Records which files and modules a function's process and its process pools use.

Each report is a ``ProcessFiles`` (see ``call-process.ts``) with the activity since the previous
report. The run's plan later uses these to decide whether a result is still valid.
"""

from __future__ import annotations

import contextlib
import fcntl
import functools
import itertools
import json
import os
import resource
import stat
import sys
import time
import types
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from . import versions

#: A file's size, mtime, inode, ctime and device. The times are in nanoseconds.
Stamp = tuple[int, int, int, int, int]
#: The kind of event, the file's path, and a detail: its stamp, hash or former path.
Event = tuple[str, str, Any]

#: How many files opened for both reading and writing are rechecked after each call.
UPDATED_FILES_MAX = 32
#: The stamp of a file that did not exist; see `wasAbsent` in `file-versions.ts`.
ABSENT: Stamp = (-1, 0, 0, 0, 0)
#: Arguments of statx(2): the working directory, "ask the server", and the fields of `stat`.
AT_FDCWD, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS = -100, 0x2000, 0x7FF


class Observer:
    """Records file activity as events. Child processes write theirs to the file ``journal``."""

    def __init__(self, places: Any, journal: int) -> None:
        self.places = places
        self.journal = journal
        self.events: list[Event] = []
        self.is_child = False
        self.caches = Caches()
        self._journal_inode = os.fstat(journal).st_ino
        self._seen: set[Event] = set()
        self._seed = ""
        self._refresh = _attribute_refresher()
        fcntl.fcntl(journal, fcntl.F_SETFL, os.O_APPEND)

    def install(self, openers: Any) -> None:
        openers.install(self)
        self.caches.install()
        os.register_at_fork(after_in_child=lambda: setattr(self, "is_child", True))

    def opening(
        self,
        rule: Callable[..., tuple[Any, str]],
        function: Callable[..., Any],
        args: Sequence[Any],
        keywords: Mapping[str, Any],
    ) -> Any:
        """Calls a function wrapped by ``openers.py``, and records its file access."""
        given, access = rule(args, keywords)
        path = self._absolute(given)
        if not path or not self.places.is_users_data(path):
            if access != "read":
                self.note("alter", "", None)
            return function(*args, **keywords)
        stamp = None
        if access in ("read", "update"):
            # Stat before opening, so that a file replaced in between outdates the result.
            self._refresh(path)
            stamp = _stamp(path)
        try:
            opened = function(*args, **keywords)
        except FileNotFoundError:
            if access == "read" and stamp is None:
                self.note("read", path, ABSENT)
            raise
        except Exception:
            # Record the read anyway: the function may catch the error and return a result.
            if stamp is not None:
                self.note("read", path, stamp)
            raise
        if access == "read" and stamp is None:
            # Stat again, since NFS may have cached that the file did not exist.
            stamp = _stamp(path)
        if access == "rename":
            self.note("rename", path, self._absolute(args[0] if args else keywords["src"]))
        elif stamp is not None:
            self.note(access, path, stamp)
            if not self.is_child:
                self.caches.note(path)
        elif access != "read":
            self.note("write", path, None)
        return opened

    def _absolute(self, given: Any) -> str:
        """Returns the absolute path, or "" for a descriptor, file object or URL."""
        try:
            path = os.fsdecode(given)
            return "" if "://" in path or not path else str(self.places.absolute(path))
        except (TypeError, ValueError, OSError):
            return ""

    def note(self, kind: str, path: str, detail: Any) -> None:
        event = (kind, path, detail)
        # The seed tells calls apart, also those of two maps with the same number.
        if self.is_child and os.environ.get("ACME_SEED", "") != self._seed:
            self._seed = os.environ.get("ACME_SEED", "")
            self._seen.clear()
        if event in self._seen:
            return
        self._seen.add(event)
        if not self.is_child:
            self.events.append(event)
            return
        # Write immediately, because pools kill their processes. Check the inode in case the child
        # has closed the descriptor.
        with contextlib.suppress(OSError):
            if os.fstat(self.journal).st_ino == self._journal_inode:
                os.write(self.journal, json.dumps(event).encode() + b"\n")

    def take(self) -> list[Event]:
        """Returns and clears the events of this process and its descendants."""
        events, self.events, self._seen = self.events, [], set()
        size = os.lseek(self.journal, 0, os.SEEK_END)
        if size > 0:
            lines = os.pread(self.journal, size, 0).split(b"\n")[:-1]
            os.ftruncate(self.journal, 0)
            for kind, path, detail in map(json.loads, lines):
                events.append((kind, path, tuple(detail) if type(detail) is list else detail))
        return events


class Caches:
    """Tracks the functions with ``functools.lru_cache`` or ``cache`` that have opened files.

    A later call can use such a file's content without opening it. Only the hit count reveals this.
    """

    _KIND = type(functools.lru_cache(len))

    def __init__(self) -> None:
        self._reports: weakref.WeakKeyDictionary[Any, dict[str, Any]] = weakref.WeakKeyDictionary()
        self._misses: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()
        self._numbers = itertools.count()
        #: The caches, by the file and line of the function that they wrap.
        self._by_place: dict[tuple[str, int], weakref.WeakSet[Any]] = {}

    def install(self) -> None:
        """Hooks ``update_wrapper`` to find every new cache, even on methods and closures."""
        original = functools.update_wrapper

        @functools.wraps(original)
        def update_wrapper(wrapper: Any, wrapped: Any, *args: Any, **keywords: Any) -> Any:
            code = getattr(wrapped, "__code__", None) if type(wrapper) is self._KIND else None
            if isinstance(code, types.CodeType):
                place = (code.co_filename, code.co_firstlineno)
                self._by_place.setdefault(place, weakref.WeakSet()).add(wrapper)
            return original(wrapper, wrapped, *args, **keywords)

        vars(functools)["update_wrapper"] = update_wrapper

    def note(self, path: str) -> None:
        """Adds a file to the caches whose functions are running now."""
        frame: types.FrameType | None = sys._getframe()
        while frame is not None:
            place = (frame.f_code.co_filename, frame.f_code.co_firstlineno)
            for cache in list(self._by_place.get(place, ())):
                self._add(cache, [path])
            frame = frame.f_back

    def note_unplaced(self, paths: list[str], places: Any) -> None:
        """Adds files that compiled code has opened to each cache of the user's that had a miss."""
        for (file, _), caches in list(self._by_place.items()):
            for cache in list(caches) if places.is_users_module(os.path.abspath(file)) else ():
                misses = cache.cache_info().misses
                if misses != self._misses.get(cache, 0):
                    self._misses[cache] = misses
                    self._add(cache, paths)

    def _add(self, cache: Any, paths: list[str]) -> None:
        if cache not in self._reports:
            self._reports[cache] = {"id": next(self._numbers), "hits": 0, "paths": []}
        self._reports[cache]["paths"].extend(paths)

    def take(self) -> list[dict[str, Any]]:
        """The hits and the new files of each cache since the last time."""
        taken = []
        for cache, before in list(self._reports.items()):
            hits = cache.cache_info().hits
            # `cache_clear` resets the count.
            new_hits = hits - before["hits"] if hits >= before["hits"] else hits
            if new_hits > 0 or before["paths"]:
                taken.append({**before, "hits": new_hits})
            before.update(hits=hits, paths=[])
        return taken


class Reports:
    """Builds a report from the events of the import and of each call."""

    def __init__(
        self, observer: Observer, stored: Any, in_kernel: Mapping[str, str], records: Any
    ) -> None:
        self._observer = observer
        self._records = records
        self._is_first = True
        self._stored = stored
        self._imports = Imports(observer.places, in_kernel)
        #: The hash of each imported module of the user's by path, or None if it was stored.
        self.modules: dict[str, str | None] = {}
        #: Files opened for update. They may still be open, so a later call may write to them.
        self._updated: dict[str, Stamp] = {}
        self._counters = _open_counters()
        self.begin()

    def begin(self) -> None:
        self._start_ns = time.time_ns()
        self._counters_before = self._read_counters()
        self._children_before = resource.getrusage(resource.RUSAGE_CHILDREN)

    def take(self, has_result: bool) -> dict[str, Any]:
        """Returns the report of the activity since the last one, omitting empty lists."""
        events = self._observer.take()
        compiled = self._imports.scan()
        report: dict[str, Any] = {}
        if events or compiled or self._updated:
            # A compiled module has no source to store, so treat it as a data file.
            events += [("read", path, _stamp(path)) for path in compiled]
            report = {name: value for name, value in self._files(events).items() if value}
        report.update(self._native(events))
        if self._imports.mismatches:
            report["mismatches"], self._imports.mismatches = self._imports.mismatches, []
        caches = self._observer.caches.take()
        if caches:
            report["caches"] = caches
        if has_result:
            # Report the environment only with a result, since a failed attempt may have used the
            # wrong interpreter.
            report.update(self._imports.take_environment())
        elif "writes" not in report and all(kind in ("read", "module") for kind, _, _ in events):
            report.update(self._bytes_written())
        return report

    def _native(self, events: list[Event]) -> dict[str, Any]:
        """Returns the records of the preloaded library that add to Python's own events."""
        seen = {path for _, path, _ in events}
        text, reads = self._records.take(
            lambda path: path in seen or path in self.modules or self._stored.has(path)
        )
        is_first, self._is_first = self._is_first, False
        if not text and not (is_first and self._records.are_available):
            return {}
        if reads:
            self._observer.caches.note_unplaced(reads, self._observer.places)
        return {"records": text, "times": self._times(), "project": self._observer.places.project}

    def _times(self) -> dict[str, float]:
        return {"startMs": _ms(self._start_ns), "endMs": _ms(time.time_ns())}

    def _files(self, events: list[Event]) -> dict[str, Any]:
        written = self._written(events)
        modules = []
        for kind, path, sha256 in events:
            if kind == "module" and self.modules.get(path, "") != sha256:
                self.modules[path] = sha256
                if path not in written and (sha256 is None or os.path.exists(path)):
                    modules.append([path] if sha256 is None else [path, sha256])
        opened = [(path, stamp) for kind, path, stamp in events if kind in ("read", "update")]
        reads = []
        for path, stamp in dict.fromkeys(opened):
            # Ignore reads of module files, which tracebacks and `inspect` cause.
            if not stamp or path in written or path in self.modules or self._stored.has(path):
                continue
            reads.append({"path": path, "stats": _node_stats(stamp)})
        writes = [path for path in written if os.path.isfile(path)]
        times = reads and self._times()
        return {"reads": reads, "times": times, "writes": writes, "modules": modules}

    def _written(self, events: list[Event]) -> dict[str, None]:
        written: dict[str, None] = {}
        for kind, path, detail in events:
            if kind == "update":
                self._updated[path] = self._updated.pop(path, detail)
            elif kind in ("write", "rename") or (detail == ABSENT and os.path.exists(path)):
                written[path] = None
            if kind == "rename" and os.path.isdir(path):
                inside = [one for one in written if one.startswith(f"{detail}/")]
                written.update(dict.fromkeys(path + one[len(detail) :] for one in inside))
        for path, before in list(self._updated.items()):
            # SQLite may keep changes in a second file until the database is closed.
            if _stamp(path) != before or (_stamp(f"{path}-wal") or ABSENT)[0] > 0:
                written[path] = None
                del self._updated[path]
        self._updated = dict(list(self._updated.items())[-UPDATED_FILES_MAX:])
        return written

    def _read_counters(self) -> bytes:
        try:
            return os.pread(self._counters, 4096, 0)
        except OSError:
            return b""

    def _bytes_written(self) -> dict[str, int]:
        """Counts all bytes that the process wrote, including printed output. Needs Linux."""
        if resource.getrusage(resource.RUSAGE_CHILDREN) != self._children_before or _has_children():
            return {}
        try:
            before, after = (
                int(counters.split(b"wchar:")[1].split(None, 1)[0])
                for counters in (self._counters_before, self._read_counters())
            )
        except IndexError:
            return {}
        return {"writtenBytes": after - before - self._records.taken_bytes}


class Imports:
    """Tracks new entries in ``sys.modules`` and the versions of their packages."""

    def __init__(self, places: Any, in_kernel: Mapping[str, str]) -> None:
        self._places = places
        self._in_kernel = in_kernel
        #: The packages whose version is not the one that the kernel has loaded.
        self.mismatches: list[dict[str, str]] = []
        self._names: set[str] = set()
        self._count = 0
        self._is_reported = False
        self._packages: dict[str, str] = {}
        self._versions = versions.Versions()

    def scan(self) -> list[str]:
        """Returns the files of newly imported user modules that have no source."""
        if len(sys.modules) == self._count:
            return []
        modules = sys.modules.copy()
        self._count = len(modules)
        compiled = []
        for name in modules.keys() - self._names:
            members = versions.members_of(modules[name])
            path = members.get("__file__")
            if not isinstance(path, str):
                continue
            if version := self._versions.of(name, members):
                self._packages[name] = version
                if (in_kernel := self._in_kernel.get(name, version)) != version:
                    self.mismatches.append({"name": name, "inCall": version, "inKernel": in_kernel})
            elif not path.endswith(".py") and self._places.is_users_module(os.path.abspath(path)):
                compiled.append(self._places.absolute(path))
        self._names = set(modules)
        return compiled

    def take_environment(self) -> dict[str, Any]:
        if self._is_reported and not self._packages:
            return {}
        packages, self._packages, self._is_reported = self._packages, {}, True
        version, prefix = sys.version.split()[0], os.path.realpath(sys.prefix)
        return {"environment": {"version": version, "prefix": prefix, "packages": packages}}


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


def _stamp(path: str) -> Stamp | None:
    """Returns the stamp of a regular file, or None for anything else."""
    try:
        found = os.stat(path)
    except (OSError, ValueError):
        return None
    if not stat.S_ISREG(found.st_mode):
        return None
    return found.st_size, found.st_mtime_ns, found.st_ino, found.st_ctime_ns, found.st_dev


def _node_stats(stamp: Stamp) -> dict[str, float]:
    size, modified, inode, changed, device = stamp
    times = {"mtimeMs": _ms(modified), "ctimeMs": _ms(changed)}
    return {"size": size, "ino": inode, "dev": device, **times}


def _ms(nanoseconds: int) -> float:
    """Converts to milliseconds, rounding exactly as Node does."""
    seconds, rest = divmod(nanoseconds, 1_000_000_000)
    return seconds * 1000 + rest / 1e6
