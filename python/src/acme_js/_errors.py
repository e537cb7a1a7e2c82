"""What maps and runs raise. Wrong arguments raise ``TypeError`` or ``ValueError`` instead."""

from __future__ import annotations

from collections.abc import Sequence


class AcmeError(RuntimeError):
    """A map or a request has failed. ``code`` is one of those in ``docs/reference/errors.md``."""

    def __init__(self, message: str, code: str = "UNEXPECTED") -> None:
        super().__init__(message)
        self.code = code


class MapError(AcmeError):
    """Calls have failed; the other results are kept. ``failed`` has the positions of the calls."""

    def __init__(self, message: str, failed: Sequence[int] = ()) -> None:
        super().__init__(message, "MAP_FAILED")
        self.failed = list(failed)
