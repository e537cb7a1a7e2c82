"""Gives this process a name and a number in ``multiprocessing``, like a worker of its pools.

The number is that of the slot, so it stays small, and no two calls that run at once share it.
Programs pick a GPU by it. The name ends with it, and also differs from that of a replaced process,
since programs name files after it.
"""

from __future__ import annotations

import os
import sys
from typing import Any

from _acme.observing.openers import after_import

#: No digits, since programs look for the number in the name.
_TAG = "".join(chr(ord("a") + one % 26) for one in os.urandom(5))

name = "MainProcess"
_number = 0


def assume(number: int) -> None:
    global name, _number
    is_first, _number = _number == 0, number
    name = f"Worker_{_TAG}-{number}"
    if is_first:
        after_import("multiprocessing.process", _rename)
    elif "multiprocessing.process" in sys.modules:
        _rename(sys.modules["multiprocessing.process"])


def _rename(module: Any) -> None:
    process = module.current_process()
    process.name, process._identity = name, (_number,)
