"""Guesses which statements change an installed library's settings, for ``_set_up.py``.

Libraries do not declare that, so the guess rests on names, and on the source of the called
function. ``library_of`` and ``may_affect_values`` rule out what cannot affect a result.
``is_setter`` then judges a call, and ``is_settings_block`` a ``with`` statement.
"""

from __future__ import annotations

import ast
import functools
import inspect
import re
import sys
import types
from typing import Any

from _acme.pickling import definitions
from acme_js._user_code._source_uses import parse
from acme_js._user_code._statements import SOURCES_MAX

#: How deep the calls of a function with a setter's name are searched for writes.
SETTER_DEPTH = 3

#: Libraries that only display or record things, or that manage processes.
_WITHOUT_VALUES = {
    *("matplotlib", "seaborn", "altair", "bokeh", "holoviews", "hvplot", "plotly", "plotnine"),
    *("IPython", "ipywidgets", "panel", "streamlit", "rich", "tqdm", "loguru", "structlog"),
    *("mlflow", "wandb", "comet_ml", "neptune", "coloredlogs", "sentry_sdk", "icecream"),
    *("acme_js", "joblib", "distributed", "ray", "threadpoolctl", "nest_asyncio", "cloudpickle"),
    # These change only `os.environ` and `sys.path`, which calls get.
    *("dotenv", "pyrootutils", "rootutils"),
}
#: The modules of the standard library that have settings which ``settings.py`` does not read.
_OF_STANDARD_LIBRARY = {"calendar", "codecs", "csv", "mimetypes", "sqlite3"}
#: The dotted names by which a program makes the settings that calls get in another way.
_SENT_OTHERWISE = re.compile(
    r"(mpmath|hydra)\b|numpy\b.*(err|random)|(jax|sklearn)\b.*(config|x64|precision|debug)"
    r"|(pandas|xarray)\b.*option|mne\b.*set_config"
    r"|torch\b.*(default_dtype|matmul_precision|deterministic_algorithms|grad|cuda\.[^.]+$)"
)
#: Settings of output and resources, and seeds, which ``random-numbers.md`` covers.
_WITHOUT_EFFECT = re.compile(
    r"(\b|_)(log(\b|_|g|level)|verbos|print|display|fig(\b|_|ure)|style|theme|progress|tbl_|fmt_"
    r"|plot|viz|warn|thread|num_?threads|device|cache|seed|rng_state|profil|sharing_strategy|start_method)"
    r"|Logger|Seed|Threads|Log(Level)?\b"
)
#: Names that suggest a setter, such as ``set_backend`` or ``enable_x64``.
_SETTER = re.compile(
    r"(?i:set\w*|add_\w+|\w+_(config|settings|defaults|options|preferences|limit))"
    r"|(?i:use|dontuse|enable|disable|activate|register|unregister|define|update|reset|patch"
    r"|configure|config|parse_config|parse_flags|bind|init|initialize|switch)(_\w+|[A-Z]\w*)?"
)
#: Functions that only give or store a value. Repeating one could overwrite a file.
_NO_SETTER = re.compile(
    r"(?i)(get|is|has|show|info|print|save|dump|write|export|to|download|setdiff|setxor)"
    r"(_|\d|$)|.*_str$"
)
_OF_OUTPUT = {"open", "write", "print", "mkdir", "makedirs"}
_CONTEXT = re.compile(r"(?i)config|context|option|scope|setting|set(_|$)|enable|evaluate|autocast")
_MUTATORS = {"update", "append", "add", "insert", "extend", "setdefault", "pop", "remove", "clear"}
_MUTATORS |= {"discard"}
#: Variables that hold a library's bookkeeping, so that writing them sets nothing up.
_NO_SETTING = re.compile(r"(?i)cache|memo|lock|count|log|warn|seen|stack|pool")


def library_of(module: Any) -> str | None:
    """The package of a module, if it is a library whose settings can affect results."""
    scope = vars(module) if type(module) is type(sys) else getattr(module, "__dict__", {})
    name = str(scope.get("__name__")).partition(".")[0]
    if name in sys.stdlib_module_names:
        return name if name in _OF_STANDARD_LIBRARY else None
    root = getattr(sys.modules.get(name), "__dict__", {})
    is_installed = definitions.is_installed(scope) or definitions.is_installed(root)
    return name if is_installed and name not in _WITHOUT_VALUES else None


def may_affect_values(dotted_name: str) -> bool:
    """False for a setting that changes no result, or that calls get in another way."""
    return not (_SENT_OTHERWISE.match(dotted_name) or _WITHOUT_EFFECT.search(dotted_name))


def is_settings_block(name: str) -> bool:
    """Whether a ``with`` on a function of this name changes settings. A lock's does not."""
    return _CONTEXT.search(name) is not None


def is_setter(name: str, callee: Any, owner: Any, has_object: bool, is_kept: bool) -> bool:
    """Whether a call changes its library. ``owner`` is what comes before the callee's last dot.

    ``has_object`` says that the first argument is an object that the function might change instead,
    as ``networkx.set_node_attributes(graph, …)`` does. ``is_kept`` says that the program assigns
    the result, which is then more likely the purpose of the call.
    """
    if isinstance(owner, (dict, list, set)) and name in _MUTATORS:
        return True
    if _NO_SETTER.match(name):
        return False
    is_named, function = _SETTER.fullmatch(name) is not None, _function_of(callee)
    if is_named and not has_object and not is_kept:
        return True
    if function is None or is_named:
        return function is not None and _writes_settings(function, SETTER_DEPTH)
    has_output = not _OF_OUTPUT.isdisjoint(function.__code__.co_names)
    return not (is_kept or has_output or _returns_value(function)) and _writes_settings(function, 0)


def _function_of(callee: Any) -> types.FunctionType | None:
    if isinstance(callee, (classmethod, staticmethod, types.MethodType)):
        callee = callee.__func__
    while type(callee) is types.FunctionType and "__wrapped__" in vars(callee):
        callee = vars(callee)["__wrapped__"]
    return callee if type(callee) is types.FunctionType else None


@functools.lru_cache(SOURCES_MAX)
def _nodes_of(function: types.FunctionType) -> list[ast.AST]:
    try:
        source = inspect.getsource(function.__code__)
    except OSError:
        return []
    # The line in front makes the indentation of a method valid.
    return list(ast.walk(parse(f"if 1:\n{source}" if source[:1].isspace() else source)))


def _returns_value(function: types.FunctionType) -> bool:
    """Whether it returns more than a constant. It is then a getter, even if it fills a cache."""
    results = [one.value for one in _nodes_of(function) if isinstance(one, ast.Return)]
    return any(one is not None and not isinstance(one, ast.Constant) for one in results)


@functools.lru_cache(SOURCES_MAX)
def _writes_settings(function: types.FunctionType, depth: int) -> bool:
    """Whether the function, or one that it calls within ``depth``, writes to a module or class."""
    code, scope = function.__code__, function.__globals__
    local_names = {*code.co_varnames, *code.co_cellvars, *code.co_freevars}
    for node in _nodes_of(function):
        if any(not _NO_SETTING.search(one) for one in _written_by(node, scope, local_names)):
            return True
        if depth > 0 and isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            inner = None if node.func.id in local_names else _function_of(scope.get(node.func.id))
            if inner is not None and _writes_settings(inner, depth - 1):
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
