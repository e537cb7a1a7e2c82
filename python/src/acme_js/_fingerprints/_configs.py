"""Describes the configs among a map's variables and arguments, and the flows of its functions.

With them, a plan can tell that a changed fingerprint concerns only entries that a call does not
look up. ``describe_configs`` gives the ``PickledConfigs`` of ``config-flows.ts``.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import functools
import linecache
import os
import pathlib
import sys
import types
import warnings
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

import numpy

from _acme.indexing.configs import take_configs
from _acme.indexing.flows import OF_ANY_SCOPE, Flow, ModuleFlows
from _acme.indexing.plain_data import NotPlainError, Tree, Trees, entries_of
from _acme.indexing.syntax import parse
from _acme.pickling import definitions
from acme_js._fingerprints import _arrays
from acme_js._fingerprints._map_fingerprints import MapFingerprints
from acme_js._user_code import _bytecode

if TYPE_CHECKING:
    from acme_js._program._stored_state import Change, StoredState

#: How many cells and scripts have their code cached.
TEXTS_MAX = 200

#: The types whose labels are equal whenever they are equal as keys.
_KEYS = (str, int, float, bool, type(None), numpy.str_, numpy.int64, numpy.int32, numpy.float64)


def describe_configs(whole: MapFingerprints, state: StoredState) -> dict[str, Any] | None:
    """Returns None if there is no config, or if all must count whole."""
    found = whole.found
    # Workers would not run the text of such modules, or would import them under another name.
    is_patched = any(_holds_code(one.value) for one in state.changes)
    pinned = found.users_modules.pinned.items()
    if is_patched or any(name.rpartition(".")[2] not in path for name, path in pinned):
        return None
    return _Configs(whole).fields(state)


class _Configs:
    def __init__(self, whole: MapFingerprints) -> None:
        self._whole, self._found = whole, whole.found
        self._files = self._found.users_modules.files
        functions = (x for x in self._found.definitions.values() if type(x) is types.FunctionType)
        self._functions = [one for one in functions if not definitions.library_of(one)]
        self._numbers = {id(one): at for at, one in enumerate(self._functions)}
        self._trees = Trees(self._describe)
        self._classes: set[type] = set()
        self._described: list[tuple[bool, str, Any]] = []
        self._variables = dict(self._variable_trees())
        self._of_classes = self._parts_of_classes()

    def fields(self, state: StoredState) -> dict[str, Any] | None:
        function, _, calls, (initializer, _) = self._whole.definition
        columns = {k: one for k, one in sorted(calls.columns.items()) if one.is_counted}
        shared = ((k, one.values[0]) for k, one in columns.items() if one.is_shared)
        arguments = [(k, tree) for k, one in shared if (tree := self._tree(self._trees, k, one))]
        self._described += [(True, name, columns[name].values[0]) for name, _ in arguments]
        if not (arguments or self._variables or self._found.modules & self._files.keys()):
            return None
        known = {**self._found.definitions, **self._found.imported}
        held = [
            one for key, one in known.items() if key in self._found.held or isinstance(one, type)
        ]
        # A module that has a part of a config gets the program's, which no fingerprint covers.
        links = [one for one in state.shared_objects if any(map(self._trees.has, _objects_in(one)))]
        stored = dict(self._stored([*state.changes, *links]))
        covered = {id(one.value) for one in links if _variable_of(one) in stored}
        others = (x for one in links for x in _objects_in(one) if id(x) not in covered)
        if any(map(self._trees.has, others)):
            return None
        changed = (one.place for one in state.changes if _variable_of(one) in stored)
        return {
            "functions": [self._flows_of(one) for one in self._functions],
            "root": self._flow_of(function),
            "held": list(filter(None, map(self._flow_of, [*held, initializer]))),
            "variables": list(self._variables.items()),
            "stored": [
                (self._files[module], name, tree) for (module, name), tree in stored.items()
            ],
            "parts": [*self._variables, *self._of_classes, *map(str, changed)],
            "arguments": arguments,
            "origins": [origin for one in self._described for origin in self._origins_of(*one)],
            "keys": [k for k, one in columns.items() if set(map(type, one.values)) <= set(_KEYS)],
        }

    def _variable_trees(self) -> Iterator[tuple[str, Tree]]:
        values: dict[str, dict[int, Any]] = collections.defaultdict(dict)
        for name, value in (x for one in self._functions for x in _variables_of(one).items()):
            values[name][id(value)] = value
        for name, (value, *others) in ((k, one.values()) for k, one in values.items()):
            # A part with this name has the fingerprints of all that is called so.
            is_part = name in self._whole.code_parts and name != self._whole.definition.name
            if is_part and name != "initargs" and not others:
                if tree := self._tree(self._trees, name, value):
                    self._described.append((False, name, value))
                    yield name, tree

    def _origins_of(self, is_argument: bool, name: str, value: Any) -> Iterator[list[Any]]:
        """The module's config that this one is, if the program has left it as the files have it."""
        for module, path in self._files.items():
            for variable in [k for k, one in vars(sys.modules[module]).items() if one is value]:
                written = _written_configs(path).get(variable)
                if written and written == Trees(self._describe).of(variable, value):
                    yield [is_argument, name, path, variable]

    def _parts_of_classes(self) -> list[str]:
        """The variables of the methods that ``dataclass`` has written for the configs' classes."""
        members = {id(x) for one in self._classes for x in vars(one).values()}
        written: set[str] = set()
        others = {self._whole.definition.name}
        for one in self._functions:
            is_written = id(one) in members and one.__code__.co_filename == "<string>"
            (written if is_written else others).update(_variables_of(one))
        return sorted(written - others)

    def _stored(self, changes: list[Change]) -> Iterator[tuple[tuple[str, str], Tree]]:
        for module, name in dict.fromkeys(map(_variable_of, changes)):
            value = vars(sys.modules[module]).get(name)
            if module in self._files and (tree := self._tree(Trees(self._describe), name, value)):
                yield (module, name), tree

    def _tree(self, trees: Trees, name: str, value: Any) -> Tree | None:
        return None if entries_of(value) is None else trees.of(name, value)

    def _describe(self, value: Any) -> str:
        if isinstance(value, type) and hasattr(value, "__dataclass_fields__"):
            self._classes.add(value)
            return self._found.of_definition(value).digest
        if isinstance(value, (numpy.number, numpy.bool_, numpy.str_)):
            return f"{value.dtype} {value.tobytes().hex()}"
        if type(value) is not numpy.ndarray or value.dtype.hasobject:
            raise NotPlainError
        return f"{_arrays.layout_of(value)} {self._found.of_buffer(value)}"

    def _flow_of(self, value: Any) -> Flow:
        """Stands for a function, class or module of the user's."""
        if id(value) in self._numbers:
            return ["attribute", ["module", f"/{self._numbers[id(value)]}"], ""]
        if (
            not issubclass(type(value), definitions.DEFINITIONS)
            or id(value) not in self._found.imported
        ):
            return None
        if isinstance(value, types.ModuleType):
            is_package = any(one.startswith(f"{value.__name__}.") for one in self._files)
            return _module(value.__name__) if is_package or value.__name__ in self._files else None
        if value.__module__ not in self._files:
            return None
        return ["attribute", _module(value.__module__), value.__qualname__.partition(".")[0]]

    def _flows_of(self, function: types.FunctionType) -> dict[str, Any]:
        code, main = function.__code__, sys.modules["__main__"]
        flows = ModuleFlows(os.path.abspath(code.co_filename))
        node = _source_of(code)
        if node is None:
            # Without its source, a function may do anything with what it names.
            names = {name for one in definitions.nested_codes(code) for name in one.co_names}
            flows.is_open = not OF_ANY_SCOPE.isdisjoint(names) or "modules" in names
            flows.top.uses += [["scope"], *map(_module, sorted(names))]
        own = None if node is None else flows.add_function(node, has_defaults=False)
        flows.top.bindings[""] = [own]
        for name, value in _variables_of(function).items():
            flows.is_open |= value is main
            flow = ["variable", name] if name in self._variables else self._flow_of(value)
            flows.top.bindings[name] = [flow]
        return flows.fields()


