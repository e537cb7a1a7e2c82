"""Finds, from source code alone, which names a module or cell reads, calls and may change.

Start at ``Source``, which has a ``Uses`` record for the top level and for each function. Names are
not resolved: ``a.rate = 1`` counts for everything that is called ``rate``. The result only selects
candidates, whose values ``_stored_state.py`` then compares.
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
from _acme.indexing.syntax import parse as parse

#: Names that seldom stand for a function of the user's, even if there is one.
COMMON_NAMES = {*dir(dict), *dir(list), *dir(set), *dir(str), *dir(builtins)}

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_BLOCKS = (ast.stmt, ast.ExceptHandler, ast.match_case)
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


@dataclasses.dataclass
class Statement:
    """A statement that runs when its module is imported."""

    #: Dotted names such as ``RATE``, ``Model.K`` and ``fit.__defaults__``.
    binds: list[str]
    uses: Uses
    node: ast.AST
    #: Whether it is below ``if __name__ == "__main__"``.
    is_of_script: bool = False


class Source:
    """The uses of a module or, with ``is_main``, of a script or cell."""

    def __init__(self, tree: ast.Module, is_main: bool = False) -> None:
        self.statements = list(_statements(tree.body, ""))
        self.top = Uses()
        for statement in self.statements:
            self.top.add(statement.uses)
        self.functions: list[Function] = []
        #: The variables, attributes and keys that get a value such as ``time.time()``.
        self.volatile: set[str] = set()
        #: The original name of each ``from … import … as …``.
        self.aliases: dict[str, str] = {}
        #: The parts of the dotted names that it imports.
        self.imported: set[str] = set()
        for node in ast.walk(tree):
            self.volatile.update(_volatile_names(node))
            if isinstance(node, ast.ImportFrom):
                self.aliases.update({one.asname: one.name for one in node.names if one.asname})
                self.imported.update((node.module or "").split("."))
            elif isinstance(node, ast.alias):
                self.imported.update(node.name.split("."))
            for child in ast.iter_child_nodes(node):
                if isinstance(child, _FUNCTIONS):
                    self.functions.append(_function(child, node, is_main))
        functions = (x for one in self.functions for x in (one.uses, one.settings))
        for uses in (self.top, *functions) if self.aliases else ():
            for names in (uses.named, uses.called, uses.changed, uses.passed, uses.receivers):
                names.update([self.aliases[one] for one in names & self.aliases.keys()])


def followed(
    start: Iterable[Uses],
    functions: list[Function],
    choose: Callable[[Function, Uses], Uses | None] = lambda function, _: function.uses,
    depth: int = sys.maxsize,
) -> Uses:
    """Adds up some code and what ``choose`` takes of each function that it names, and so on."""
    whole = Uses()
    for uses in start:
        whole.add(uses)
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


def _statements(body: Iterable[ast.AST], prefix: str) -> Iterator[Statement]:
    for node in body:
        if isinstance(node, _FUNCTIONS):
            name = prefix + node.name
            decorators = _uses_of(node.decorator_list)
            decorators.called |= decorators.named
            decorators.receivers.update(x for one in node.decorator_list for x in _chain(one)[1:2])
            yield Statement([name], decorators, node)
            for kind, values in (("", node.args.defaults), ("kw", node.args.kw_defaults)):
                if given := [one for one in values if one is not None]:
                    yield Statement([f"{name}.__{kind}defaults__"], _uses_of(given), node)
        elif isinstance(node, ast.ClassDef):
            head = _uses_of([*node.decorator_list, *node.bases, *node.keywords])
            head.called |= head.named
            yield Statement([prefix + node.name], head, node)
            yield from _statements(node.body, f"{prefix}{node.name}.")
        elif isinstance(node, (ast.Import, ast.ImportFrom)):
            for alias in node.names:
                bound = alias.asname or alias.name.partition(".")[0]
                yield Statement([prefix + bound], Uses(), node)
        elif hasattr(node, "body") or hasattr(node, "cases"):
            children = list(ast.iter_child_nodes(node))
            blocks = [one for one in children if isinstance(one, _BLOCKS)]
            head_nodes = [one for one in children if one not in blocks]
            yield Statement(_bound(head_nodes, prefix), head := _uses_of(head_nodes), node)
            for inner in _statements(blocks, prefix):
                # What a branch assigns depends on its condition.
                inner.uses.named |= head.named
                if isinstance(node, ast.If) and not node.orelse:
                    inner.is_of_script |= ast.unparse(node.test) == "__name__ == '__main__'"
                yield inner
        else:
            yield Statement(_bound([node], prefix), _uses_of([node]), node)


def _bound(nodes: list[ast.AST], prefix: str) -> list[str]:
    names = (one for node in nodes for one in ast.walk(node) if isinstance(one, ast.Name))
    return [prefix + one.id for one in names if not isinstance(one.ctx, ast.Load)]


def _function(node: ast.FunctionDef | ast.AsyncFunctionDef, owner: ast.AST, main: bool) -> Function:
    nodes = [one for line in node.body for one in ast.walk(line)]
    declarations = (one for one in nodes if isinstance(one, (ast.Global, ast.Nonlocal)))
    declared = {name for one in declarations for name in one.names}
    parameters = {one.arg for one in ast.walk(node.args) if isinstance(one, ast.arg)}
    local = (parameters | set(_bound(list(node.body), ""))) - declared
    uses = _uses_of(node.body, local, set() if main else declared)
    if node.name in _CONSTRUCTORS:
        own = (one for one in nodes if isinstance(one, ast.Attribute))
        uses.assigned -= {one.attr for one in own if getattr(one.value, "id", "") == "self"}
    is_cached = any("cached_property" in _chain(one) for one in node.decorator_list)
    kind = owner.name if isinstance(owner, ast.ClassDef) else None
    names = {node.name, kind} if kind and node.name.startswith("__") else {node.name}
    if not any(isinstance(one, (ast.Return, ast.Yield)) and one.value for one in nodes):
        return Function(names, uses, uses, is_cached, kind)
    parameters -= {"self", "cls"}
    tested = _tested(nodes)
    lines = [one for one in nodes if _is_setting(one, parameters, tested)]
    kept = _uses_of(lines, local, declared)
    # A call whose value is dropped is made for what it stores.
    steps = _uses_of(one for one in nodes if isinstance(one, ast.Expr)).called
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
        elif isinstance(node, ast.Call) and _chain(node.func)[:1] == ["get"]:
            tests.append(node.func)
    texts = (x for test in tests for x in ast.walk(test) if isinstance(x, ast.Constant))
    return _uses_of(tests).named | {str(one.value) for one in texts}


def _is_setting(node: ast.AST, parameters: set[str], tested: set[str]) -> bool:
    """Whether a line of a function that returns a value does more than fill a cache or count."""
    if isinstance(node, ast.Assign):
        if all(tested.isdisjoint(_chain(one)[:1]) for one in node.targets):
            return True
        if any(isinstance(one, ast.Subscript) for one in node.targets):
            return getattr(node.value, "id", None) in parameters
        return bool(parameters)
    if isinstance(node, ast.Call):
        name = (_chain(node.func) or [""])[0]
        is_given = bool(node.args) and getattr(node.args[-1], "id", None) in parameters
        return name in ("setattr", "update", "extend") or (is_given and name in ("append", "add"))
    return False


def _uses_of(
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
                uses.passed.update(_chain(node.value, hidden)[:1])
        elif isinstance(node, ast.AugAssign):
            uses.changed.update(_chain(node.target, hidden)[:1])
            uses.named.update(_chain(node.target, hidden))
    uses.is_dynamic |= not _SCOPES.isdisjoint(uses.changed)
    return uses


def _note_access(node: ast.Attribute | ast.Subscript, uses: Uses, local: set[str]) -> None:
    name = node.attr if isinstance(node, ast.Attribute) else None
    if isinstance(node.ctx, ast.Load):
        uses.named.update([name] if name else [])
    else:
        uses.assigned.update([name] if name else [])
        uses.changed.update(_chain(node.value, local))
        if isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Constant):
            uses.keys.add(str(node.slice.value))


def _note_call(node: ast.Call, uses: Uses, local: set[str]) -> None:
    name, *owners = _chain(node.func, local) or [""]
    uses.called.add(name)
    texts = [x.value for x in node.args if isinstance(x, ast.Constant) and isinstance(x.value, str)]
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
            uses.add(_uses_of(parse(text).body))
        uses.called.update(texts[:1])
        uses.is_dynamic |= texts[:1] == ["run"]
    uses.is_dynamic |= name == "exec" or any(one.arg == "namespace" for one in node.keywords)
    if name not in _READERS:
        uses.receivers.update(owners[:1])
        for argument in (*node.args, *(one.value for one in node.keywords if one.arg)):
            if isinstance(argument, (ast.Name, ast.Attribute)):
                uses.passed.update(_chain(argument, local)[:1])


def _chain(node: ast.AST, local: Iterable[str] = ()) -> list[str]:
    """Returns ``c``, ``b`` and ``a`` for ``a.b[0].c()``."""
    if isinstance(node, ast.Attribute):
        return [node.attr, *_chain(node.value, local)]
    if isinstance(node, (ast.Subscript, ast.Call)):
        return _chain(node.value if isinstance(node, ast.Subscript) else node.func, local)
    return [node.id] if isinstance(node, ast.Name) and node.id not in local else []


def _volatile_names(node: ast.AST) -> Iterator[str]:
    pairs: list[tuple[list[str], ast.AST | None]] = []
    if isinstance(node, (ast.Assign, ast.AnnAssign)):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        pairs = [(_chain(one)[:1], node.value) for one in targets]
    elif isinstance(node, ast.Dict):
        keys = ([str(getattr(one, "value", ""))] for one in node.keys)
        pairs = list(zip(keys, node.values, strict=True))
    elif isinstance(node, ast.keyword) and node.arg:
        pairs = [([node.arg], node.value)]
    for names, value in pairs:
        for one in ast.walk(value) if value else ():
            callee = one.func if isinstance(one, ast.Call) else None
            if isinstance(one, ast.keyword) and one.arg == "default_factory":
                callee = one.value
            if callee and catches(VOLATILE, "".join(_chain(callee)[:1])):
                yield from names
