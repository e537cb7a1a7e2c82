"""Limits SIGINT in a pool's process to the call that it runs, since the program signals them all.

An initializer may set a handler of its own, as in any pool.
"""

from __future__ import annotations

import contextlib
import os
import signal
from collections.abc import Iterator
from typing import Any

from _acme.importing.places import OWN_FOLDER

_WIRE = f"{OWN_FOLDER}/wire.py"
#: The functions directly above a call.
_CALLERS = {(f"{OWN_FOLDER}/kernel/notebook.py", name) for name in ("call", "invoke")}

_is_postponed = False


def limit_to_calls() -> None:
    signal.signal(signal.SIGINT, _on_signal)


def end_limit() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)


@contextlib.contextmanager
def writing() -> Iterator[None]:
    """Surrounds a call's write to the wire, and raises afterwards if a signal came meanwhile."""
    global _is_postponed
    _is_postponed = False
    yield
    if _is_postponed:
        os.kill(os.getpid(), signal.SIGINT)


def _on_signal(_number: int, frame: Any) -> None:
    global _is_postponed
    while frame is not None:
        path = frame.f_code.co_filename
        if (path, frame.f_code.co_name) in _CALLERS:
            raise KeyboardInterrupt
        if path == _WIRE or path.startswith(f"{OWN_FOLDER}/pooling/"):
            _is_postponed = True
            return
        frame = frame.f_back
