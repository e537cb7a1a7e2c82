"""Loads the Python programs that the kernel shares with workers, from the npm package."""

from __future__ import annotations

import importlib
import sys
import types
from pathlib import Path
from typing import Any

from acme_js._node import find_program

FOLDER = Path(find_program("acme", "acme.js")).parents[2] / "python/texts"


_package = sys.modules.setdefault("_acme", types.ModuleType("_acme"))
_package.__path__ = [str(FOLDER)]


def program(name: str) -> Any:
    """Imports a file of ``packages/python/texts`` under the same name as on workers."""
    return importlib.import_module(f"_acme.{name}")


definitions = program("definitions")
generators = program("generators")
lost_state = program("lost_state")
pickler = program("pickler")
