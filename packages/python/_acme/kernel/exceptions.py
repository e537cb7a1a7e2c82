"""Sends a call's exception to the kernel (the user's Python process), where a ``Parallel`` or a
future must raise it. Start at ``dumps``. The kernel's ``exception_from`` reads its bytes.
"""

from __future__ import annotations

import binascii
import contextlib
import copyreg
import io
import os
import pickle
import reprlib
import types
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from _acme.importing.places import OWN_FOLDER
from _acme.pickling import definitions, pickler
from _acme.serving import tracebacks
from _acme.storing.returned import FILE_BYTES, IN_FILE, SENT_BYTES

#: Ends the name of a file with a large exception.
FILE_SUFFIX = ".exception"
#: A stand-in shows this much of a ``repr``, and an outline has texts up to this length.
SHOWN_CHARS = 2000

_OWN_FILES = (OWN_FOLDER + "/", "<_acme_", "<frozen importlib")
_ATTACHED = "__acme_pickle__"


class Sent(NamedTuple):
    """The content of the bytes of ``dumps``."""

    traceback: str
    #: The exception and then its outline, which has only plain members. The first that the kernel
    #: can read counts.
    pickles: list[bytes]
    #: For a class that the kernel lacks: its module, its name, its built-in base and the message.
    likeness: tuple[str, str, str, str]


class StandIn:
    """Takes the place of a value that cannot be sent."""

    def __init__(self, text: str) -> None:
        self.text = text

    def __repr__(self) -> str:
        return self.text


def dumps(error: BaseException, has_members: bool = True) -> bytes:
    """Pickles an exception with the text of its traceback. It never fails."""
    pickles = []
    for convert in (_same, _if_picklable) if has_members else ():
        if data := _pickled(error, convert):
            pickles.append(data)
            break
    pickles.append(_pickled(error, _if_plain))
    kind, message = type(error), ""
    with contextlib.suppress(Exception):
        message = str(error)[:SHOWN_CHARS]
    base = next(one for one in kind.__mro__ if _is_builtin(one) and issubclass(one, BaseException))
    likeness = (str(kind.__module__), kind.__name__, base.__name__, message)
    text = tracebacks.printed(error, _OWN_FILES)
    try:
        return pickle.dumps((text, pickles, likeness), 5)
    except MemoryError:
        return pickle.dumps((text, pickles[-1:], likeness), 5)


def attach_pickle(error: BaseException, folder: str) -> None:
    """Stores the bytes of ``dumps`` on the exception, for ``serve.py`` to send as JSON.

    Many bytes go into a file in ``folder``, so that Node does not hold them for every failed call.
    """
    data = dumps(error)
    if folder and len(data) >= FILE_BYTES:
        path = os.path.join(folder, os.urandom(16).hex() + FILE_SUFFIX)
        try:
            # Avoid `open`, which would record the file as one of the call's.
            with io.BufferedWriter(io.FileIO(path, "x")) as file:
                file.write(data)
            data = IN_FILE + os.fsencode(path)
        except OSError:
            with contextlib.suppress(OSError):
                os.remove(path)
    if len(data) > SENT_BYTES:
        data = dumps(error, has_members=False)
    vars(error)[_ATTACHED] = binascii.b2a_base64(data).decode()


def _pickled(value: Any, convert: Callable[[Any], Any]) -> bytes:
    """Returns no bytes if it fails."""
    file = io.BytesIO()
    lenient = _Pickler(file, convert)
    try:
        lenient.dump(value)
        return file.getvalue()
    # The user's own methods run here, and may raise anything.
    except BaseException:
        return b""
    finally:
        lenient.clear_memo()


def _same(member: Any) -> Any:
    return member


def _if_picklable(member: Any) -> Any:
    is_kept = isinstance(member, BaseException) or _pickled(member, _same)
    return member if is_kept else _stand_in(member, reprlib.repr)


def _if_plain(member: Any) -> Any:
    if type(member) is list and len(member) <= SHOWN_CHARS:
        if all(type(one) is str for one in member):
            return [one[:SHOWN_CHARS] for one in member]
    if type(member) in (str, bytes):
        return member[:SHOWN_CHARS]
    return member if type(member) in definitions.PLAIN else _stand_in(member, reprlib.repr)


