"""Records which environment variables the user's code reads, since results may depend on them.

``VariableReads`` hooks ``os.environ``. Libraries read hundreds of variables that do not affect
results, so their reads are ignored, except in libraries that load the user's settings. Copying the
environment does not count as a read either, or every call that starts a program would depend on all
variables.
"""

from __future__ import annotations

import functools
import itertools
import os
import re
import sys
import types
import typing
from _thread import get_ident
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from _acme.exemptions.accesses import SETTINGS_LIBRARIES
from _acme.importing.places import PATHS_MAX, Places
from _acme.observing.openers import Opener, after_import, hide_wrappers

#: The modules whose functions access a mapping on behalf of their caller.
MAPPING_MODULES = {
    *("os", "posixpath", "string"),
    *("collections", "collections.abc", "_collections_abc"),
}
#: Those of their functions that look up a name of the caller's choice.
READERS = {
    *("get", "__contains__", "__getitem__", "pop", "setdefault", "getenv", "getenvb"),
    *("expandvars", "repl", "substitute", "safe_substitute", "convert"),
}
#: Values up to this length, such as the seed of a call, are overwritten in place.
ENTRY_BYTES = 32
#: How deep the fields of nested settings are listed.
NESTING_MAX = 4
#: The methods of a mapping that set or delete variables, and those that copy all of them.
WRITERS = {"pop", "popitem", "clear", "setdefault", "update", "__ior__"}
COPIERS = {"__iter__", "copy", "__or__", "__ror__"}
#: Before Python 3.12, these have frames of their own.
COMPREHENSIONS = ("<dictcomp>", "<listcomp>", "<setcomp>", "<genexpr>")

_SHELL_READ = re.compile(r"\$\{?([A-Za-z_]\w*)")

#: The contents of both ``os.environ`` and ``os.environb``.
_data: dict[bytes, bytes] = vars(os.environ)["_data"]
_putenv = os.putenv
_set_in_place: set[bytes] = set()


def unnoted(name: str) -> str:
    """Returns a variable's value without recording the read."""
    return _data.get(name.encode(), b"").decode(errors="replace")


def assign(variables: Iterable[tuple[bytes, bytes]], is_in_place: bool = False) -> None:
    """Sets variables without passing the hooks, whose time would show in short calls.

    ``is_in_place`` is only for calls that store nothing: the preloaded library learns from
    ``setenv`` which call is running.
    """
    for name, value in variables:
        if _data.get(name) == value and (is_in_place or name not in _set_in_place):
            continue
        entry = _entry_of(name) if is_in_place and len(value) <= ENTRY_BYTES else None
        if entry is None:
            _putenv(name, value)
            _set_in_place.discard(name)
        else:
            entry.value = b"%b=%b" % (name, value)
            _library().putenv(entry)
            _set_in_place.add(name)
        _data[name] = value


@functools.cache
def _library() -> Any:
    import ctypes

    return ctypes.PyDLL(None)


@functools.cache
def _entry_of(name: bytes) -> Any:
    """Memory for a variable, since ``setenv`` would keep every value that it has ever had.

    It is never freed: C code may read the environment after Python has ended.
    """
    try:
        import ctypes

        size = len(name) + ENTRY_BYTES + 2
        allocate = ctypes.CFUNCTYPE(ctypes.c_void_p, ctypes.c_size_t)(("malloc", _library()))
        return (ctypes.c_char * size).from_address(allocate(size))
    except (ImportError, OSError, AttributeError):
        return None


