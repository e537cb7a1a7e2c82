"""Reconstructs which statements the user's program has run, from its source and the call stack.

``_set_up.py`` searches them for library settings that workers must repeat. Start at
``History.add_program``. It reads the notebook's cells or the script, follows calls of the user's
functions, and lists an ``Event`` for each statement that may have run.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import dataclasses
import inspect
import itertools
import re
import sys
import threading
import types
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from _acme.importing.versions import members_of
from _acme.indexing.index import index_of
from _acme.indexing.statements import Condition, Statement
from _acme.indexing.syntax import IMPORTS, bindings, evaluated_nodes
from _acme.pickling import definitions
from _acme.serving.keywords import signature_of
from acme_js._script import program_texts, text_of

#: How deep calls of the user's functions are followed.
CALL_DEPTH_MAX = 4

OWN_PACKAGES = ("acme_js", "acme_dask", "acme_abcpy", "_acme")
#: The value of a name or attribute that cannot be found.
UNKNOWN = object()
#: IPython's cell magics that run their cell once, in the notebook's scope.
_TRANSPARENT_MAGICS = ("time", "capture", "prun")


@dataclasses.dataclass
class Scope:
    """The variables of a module, or of one call of a function."""

    values: Mapping[str, Any]
    #: When each name was last bound, as a position in the history.
    bound_at: dict[str, int] = dataclasses.field(default_factory=dict)
    #: The expression that each name was last assigned.
    assigned: dict[str, ast.expr] = dataclasses.field(default_factory=dict)
    #: The scope of the globals, and the names that are not among them.
    outer: Scope | None = None
    own_names: tuple[str, ...] = ()

    def home_of(self, name: str) -> Scope:
        return self if self.outer is None or name in self.own_names else self.outer

    def get(self, name: str) -> Any:
        return self.home_of(name).values.get(name, UNKNOWN)

    def resolve(self, node: ast.AST) -> Any:
        """The value of a dotted name, without running properties of objects."""
        if isinstance(node, ast.Name):
            return self.get(node.id)
        owner = self.resolve(node.value) if isinstance(node, ast.Attribute) else UNKNOWN
        if not isinstance(node, ast.Attribute) or owner is UNKNOWN:
            return UNKNOWN
        value = inspect.getattr_static(owner, node.attr, UNKNOWN)
        if value is UNKNOWN and issubclass(type(owner), types.ModuleType):
            return _lazily_exported(owner, node.attr)
        return value


@dataclasses.dataclass
class Event:
    """A statement that may have run."""

    node: ast.AST
    scope: Scope
    position: int
    #: The number of its cell, and the tests that decide whether it ran.
    cell: int
    conditions: list[tuple[Condition, Scope, int]]

    def has_run(self) -> bool | None:
        """Whether the statement ran, or None if its conditions can no longer be evaluated."""
        outcomes = [_holds(*one) for one in self.conditions]
        return False if False in outcomes else None if None in outcomes else True

    def variables(self, node: ast.AST) -> dict[str, Any] | None:
        return _variables(node, self.scope, self.position)

    def value(self, node: ast.expr) -> Any:
        return _value(node, self.scope, self.position)


class History:
    """Collects ``events`` in the order in which they ran.

    It skips the functions for which ``is_repeated`` is true, because calls run those themselves.
    """

    def __init__(self, is_repeated: Callable[[types.FunctionType], bool]) -> None:
        self.events: list[Event] = []
        self._is_repeated = is_repeated
        self._modules: dict[int, Scope] = {}
        self._cell = 0

    def add_program(self) -> None:
        main = vars(sys.modules["__main__"])
        frames = [one for one in program_stack() if is_users_scope(one.f_globals)]
        running = [_position(x) for x in frames if x.f_globals is main and _is_module(x)]
        cells = program_texts() if is_users_scope(main) else []
        failed = _failed_lines()
        for self._cell, cell in enumerate(cells):
            source = _without_magic(cell)
            is_running = bool(running) and self._cell == len(cells) - 1
            # The code below a magic has a frame of its own.
            position = running[-(source != cell)] if is_running else (failed.get(self._cell, 0), 0)
            statements = index_of(source).body(0, *position)
            if not is_running:
                # The `with` blocks around a failure have ended.
                statements = [one for one in statements if not isinstance(one.node, ast.withitem)]
            self._add(statements, self._scope_of(main), [], ())
        for frame in frames:
            if not (frame.f_globals is main and _is_module(frame)):
                self._add_frame(frame)

    def add_module(self, module: types.ModuleType) -> None:
        source = text_of(vars(module)["__file__"])
        self._add(index_of(source).body(), self._scope_of(vars(module)), [], ())

    def _add_frame(self, frame: types.FrameType) -> None:
        code, is_module = frame.f_code, _is_module(frame)
        first_line = 0 if is_module else code.co_firstlineno
        statements = index_of(text_of(code.co_filename)).body(first_line, *_position(frame))
        outer = self._scope_of(frame.f_globals)
        scope = outer if is_module else _local_scope(code, _locals_of(frame), outer)
        self._add(statements, scope, [], ())

    def _scope_of(self, variables: dict[str, Any]) -> Scope:
        if id(variables) not in self._modules:
            self._modules[id(variables)] = Scope(variables)
        return self._modules[id(variables)]

    def _add(
        self,
        statements: list[Statement],
        scope: Scope,
        around: list[tuple[Condition, Scope, int]],
        callers: tuple[types.CodeType, ...],
    ) -> None:
        for statement in (one for one in statements if not one.prefix):
            node, position = statement.node, len(self.events)
            conditions = [*around, *((one, scope, position) for one in statement.conditions)]
            event = Event(node, scope, position, self._cell, conditions)
            self.events.append(event)
            for call in statement.calls if len(callers) < CALL_DEPTH_MAX else ():
                self._follow(call, event, callers)
            # Importing a name again gives it the same value.
            for name in () if isinstance(node, IMPORTS) else statement.binds:
                scope.home_of(name).bound_at[name] = position
                scope.home_of(name).assigned.pop(name, None)
            match node:
                case ast.Assign([ast.Name(name)], value):
                    scope.home_of(name).assigned[name] = value

    def _follow(self, call: ast.Call, event: Event, callers: tuple[types.CodeType, ...]) -> None:
        """Adds the statements of the called function, if it is one of the user's."""
        function = event.scope.resolve(call.func)
        if type(function) is not types.FunctionType or not is_users_scope(function.__globals__):
            return
        code = function.__code__
        if code in callers or self._is_repeated(function):
            return
        outer = self._scope_of(function.__globals__)
        scope = _local_scope(code, _arguments(function, call, event), outer)
        is_whole = getattr(event.node, "value", None) is call
        conditions = [*event.conditions, *([] if is_whole else [(None, scope, 0)])]
        statements = index_of(text_of(code.co_filename)).body(code.co_firstlineno)
        for statement in statements:
            # The call has returned, so the values of its variables are gone.
            scope.values = {k: one for k, one in scope.values.items() if k not in statement.binds}
            scope.values = {**scope.values, **_imported_by(statement.node)}
        self._add(statements, scope, conditions, (*callers, code))


