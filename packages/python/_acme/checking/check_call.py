"""Checks that a function accepts a map's inputs, before the map waits in a queue.

The request comes from ``shell-inputs.ts`` through ``check.py``. A plain ``def`` is checked from its
source; the module is imported only if that is inconclusive, since importing may be slow. Calls are
rejected only if they are certain to fail. A request without ``shapes`` asks for the parameter names
instead. ``answer`` is the entry point. ``shapes`` are sample argument lists of the map's calls.
"""

from __future__ import annotations

import ast
import difflib
import functools
import importlib
import inspect
import textwrap
from collections.abc import Callable, Mapping
from typing import Any

from _acme.serving import keywords as rules

Function = Callable[..., Any]
Request = Mapping[str, Any]
Definition = (ast.FunctionDef, ast.AsyncFunctionDef)


#: How alike a key and a parameter must be for a stop; "rho" is not a misspelt "row".
NEAR_MISS = 0.75


def answer(request: Request) -> Mapping[str, object]:
    return verdict_of(request) if "shapes" in request else parameters_of(request)


def verdict_of(request: Request) -> dict[str, str]:
    """A ``problem`` if the calls are certain to fail, an ``ambiguity`` if a name looks misspelt."""
    outline, is_plain = _outline(request)
    if outline is not None:
        verdict = _verdict(outline, request)
        if is_plain or not any(verdict.values()):
            return verdict
    return _verdict(_imported(request), request)


def parameters_of(request: Request) -> dict[str, object]:
    """Returns the parameter names of the function and its decorators, and the keys it reads."""
    outline, is_plain = _outline(request)
    function = outline if outline is not None and is_plain else _imported(request)
    layers = rules.with_wrapped(rules.layers_of(function))
    names = [one.name for layer in layers for one in rules.named_parameters(layer)]
    body = _body(request)
    if not is_plain or any(isinstance(node, ast.Name) and node.id == "locals" for node in body):
        return {"names": names}
    parameters = rules.signature_of(function).parameters.values()
    required = [one.name for one in parameters if one.default is one.empty]
    return {"names": names, "keys": {name: _only_keys(body, name) for name in required}}


def _verdict(function: Function, request: Request) -> dict[str, str]:
    problem = _mismatch(function, request)
    return {"problem": problem, "ambiguity": "" if problem else _near_miss(function, request)}


def _body(request: Request) -> list[ast.AST]:
    """Returns all nodes of the function's definition; none if the source lacks it."""
    tree = ast.parse(request.get("text", ""))
    found = [one for one in tree.body if getattr(one, "name", None) == request["name"]]
    return [node for definition in found for node in ast.walk(definition)]


def _keys(body: list[ast.AST], name: str) -> list[str]:
    """Returns the key of each ``name["key"]`` and ``name.get("key")``."""
    keys = []
    for node in body:
        if isinstance(node, ast.Subscript):
            owner, key = node.value, node.slice
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.args:
            if node.func.attr != "get":
                continue
            owner, key = node.func.value, node.args[0]
        else:
            continue
        is_owner = isinstance(owner, ast.Name) and owner.id == name
        if is_owner and isinstance(key, ast.Constant) and isinstance(key.value, str):
            keys.append(key.value)
    return keys


def _only_keys(body: list[ast.AST], name: str) -> list[str] | None:
    """Returns the keys that are read of a variable, or None if it has other uses too."""
    keys = _keys(body, name)
    uses = [node for node in body if isinstance(node, ast.Name) and node.id == name]
    return keys if len(keys) == len(uses) else None


def _is_used_as_dict(body: list[ast.AST], name: str) -> bool:
    spread = [node.value for node in body if isinstance(node, ast.keyword) and node.arg is None]
    methods = ("get", "items", "keys", "values")
    owners = [one.value for one in body if isinstance(one, ast.Attribute) and one.attr in methods]
    return bool(_keys(body, name)) or any(getattr(one, "id", "") == name for one in spread + owners)


def _outline(request: Request) -> tuple[Function | None, bool]:
    """Returns a stub with the signature in the source, and whether that signature is certain."""
    name = request["name"]
    tree = ast.parse(request.get("text", ""))
    nodes = list(ast.walk(tree))
    definitions = [node for node in nodes if isinstance(node, Definition) and node.name == name]
    if len(definitions) != 1 or definitions[0] not in tree.body:
        return None, False
    parameters = definitions[0].args
    for node in ast.walk(parameters):
        if isinstance(node, ast.arg):
            node.annotation = None
    parameters.defaults = [ast.Constant(None) for _ in parameters.defaults]
    parameters.kw_defaults = [one and ast.Constant(None) for one in parameters.kw_defaults]
    outline = eval(f"lambda {ast.unparse(parameters)}: None")
    is_rebound = any(_rebinds(node, name) for node in nodes)
    return outline, not is_rebound and not definitions[0].decorator_list