class VariableReads:
    """Passes a "V" record to ``note`` for each variable that the user's code reads, unless this
    process has changed it. ``install`` it once, and call ``begin_map`` and ``end_call`` as maps
    begin and calls end.
    """

    def __init__(self, places: Places, note: Callable[[str, str, str], None]) -> None:
        self._places = places
        self._note = note
        self._exported = dict(_data)
        #: The names that the user's code has set or deleted. Other code's changes show in `_data`.
        self._assigned: set[bytes] = set()
        #: For each thread that has iterated: the names still to come, as listed and as sorted, in
        #: reverse. `dict(os.environ)` looks each name up, just as the caller itself would.
        self._expected: dict[int, tuple[list[bytes], list[bytes]]] = {}

    def install(self) -> None:
        kind = type(os.environ)
        _hook(kind, "__getitem__", self._note_lookup)
        _hook(kind, "__setitem__", self._note_assignment)
        _hook(kind, "__delitem__", self._note_assignment)
        iterate = kind.__iter__

        @functools.wraps(iterate)
        def __iter__(mapping: Any) -> Any:
            self._note_iteration(sys._getframe().f_back)
            return iterate(mapping)

        kind.__iter__ = __iter__  # type: ignore[method-assign]
        # Pickles name it as a function of `posix`.
        system = Opener(os.system, self._running)
        for holder in (os, sys.modules["posix"]):
            vars(holder)["system"] = system
        after_import("subprocess", self._wrap_subprocess)

    def _wrap_subprocess(self, module: types.ModuleType) -> None:
        # A module of the user's may have the name of a standard one.
        original = getattr(getattr(module, "Popen", None), "__init__", None)
        if not isinstance(original, types.FunctionType):
            return

        @functools.wraps(original)
        def __init__(process: Any, /, *args: Any, **keywords: Any) -> None:
            try:
                self._running(functools.partial(original, process), args, keywords)
            except BaseException as error:
                hide_wrappers(error)
                raise

        module.Popen.__init__ = __init__

    def _running(
        self, function: Callable[..., Any], args: Sequence[Any], keywords: Mapping[str, Any]
    ) -> Any:
        """Starts a program, and notes the variables that a shell expands in its command line."""
        command = args[0] if args else keywords.get("args")
        for word in command if isinstance(command, (list, tuple)) else [command]:
            for name in _SHELL_READ.findall(word) if isinstance(word, str) else ():
                self._note_read(_encoded(name))
        return function(*args, **keywords)

    def begin_map(self) -> None:
        """A reused process has undone what the last map had set."""
        self._assigned.clear()

    def end_call(self) -> None:
        self._expected.clear()

    def assigned_names(self) -> set[bytes]:
        """The names whose values a child process does not get from the worker."""
        return {one for one in {*self._assigned, *self._exported, *_data} if self._is_assigned(one)}

    def inherit(self, assigned_names: set[bytes]) -> None:
        self._assigned.update(assigned_names)

    def _is_assigned(self, name: bytes) -> bool:
        return name in self._assigned or _data.get(name) != self._exported.get(name)

    def _note_lookup(self, frame: types.FrameType | None, key: Any) -> None:
        is_copied = False
        for names in self._expected.get(get_ident(), ()):
            if names and names[-1] == _encoded(key):
                is_copied = bool(names.pop())
        if not is_copied and (self._users_caller(frame, READERS) or _is_of_settings(frame)):
            self._note_read(_encoded(key))

    def _note_read(self, name: bytes) -> None:
        if name and b"\0" not in name and not self._is_assigned(name):
            self._note("V", os.fsdecode(name), "")

    def _note_assignment(self, frame: types.FrameType | None, key: Any) -> None:
        if self._users_caller(frame, WRITERS):
            self._assigned.add(_encoded(key))

    def _note_iteration(self, frame: types.FrameType | None) -> None:
        caller = self._users_caller(frame, COPIERS)
        if caller is None:
            for name in _pydantic_names(frame) if "pydantic_settings" in sys.modules else ():
                self._note_read(name)
            return
        names = list(_data)
        self._expected[get_ident()] = names[::-1], sorted(names, reverse=True)
        while caller.f_code.co_name in COMPREHENSIONS and caller.f_back is not None:
            if caller.f_back.f_code.co_filename != caller.f_code.co_filename:
                break
            caller = caller.f_back
        # Lookups in the copy cannot be seen, so take every name that the code spells out.
        constants = _constants(caller.f_code)
        for name in names:
            if name in constants:
                self._note_read(name)

    def _users_caller(
        self, frame: types.FrameType | None, through: set[str]
    ) -> types.FrameType | None:
        """Returns the user's frame, if only standard functions with these names follow it."""
        while frame is not None and not self._places.is_users_frame(frame):
            if frame.f_code.co_name not in through:
                return None
            if frame.f_globals.get("__name__") not in MAPPING_MODULES:
                return None
            frame = frame.f_back
        return frame


