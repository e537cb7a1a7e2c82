"""Parses the user's source texts, and answers small questions about single nodes."""

from __future__ import annotations

import ast
import contextlib
import functools
import threading
import warnings

#: How many parsed modules and cells are cached.
TEXTS_MAX = 10_000

#: ``catch_warnings`` restores the wrong filters if two threads overlap in it.
_parsing = threading.Lock()


@functools.lru_cache(TEXTS_MAX)
def parse(text: str | bytes) -> ast.Module:
    """Returns an empty module for an invalid text. The tree is shared, and must not be changed."""
    with _parsing, warnings.catch_warnings():
        warnings.simplefilter("ignore")
        with contextlib.suppress(SyntaxError, ValueError, RecursionError):
            return ast.parse(text)
    return ast.Module([], [])
