"""Says where this interpreter would find some top-level modules, without importing any."""

from __future__ import annotations

import importlib.util
import json
import os
import sys
from typing import Any


def serve(wire: Any) -> None:
    """Answers with the file or folder of each name, or null. ``path`` is searched first."""
    request = json.loads(wire.requests.read().decode())
    sys.path[:0] = request["path"]
    answer = json.dumps({"places": {name: place_of(name) for name in request["names"]}})
    wire.answers.write(f"\n{answer}\n".encode())
    wire.answers.flush()


def place_of(name: str) -> str | None:
    try:
        spec = importlib.util.find_spec(name)
    except (ImportError, ValueError):
        return None
    folders = list(spec.submodule_search_locations or []) if spec else []
    place = folders[0] if folders else spec and spec.origin
    return os.path.abspath(place) if place else None
