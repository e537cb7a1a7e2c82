"""Finds which names a piece of source code reads, calls and may change. Start at ``uses_of``.

Names are not resolved: ``a.rate = 1`` counts for everything that is called ``rate``. The result
only selects candidates, whose values are then compared.
"""

from __future__ import annotations

import ast
import builtins
import dataclasses
import functools
import sys
from collections.abc import Callable, Iterable, Iterator

from _acme.exemptions import catches
from _acme.exemptions.code import VOLATILE, WITHOUT_READING
from _acme.indexing.syntax import chain, parse, stored_name, text_of

#: Names that seldom stand for a function of the user's, even if there is one.
COMMON_NAMES = {*dir(dict), *dir(list), *dir(set), *dir(str), *dir(builtins)}

_CONSTRUCTORS = ("__init__", "__post_init__", "__setstate__")
_MUTATORS = {"append", "appendleft", "extend", "insert", "add", "update", "setdefault", "clear"}
_MUTATORS |= {"pop", "popleft", "popitem", "remove", "discard", "sort", "reverse", "move_to_end"}
_READERS = {"get", "items", "keys", "values", "copy", "index", "count", "print", "display", "len"}
_READERS |= {"sum", "min", "max", "sorted", "list", "dict", "zip", "enumerate", "str", "repr"}
_READERS |= {"reload", "getattr", "hasattr", "isinstance"}
#: Calls that assign the attribute that a text names, including those of ``mock`` and pytest.
_SETTERS = {"setattr", "__setattr__", "delattr", "patch", "object"}
_reads_nothing = functools.cache(functools.partial(catches, WITHOUT_READING))
_SCOPES = {"vars", "globals", "__dict__"}


@dataclasses.dataclass
class Uses:
    """The variables and attributes that some code uses, by what it does to them."""

    named: set[str] = dataclasses.field(default_factory=set)
    called: set[str] = dataclasses.field(default_factory=set)
    assigned: set[str] = dataclasses.field(default_factory=set)
    #: Changed in place, as by ``x[0] = 1`` or ``x.append(1)``.
    changed: set[str] = dataclasses.field(default_factory=set)
    #: Given to other code or to another name, which may change them.
    passed: set[str] = dataclasses.field(default_factory=set)
    #: Those whose methods it calls.
    receivers: set[str] = dataclasses.field(default_factory=set)
    #: The literal keys that it sets in dicts.
    keys: set[str] = dataclasses.field(default_factory=set)
    #: Its literal strings, and those of ``called`` that may read a file.
    texts: set[str] = dataclasses.field(default_factory=set)
    loaders: set[str] = dataclasses.field(default_factory=set)
    #: Whether it assigns names that it computes, as with ``setattr``.
    is_dynamic: bool = False

    def add(self, other: Uses) -> None:
        for kind, names in vars(other).items():
            vars(self)[kind] |= names

    def may_change(self, name: str) -> bool:
        return any(name in x for x in (self.assigned, self.changed, self.passed, self.receivers))


@dataclasses.dataclass
class Function:
    #: Its own name, and for a special method that of its class, since using the class runs it.
    names: set[str]
    uses: Uses
    #: Those uses without what looks like filling a cache or counting.
    settings: Uses
    is_cached_property: bool
    #: The name of its class, if it is a method.
    owner: str | None


def joined(parts: Iterable[Uses]) -> Uses:
    whole = Uses()
    for uses in parts:
        whole.add(uses)
    return whole


def followed(
    start: Iterable[Uses],
    functions: list[Function],
    choose: Callable[[Function, Uses], Uses | None] = lambda function, _: function.uses,
    depth: int = sys.maxsize,
) -> Uses:
    """Adds up some code and what ``choose`` takes of each function that it names, and so on."""
    whole = joined(start)
    for _ in range(depth):
        left, added = [], []
        for function in functions:
            is_named = not function.names.isdisjoint(whole.named)
            if is_named and (chosen := choose(function, whole)) is not None:
                added.append(chosen)
            else:
                left.append(function)
        if not added:
            break
        for uses in added:
            whole.add(uses)
        functions = left
    return whole


def function_of(
    node: ast.FunctionDef | ast.AsyncFunctionDef, kind: str | None, main: bool
) -> Function:
    """``kind`` is the name of its class, and ``main`` says that it is of a script or cell."""
    nodes = [one for line in node.body for one in ast.walk(line)]
    declarations = (one for one in nodes if isinstance(one, (ast.Global, ast.Nonlocal)))
    declared = {name for one in declarations for name in one.names}
    parameters = {one.arg for one in ast.walk(node.args) if isinstance(one, ast.arg)}
    local = (parameters | set(filter(None, map(stored_name, nodes)))) - declared
    uses = uses_of(node.body, local, set() if main else declared)
    if node.name in _CONSTRUCTORS:
        own = (one for one in nodes if isinstance(one, ast.Attribute))
        uses.assigned -= {one.attr for one in own if getattr(one.value, "id", "") == "self"}
    is_cached = any("cached_property" in chain(one) for one in node.decorator_list)
    names = {node.name, kind} if kind and node.name.startswith("__") else {node.name}
    if not any(isinstance(one, (ast.Return, ast.Yield)) and one.value for one in nodes):
        return Function(names, uses, uses, is_cached, kind)
    parameters -= {"self", "cls"}
    tested = _tested(nodes)
    lines = [one for one in nodes if _is_setting(one, parameters, tested)]
    kept = uses_of(lines, local, declared)
    # A call whose value is dropped is made for what it stores.
    steps = uses_of(one for one in nodes if isinstance(one, ast.Expr)).called
    settings = dataclasses.replace(kept, named=steps, called=steps, passed=set(), receivers=set())
    return Function(names, uses, settings, is_cached, kind)