def _rebinds(node: ast.AST, name: str) -> bool:
    if isinstance(node, ast.alias):
        return (node.asname or node.name) == name
    return isinstance(node, ast.Name) and node.id == name and not isinstance(node.ctx, ast.Load)


def _imported(request: Request) -> Function:
    module = importlib.import_module(request["module"])
    function: Any = functools.reduce(getattr, request["name"].split("."), module)
    return function


def _mismatch(function: Function, request: Request) -> str:
    """Returns why the function must reject these inputs, or "" if it may accept them."""
    layers = rules.with_wrapped(rules.layers_of(function))
    wrappers = layers[:-1]
    if not all(map(_forwards_keywords, wrappers)):
        return ""
    signature = rules.signature_of(layers[-1])
    own = [one.name for wrapper in wrappers for one in rules.named_parameters(wrapper)]
    title = f"{request['name']}()"
    for shape in request["shapes"]:
        try:
            args, keywords = rules.by_name(function, shape, request["keywords"])
        except TypeError as error:
            return str(error)
        unknown = [name for name in keywords if name not in own and not _takes(signature, name)]
        if unknown:
            names = [one.name for one in rules.named_parameters(layers[-1])]
            return _unknown_name(title, unknown[0], [*names, *own])
        try:
            # A wrapper may add arguments of its own.
            if not wrappers:
                signature.bind(*args, **keywords)
        except TypeError as error:
            return f"{title} cannot be called with these inputs: {error}"
    return ""


def _near_miss(function: Function, request: Request) -> str:
    """Describes a dict that is passed whole although one of its keys resembles a parameter."""
    body = _body(request)
    layers = rules.layers_of(function)
    signature = rules.signature_of(layers[-1])
    for shape in request["shapes"]:
        args, keywords = rules.by_name(function, shape, request["keywords"])
        options = sorted(rules.wrapper_options(layers) - keywords.keys())
        first_named = len(shape) - request["keywords"][rules.NAMED_ARGUMENTS]
        for receiver, named, unset in rules.whole_dicts(signature, args, keywords, first_named):
            meant = {*signature.parameters, *_keys(body, receiver)}
            keys = {key.lower(): key for key in named if key not in meant}
            receivers = [] if _is_used_as_dict(body, receiver) else [receiver]
            for name in [one for one in [*receivers, *unset, *options] if one not in named]:
                for near in difflib.get_close_matches(name.lower(), keys, 1, NEAR_MISS):
                    return (
                        f"{request['name']}() gets {', '.join(named)} as one dict in its parameter "
                        f"{receiver}. Did you mean {name} instead of {keys[near]}? Then rename "
                        f"the input; or, if the dict is meant, rename the parameter {name}"
                    )
    return ""


def _forwards_keywords(wrapper: Function) -> bool:
    """Whether a wrapper forwards its ``**kwargs`` without dropping or renaming any."""
    code: Any = wrapper if inspect.isfunction(wrapper) else type(wrapper).__call__
    if not inspect.isfunction(code):
        # Assume that a wrapper written in C, such as lru_cache, forwards them.
        return True
    source = textwrap.dedent(inspect.getsource(code.__code__))
    definition = ast.parse(source).body[0]
    if not isinstance(definition, Definition):
        return False
    if definition.args.kwarg is None:
        return True
    name = definition.args.kwarg.arg
    nodes = list(ast.walk(definition))
    spread = [node.value for node in nodes if isinstance(node, ast.keyword) and node.arg is None]
    shown = [node.value for node in nodes if isinstance(node, ast.FormattedValue)]
    uses = [node for node in nodes if isinstance(node, ast.Name) and node.id == name]
    return any(use in spread for use in uses) and all(use in spread + shown for use in uses)


def _takes(signature: inspect.Signature, name: str) -> bool:
    try:
        signature.bind_partial(**{name: None})
    except TypeError:
        return False
    return True


def _unknown_name(title: str, name: str, names: list[str]) -> str:
    near = difflib.get_close_matches(name, names, 1, 0.6)
    guess = f" Did you mean {near[0]}?" if near else ""
    return (
        f"{title} has no parameter {name}; it takes {', '.join(names) or 'no names'}.{guess} "
        "Named inputs and columns are keyword arguments: add **_ to ignore those that are not "
        "needed, or a parameter without a default to get them as one dict"
    )
