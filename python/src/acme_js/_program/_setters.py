"""Guesses which statements change an installed library's settings, for ``_set_up.py``.

Libraries do not declare that, so the guess rests on names, and on the source of the called
function. ``library_of`` and ``Rules.role_of`` rule out what cannot affect a result. ``is_setter``
then judges a call, and ``is_settings_block`` a ``with`` statement.
"""

from __future__ import annotations

import ast
import contextvars
import functools
import inspect
import re
import sys
import types
from typing import Any, NamedTuple

from _acme.exemptions import catches
from _acme.exemptions.code import WITHOUT_STATE
from _acme.exemptions.set_up import (
    BOOKKEEPING,
    PRINT_SETTERS,
    SEEDERS,
    SENT_OTHERWISE,
    STYLE_SETTERS,
    WITHOUT_EFFECT,
)
from _acme.exemptions.settings import NEVER_WARNED, OF_ALL, OF_FIGURES, OF_TEXTS
from _acme.indexing.index import index_of
from _acme.pickling import definitions
from acme_js._program._history import OWN_PACKAGES

#: How deep the calls of a function with a setter's name are searched for writes.
SETTER_DEPTH = 3

#: Names that suggest a setter, such as ``set_backend`` or ``enable_x64``.
_SETTER = re.compile(
    r"(?i:set\w*|add_\w+|\w+_(config|settings|defaults|options|preferences|limit))"
    r"|(?i:use|dontuse|enable|disable|activate|register|unregister|define|update|reset|patch"
    r"|configure|config|parse_config|parse_flags|bind|init|initialize|switch)(_\w+|[A-Z]\w*)?"
)
#: A name such as ``save_config`` suggests another purpose, and repeating it could overwrite a file.
_OTHER_VERB = re.compile(
    r"(?i)(get|is|has|show|info|print|save|dump|write|export|to|download)(_.*)?"
)
_OF_OUTPUT = {"open", "write", "print", "mkdir", "makedirs"}
#: The calls by which a function converts, checks or stores its argument.
_HARMLESS = re.compile(r"int|float|bool|str|tuple|isinstance|\w+Error|.*\.(update|append|add)")
#: The names by which a function seeds a generator, or makes one.
_OF_SEEDING = re.compile(r"(?i)seed|rng|random|generator")
_CONTEXT = re.compile(r"(?i)config|context|option|scope|setting|set(_|$)|enable|evaluate|autocast")
_MUTATORS = {"update", "append", "add", "insert", "extend", "setdefault", "pop", "remove", "clear"}
_MUTATORS |= {"discard"}


class Rules:
    """Applies the lists of exemptions. ``_migrations`` has subclasses with other lists."""

    #: Whether a value that a reload has made again is no change.
    knows_equal_values = True

    def counts_as_error(self, category: str) -> bool:
        """Whether it counts as code that warnings of this category are turned into errors."""
        return not catches(NEVER_WARNED, category)

    def role_of(self, dotted_name: str) -> str | None:
        """For which results a setting counts, or None if workers do not repeat it."""
        if catches(SENT_OTHERWISE, dotted_name) or catches(WITHOUT_EFFECT, dotted_name):
            return None
        if catches(PRINT_SETTERS, dotted_name):
            return OF_TEXTS
        return OF_FIGURES if catches(STYLE_SETTERS, dotted_name) else OF_ALL

    def is_no_setter(self, name: str, function: types.FunctionType | None, first: Any) -> bool:
        """Whether a call seeds a generator. A function that only stores a seed is a setter."""
        if not catches(SEEDERS, name) or isinstance(first, (str, list, tuple, dict)):
            return False
        calls = (x.func for x in _nodes_of(function) if isinstance(x, ast.Call)) if function else ()
        return function is None or any(_OF_SEEDING.search(ast.unparse(one)) for one in calls)

    def is_bookkeeping(self, variable: str) -> bool:
        return any(catches(BOOKKEEPING, one) for one in variable.split("."))

    def has_no_state(self, kind: type) -> bool:
        return catches(WITHOUT_STATE, f"{kind.__module__}.{kind.__name__}")


rules = contextvars.ContextVar("rules", default=Rules())  # noqa: B039, since it has no state


def library_of(module: Any) -> str | None:
    """The package of a module, if it is installed or part of the standard library."""
    scope = vars(module) if type(module) is type(sys) else getattr(module, "__dict__", {})
    name = str(scope.get("__name__")).partition(".")[0]
    root = getattr(sys.modules.get(name), "__dict__", {})
    is_installed = definitions.is_installed(scope) or definitions.is_installed(root)
    is_library = is_installed or name in sys.stdlib_module_names
    return name if is_library and name not in OWN_PACKAGES else None


