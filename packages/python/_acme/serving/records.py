"""Sends the log records of calls over the line, for the handlers of the user's program.

A record must reach each destination once. Importing the user's modules may have given this process
copies of the program's handlers, which are therefore skipped. ``_serve/_records.py`` is the other
side, and describes the program's handlers in ``Forwarder``'s ``rules``.
"""

from __future__ import annotations

import contextlib
import functools
import os
import pickle
import sys
from collections.abc import Callable
from typing import Any

from _acme.importing.places import OWN_FOLDER
from _acme.observing.openers import after_import
from _acme.reusing.user_changes import call_after
from _acme.serving import identity
from _acme.serving.log_handlers import CONSOLE, destination_of, loggers_above, name_of

_PLAIN = (str, int, float, bool, bytes, type(None))
#: Whoever adds one of these to a worker brings records to the program in a way of their own.
_FORWARDING = ("QueueHandler", "SocketHandler")

current: Forwarder | None = None


class Forwarder:
    """``rules`` has the destinations of the program's handlers by logger.

    Unless ``has_console``, the program shows no records, and this process prints them as usual.
    """

    def __init__(
        self, rules: dict[str, list[str]], has_console: bool, send: Callable[[bytes], None]
    ) -> None:
        self._rules, self._has_console, self._send = rules, has_console, send
        self.destinations = {one for some in rules.values() for one in some}
        self._pid = os.getpid()

    def call_handlers(self, usual: Any, logger: Any, record: Any) -> None:
        if os.getpid() != self._pid:
            usual(logger, record)
            return
        chain = list(loggers_above(logger))
        own = [x for one in chain for x in one.handlers if not self._is_copy(x, one, chain)]
        used = [one for one in own if record.levelno >= one.level]
        if not any(kind.__name__ in _FORWARDING for one in used for kind in type(one).__mro__):
            served = [destination_of(one) for one in used]
            served = [one for one in served if one == CONSOLE or os.path.isabs(one)]
            filters = [name_of(one) for one in logger.filters]
            notes = served, filters, bool(own), self._has_console
            self._send(pickle.dumps((_fields_of(record), *notes)))
        fallback = sys.modules["logging"].lastResort
        if not own and not self._has_console and fallback and record.levelno >= fallback.level:
            fallback.handle(record)
        for handler in used:
            handler.handle(record)

    def _is_copy(self, handler: Any, logger: Any, chain: list[Any]) -> bool:
        """Whether a handler of the program takes the place of this one."""
        destination = destination_of(handler)
        if os.path.isabs(destination):
            return any(destination in self._rules.get(one.name, ()) for one in chain)
        if "_is_of_worker" in vars(handler):
            return False
        in_program = self._rules.get(logger.name, ())
        if destination == CONSOLE:
            # `basicConfig` has done nothing in a program that had a handler.
            return self._has_console and bool(in_program)
        return destination in in_program


def begin(forwarder: Forwarder | None) -> None:
    global current
    current = forwarder
    if forwarder is not None:
        _install()


@functools.cache
def _install() -> None:
    after_import("logging", _hook)


def _hook(logging: Any) -> None:
    # A module of the user's may have that name.
    if not hasattr(logging, "lastResort"):
        return
    usual, usual_open = logging.Logger.callHandlers, logging.FileHandler._open

    def call_handlers(logger: Any, record: Any) -> None:
        if (forwarder := current) is None:
            usual(logger, record)
        else:
            forwarder.call_handlers(usual, logger, record)

    def open_file(handler: Any) -> Any:
        # Mode "w" would wipe out what the program has logged.
        if current is not None and handler.baseFilename in current.destinations:
            handler.mode = handler.mode.replace("w", "a").replace("x", "a")
        return usual_open(handler)

    logging.Logger.callHandlers, logging.FileHandler._open = call_handlers, open_file
    call_after(logging.Logger, "addHandler", _note_handler)


def _note_handler(_logger: Any, hdlr: Any) -> None:
    """Marks a handler that neither an import has made, nor a function like ``logging.info``."""
    frame: Any = sys._getframe()
    while frame is not None:
        code, caller = frame.f_code, frame.f_back
        if code.co_name == "<module>" and not code.co_filename.startswith(OWN_FOLDER):
            return
        if code.co_name == "basicConfig" and caller.f_globals is frame.f_globals:
            return
        frame = caller
    vars(hdlr)["_is_of_worker"] = True


def _fields_of(record: Any) -> dict[str, Any]:
    """A value that is not plain becomes its text and its pickle, which may fail to load."""
    fields = dict(vars(record))
    args = fields["args"]
    has_plain_args = type(args) is tuple and all(type(one) in _PLAIN for one in args)
    if args and not (has_plain_args and type(record.msg) is str):
        try:
            fields.update(msg=record.getMessage(), args=None)
        except Exception:
            fields.update(msg=f"{_text_of(record.msg)} % {_text_of(args)}", args=None)
    if record.exc_info:
        formatter = sys.modules["logging"].Formatter()
        fields["exc_text"] = record.exc_text or formatter.formatException(record.exc_info)
        fields["exc_info"] = record.exc_info[1]
    if fields.get("processName") == "MainProcess":
        fields["processName"] = identity.name
    return {name: one if type(one) in _PLAIN else _packed(one) for name, one in fields.items()}


def _packed(value: Any) -> tuple[str, bytes]:
    data = b""
    with contextlib.suppress(Exception):
        data = pickle.dumps(value)
    return _text_of(value), data


def _text_of(value: Any) -> str:
    try:
        return str(value)
    except Exception:
        return object.__repr__(value)
