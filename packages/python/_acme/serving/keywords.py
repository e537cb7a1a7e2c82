"""Decides whether a map's named inputs are passed as keyword arguments or as one dict.

Named inputs, and the row of a table, arrive as dicts at the end of a call's arguments. The
function's signature decides. For ``{"rate": 0.1, "seed": 3}``:

    def f(rate, seed)    is called as  f(rate=0.1, seed=3)
    def f(config)        is called as  f({"rate": 0.1, "seed": 3})

An input that only a decorator of the function has as a parameter is always passed by name.
Dask's workers evaluate this file on its own, so it imports only the standard library.

Start at ``by_name``. ``layers_of``, near the end, finds the function behind its decorators.
"""

from __future__ import annotations

import contextlib
import inspect
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

Function = Callable[..., Any]
Arguments = tuple[Sequence[Any], Mapping[str, Any]]

#: Set by `acme map`: how many of the last arguments are named inputs or the row of a table.
NAMED_ARGUMENTS = "<named arguments>"
#: Set by `acme map` if there is exactly one named input. f(x) then receives the value of the input
#: x, and not the dict {"x": value}.
SINGLE_INPUT = "<named inputs>"
#: How many decorators without functools.wraps are looked through.
DECORATORS_MAX = 8

_POSITIONAL = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
_VARIADIC = {inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD}


def by_name(function: Function, args: Sequence[Any], keywords: Mapping[str, Any]) -> Arguments:
    """Expands a trailing dict into keyword arguments, unless the function expects the dict."""
    keywords = dict(keywords)
    is_single_input = keywords.pop(SINGLE_INPUT, False)
    first_named = len(args) - keywords.pop(NAMED_ARGUMENTS, 0)
    if not args or not _has_names(args[-1]):
        return args, keywords
    try:
        layers = layers_of(function)
        signature = signature_of(layers[-1])
    except (TypeError, ValueError):
        # Built-in functions may have no signature.
        return args, keywords
    decorator_parameters = wrapper_options(layers) - signature.parameters.keys()
    args, for_decorators = _split_off(decorator_parameters, args, first_named)
    if for_decorators and len(args) == 1 and _has_names(args[0]):
        # Only the inputs that are left for the function count.
        is_single_input = len(args[0]) == 1
    if args and _has_names(args[-1]):
        args, keywords = _by_signature(signature, args, keywords, is_single_input)
    args, keywords = _expand_misplaced(signature, args, keywords, first_named)
    for receiver, named, unset in whole_dicts(signature, args, keywords, first_named):
        ignored = [name for name in unset if name in named]
        if ignored:
            raise TypeError(_ignored_text(ignored[0], receiver, named))
    return args, {**keywords, **for_decorators}


def _expand_misplaced(
    signature: inspect.Signature, args: Sequence[Any], keywords: Mapping[str, Any], first_named: int
) -> Arguments:
    """Expands each remaining dict of named inputs that no parameter requires whole."""
    while len(args) > first_named and _has_names(args[-1]) and _is_misplaced(signature, args):
        twice = keywords.keys() & args[-1].keys()
        if twice:
            raise TypeError(f"{min(twice)} is both a column of the table and a named input")
        args, keywords = args[:-1], {**args[-1], **keywords}
    return args, keywords


def whole_dicts(
    signature: inspect.Signature, args: Sequence[Any], keywords: Mapping[str, Any], first_named: int
) -> Iterator[tuple[str, Mapping[str, Any], list[str]]]:
    """Yields (parameter, dict, parameters left at their default) for each dict passed whole."""
    if len(args) <= first_named:
        return
    parameters = signature.parameters.values()
    filled = [one.name for one in parameters if one.kind in _POSITIONAL][: len(args)]
    optional = [one.name for one in parameters if one.default is not one.empty]
    unset = [name for name in optional if name not in filled and name not in keywords]
    for receiver, value in list(zip(filled, args))[first_named:]:
        if _has_names(value):
            yield receiver, value, unset


def _ignored_text(ignored: str, receiver: str, named: Mapping[str, Any]) -> str:
    # Imported lazily, because every worker process loads this file.
    import difflib

    near = difflib.get_close_matches(receiver, named.keys() - {ignored}, 1, 0.6)
    guess = f" Did you mean {receiver} instead of {near[0]}?" if near else ""
    return (
        f"no input is named {receiver}, so that parameter would get {', '.join(named)} as one dict "
        f"while {ignored} keeps its default.{guess} Name an input {receiver}; or, if the dict is "
        f"meant, remove the parameter {ignored} and read it from the dict"
    )


def _split_off(names: set[str], args: Sequence[Any], first_named: int) -> Arguments:
    """Extracts the inputs with these names. Returns the other arguments and the extracted ones."""
    if not names:
        return args, {}
    rest = list(args[:first_named])
    taken: dict[str, Any] = {}
    for value in args[first_named:]:
        if not _has_names(value) or names.isdisjoint(value):
            rest.append(value)
            continue
        taken.update({name: one for name, one in value.items() if name in names})
        others = {name: one for name, one in value.items() if name not in names}
        if others:
            rest.append(others)
    return rest, taken


def wrapper_options(layers: list[Function]) -> set[str]:
    """Returns the keyword parameters of a function's decorators, given its ``layers_of``."""
    return {
        one.name
        for wrapper in with_wrapped(layers)[:-1]
        for one in named_parameters(wrapper)
        if one.kind is one.KEYWORD_ONLY or one.default is not one.empty
    }


