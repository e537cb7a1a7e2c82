"""Keeps a script without a main guard from starting workers that start workers without end."""

from __future__ import annotations

import os
import sys
from typing import Any

from acme_js._errors import AcmeError

#: The code between a worker's own and the module that it imports.
_IMPORTERS = ("_acme", "cloudpickle", "importlib", "runpy", "pickle", "contextlib")


def refuse_during_import() -> None:
    """Raises if a worker is importing a module, and that module's body has led here."""
    if "_acme.serving.serve" not in sys.modules:
        return
    frames: list[Any] = [sys._getframe()]
    while frames[-1].f_back is not None:
        frames.append(frames[-1].f_back)
    names = [str(one.f_globals.get("__name__")) for one in frames]
    if "_acme.serving.serve" not in names:
        return
    for at in reversed(range(names.index("_acme.serving.serve"))):
        if names[at].partition(".")[0] in _IMPORTERS or "importlib" in names[at]:
            continue
        code = frames[at].f_code
        if code.co_name == "<module>" and names[at] != "__main__":
            raise AcmeError(
                f"{os.path.basename(code.co_filename)} starts a pool or map in line "
                f"{frames[at].f_lineno} while a worker imports it, so each worker would start "
                'further workers: put that below if __name__ == "__main__":, or into a function',
                "BAD_ARGUMENT",
            )
        return