def unobserved() -> dict[str, str]:
    """Like ``unnoted``, for all variables. The hooks would search the stack for each name."""
    return {os.fsdecode(name): os.fsdecode(value) for name, value in _data.items()}


def _callers(frame: types.FrameType | None) -> Iterator[tuple[str, types.FrameType]]:
    """Yields the package and the frame of each caller, after the functions of mappings."""
    while frame is not None:
        module = str(frame.f_globals.get("__name__"))
        if module not in MAPPING_MODULES:
            yield module.partition(".")[0], frame
        frame = frame.f_back


def _is_of_settings(frame: types.FrameType | None) -> bool:
    """Whether the lookup comes from one of ``SETTINGS_LIBRARIES``."""
    return next((package in SETTINGS_LIBRARIES for package, _ in _callers(frame)), False)


def _pydantic_names(frame: types.FrameType | None) -> set[bytes]:
    """The variables of the ``BaseSettings`` for which pydantic-settings copies the environment."""
    own = itertools.takewhile(lambda one: one[0] == "pydantic_settings", _callers(frame))
    sources = (one.f_locals.get("self") for _, one in own)
    source = next((one for one in sources if hasattr(one, "env_nested_delimiter")), None)
    if source is None:
        return set()
    fields = _field_names(source.settings_cls, source.env_nested_delimiter, NESTING_MAX)
    names = {_encoded(one).upper() for x in fields for one in _spellings(source.env_prefix, x)}
    return names | {one for one in _data if one.upper() in names}


def _spellings(prefix: str, field: tuple[str, bool]) -> list[str]:
    name, is_alias = field
    return [name, prefix + name] if is_alias else [prefix + name]


def _field_names(model: Any, delimiter: str | None, depth: int) -> Iterator[tuple[str, bool]]:
    """Yields each name by which a field can be set, and whether it is an alias."""
    for name, field in getattr(model, "model_fields", {}).items() if depth else ():
        aliases = getattr(field.validation_alias, "choices", [field.validation_alias])
        for outer in [(name, False), *((one, True) for one in aliases if isinstance(one, str))]:
            yield outer
            kinds = [field.annotation, *typing.get_args(field.annotation)] if delimiter else []
            for inner, _ in (x for one in kinds for x in _field_names(one, delimiter, depth - 1)):
                yield f"{outer[0]}{delimiter}{inner}", outer[1]


def _hook(kind: type, name: str, note: Callable[[types.FrameType | None, Any], None]) -> None:
    original = getattr(kind, name)

    @functools.wraps(original)
    def access(mapping: Any, key: Any, *value: Any) -> Any:
        note(sys._getframe().f_back, key)
        try:
            return original(mapping, key, *value)
        except BaseException as error:
            hide_wrappers(error)
            raise

    setattr(kind, name, access)


def _encoded(key: object) -> bytes:
    """Returns the name as ``_data`` has it, or nothing for a key that can be no name."""
    try:
        return os.fsencode(key) if isinstance(key, (str, bytes)) else b""
    except UnicodeError:
        return b""


@functools.lru_cache(PATHS_MAX)
def _constants(code: types.CodeType) -> frozenset[bytes]:
    """The strings in a function or module, and in the functions that it defines."""
    return frozenset(_strings(code))


def _strings(value: object) -> Iterator[bytes]:
    if isinstance(value, types.CodeType):
        value = value.co_consts
    if isinstance(value, (tuple, frozenset)):
        for one in value:
            yield from _strings(one)
    else:
        yield _encoded(value)
