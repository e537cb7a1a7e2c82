"""Records which of the user's top-level functions run, and whose hints, docs or source are read.

Edits of unused code then need not outdate results. ``CodeUses`` reports each use as a ``CodeUse``
of ``code-outline.ts``. It detects runs with ``_Monitor`` from Python 3.12 on, and with
``_Counters`` before. Neither changes the functions: a probe in their bytecode would slow tight
loops, and Numba would have to compile it.
"""

from __future__ import annotations

import contextlib
import functools
import os
import re
import sys
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from _acme.importing.places import OWN_FOLDER, Places
from _acme.observing import context_reads, openers

#: The head (the first string of a record, which gives its kind) of the events about code use.
USE = "use"
#: The functions through which libraries learn about code. Those of ``inspect`` that take
#: signatures all end in ``_signature_from_function``.
READERS = {
    "inspect": {
        "findsource": "text",
        "getdoc": "docs",
        **dict.fromkeys(("signature", "_signature_from_function", "get_annotations"), "types"),
        **dict.fromkeys(("getmembers", "getmembers_static"), "listed"),
    },
    "typing": {"get_type_hints": "types"},
    "annotationlib": {"get_annotations": "types"},
}
#: The ids of ``sys.monitoring`` that are not reserved for a kind of tool.
FREE_TOOL_IDS = (4, 3)
_READ_MODULE = re.compile(r"R [^\0]*\0([^\0]*)\.pyc?\0")
_BYTECODE = re.compile(r"/__pycache__(/[^./]*)[^/]*$")

Note = Callable[[str, str, str], None]


class CodeUses:
    """The recorder of one process. ``install`` it once, call ``begin_map`` for each map and
    ``add_module`` for each user module that is loaded, and ``poll`` before each report.
    """

    def __init__(self, note: Note, is_child: Callable[[], bool]) -> None:
        self._note_event = note
        self._is_child = is_child
        #: The path under which each loaded module is reported, by the file name in its code.
        self._paths: dict[str, str] = {}
        self._starts = _Monitor.open(self._note_start) or _Counters.open(self._note_start)

    def install(self) -> None:
        for name in READERS:
            openers.after_import(name, self._wrap_readers)
        os.register_at_fork(before=lambda: self._note_unwatched(self._paths.values()))

    def begin_map(self) -> None:
        self._paths.clear()
        if self._starts is not None:
            self._starts.clear()

    def add_module(self, path: str, code: types.CodeType) -> None:
        self._paths[code.co_filename] = path
        self._note(path, "ran", "")
        context_reads.note_code(code, with_inner=self._starts is None)
        if self._starts is not None:
            self._starts.watch(_functions_in(code))
        if self._starts is None or self._is_child():
            self._note_unwatched([path])

    def poll(self) -> None:
        if self._starts is not None:
            self._starts.poll()

    def _note(self, path: str, use: str, name: str) -> None:
        self._note_event(USE, path, f"{use} {name}")

    def _note_start(self, code: types.CodeType) -> None:
        if path := self._paths.get(code.co_filename):
            self._note(path, "ran", code.co_name)
            context_reads.note_code(code)

    def _note_unwatched(self, paths: Iterable[str]) -> None:
        """Without ``_Monitor``, records that any function of these modules may have run.

        Pools kill their processes, so a child that must be polled could not report what has run.
        """
        if not isinstance(self._starts, _Monitor):
            for path in list(paths):
                self._note(path, "ran", "*")

    def _wrap_readers(self, module: types.ModuleType) -> None:
        for name, use in READERS[module.__name__].items():
            original = getattr(module, name, None)
            # A module of the user's may have the name of a standard one.
            if isinstance(original, types.FunctionType):
                setattr(module, name, self._reader(original, use))

    def _reader(self, original: Callable[..., Any], use: str) -> Callable[..., Any]:
        @functools.wraps(original)
        def read(*args: Any, **keywords: Any) -> Any:
            if self._paths:
                self._note_read((*args[:2], *keywords.values()), use)
            try:
                return original(*args, **keywords)
            except BaseException as error:
                openers.hide_wrappers(error)
                raise

        return read

    def _note_read(self, subjects: Iterable[Any], use: str) -> None:
        """Must be quick: scikit-learn takes a signature for each tree of a forest."""
        for subject in subjects:
            if subject is None or type(subject) is bool:
                continue
            for file, name in _definitions_of(subject):
                if file in self._paths and (use != "listed" or not name) and not _is_for_acme():
                    kind = use if name or use == "text" else "listed"
                    self._note(self._paths[file], kind, "" if use == "text" else name)


def modules_read(records: str, opened: list[str], paths: set[str], loads: list[str]) -> set[str]:
    """Returns the modules that were read more often than imports account for.

    Their text may then have been used, or any of their code run by another program. ``records``
    are those of the preloaded library, and ``opened`` has the files that Python has opened.
    """
    names = {os.path.basename(one) for one in paths}
    found = (_BYTECODE.sub(r"\1", one) + ".py" for one in _READ_MODULE.findall(records))
    recorded = [Places.absolute(one) for one in found if os.path.basename(one) in names]
    return {
        path
        for reads in (recorded, opened)
        for path in paths.intersection(reads)
        if reads.count(path) > loads.count(path)
    }


