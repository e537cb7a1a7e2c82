"""Estimates how long a call spends on imports, so that a map can suggest reusing processes.

It adds up the intervals between the loading of modules. Wrapping the import itself would put a
frame between a module and its importer, and warnings would then name the wrong line.
"""

from __future__ import annotations

import sys
import time

#: Of a longer interval between two modules, the rest is taken to be the call's own work.
INTERVAL_SECONDS_MAX = 0.2
#: With fewer modules, a slow start is due to a busy machine. NumPy and acme have half as many.
MANY_MODULES = 500


class ImportTime:
    def __init__(self) -> None:
        self._seconds = 0.0
        self._last: float | None = None

    def note(self, *_: object) -> None:
        now = time.perf_counter()
        if self._last is not None:
            self._seconds += min(now - self._last, INTERVAL_SECONDS_MAX)
        self._last = now

    def take(self) -> float | None:
        """The milliseconds since the last time, or None if the process has imported little."""
        seconds, self._seconds, self._last = self._seconds, 0.0, None
        return seconds * 1000 if len(sys.modules) >= MANY_MODULES else None