def is_users_scope(scope: dict[str, Any]) -> bool:
    is_ours = str(scope.get("__name__")).partition(".")[0] in OWN_PACKAGES
    is_code = "__file__" in scope or scope.get("__name__") == "__main__"
    return is_code and not is_ours and not definitions.is_installed(scope)


def _without_magic(cell: str) -> str:
    """The code below ``%%time``, which IPython's history has as a string."""
    match index_of(cell).tree.body:
        case [ast.Expr(ast.Call(ast.Attribute(attr="run_cell_magic"), arguments))]:
            name, *_, code = (getattr(one, "value", "") for one in arguments)
            return str(code) if name in _TRANSPARENT_MAGICS else cell
    return cell


def _lazily_exported(package: Any, name: str) -> Any:
    """Finds a function that a package exports by ``__getattr__``, without importing anything."""
    prefix = f"{package.__name__}."
    modules = (one for key, one in sys.modules.copy().items() if key.startswith(prefix))
    return next((members_of(one)[name] for one in modules if name in members_of(one)), UNKNOWN)


def _position(frame: types.FrameType) -> tuple[int, int]:
    """The line and column that a frame has reached. Python 3.10 does not tell the column."""
    positions: Any = getattr(frame.f_code, "co_positions", tuple)()
    line, _, column, _ = next(itertools.islice(positions, frame.f_lasti // 2, None), (0, 0, 0, 0))
    return frame.f_lineno, (column or 0) if line == frame.f_lineno else 0


def _is_module(frame: types.FrameType) -> bool:
    return frame.f_code.co_name == "<module>"


def _locals_of(frame: types.FrameType) -> dict[str, Any]:
    """Before Python 3.13, reading ``f_locals`` fills a dict that the frame keeps.

    That dict would keep deleted variables alive, and it is the one that ``locals()`` returns.
    """
    if sys.version_info >= (3, 13) or not frame.f_code.co_flags & inspect.CO_OPTIMIZED:
        return dict(frame.f_locals)
    if not {"locals", "vars", "exec"}.isdisjoint(frame.f_code.co_names):
        return {}
    kept = frame.f_locals
    variables = dict(kept)
    kept.clear()
    return variables


def _local_scope(code: types.CodeType, values: dict[str, Any], outer: Scope) -> Scope:
    names = (*code.co_varnames, *code.co_cellvars, *code.co_freevars)
    return Scope(values, outer=outer, own_names=names)


def _imported_by(node: ast.AST) -> dict[str, Any]:
    """The variables that an import statement has made."""
    found = {}
    for name, origin in bindings(node):
        module, _, member = origin.rpartition(".")
        scope = members_of(sys.modules.get(module)) if isinstance(node, ast.ImportFrom) else None
        if (value := sys.modules.get(origin) if scope is None else scope.get(member)) is not None:
            found[name] = value
    return found


def _arguments(function: types.FunctionType, call: ast.Call, event: Event) -> dict[str, Any]:
    """The values that a call gave to parameters, as far as they can be told now."""
    is_method = isinstance(call.func, ast.Attribute) and "." in function.__qualname__
    args = [UNKNOWN] * is_method + [_value(one, event.scope, event.position) for one in call.args]
    keywords = {x.arg or "": _value(x.value, event.scope, event.position) for x in call.keywords}
    if "" in keywords or any(isinstance(one, ast.Starred) for one in call.args):
        return {}
    with contextlib.suppress(TypeError, ValueError):
        bound = signature_of(function, follow_wrapped=False).bind(*args, **keywords)
        bound.apply_defaults()
        return dict(bound.arguments)
    return {}


def _variables(node: ast.AST, scope: Scope, position: int) -> dict[str, Any] | None:
    """The variables that an expression read, or None if one of them has been bound since."""
    names = [one for one in evaluated_nodes(node) if isinstance(one, ast.Name)]
    own = {one.id for one in names if not isinstance(one.ctx, ast.Load)}
    for name in {one.id for one in names} - own:
        is_gone = scope.get(name) is UNKNOWN and name not in vars(sys.modules["builtins"])
        if is_gone or scope.home_of(name).bound_at.get(name, -1) >= position:
            return None
    found = {x.id: scope.get(x.id) for x in ast.walk(node) if isinstance(x, ast.Name)}
    return {name: one for name, one in found.items() if one is not UNKNOWN and name not in own}


def _value(node: ast.expr, scope: Scope, position: int) -> Any:
    """Evaluates an expression again, unless it calls something or reads a changed variable."""
    if isinstance(node, ast.Name):
        return (_variables(node, scope, position) or {}).get(node.id, UNKNOWN)
    if any(isinstance(one, (ast.Call, ast.NamedExpr, ast.Await)) for one in ast.walk(node)):
        return UNKNOWN
    variables = _variables(node, scope, position)
    # Indexing or arithmetic on data, as in `fit(table[mask])`, could take long.
    if variables is None or any(hasattr(type(one), "__array__") for one in variables.values()):
        return UNKNOWN
    with contextlib.suppress(Exception):
        return eval(compile(ast.Expression(node), "<history>", "eval"), variables)
    return UNKNOWN


def _holds(condition: Condition, scope: Scope, position: int) -> bool | None:
    value = UNKNOWN if condition is None else _value(condition[0], scope, position)
    with contextlib.suppress(Exception):
        if condition is not None and value is not UNKNOWN:
            return bool(value) == condition[1]
    return None


def program_stack() -> Iterator[types.FrameType]:
    """The frames of the main thread and then of this one, from the outermost on.

    Ours are left out. One that held itself would be a cycle, and keep its callers' values alive.
    """
    is_main = threading.current_thread() is threading.main_thread()
    main = None if is_main else sys._current_frames().get(threading.main_thread().ident or 0)
    for frame in main, sys._getframe().f_back:
        stack: collections.deque[types.FrameType] = collections.deque()
        while frame is not None:
            if not str(frame.f_globals.get("__name__")).startswith("acme_js."):
                stack.appendleft(frame)
            frame = frame.f_back
        yield from stack


def _failed_lines() -> dict[int, int]:
    """The line at which each failed cell has ended. IPython records that from version 9.1 on."""
    ipython = sys.modules.get("IPython")
    history = getattr(ipython and ipython.get_ipython(), "history_manager", None)
    lines = {}
    for number, failure in getattr(history, "exceptions", {}).items():
        text = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(failure.get("traceback", ())))
        in_cell = re.search(rf"In\s?\[{number}\](?:, line |:)(\d+)", text)
        if found := re.search(r"<timed exec>:(\d+)", text) or in_cell:
            lines[number] = int(found[1])
    return lines
