"""The scheduler's command line, and the error for a scheduler that cannot be started."""

from __future__ import annotations

import re
import sys
from typing import Literal

import dask

from acme_js._node import NodeError, find_node, find_program

ErrorCode = Literal[
    "DASK_TOO_OLD", "NODE_MISSING", "NODE_TOO_OLD", "SCHEDULER_MISSING", "SCHEDULER_START"
]

OLDEST_DASK = (2025, 4)
"""The scheduler rejects older clients and workers, whose graphs have another format."""


class SchedulerError(RuntimeError):
    """The scheduler cannot be started."""

    code: ErrorCode
    """``NODE_MISSING``, ``NODE_TOO_OLD``, ``DASK_TOO_OLD``, ``SCHEDULER_MISSING`` or
    ``SCHEDULER_START``."""

    def __init__(self, message: str, code: ErrorCode = "SCHEDULER_START") -> None:
        super().__init__(message)
        self.code = code


def scheduler_command() -> list[str]:
    """The command ``acme-scheduler``, without flags."""
    _refuse_old_dask()
    try:
        return [find_node(), find_program("scheduler", "acme-scheduler.js")]
    except NodeError as error:
        if error.code == "PROGRAM_MISSING":
            raise SchedulerError(str(error), "SCHEDULER_MISSING") from None
        raise SchedulerError(str(error), error.code) from None


def _refuse_old_dask() -> None:
    """Fails before anything starts, since each worker would report its rejection at length."""
    version: str = getattr(dask, "__version__", "")
    release = re.match(r"(\d+)\.(\d+)", version)
    if release and (int(release[1]), int(release[2])) < OLDEST_DASK:
        oldest = ".".join(map(str, OLDEST_DASK))
        raise SchedulerError(
            f"acme's scheduler needs Dask {oldest} or newer, and this Python has "
            f'{version}: run {sys.executable} -m pip install "distributed>={oldest}"',
            "DASK_TOO_OLD",
        )
