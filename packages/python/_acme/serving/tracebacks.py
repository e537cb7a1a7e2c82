"""Formats an exception as Python prints it, with its causes, contexts, notes and groups.

Dask's workers evaluate this file on its own, so it imports only the standard library.
"""

from __future__ import annotations

import sys
import traceback

#: A longer text loses its middle. The original error is near its start, and the last at its end.
PRINTED_CHARS = 32_000


def printed(error: BaseException, own_files: tuple[str, ...]) -> str:
    """Returns the text without the frames of files whose names start with one of ``own_files``."""
    try:
        whole = traceback.TracebackException.from_exception(error)
        _remove_frames(whole, own_files)
        text = "".join(whole.format())
    except Exception:
        # An exception's properties may raise. The caller then shows its message and frames.
        return ""
    notes = getattr(error, "__notes__", None)
    if sys.version_info < (3, 11) and isinstance(notes, list):
        # Libraries add notes on every version, but Python prints them only since 3.11.
        text += "".join(f"{note}\n" for note in notes if str(note) not in text)
    return shortened(text.rstrip("\n"))


def _remove_frames(whole: traceback.TracebackException, own_files: tuple[str, ...]) -> None:
    waiting = [whole]
    while waiting:
        one = waiting.pop()
        one.stack[:] = [frame for frame in one.stack if not frame.filename.startswith(own_files)]
        linked = [one.__cause__, one.__context__, *(getattr(one, "exceptions", None) or ())]
        waiting += [other for other in linked if other is not None]


def shortened(text: str) -> str:
    if len(text) <= PRINTED_CHARS:
        return text
    half = PRINTED_CHARS // 2
    return f"{text[:half]}\n[{len(text) - 2 * half} characters omitted]\n{text[-half:]}"
