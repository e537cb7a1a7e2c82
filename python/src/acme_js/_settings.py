"""Finds constants of the user's modules that have other values here than workers will import."""

from __future__ import annotations

import ast
import collections
import contextlib
import os
import pathlib
import reprlib
import sys
from collections.abc import Iterable, Iterator
from typing import Any


def changed_settings(modules: Iterable[str], folders: Iterable[str]) -> Iterator[str]:
    """Yields texts such as ``config.K is 5 here and 3 in its file``, for modules in the folders."""
    own = tuple(os.path.join(os.path.abspath(one), "") for one in folders)
    for name in sorted(modules):
        module = sys.modules.get(name)
        path = getattr(module, "__file__", None) or ""
        if not path.startswith(own) or "-packages/" in path:
            continue
        for variable, written in _constants(path).items():
            value = getattr(module, variable, written)
            if repr(value) != repr(written):
                here, there = reprlib.repr(value), reprlib.repr(written)
                yield f"{name}.{variable} is {here} here and {there} in its file"


def _constants(path: str) -> dict[str, Any]:
    """The public variables that the file sets once, to a literal."""
    try:
        tree = ast.parse(pathlib.Path(path).read_bytes())
    except (OSError, SyntaxError, ValueError):
        return {}
    names = [one for one in ast.walk(tree) if isinstance(one, ast.Name)]
    stores = collections.Counter(one.id for one in names if isinstance(one.ctx, ast.Store))
    uses = collections.Counter(one.id for one in names)
    found: dict[str, Any] = {}
    for line in tree.body:
        if not isinstance(line, (ast.Assign, ast.AnnAssign)) or line.value is None:
            continue
        target = line.targets[0] if isinstance(line, ast.Assign) else line.target
        if isinstance(target, ast.Name) and stores[target.id] == 1 and target.id[0] != "_":
            with contextlib.suppress(ValueError, TypeError):
                value = ast.literal_eval(line.value)
                # The module may fill a list or dict itself, as it does a cache.
                if not isinstance(value, (list, dict, set)) or uses[target.id] == 1:
                    found[target.id] = value
    return found
