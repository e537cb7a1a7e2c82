"""Passes the log records of calls to this program's handlers.

``records.py`` in the workers is the other side, and says which handlers they use themselves.
"""

from __future__ import annotations

import logging
import pickle
from typing import Any

from _acme.serving.log_handlers import CONSOLE, destination_of, loggers_above, name_of


class RemoteTraceback(Exception):  # noqa: N818, since the standard pools call it that
    """The cause of a record's exception, whose own traceback has stayed in the worker."""


def handlers_for(has_console: bool) -> dict[str, list[str]] | None:
    """Describes the handlers by logger. Returns None if no record need be sent."""
    loggers = [logging.root, *logging.root.manager.loggerDict.copy().values()]
    rules = {
        one.name: [destination_of(handler) for handler in one.handlers]
        for one in loggers
        if isinstance(one, logging.Logger) and one.handlers
    }
    kinds = {one for some in rules.values() for one in some}
    return rules if has_console or kinds - {CONSOLE, "NullHandler"} else None


def deliver(data: bytes) -> None:
    """The worker has applied the logger's level, and the filters that it has itself."""
    fields, served, applied, is_handled, has_console = pickle.loads(data)
    record = _record_of(fields)
    logger = _nearest_logger(record.name)
    is_own = logger.name == record.name
    if (is_own and logger.disabled) or logging.root.manager.disable >= record.levelno:
        return
    filterer = logging.Filterer()
    filterer.filters = [one for one in logger.filters if is_own and name_of(one) not in applied]
    if not (passed := filterer.filter(record)):
        return
    # From Python 3.12 on, a filter may replace the record.
    record = passed if isinstance(passed, logging.LogRecord) else record
    handlers = [handler for one in loggers_above(logger) for handler in one.handlers]
    if not handlers and not is_handled and logging.lastResort:
        handlers = [logging.lastResort]
    skipped = served if has_console else [*served, CONSOLE]
    for handler in handlers:
        if record.levelno >= handler.level and destination_of(handler) not in skipped:
            handler.handle(record)


def _nearest_logger(name: str) -> logging.Logger:
    """Creates none, since a library that is imported later may need its own class of logger."""
    while name:
        if isinstance(logger := logging.root.manager.loggerDict.get(name), logging.Logger):
            return logger
        name = name.rpartition(".")[0]
    return logging.root


def _record_of(fields: dict[str, Any]) -> logging.LogRecord:
    record = logging.makeLogRecord({})
    start_ms = record.created * 1000 - record.relativeCreated
    vars(record).update({k: _unpacked(*v) if type(v) is tuple else v for k, v in fields.items()})
    record.relativeCreated = record.created * 1000 - start_ms
    if record.levelname.startswith("Level "):
        record.levelname = logging.getLevelName(record.levelno)
    error: object = record.exc_info
    record.exc_info = None
    if isinstance(error, BaseException):
        error.__cause__ = RemoteTraceback(f"\n{record.exc_text}")
        record.exc_info = type(error), error, None
    return record


def _unpacked(text: str, data: bytes) -> Any:
    try:
        return pickle.loads(data)
    except Exception:
        return text