def _tested(nodes: list[ast.AST]) -> set[str]:
    """The names that a function looks into before it acts, as it does with a cache."""
    tests: list[ast.AST] = []
    for node in nodes:
        if isinstance(node, (ast.If, ast.IfExp, ast.BoolOp)):
            tests.append(getattr(node, "test", node))
        elif isinstance(node, ast.Try):
            tests += node.body
        elif isinstance(node, ast.Call) and chain(node.func)[:1] == ["get"]:
            tests.append(node.func)
    texts = (x for test in tests for x in ast.walk(test) if isinstance(x, ast.Constant))
    return uses_of(tests).named | {str(one.value) for one in texts}


def _is_setting(node: ast.AST, parameters: set[str], tested: set[str]) -> bool:
    """Whether a line of a function that returns a value does more than fill a cache or count."""
    if isinstance(node, ast.Assign):
        if all(tested.isdisjoint(chain(one)[:1]) for one in node.targets):
            return True
        if any(isinstance(one, ast.Subscript) for one in node.targets):
            return getattr(node.value, "id", None) in parameters
        return bool(parameters)
    if isinstance(node, ast.Call):
        name = (chain(node.func) or [""])[0]
        is_given = bool(node.args) and getattr(node.args[-1], "id", None) in parameters
        return name in ("setattr", "update", "extend") or (is_given and name in ("append", "add"))
    return False


def uses_of(
    roots: Iterable[ast.AST], local: Iterable[str] = (), declared: Iterable[str] = ()
) -> Uses:
    uses, hidden = Uses(), set(local)
    for node in (one for root in roots for one in ast.walk(root)):
        if isinstance(node, ast.Name):
            if isinstance(node.ctx, ast.Load):
                uses.named.add(node.id)
            elif node.id in declared:
                uses.assigned.add(node.id)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            uses.texts.add(node.value)
        elif isinstance(node, (ast.Attribute, ast.Subscript)):
            _note_access(node, uses, hidden)
        elif isinstance(node, ast.Call):
            _note_call(node, uses, hidden)
        elif isinstance(node, (ast.Assign, ast.NamedExpr, ast.AnnAssign)) and node.value:
            if isinstance(node.value, (ast.Name, ast.Attribute)):
                uses.passed.update(chain(node.value, hidden)[:1])
        elif isinstance(node, ast.AugAssign):
            uses.changed.update(chain(node.target, hidden)[:1])
            uses.named.update(chain(node.target, hidden))
    uses.is_dynamic |= not _SCOPES.isdisjoint(uses.changed)
    return uses


def _note_access(node: ast.Attribute | ast.Subscript, uses: Uses, local: set[str]) -> None:
    name = node.attr if isinstance(node, ast.Attribute) else None
    if isinstance(node.ctx, ast.Load):
        uses.named.update([name] if name else [])
    else:
        uses.assigned.update([name] if name else [])
        uses.changed.update(chain(node.value, local))
        if isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Constant):
            uses.keys.add(str(node.slice.value))


def _note_call(node: ast.Call, uses: Uses, local: set[str]) -> None:
    name, *owners = chain(node.func, local) or [""]
    uses.called.add(name)
    texts = [one for one in map(text_of, node.args) if one is not None]
    is_writing = name == "open" and not {"w", "a", "wb", "ab"}.isdisjoint(texts)
    if not is_writing and not _reads_nothing(name):
        uses.loaders.add(name)
    if name in _MUTATORS:
        uses.changed.update(owners)
        uses.keys.update(one.arg for one in node.keywords if one.arg)
        for given in (one for one in node.args if isinstance(one, ast.Dict)):
            uses.keys.update(str(one.value) for one in given.keys if isinstance(one, ast.Constant))
    elif name == "seed":
        uses.assigned.update(owners[:1])
    elif name in _SETTERS and node.args:
        uses.assigned.update(one.rpartition(".")[2] for one in texts[:1])
        uses.is_dynamic |= not texts
    elif name in ("run_line_magic", "run_cell_magic"):
        # IPython turns `%time setup()` into a call with the code as a text.
        for text in texts[1:]:
            uses.add(uses_of(parse(text).body))
        uses.called.update(texts[:1])
        uses.is_dynamic |= texts[:1] == ["run"]
    uses.is_dynamic |= name == "exec" or any(one.arg == "namespace" for one in node.keywords)
    if name not in _READERS:
        uses.receivers.update(owners[:1])
        for argument in (*node.args, *(one.value for one in node.keywords if one.arg)):
            if isinstance(argument, (ast.Name, ast.Attribute)):
                uses.passed.update(chain(argument, local)[:1])


def volatile_names(node: ast.AST) -> Iterator[str]:
    pairs: list[tuple[list[str], ast.AST | None]] = []
    if isinstance(node, (ast.Assign, ast.AnnAssign)):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        pairs = [(chain(one)[:1], node.value) for one in targets]
    elif isinstance(node, ast.Dict):
        keys = ([str(getattr(one, "value", ""))] for one in node.keys)
        pairs = list(zip(keys, node.values))
    elif isinstance(node, ast.keyword) and node.arg:
        pairs = [([node.arg], node.value)]
    for names, value in pairs:
        for one in ast.walk(value) if value else ():
            callee = one.func if isinstance(one, ast.Call) else None
            if isinstance(one, ast.keyword) and one.arg == "default_factory":
                callee = one.value
            if callee and catches(VOLATILE, "".join(chain(callee)[:1])):
                yield from names