def with_wrapped(layers: list[Function]) -> list[Function]:
    """Adds the layers that ``functools.wraps`` has recorded."""
    found: list[Function] = []
    for layer in layers:
        wrapped = getattr(layer, "__wrapped__", None)
        found += [layer] if wrapped is None else [layer, *with_wrapped([wrapped])]
    return found


def signature_of(function: Function, **options: Any) -> inspect.Signature:
    """Like ``inspect.signature``, but never evaluates the lazy annotations of Python 3.14.

    They may use names that are imported only for type checkers.
    """
    if sys.version_info >= (3, 14):
        import annotationlib

        options["annotation_format"] = annotationlib.Format.STRING
    return inspect.signature(function, **options)  # noqa: TID251


def named_parameters(function: Function) -> list[inspect.Parameter]:
    """Returns the parameters that can be passed by name, without following ``__wrapped__``."""
    try:
        parameters = signature_of(function, follow_wrapped=False).parameters.values()
    except (TypeError, ValueError):
        return []
    return [one for one in parameters if one.kind in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY)]


def _has_names(value: Any) -> bool:
    """Whether a value is a dict that could be expanded into keyword arguments."""
    return type(value) is dict and all(isinstance(name, str) for name in value)


def _by_signature(
    signature: inspect.Signature,
    args: Sequence[Any],
    keywords: Mapping[str, Any],
    is_single_input: bool,
) -> Arguments:
    """Decides from the signature whether to expand the trailing dict or pass it whole."""
    named = args[-1]
    # Expand both a table row and the named inputs after it, as for f(subject, age, resamples).
    row = args[-2] if len(args) > 1 else None
    if type(row) is dict and row.keys().isdisjoint(named):
        receiver = list(signature.parameters)[len(args) - 2 :][:1]
        if receiver and receiver[0] in {**row, **named}:
            return args[:-2], {**keywords, **row, **named}
    # f(x) could take the dict of a single input x, but means its value.
    is_only_argument = is_single_input and len(args) == 1
    wants_value = is_only_argument and named.keys() == signature.parameters.keys()
    if not wants_value and _takes_dict(signature, args, keywords):
        return args, keywords
    return args[:-1], {**keywords, **named}


def _takes_dict(
    signature: inspect.Signature, args: Sequence[Any], keywords: Mapping[str, Any]
) -> bool:
    """Whether the function expects the trailing dict whole."""
    try:
        signature.bind(*args, **keywords)
    except TypeError:
        return False
    parameters = signature.parameters
    if len(parameters) == 1:
        return True
    receiver = parameters[list(signature.bind_partial(*args).arguments)[-1]]
    if receiver.name in args[-1]:
        return False
    # f(config, seed=0) needs the dict for config, whatever its keys are.
    return receiver.default is receiver.empty or parameters.keys().isdisjoint(args[-1])


def _is_misplaced(signature: inspect.Signature, args: Sequence[Any]) -> bool:
    """Whether the trailing dict of named inputs has no parameter that requires it whole."""
    parameters = list(signature.parameters.values())
    positional = [one for one in parameters if one.kind in _POSITIONAL]
    if len(args) <= len(positional):
        return positional[len(args) - 1].default is not inspect.Parameter.empty
    # f(*args) can receive the named inputs only as a dict.
    return not parameters or parameters[-1].kind is not inspect.Parameter.VAR_POSITIONAL


def layers_of(function: Function) -> list[Function]:
    """The wrappers that hide a function's parameters, from the outside in, and then the function.

    A decorator without ``functools.wraps`` leaves only ``(*args, **kwargs)`` to be seen, but keeps
    the function in its closure or in an attribute.
    """
    found = list(_paths_from([function]))
    # Decorators may hold other functions too. The right one was defined under the wrapper's name.
    named = [path for path in found if _defined_as(path[-1]) is function]
    candidates = named or found
    return candidates[0] if len(candidates) == 1 else [function]


def _paths_from(path: list[Function]) -> Iterator[list[Function]]:
    if not _hides_parameters(path[-1]):
        yield path
    elif len(path) <= DECORATORS_MAX:
        for inner in _functions_in(inspect.unwrap(path[-1])):
            if not any(inner is outer for outer in path):
                yield from _paths_from([*path, inner])


def _hides_parameters(function: Function) -> bool:
    try:
        kinds = {one.kind for one in signature_of(function).parameters.values()}
    except (TypeError, ValueError):
        return False
    return kinds - {inspect.Parameter.KEYWORD_ONLY} == _VARIADIC


def _functions_in(wrapper: Function) -> Iterator[Function]:
    held = list(getattr(wrapper, "__dict__", {}).values())
    for cell in getattr(wrapper, "__closure__", None) or ():
        # A cell is empty until its variable is set.
        with contextlib.suppress(ValueError):
            held.append(cell.cell_contents)
    for value in held:
        if callable(value) and not inspect.isclass(value) and not inspect.isbuiltin(value):
            yield value


def _defined_as(function: Function) -> Any:
    """Returns the current value of the global name under which a function was defined."""
    function = inspect.unwrap(function)
    return getattr(function, "__globals__", {}).get(getattr(function, "__name__", ""))
