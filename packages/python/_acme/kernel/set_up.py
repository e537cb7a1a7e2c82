"""Repeats on a worker the statements with which the user's program has configured libraries.

An example is ``gin.parse_config_file(path)``. ``_set_up.py`` in ``acme_js`` finds the statements.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Sequence

#: The file name of the steps' code.
FILENAME = "<set-up of the program>"

#: What the steps have returned: the context managers of ``with`` blocks, which must stay open.
_kept: list[object] = []


class SetUpError(RuntimeError):
    """A statement that the program has run fails on a worker."""


def repeat(label: str, imports: Sequence[str], step: Callable[[], object], may_fail: bool) -> None:
    """Runs one set-up statement, ``step``, after importing the modules that the program had
    imported before it. ``label`` names the statement in the error message.
    """
    for name in imports:
        importlib.import_module(name)
    try:
        _kept.append(step())
    except Exception as error:
        if not may_fail:
            raise SetUpError(
                f"the program's set-up {label} has failed on a worker ({error!r}): make it in a "
                "function, and pass that function as initializer="
            ) from error