def _functions_in(code: types.CodeType) -> Iterator[types.CodeType]:
    for one in code.co_consts:
        if isinstance(one, types.CodeType):
            is_generic = one.co_name.startswith("<generic parameters")
            yield from _functions_in(one) if is_generic else [one]


def _definitions_of(subject: Any) -> Iterator[tuple[Any, str]]:
    """Yields files and top-level names. Goes by types, since attributes may run the user's code."""
    kind = type(subject)
    if kind is types.FunctionType:
        yield subject.__code__.co_filename, subject.__qualname__.partition(".")[0]
        if type(wrapped := vars(subject).get("__wrapped__")) is kind and wrapped is not subject:
            yield wrapped.__code__.co_filename, wrapped.__qualname__.partition(".")[0]
    elif kind is types.CodeType:
        yield subject.co_filename, subject.co_name
    elif kind in (types.MethodType, property):
        yield from _definitions_of(subject.fget if kind is property else subject.__func__)
    elif issubclass(kind, types.ModuleType):
        yield _file_of(subject), ""
    else:
        for base in (subject if issubclass(kind, type) else kind).__mro__:
            name = vars(base).get("__module__")
            module = sys.modules.get(name) if isinstance(name, str) else None
            yield _file_of(module), base.__qualname__.partition(".")[0]


def _file_of(module: Any) -> Any:
    is_module = issubclass(type(module), types.ModuleType)
    return object.__getattribute__(module, "__dict__").get("__file__") if is_module else None


def _is_for_acme() -> bool:
    """acme takes a function's signature only for the names of its parameters."""
    frame = sys._getframe().f_back
    while frame is not None and frame.f_globals.get("__name__") in (__name__, *READERS):
        frame = frame.f_back
    return frame is not None and frame.f_code.co_filename == f"{OWN_FOLDER}/serving/keywords.py"


class _Monitor:
    """Detects the first start of each function with ``sys.monitoring``, from Python 3.12 on."""

    def __init__(self, monitoring: Any, tool: int) -> None:
        self._monitoring, self._tool = monitoring, tool

    @classmethod
    def open(cls, on_start: Callable[[types.CodeType], None]) -> _Monitor | None:
        monitoring = getattr(sys, "monitoring", None)
        free = [one for one in FREE_TOOL_IDS if monitoring and not monitoring.get_tool(one)]
        if monitoring is None or not free:
            return None

        def started(code: types.CodeType, _offset: int) -> object:
            on_start(code)
            return monitoring.DISABLE

        monitoring.use_tool_id(free[0], "acme")
        monitoring.register_callback(free[0], monitoring.events.PY_START, started)
        return cls(monitoring, free[0])

    def watch(self, codes: Iterable[types.CodeType]) -> None:
        for code in codes:
            self._monitoring.set_local_events(self._tool, code, self._monitoring.events.PY_START)

    def poll(self) -> None:
        pass

    def clear(self) -> None:
        pass


class _Counters:
    """Up to 3.11, CPython counts the first starts of a function in its code object, to decide when
    to optimize it (``co_opcache_flag``, ``co_warmup``). So a code object whose fields are still as
    they were compiled has never run. Tracing would instead slow every call severalfold.
    """

    def __init__(self, ctypes: Any, on_start: Callable[[types.CodeType], None]) -> None:
        # The header has the reference count, which changes for other reasons.
        self._skipped = object.__basicsize__
        self._fields = ctypes.c_char * (types.CodeType.__basicsize__ - self._skipped)
        self._on_start = on_start
        self.clear()

    @classmethod
    def open(cls, on_start: Callable[[types.CodeType], None]) -> _Counters | None:
        """Returns None unless a trial shows that this interpreter works so."""
        if sys.implementation.name != "cpython" or sys.version_info >= (3, 12):
            return None
        with contextlib.suppress(ImportError):
            import ctypes

            started: list[types.CodeType] = []
            trial, code = cls(ctypes, started.append), compile("0", "<trial>", "eval")
            trial.watch([code])
            eval(code)
            trial.poll()
            return cls(ctypes, on_start) if started else None
        return None

    def clear(self) -> None:
        self._codes: list[types.CodeType] = []
        self._views: list[Any] = []
        self._before = b""

    def watch(self, codes: Iterable[types.CodeType]) -> None:
        added = list(codes)
        views = [self._fields.from_address(id(one) + self._skipped) for one in added]
        self._codes += added
        self._views += views
        self._before += b"".join(views)

    def poll(self) -> None:
        if b"".join(self._views) == self._before:
            return
        size = self._fields._length_
        codes, views, before = self._codes, self._views, self._before
        self.clear()
        for at, (code, view) in enumerate(zip(codes, views)):
            if view.raw != before[at * size : (at + 1) * size]:
                self._on_start(code)
            else:
                self._codes.append(code)
                self._views.append(view)
                self._before += before[at * size : (at + 1) * size]
