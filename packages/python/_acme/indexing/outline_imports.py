"""Makes the parts of an outline for import statements, so that tidying them changes no result.

Each imported name is a part of its own, and ``parts_of_imports`` sorts those of installed modules.
"""

from __future__ import annotations

import ast
import contextlib
import importlib
import itertools
import types
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from _acme.exemptions import catches
from _acme.exemptions.code import QUIET_MODULES
from _acme.indexing.syntax import IMPORTS, bindings, imported_modules

Part = dict[str, Any]
#: Importing a name from these has no effect.
TYPE_MODULES = {"typing", "typing_extensions", "collections.abc", "numpy.typing"}


def is_import(node: ast.stmt) -> bool:
    """Whether it is one that ``parts_of_imports`` takes."""
    return isinstance(node, IMPORTS) and node.names[0].name != "*"


def parts_of_imports(nodes: list[Any], own: Collection[str]) -> Iterator[Part]:
    """``nodes`` are adjacent, and ``own`` has the last names of the user's modules."""
    for is_installed, group in itertools.groupby(nodes, lambda one: _is_installed(one, own)):
        statements = list(group)
        parts = [part for one in statements for part in _distinct(_parts_of(one, is_installed))]
        bound = {pair for one in statements for pair in bindings(one)}
        if is_installed and len(dict(bound)) == len(bound):
            parts = sorted(_distinct(parts), key=lambda one: one["code"])
        yield from parts


def _distinct(parts: Iterable[Part]) -> list[Part]:
    return list({one["code"]: one for one in parts}.values())


def _is_installed(node: ast.stmt, own: Collection[str]) -> bool:
    names = [part for one in imported_modules(node) for part in one.split(".")]
    return bool(names) and not any(one in own for one in names)


def _parts_of(node: ast.Import | ast.ImportFrom, is_installed: bool) -> Iterator[Part]:
    source = "." * node.level + (node.module or "") if isinstance(node, ast.ImportFrom) else ""
    for alias, (bound, _) in zip(node.names, bindings(node)):
        part = {"code": f"{source} {alias.name} {alias.asname}", "name": bound, "isPlain": True}
        if source in TYPE_MODULES:
            yield part
        elif is_installed and (loaded := _quietly_loaded(source, alias.name)) is not None:
            yield {**part, "isValue": True}
            # Other code may rely on it, and use `xml.dom` after importing only `xml`.
            yield from ({"code": f"loads {one}", "name": one, "isPlain": True} for one in loaded)
        elif source:
            yield {"code": f"import {source}", "names": source.split(".")}
            yield {**part, "imports": alias.name, "names": [alias.name], "words": [alias.name]}
        else:
            yield {"code": part["code"], "names": alias.name.split(".")}


def _quietly_loaded(source: str, name: str) -> list[str] | None:
    """The submodules that an import loads, or None unless it surely works and has no effect."""
    if catches(QUIET_MODULES, source or name):
        with contextlib.suppress(ImportError, AttributeError):
            module = importlib.import_module(source or name)
            if source and catches(QUIET_MODULES, f"{source}.{name}"):
                importlib.import_module(f"{source}.{name}")
            is_submodule = source and isinstance(getattr(module, name), types.ModuleType)
            return [*(source or name).split(".")[1:], *[name] * bool(is_submodule)]
    return None
