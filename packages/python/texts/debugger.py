"""What ``breakpoint()`` and exceptions do in the process of a function.

On a worker nobody can answer a debugger, so a breakpoint fails the call. Under ``acme debug`` the
process has the user's terminal, and an exception opens pdb.
"""

from __future__ import annotations

import contextlib
import os
import sys
import traceback
import types
from typing import Any, NoReturn

#: Where ``python-child.ts`` passes the user's standard input and output; the wire has 0 and 1.
USERS_STREAMS = {3: 0, 4: 1}
#: Of a returned value as it is shown.
VALUE_CHARS = 1000

NO_TERMINAL = (
    "the call reached a breakpoint, but a worker has no terminal: "
    "`acme debug FOLDER CALL` runs one call of a stored run with yours, and `pmap.debug(CALL)` in "
    "a notebook"
)


def refuse_breakpoints() -> None:
    """``PYTHONBREAKPOINT`` may turn them off, or name a debugger that needs no terminal."""

    def refuse(*_args: Any, **_keywords: Any) -> NoReturn:
        raise RuntimeError(NO_TERMINAL)

    if not os.environ.get("PYTHONBREAKPOINT"):
        sys.breakpointhook = refuse


def attach() -> None:
    """Makes the user's streams the standard ones."""
    for given, standard in USERS_STREAMS.items():
        # A wrapper script may have closed it. The number is then the wire's, and not inheritable.
        with contextlib.suppress(OSError):
            if os.get_inheritable(given):
                os.dup2(given, standard)
                os.close(given)
                os.set_blocking(standard, True)


def shown(value: Any, _form: str) -> tuple[str, str]:
    """Takes the place of ``stored`` of ``results.py``."""
    text = f"<{type(value).__name__}>"
    with contextlib.suppress(Exception):
        text = repr(value)
    return "value", text if len(text) <= VALUE_CHARS else text[:VALUE_CHARS] + "…"


def has_quit(error: BaseException) -> bool:
    """Whether pdb has ended the call. It raises BdbQuit, or SystemExit since Python 3.14."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    return bool(frames) and frames[-1].f_globals.get("__name__") in ("bdb", "pdb")


def quit_facts(is_attached: bool) -> dict[str, Any]:
    """What is reported of such an end. On a worker, ``pdb.set_trace()`` quits for lack of input."""
    message = "it was ended in the debugger" if is_attached else NO_TERMINAL
    return {"module": "builtins", "name": "RuntimeError", "message": message, "args": [message]}


def post_mortem(error: BaseException, own_files: tuple[str, ...]) -> None:
    """Prints the traceback of the user's code, and opens pdb there if somebody can answer."""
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
    """Without the frames that called the function."""
    while entry is not None and entry.tb_frame.f_code.co_filename.startswith(own_files):
        entry = entry.tb_next
    return entry
