"""Describes log handlers in the same way for a worker (``records.py``) and for the program."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

#: The destination of all handlers that write to stdout or stderr.
CONSOLE = "(console)"


def destination_of(handler: Any) -> str:
    """Equal for two handlers that write to the same place, as far as that can be told."""
    if isinstance(path := getattr(handler, "baseFilename", None), str):
        return path
    stream = getattr(handler, "stream", None)
    consoles = (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__)
    is_console = stream is not None and any(stream is one for one in consoles)
    # The program may have replaced the stream since.
    is_console |= getattr(stream, "name", None) in ("<stdout>", "<stderr>")
    name = type(handler).__name__
    return CONSOLE if is_console or name in ("RichHandler", "_TqdmLoggingHandler") else name


def loggers_above(logger: Any) -> Iterator[Any]:
    """Yields the loggers whose handlers get a record of this logger."""
    while logger is not None:
        yield logger
        logger = logger.parent if logger.propagate else None


def name_of(one: Any) -> str:
    """Identifies a filter."""
    return str(getattr(one, "__qualname__", type(one).__qualname__))
