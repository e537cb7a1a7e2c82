"""Finds the containers that a map's code only writes to, as in ``rejected.append(subject)``.

Each call writes to a copy, so the program would go on with the container as it was. One that the
code also reads, such as a cache, serves the call itself and is left alone. See ``only_written``.
"""

from __future__ import annotations

import ast
import collections
import functools
import gc
import itertools
import types
from collections.abc import Iterator
from typing import Any

import numpy

from _acme.indexing.index import index_of
from _acme.indexing.syntax import last_name
from _acme.pickling import definitions
from _acme.serving.keywords import signature_of
from acme_js._fingerprints._map_fingerprints import MapFingerprints
from acme_js._program._stored_state import StoredState
from acme_js._script import program_texts, text_of

#: How many objects are searched for one that holds a container, and may read it.
OBJECTS_MAX = 200_000

_CONTAINERS = {list, dict, set, numpy.ndarray, collections.defaultdict, collections.OrderedDict}
_CONTAINERS |= {collections.Counter, collections.deque}
_WRITERS = {"append", "appendleft", "extend", "extendleft", "insert", "add", "update", "setdefault"}
_WRITERS |= {"remove", "discard", "clear", "fill", "put", "subtract"}


def only_written(fingerprints: MapFingerprints, state: StoredState) -> list[str]:
    """Returns the names of such variables and arguments."""
    found, reach = fingerprints.found, state.reach
    sent = (one for one in found.definitions.values() if type(one) is types.FunctionType)
    functions = {*reach.functions, *(one for one in sent if not definitions.library_of(one))}
    written: dict[int, tuple[str, Any]] = {}
    read: set[int] = set()
    for function in functions:
        for name, value, is_written in _containers(function, state, fingerprints):
            if is_written:
                written.setdefault(id(value), (name, value))
            else:
                read.add(id(value))
    unread = {key: one for key, one in written.items() if key not in read}
    held = _held([*found.alive, *reach.variables.values()], unread) if unread else set()
    return sorted({name for key, (name, _) in unread.items() if key not in held})


def _containers(
    function: types.FunctionType, state: StoredState, fingerprints: MapFingerprints
) -> Iterator[tuple[str, Any, bool]]:
    """Yields the containers that a function names, and whether it only writes to each."""
    reach, values = state.reach, [*definitions.globals_of(function).items()]
    values += [(name, one) for name, _, one in definitions.closure_of(function)]
    # The variables of modules are also named as attributes.
    names = {x for code in definitions.nested_codes(function.__code__) for x in code.co_names}
    values += [(name, one) for (_, name), one in reach.variables.items() if name in names]
    of_modules = {id(one) for one in reach.variables.values()}
    parameters = list(_parameters(function, fingerprints))
    if not any(type(one) in _CONTAINERS for _, one in (*values, *parameters)):
        return
    uses = _uses(function.__code__)
    for name, value in (*values, *parameters):
        # A parameter that the function never names is neither read nor written.
        if type(value) in _CONTAINERS and (name in uses or not uses):
            # A module may keep notes that the program never looks at.
            is_wanted = id(value) not in of_modules or state.is_used_by_program(name)
            yield name, value, is_wanted and uses.get(name, False)


def _parameters(
    function: types.FunctionType, fingerprints: MapFingerprints
) -> Iterator[tuple[str, Any]]:
    """Yields the default values, and for the mapped function the arguments of its first call."""
    mapped, _, calls, _ = fingerprints.definition
    given = {}
    if function is mapped:
        given = {name: one.values[0] for name, one in calls.columns.items() if one.values}
    elif type(mapped) is functools.partial and function is mapped.func:
        given = {**dict(zip(function.__code__.co_varnames, mapped.args, strict=False))}
        given.update(mapped.keywords)
    if function.__defaults__ or function.__kwdefaults__:
        parameters = signature_of(function, follow_wrapped=False).parameters
        given = {**{name: one.default for name, one in parameters.items()}, **given}
    yield from given.items()


@functools.lru_cache(definitions.CODES_MAX)
def _uses(code: types.CodeType) -> dict[str, bool]:
    """For each name in a function, whether it is only written to. Empty if there is no source."""
    texts = [text] if (text := text_of(code.co_filename)) else reversed(program_texts())
    nodes = next(filter(None, (_definitions(one, code) for one in texts)), [])
    uses: dict[str, bool] = {}
    for node in nodes:
        body = node.body if isinstance(node.body, list) else [ast.Expr(node.body)]
        inner = [one for statement in body for one in ast.walk(statement)]
        targets = {id(one) for statement in inner for one in _written_by(statement)}
        for one in inner:
            if name := last_name(one):
                uses[name] = uses.get(name, True) and id(one) in targets
    return uses


def _definitions(text: str, code: types.CodeType) -> list[Any]:
    """Several lambdas may begin in one line."""
    found = index_of(text).definitions.get(code.co_firstlineno, ())
    return [one for one in found if getattr(one, "name", "<lambda>") == code.co_name]


def _written_by(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the container that a statement or target changes without taking a value from it."""
    match node:
        case ast.Expr(ast.Call(ast.Attribute(owner, method))) if method in _WRITERS:
            yield _outermost(owner)
        case ast.Subscript(owner, ctx=ast.Store() | ast.Del()):
            yield _outermost(owner)
        case ast.AugAssign(ast.Name() | ast.Attribute() as target):
            yield target
        case ast.Assign([ast.Subscript(owner)], value):
            # As in `counts[key] = counts.get(key, 0) + 1`, which reads only in order to write.
            name = last_name(_outermost(owner))
            yield from (one for one in ast.walk(value) if name and last_name(one) == name)


def _outermost(node: ast.AST) -> ast.AST:
    """Finds ``groups`` in ``groups[key]`` and in ``groups.setdefault(key, [])``."""
    match node:
        case ast.Subscript(owner) | ast.Call(ast.Attribute(owner, "setdefault")):
            return _outermost(owner)
    return node


def _held(roots: list[Any], containers: dict[int, tuple[str, Any]]) -> set[int]:
    """The containers that other objects hold, or whose memory another array shows."""
    arrays = {key: one for key, (_, one) in containers.items() if type(one) is numpy.ndarray}
    held: set[int] = set()
    seen, queue = set(map(id, roots)), list(roots)
    for value in itertools.islice(queue, OBJECTS_MAX):
        kind = type(value)
        if issubclass(kind, numpy.ndarray):
            others = (x for x in arrays.items() if x[1] is not value)
            held.update(key for key, one in others if numpy.may_share_memory(one, value))
        elif not issubclass(kind, (*definitions.DEFINITIONS, types.CellType, functools.partial)):
            inner = [x for x in gc.get_referents(value) if type(x) not in definitions.PLAIN]
            held.update(containers.keys() & map(id, inner))
            queue += [one for one in inner if id(one) not in seen]
            seen.update(map(id, inner))
    return held
