"""Loads the Python programs that the kernel shares with workers, from the npm package."""

from __future__ import annotations

import functools
import importlib.util
from pathlib import Path
from typing import Any

from acme_js._node import find_program

FOLDER = Path(find_program("acme", "acme.js")).parents[2] / "python/texts"


@functools.cache
def program(name: str) -> Any:
    """A file of ``packages/python/texts``, as a module."""
    spec: Any = importlib.util.spec_from_file_location(f"_acme_{name}", FOLDER / f"{name}.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


definitions = program("definitions")
