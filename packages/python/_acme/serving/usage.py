"""Measures the CPU time and the memory of a function's process after each call."""

from __future__ import annotations

import contextlib
import os
import resource
import sys

from _acme.storing import held

#: The unit in which the system reports memory.
UNIT_BYTES = 1 if sys.platform == "darwin" else 1024


class Usage:
    """The CPU time of this process and its ended children, and their peak memory in each call."""

    def __init__(self) -> None:
        self._children = resource.getrusage(resource.RUSAGE_CHILDREN)
        self._children_peak = 0
        self._faults = -1
        self._resident = 0
        self._status = self._reset = -1
        # Only Linux can reset the peak; elsewhere it is that of all calls so far.
        with contextlib.suppress(OSError):
            self._status = os.open("/proc/self/status", os.O_RDONLY)
            self._reset = os.open("/proc/self/clear_refs", os.O_WRONLY)

    def poll_children(self) -> bool:
        """Reads the children's usage for ``take``. Returns whether one has ended meanwhile."""
        before, self._children = self._children, resource.getrusage(resource.RUSAGE_CHILDREN)
        return before != self._children

    def take(self, answer_bytes: int) -> tuple[float, int, int]:
        """Returns the CPU time in ms, and the peak and the present memory in bytes.

        The present memory excludes the answer, which is about to be freed.
        """
        own, children = resource.getrusage(resource.RUSAGE_SELF), self._children
        faults = own.ru_minflt + own.ru_majflt
        # Memory cannot grow without a page fault, and most short calls have none.
        peak = self._resident if faults == self._faults else self._read_memory(own.ru_maxrss)
        # Force a new reading after a large answer, since freeing it causes no page fault.
        self._faults = faults if answer_bytes < held.LARGE_BYTES else -1
        if children.ru_maxrss > self._children_peak:
            self._children_peak = children.ru_maxrss
            peak = max(peak, children.ru_maxrss)
        seconds = own.ru_utime + own.ru_stime + children.ru_utime + children.ru_stime
        return seconds * 1000, peak * UNIT_BYTES, max(0, self._resident * UNIT_BYTES - answer_bytes)

    def forget(self) -> None:
        """Forces a new reading, after memory was freed."""
        self._faults = -1

    def _read_memory(self, peak: int) -> int:
        """Records the resident memory, and returns its peak since the previous reading."""
        self._resident = peak
        with contextlib.suppress(OSError, IndexError):
            status = os.pread(self._status, 4096, 0)
            peak = int(status.split(b"VmHWM:")[1].split(None, 1)[0])
            self._resident = int(status.split(b"VmRSS:")[1].split(None, 1)[0])
            # Writing 5 to `clear_refs` resets the peak.
            os.write(self._reset, b"5")
        return peak
