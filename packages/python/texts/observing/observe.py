"""Records which files and modules a function's process and its process pools use.

Each report is a ``ProcessFiles`` (see ``call-process.ts``) with the activity since the previous
report. It holds raw records: the worker decides which of them concern the user's data.
"""

from __future__ import annotations

import contextlib
import fcntl
import functools
import itertools
import os
import resource
import sys
import time
import types
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from _acme.importing import search_path, versions
from _acme.importing.places import Places
from _acme.observing import code_use, environment, lookups, native, openers, records
from _acme.observing.records import Record

#: The heads of the events that stay in Python: a module of the user's was loaded (with its hash, or
#: "" if it was stored), a file was opened for reading, and some file may have been changed.
MODULE, OPENED, ALTERED = "module", "opened", "altered"
#: A report with more events has a gap instead of the rest.
EVENTS_MAX = 500_000
#: What acme imports in order to call a notebook's function.
OWN_PACKAGES = ("acme_js", "cloudpickle")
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
        self.imports: Imports | None = None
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


class Caches:
    """Tracks the functions with ``functools.lru_cache`` or ``cache`` that have opened files.

    A later call can use such a file's content without opening it. Only the hit count reveals this.
    """

    _KIND = type(functools.lru_cache(len))

    def __init__(self, places: Places) -> None:
        self._places = places
        self._reports: weakref.WeakKeyDictionary[Any, dict[str, Any]] = weakref.WeakKeyDictionary()
        #: The caches of the user's functions, and their misses when they were last checked.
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
                if self._places.is_users_source(code.co_filename) is not False:
                    self._misses[wrapper] = 0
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

    def note_unplaced(self, find_paths: Callable[[], list[str]]) -> None:
        """Adds files that compiled code has opened to each cache of the user's that had a miss."""
        misses = {cache: cache.cache_info().misses for cache in list(self._misses)}
        missed = [cache for cache, count in misses.items() if count != self._misses[cache]]
        if missed and (paths := find_paths()):
            self._misses.update(misses)
            for cache in missed:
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
        self, observer: Observer, stored: Any, in_kernel: Mapping[str, str], library: native.Library
    ) -> None:
        self._observer = observer
        self._library = library
        self._is_first = True
        self._stored = stored
        self._imports = observer.imports = observer.imports or Imports(observer)
        self._imports.begin_map(in_kernel)
        #: The hash of each imported module of the user's by path, or None if it was stored.
        self.modules: dict[str, str | None] = {}
        self._counters = _open_counters()
        self._uses: set[tuple[str, ...]] = set()
        observer.variables.begin_map()
        observer.code_uses.begin_map()
        self.begin()

    def begin(self) -> None:
        self._start_ns = time.time_ns()
        self._counters_before = self._read_counters()
        self._children_before = resource.getrusage(resource.RUSAGE_CHILDREN)

    def take(self, has_result: bool) -> dict[str, Any]:
        """Returns the report of the activity since the last one, omitting what is empty."""
        self._observer.variables.end_call()
        self._observer.code_uses.poll()
        events = self._observer.take() + self._imports.scan()
        report: dict[str, Any] = {}
        if events and (modules := self._new_modules(events)):
            report["modules"] = modules
        # The library's records are taken last, or the next call would get those of the steps above.
        if text := self._library.take():
            self._observer.caches.note_unplaced(lambda: self._unplaced_reads(text, events))
        if (text or events) and (uses := self._new_uses(text, events)):
            report["uses"] = uses
        own = events and records.joined(one for one in events if one[0][0].isupper())
        if text or own or self._is_first:
            times = {"startMs": _ms(self._start_ns), "endMs": _ms(time.time_ns())}
            report.update(records=text + (own or ""), times=times)
        if self._is_first:
            self._is_first = False
            report.update(project=self._observer.places.project, hasLibrary=self._library.is_loaded)
            report["version"] = sys.version.split()[0]
        if self._imports.mismatches:
            report["mismatches"], self._imports.mismatches = self._imports.mismatches, []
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
                if not sha256 or os.path.exists(path):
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
        return {"writtenBytes": after - before - self._library.written_bytes}


class Imports:
    """Tracks new entries in ``sys.modules`` and the versions of their packages."""

    def __init__(self, observer: Observer) -> None:
        self._places = observer.places
        self._startup_modules = observer.startup_modules | search_path.startup_modules
        self._in_kernel: Mapping[str, str] = {}
        #: The packages whose version is not the one that the kernel has loaded.
        self.mismatches: list[dict[str, str]] = []
        self._names: set[str] = set()
        self._count = 0
        #: The top-level names that need no further record.
        self._packages = set(OWN_PACKAGES)
        self._versions = versions.Versions()
        self._loaded_versions: dict[str, str] = {}
        #: The records of all maps, and how many of them the current map has got.
        self._records: list[Record] = []
        self._reported_count = 0

    def begin_map(self, in_kernel: Mapping[str, str]) -> None:
        """The modules that earlier maps have left are reported again, but not examined again."""
        self._in_kernel, self.mismatches = in_kernel, []
        self._names.intersection_update(sys.modules)
        self._count = self._reported_count = 0
        for name, version in self._loaded_versions.items():
            self._compare(name, version)

    def _compare(self, name: str, version: str) -> None:
        if (in_kernel := self._in_kernel.get(name, version)) != version:
            self.mismatches.append({"name": name, "inCall": version, "inKernel": in_kernel})

    def scan(self) -> list[Record]:
        """Returns records for the new packages, and for the user's modules that have no source."""
        if len(sys.modules) == self._count:
            return []
        modules = sys.modules.copy()
        self._count = len(modules)
        found = self._records
        for name in [one for one in modules if one not in self._names]:
            # A package that a .pth file has imported counts once more of it is imported.
            package = name.partition(".")[0]
            if package not in self._packages and name not in self._startup_modules:
                place = _place_of(modules.get(package))
                if place and self._places.is_installed_package(place):
                    self._packages.add(package)
                    found.append(("I", place, ""))
            members = versions.members_of(modules[name])
            path = members.get("__file__")
            if not isinstance(path, str):
                continue
            if version := self._versions.of(name, members):
                self._loaded_versions[name] = version
                self._compare(name, version)
            elif not path.endswith(".py") and self._places.is_users_module(os.path.abspath(path)):
                if version := records.version_of(path):
                    found.append(("C" + version, self._places.absolute(path), ""))
        self._names = set(modules)
        start, self._reported_count = self._reported_count, len(found)
        return found[start:]


def _place_of(module: object) -> str | None:
    """Returns the file of a module, or the first folder of a namespace package."""
    members = versions.members_of(module)
    place = members.get("__file__")
    if place is None:
        # Iterating over a namespace package's path would search `sys.path` again.
        folders = getattr(members.get("__path__"), "_path", members.get("__path__"))
        place = folders[0] if isinstance(folders, list) and folders else None
    return os.path.abspath(place) if isinstance(place, str) else None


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


def _ms(nanoseconds: int) -> float:
    """Converts to milliseconds, rounding exactly as Node does."""
    seconds, rest = divmod(nanoseconds, 1_000_000_000)
    return seconds * 1000 + rest / 1e6
