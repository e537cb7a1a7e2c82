"""Describes the exception of a request as JSON data, which ``call-process.ts`` reads."""

from __future__ import annotations

import contextlib
import importlib
import sys
import traceback
from collections.abc import Iterator
from typing import Any

from _acme import source
from _acme.importing.places import OWN_FOLDER
from _acme.serving import tracebacks

#: How many chained causes of an exception are described.
CAUSES_MAX = 5
#: Frames whose file names start with one of these are left out of tracebacks.
OWN_FILES = (OWN_FOLDER, "<_acme_", "<frozen importlib", importlib.__file__)


def described(error: BaseException, notebook: Any, depth: int = 0) -> dict[str, Any]:
    """Describes an exception and its causes as JSON data, with advice for common mistakes."""
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if not frame.filename.startswith(OWN_FILES)]
    printed = tracebacks.printed(error, OWN_FILES) if depth == 0 else ""
    message, notes = type(error).__name__, []
    with contextlib.suppress(Exception):
        message = tracebacks.shortened(str(error))
        notes = [str(note) for note in getattr(error, "__notes__", ())]
    if isinstance(error, ModuleNotFoundError) and sys.executable not in message:
        plain, message = message, str(source._missing(error))
        printed = f"Error: {message}".join(printed.rsplit(f"Error: {plain}", 1))
    advice = []
    if isinstance(error, TypeError) and not own and "unexpected keyword" in message:
        advice.append("Named inputs and columns are keyword arguments: **_ takes those not needed.")
    lines = "".join(traceback.format_list(own)).rstrip()
    if notebook is not None:
        advice += notebook.advice(error) if depth == 0 else []
        for filename, cell in notebook.cells.items():
            lines, printed = (one.replace(f'File "{filename}"', cell) for one in (lines, printed))
    cause = error.__cause__ or (None if error.__suppress_context__ else error.__context__)
    return {
        "module": type(error).__module__,
        "name": type(error).__name__,
        "message": message,
        "args": list(_plain_arguments(error)),
        "traceback": lines,
        "notes": notes + advice,
        "printed": printed and "\n".join([printed, *advice]),
        "cause": (described(cause, notebook, depth + 1) if cause and depth < CAUSES_MAX else None),
    }


def _plain_arguments(error: BaseException) -> Iterator[Any]:
    for argument in error.args:
        is_plain = isinstance(argument, (str, int, type(None)))
        if isinstance(argument, str):
            argument = tracebacks.shortened(argument)
        yield argument if is_plain else f"<{type(argument).__name__}>"
