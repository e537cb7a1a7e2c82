"""The scheduler's command line, and the error for a scheduler that cannot be started."""

from __future__ import annotations

from typing import Literal

from acme_js._node import NodeError, find_node, find_program

ErrorCode = Literal["NODE_MISSING", "NODE_TOO_OLD", "SCHEDULER_MISSING", "SCHEDULER_START"]


class SchedulerError(RuntimeError):
    """The scheduler cannot be started; ``code`` says why."""

    def __init__(self, message: str, code: ErrorCode = "SCHEDULER_START") -> None:
        super().__init__(message)
        self.code = code


def scheduler_command() -> list[str]:
    """The command ``acme-scheduler``, without flags."""
    try:
        return [find_node(), find_program("scheduler", "acme-scheduler.js")]
    except NodeError as error:
        if error.code == "PROGRAM_MISSING":
            raise SchedulerError(str(error), "SCHEDULER_MISSING") from None
        raise SchedulerError(str(error), error.code) from None
