"""Handles ``breakpoint()`` and post-mortem debugging in a function's process.

A worker has no terminal, so a breakpoint fails the call. Under ``acme debug`` the process has the
user's terminal, and an exception opens pdb.
"""

from __future__ import annotations

import contextlib
import os
import sys
import traceback
import types
from typing import Any, NoReturn

#: ``python-child.ts`` passes the user's stdin and stdout as fds 3 and 4, because fds 0 and 1 carry
#: the messages to and from Node (the "wire").
USERS_STREAMS = {3: 0, 4: 1}
#: How many characters of a return value are shown.
VALUE_CHARS = 1000

NO_TERMINAL = (
    "the call reached a breakpoint, but a worker has no terminal: "
    "`acme debug FOLDER CALL` runs one call of a stored run with yours, and `pmap.debug(CALL)` in "
    "a notebook"
)


def refuse_breakpoints() -> None:
    """Makes breakpoints raise, unless ``PYTHONBREAKPOINT`` disables or redirects them."""

    def refuse(*_args: Any, **_keywords: Any) -> NoReturn:
        raise RuntimeError(NO_TERMINAL)

    if not os.environ.get("PYTHONBREAKPOINT"):
        sys.breakpointhook = refuse


def attach() -> None:
    """Connects stdin and stdout to the user's terminal."""
    for given, standard in USERS_STREAMS.items():
        # Skip a non-inheritable fd. It means that a wrapper script closed the user's stream, and
        # the wire has reused its number.
        with contextlib.suppress(OSError):
            if os.get_inheritable(given):
                os.dup2(given, standard)
                os.close(given)
                os.set_blocking(standard, True)


def shown(value: Any, _form: str) -> tuple[str, str]:
    """Returns a result's shortened ``repr``. Replaces ``results.stored`` while debugging."""
    text = f"<{type(value).__name__}>"
    with contextlib.suppress(Exception):
        text = repr(value)
    return "value", text if len(text) <= VALUE_CHARS else text[:VALUE_CHARS] + "…"


def has_quit(error: BaseException) -> bool:
    """Whether pdb has ended the call. It raises BdbQuit, or SystemExit since Python 3.14."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    return bool(frames) and frames[-1].f_globals.get("__name__") in ("bdb", "pdb")


def quit_error(error: BaseException, is_attached: bool) -> RuntimeError:
    """Replaces the exception with which pdb ended a call. On a worker, pdb quits at EOF."""
    message = "it was ended in the debugger" if is_attached else NO_TERMINAL
    return RuntimeError(message).with_traceback(error.__traceback__)


def post_mortem(error: BaseException, own_files: tuple[str, ...]) -> None:
    """Prints the traceback of the user's code, and opens pdb if there is a terminal."""
    users = _users_part(error.__traceback__, own_files)
    if users is None:
        return
    traceback.print_exception(type(error), error, users)
    if os.isatty(0) and os.isatty(1):
        import pdb

        print("acme: pdb is open where this was raised; q leaves it", file=sys.stderr)
        with contextlib.suppress(KeyboardInterrupt, SystemExit):
            pdb.post_mortem(users)


def _users_part(
    entry: types.TracebackType | None, own_files: tuple[str, ...]
) -> types.TracebackType | None:
    """Returns the traceback without acme's leading frames."""
    while entry is not None and entry.tb_frame.f_code.co_filename.startswith(own_files):
        entry = entry.tb_next
    return entry
