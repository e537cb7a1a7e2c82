"""Records whether the user's code reads the command line, or may depend on the time zone.

If so, a change of either puts stored results in doubt. ``watch`` detects reads of ``sys.argv``.
``note_code`` searches code for the names of functions that use local time.
"""

from __future__ import annotations

import marshal
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

from _acme.exemptions.accesses import PARSERS
from _acme.importing.places import Places

#: The ``contextNames`` of ``dependency.ts``.
COMMAND_LINE, TIME_ZONE = "=command line", "=time zone"
#: The methods of a list that give away its items.
READERS = (
    *("__getitem__", "__iter__", "__reversed__", "__len__", "__contains__", "__eq__", "__ne__"),
    *("__add__", "__repr__", "copy", "count", "index", "pop"),
)
LOCAL_TIME = {"localtime", "mktime", "ctime", "tzname", "altzone", "tzlocal", "get_localzone"}
#: These use the local zone unless they are given another.
LOCAL_BY_DEFAULT = {"fromtimestamp", "timestamp", "astimezone"}
ZONES = {"utc", "UTC", "ZoneInfo", "timezone", "tzutc", "gettz"}

Note = Callable[[str, str, str], None]

#: Set by `watch`, so that unpicklers need no reference to the observer.
_note: Note | None = None


def watch(places: Places, note: Note) -> None:
    """Replaces ``sys.argv`` with a list that notes reads."""
    global _note
    _note = note

    def noting(name: str) -> Callable[..., Any]:
        def read(self: list[str], *args: Any) -> Any:
            is_script = name == "__getitem__" and args == (0,)
            if not is_script and _is_for_user(places, sys._getframe().f_back):
                # "V" is the record for a variable that was read; see ``observe.c``.
                note("V", COMMAND_LINE, "")
            return getattr(list, name)(self, *args)

        return read

    members: dict[str, Any] = {name: noting(name) for name in READERS}
    members["__reduce_ex__"] = lambda self, _: (list, (list.copy(self),))
    sys.argv = type("list", (list,), members)(sys.argv)


def _is_for_user(places: Places, frame: types.FrameType | None) -> bool:
    """Whether the user's code reads the list itself, or has called a parser that does."""
    if frame is None or places.is_users_frame(frame):
        return frame is not None
    is_parsing = False
    while frame is not None and not places.is_users_frame(frame):
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package in ("importlib", "_frozen_importlib"):
            return False
        is_parsing |= package in PARSERS
        frame = frame.f_back
    return is_parsing and frame is not None


def note_code(code: types.CodeType, with_inner: bool = True) -> None:
    """Records a dependency on the time zone if the code names a function that uses local time.

    Only names can show this, since the compiled ``datetime`` cannot be hooked.
    """
    if _note is None:
        return
    for one in _codes_in(code) if with_inner else [code]:
        names = set(one.co_names)
        if names & LOCAL_TIME or (names & LOCAL_BY_DEFAULT and not names & ZONES):
            _note("V", TIME_ZONE, "")


def load_code(data: bytes) -> types.CodeType:
    """Loads the code of a pickled function."""
    code: types.CodeType = marshal.loads(data)
    note_code(code)
    return code


def _codes_in(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for one in code.co_consts:
        if isinstance(one, types.CodeType):
            yield from _codes_in(one)
