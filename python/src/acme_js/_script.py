"""Keeps the text of the running script, whose file the user may edit before a map starts."""

from __future__ import annotations

import linecache
import sys

_PATH = str(getattr(sys.modules["__main__"], "__file__", ""))
_LINES = linecache.getlines(_PATH)


def text_of(filename: str) -> str:
    """The text of a file or cell. The script's is that from the import of this package."""
    return "".join(_LINES if filename == _PATH else linecache.getlines(filename))
