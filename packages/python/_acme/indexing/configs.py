"""Finds the configs that a module spells out or parses from a file, and describes their entries.

``take_configs`` removes the literal entries from the module's tree, so that they do not count as
code. A call then depends only on those that it looks up.
"""

from __future__ import annotations

import ast
import base64
import contextlib
import pathlib
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from _acme.indexing.known_names import OF_LITERALS, KnownNames, assignment_of, top_level
from _acme.indexing.parsed_files import Parsing, parsing
from _acme.indexing.plain_data import NotPlainError, Tree, Trees

_RECORDS = ("builtins.dict", "types.SimpleNamespace", "argparse.Namespace")
#: A query or formula names variables and functions, which count because of it.
_CODE = re.compile(r"(?<!\w)@\w|~.*\(")

#: The versions of each stored file, in base64. None stands for the files as they are now.
Files = Optional[Mapping[str, Sequence[str]]]


class ModuleConfigs(NamedTuple):
    #: Each ``ModuleConfig`` of ``config-flows.ts``.
    configs: list[dict[str, Any]]
    #: The dataclasses without methods that the configs stand for, unless other code names them.
    classes: set[str]


class _Computed(NamedTuple):
    """Stands for an entry that is no literal. Its expression stays in the code."""

    text: str


def take_configs(tree: ast.Module, path: str, files: Files) -> ModuleConfigs:
    found = ModuleConfigs([], set())
    for statement, known in top_level(tree, path):
        if (parsed := parsing(statement, known)) is not None:
            versions = _on_disk(parsed.file) if files is None else files.get(parsed.file, ())
            trees = [_parsed_tree(parsed, one, known) for one in versions]
            found.configs.append({"name": parsed.variable, "file": parsed.file, "trees": trees})
        elif (assignment := assignment_of(statement)) is not None:
            name, value = assignment
            literal = _Literal(known)
            # Two versions could not be told which of several values is which.
            if all(one["name"] != name for one in found.configs):
                if described := literal.tree_of(name, value):
                    found.configs.append({"name": name, "trees": [described]})
                    found.classes.update(literal.classes)
                    vars(statement)["value"] = ast.copy_location(literal.rest, value)
    ast.fix_missing_locations(tree)
    return found


def _on_disk(file: str) -> list[str]:
    with contextlib.suppress(OSError):
        return [base64.b64encode(pathlib.Path(file).read_bytes()).decode()]
    return []


def _describe(value: Any) -> str:
    if isinstance(value, _Computed):
        return value.text
    if isinstance(value, type):
        return str(vars(value)["__definition__"])
    raise NotPlainError


def _parsed_tree(parsed: Parsing, data: str, known: KnownNames) -> Tree | None:
    with contextlib.suppress(Exception):
        return Trees(_describe).of(parsed.variable, parsed.value(data, known))
    return None


class _Literal:
    """Evaluates one dict, dataclass or namespace, apart from the entries that are computed."""

    def __init__(self, known: KnownNames) -> None:
        self._known = known
        self.classes: set[str] = set()
        #: The computed entries, each after its place.
        self.rest = ast.Tuple([ast.Constant("a config")], ast.Load())

    def tree_of(self, name: str, node: ast.expr) -> Tree | None:
        with contextlib.suppress(Exception):
            if self._entries(node) is not None:
                return Trees(_describe).of(name, self._value(name, node))
        return None

    def _entries(self, node: ast.expr) -> list[tuple[Any, ast.expr]] | None:
        """The keys, positions or keywords, with their values."""
        if isinstance(node, ast.Dict):
            if not all(one and self._is_literal(one) for one in node.keys):
                return None
            keys = (self._known.value_of(one) for one in node.keys if one)
            return list(zip(keys, node.values))
        if not isinstance(node, ast.Call) or not all(one.arg for one in node.keywords):
            return None
        is_class = getattr(node.func, "id", "") in self._known.classes
        if not is_class and (node.args or self._known.origin_of(node.func) not in _RECORDS):
            return None
        if any(isinstance(one, ast.Starred) for one in node.args):
            return None
        return [*enumerate(node.args), *((one.arg, one.value) for one in node.keywords)]

    def _is_literal(self, node: ast.expr) -> bool:
        texts = (str(one.value) for one in ast.walk(node) if isinstance(one, ast.Constant))
        return self._known.is_made_of(node, OF_LITERALS, ()) and not any(map(_CODE.search, texts))

    def _value(self, place: str, node: ast.expr) -> Any:
        entries = self._entries(node)
        if entries is None:
            if self._is_literal(node):
                return self._known.value_of(node)
            self.rest.elts += [ast.Constant(place), node]
            return _Computed(ast.dump(node))
        values = {key: self._value(f"{place}[{key!r}]", one) for key, one in entries}
        if not isinstance(node, ast.Call):
            return values
        if definition := self._known.classes.get(getattr(node.func, "id", "")):
            if any(isinstance(one, ast.FunctionDef) for one in definition.body):
                self.rest.elts.append(node.func)
            else:
                self.classes.add(definition.name)
        positional = [values.pop(at) for at in range(len(node.args))]
        return self._known.value_of(node.func)(*positional, **values)