def _module(name: str) -> Flow:
    return ["module", "/" + name.replace(".", "/")]


def _variables_of(function: types.FunctionType) -> dict[str, Any]:
    cells = {name: value for name, _, value in definitions.closure_of(function)}
    return {**definitions.globals_of(function), **cells}


def _written_configs(path: str) -> dict[str, Tree]:
    with contextlib.suppress(OSError, SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        tree = ast.parse(pathlib.Path(path).read_bytes())
        configs = take_configs(tree, os.path.abspath(path), None).configs
        return {one["name"]: one["trees"][0] for one in configs if one["trees"]}
    return {}


def _variable_of(change: Change) -> tuple[str, str]:
    return change.place.module, change.place.steps[0][1]


def _objects_in(link: Change) -> Sequence[Any]:
    """A function's defaults are linked as one tuple."""
    return link.value if type(link.value) is tuple else [link.value]


def _holds_code(value: Any) -> bool:
    return issubclass(type(value), (*definitions.DEFINITIONS, types.CodeType)) or callable(value)


def _source_of(code: types.CodeType) -> ast.AST | None:
    """The definition of a function, if its file or cell still has this very code."""
    text = "".join(linecache.getlines(code.co_filename))
    place = code.co_name, code.co_firstlineno
    codes, nodes = (one.get(place, []) for one in _definitions_in(text))
    is_same = len(codes) == len(nodes) == 1 and _bytecode.digest(codes[0]) == _bytecode.digest(code)
    return nodes[0] if is_same else None


@functools.lru_cache(TEXTS_MAX)
def _definitions_in(text: str) -> tuple[dict[Any, list[Any]], dict[Any, list[Any]]]:
    """The code objects and the nodes of all functions, by name and first line."""
    codes, nodes = collections.defaultdict(list), collections.defaultdict(list)
    tree = parse(text)
    with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        whole = compile(tree, "", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
        for one in definitions.nested_codes(whole):
            codes[one.co_name, one.co_firstlineno].append(one)
    for node in ast.walk(tree):
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            line = min(one.lineno for one in (node, *getattr(node, "decorator_list", ())))
            nodes[getattr(node, "name", "<lambda>"), line].append(node)
    return codes, nodes