def _stand_in(value: Any, show: Callable[[Any], str] = repr) -> StandIn:
    try:
        return StandIn(show(value)[:SHOWN_CHARS])
    except Exception:
        return StandIn(object.__repr__(value))


class _Pickler(pickler.Pickler):
    """Replaces objects that refuse pickling. ``convert`` is applied to an exception's members."""

    def __init__(self, file: Any, convert: Callable[[Any], Any]) -> None:
        super().__init__(file)
        self._convert = convert

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if issubclass(kind, definitions.DEFINITIONS):
            return super().reducer_override(value)
        if issubclass(kind, BaseException):
            if self._convert is _same and (reducer := _own_reducer(kind)):
                return reducer(value)
            return self._by_members(value)
        # cloudpickle would send the text of a file that is open for reading.
        if not issubclass(kind, io.TextIOWrapper):
            with contextlib.suppress(Exception):
                reduced = super().reducer_override(value)
                if reduced is not NotImplemented:
                    return reduced
                reducer = self.dispatch_table.get(kind)
                return reducer(value) if reducer else kind.__reduce_ex__(value, 5)
        return StandIn, (_stand_in(value).text,)

    def _by_members(self, error: Any) -> Any:
        """Avoids the constructor, whose parameters are often not the exception's ``args``."""
        kind, convert = type(error), self._convert
        is_group = any(one.__name__ == "BaseExceptionGroup" for one in _builtin_bases(kind))
        new_args = (error.message, list(error.exceptions)) if is_group else ()
        args = tuple(map(convert, error.args))
        if is_group and convert is _if_plain:
            args = new_args
        attributes = {k: convert(one) for k, one in vars(error).items() if k != _ATTACHED}
        slots = {name: convert(one) for name, one in _slots_of(error)}
        return _new, (kind, *new_args), (args, attributes, slots), None, None, _fill


def _is_builtin(kind: type) -> bool:
    return kind.__module__ == "builtins" and definitions.is_imported(kind)


def _builtin_bases(kind: type) -> Iterator[type]:
    return filter(_is_builtin, kind.__mro__)


def _own_reducer(kind: Any) -> Any:
    """Returns how a class wants to be pickled, if it says so."""
    registered = copyreg.dispatch_table.get(kind)
    # Dask registers tblib for all exceptions, which adds causes that the traceback's text has.
    if registered and not str(getattr(registered, "__module__", "")).startswith("tblib"):
        return registered
    owners = (one for one in kind.__mro__ if {"__reduce__", "__reduce_ex__"} & vars(one).keys())
    return None if _is_builtin(next(owners)) else lambda error: error.__reduce_ex__(5)


def _slots_of(error: BaseException) -> Iterator[tuple[str, Any]]:
    """Yields the attributes outside its ``__dict__``, such as ``errno``."""
    for kind in type(error).__mro__:
        for name, slot in vars(kind).items():
            # The object that lacks an attribute may be of any size.
            if type(slot) is types.MemberDescriptorType and (kind, name) != (AttributeError, "obj"):
                with contextlib.suppress(AttributeError):
                    value = slot.__get__(error)
                    if value is not None or not _is_builtin(kind):
                        yield name, value


def _new(kind: Any, *args: Any) -> Any:
    """With several bases, Python accepts the ``__new__`` of only one."""
    for base in kind.__mro__:
        if isinstance(base.__new__, types.BuiltinFunctionType):
            with contextlib.suppress(TypeError):
                return base.__new__(kind, *args)
    return kind(*args)


def _fill(error: BaseException, state: tuple[Any, dict[str, Any], dict[str, Any]]) -> None:
    args, attributes, slots = state
    vars(error).update(attributes)
    for name, value in {**slots, "args": args}.items():
        # Unlike setattr, this also works for a frozen dataclass. Some slots are read-only.
        with contextlib.suppress(AttributeError, TypeError):
            BaseException.__setattr__(error, name, value)
