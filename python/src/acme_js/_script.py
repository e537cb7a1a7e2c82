"""Keeps the text of the running script, whose file the user may edit before a map starts.

The analysis of what the program has done needs the source that actually ran. ``program_texts``
returns all of the main program, and ``text_of`` one file or cell.
"""

from __future__ import annotations

import linecache
import sys

_PATH = str(getattr(sys.modules["__main__"], "__file__", ""))
_LINES = linecache.getlines(_PATH)


def text_of(filename: str) -> str:
    """The text of a file or cell. The script's is that from the import of this package."""
    return "".join(_LINES if filename == _PATH else linecache.getlines(filename))


def program_texts() -> list[str]:
    """The cells that the kernel has run, or the text of the script. Empty at a prompt."""
    scope = vars(sys.modules["__main__"])
    if cells := scope.get("_ih"):
        return list(cells)
    if sys.argv[:1] == ["-c"] and "-c" in sys.orig_argv[:-1]:
        return [sys.orig_argv[sys.orig_argv.index("-c") + 1]]
    return list(filter(None, [text_of(scope.get("__file__") or "")]))
