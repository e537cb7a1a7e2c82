"""Suggests ``reuse_processes`` once, when one map after another is mostly imports."""

from __future__ import annotations

import sys

#: How many such maps in a row cause the hint. The first would import in any case.
SLOW_MAPS = 3

_slow_maps = 0


def note_map(import_seconds: float, seconds: float) -> None:
    global _slow_maps
    if _slow_maps == SLOW_MAPS:
        return
    _slow_maps = _slow_maps + 1 if import_seconds > seconds / 2 else 0
    if _slow_maps == SLOW_MAPS:
        sys.stderr.write(
            f"acme: imports took {min(import_seconds, seconds):.1f} of this map's {seconds:.1f} s; "
            "reuse_processes=True keeps them for the next map, on local workers and on those of a "
            "setup function\n"
        )
