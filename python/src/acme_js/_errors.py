"""What maps and runs raise. Wrong arguments raise ``TypeError`` or ``ValueError`` instead."""

from __future__ import annotations

import os
import traceback
from collections.abc import Sequence


class AcmeError(RuntimeError):
    """A map or a request has failed. ``code`` is one of those in ``docs/reference/errors.md``."""

    def __init__(self, message: str, code: str = "UNEXPECTED") -> None:
        super().__init__(message)
        self.code = code

    def _render_traceback_(self) -> list[str]:
        """For IPython, which would show pages of this package's code before the message."""
        # The first frame is IPython's own.
        frames = traceback.extract_tb(self.__traceback__)[1:]
        users = [
            one for one in frames if os.path.dirname(one.filename) != os.path.dirname(__file__)
        ]
        return [*map(str.rstrip, traceback.format_list(users)), f"{type(self).__name__}: {self}"]


class MapError(AcmeError):
    """Calls have failed; the other results are kept. ``failed`` has the positions of the calls."""

    def __init__(self, message: str, failed: Sequence[int] = ()) -> None:
        super().__init__(message, "MAP_FAILED")
        self.failed = list(failed)