def is_settings_block(name: str) -> bool:
    """Whether a ``with`` on a function of this name changes settings. A lock's does not."""
    return _CONTEXT.search(name) is not None


class Use(NamedTuple):
    """How the program calls a function."""

    #: What comes before the callee's last dot, and the first argument.
    owner: Any
    first: Any
    #: Whether that is an object which the function might change instead of its library, as
    #: ``networkx.set_node_attributes(graph, …)`` does.
    has_object: bool
    #: Whether the program assigns the result, which is then more likely the purpose of the call.
    is_kept: bool


def is_setter(name: str, callee: Any, use: Use) -> bool:
    """Whether a call changes its library."""
    if isinstance(use.owner, (dict, list, set)) and name in _MUTATORS:
        return True
    by, function = rules.get(), _function_of(callee)
    if by.is_no_setter(name, function, use.first):
        return False
    if _OTHER_VERB.fullmatch(name):
        return function is not None and _only_stores(function, by)
    is_named = _SETTER.fullmatch(name) is not None
    if is_named and not use.has_object and not use.is_kept:
        return True
    if function is None or is_named:
        return function is not None and _writes_settings(function, SETTER_DEPTH, by)
    if use.is_kept or not _OF_OUTPUT.isdisjoint(function.__code__.co_names):
        return False
    return not _returns_value(function) and _writes_settings(function, 0, by)


def _function_of(callee: Any) -> types.FunctionType | None:
    if isinstance(callee, (classmethod, staticmethod, types.MethodType)):
        callee = callee.__func__
    while type(callee) is types.FunctionType and "__wrapped__" in vars(callee):
        callee = vars(callee)["__wrapped__"]
    return callee if type(callee) is types.FunctionType else None


@functools.lru_cache(definitions.CODES_MAX)
def _nodes_of(function: types.FunctionType) -> list[ast.AST]:
    try:
        source = inspect.getsource(function.__code__)
    except OSError:
        return []
    # The line in front makes the indentation of a method valid.
    return index_of(f"if 1:\n{source}" if source[:1].isspace() else source).nodes


def _only_stores(function: types.FunctionType, by: Rules) -> bool:
    """Whether it does nothing but store a value, as ``write_precision(digits)`` may."""
    calls = [ast.unparse(x.func) for x in _nodes_of(function) if isinstance(x, ast.Call)]
    is_simple = all(_HARMLESS.fullmatch(one) for one in calls) and not _returns_value(function)
    return is_simple and _writes_settings(function, 0, by)


def _returns_value(function: types.FunctionType) -> bool:
    """Whether it returns more than a constant. It is then a getter, even if it fills a cache."""
    results = [one.value for one in _nodes_of(function) if isinstance(one, ast.Return)]
    return any(one is not None and not isinstance(one, ast.Constant) for one in results)


@functools.lru_cache(definitions.CODES_MAX)
def _writes_settings(function: types.FunctionType, depth: int, by: Rules) -> bool:
    """Whether the function, or one that it calls within ``depth``, writes to a module or class."""
    code, scope = function.__code__, function.__globals__
    local_names = {*code.co_varnames, *code.co_cellvars, *code.co_freevars}
    for node in _nodes_of(function):
        if any(not by.is_bookkeeping(one) for one in _written_by(node, scope, local_names)):
            return True
        if depth > 0 and isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            inner = None if node.func.id in local_names else _function_of(scope.get(node.func.id))
            if inner is not None and _writes_settings(inner, depth - 1, by):
                return True
    return False


def _written_by(node: ast.AST, scope: dict[str, Any], local_names: set[str]) -> list[str]:
    """The texts of the global variables, or their parts, that a node writes."""
    match node:
        case ast.Global(names):
            return names
        case ast.Attribute(target, ctx=ast.Store()) | ast.Subscript(target, ctx=ast.Store()):
            text = ast.unparse(node).partition("[")[0]
        case ast.Call(ast.Attribute(target, method)) if _changes_owner(method):
            text = f"{ast.unparse(target).partition('[')[0]}.{method}"
            # In `np.append(…)`, it is a function of a module.
            if isinstance(scope.get(text.partition(".")[0]), types.ModuleType):
                return []
        case _:
            return []
    root = re.split(r"\W", text)[0]
    is_global = root in scope and root not in local_names
    # Only methods of a library's own objects are examined.
    return [text] if is_global or root in ("self", "cls", "globals") else []


def _changes_owner(method: str) -> bool:
    return method in _MUTATORS or _SETTER.fullmatch(method) is not None
