"""Named inputs of a map as keyword arguments, wherever the function runs."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any


def by_name(
    function: Callable[..., Any], args: Sequence[Any], keywords: Mapping[str, Any]
) -> tuple[Sequence[Any], Mapping[str, Any]]:
    """Makes keywords of a dict that is the last argument, unless the function takes that dict."""
    keywords = dict(keywords)
    # Set by `acme map`. In a program, f(x) has always got the object { x } as it is.
    is_from_shell = keywords.pop("<named inputs>", False)
    named = args[-1] if args else None
    if type(named) is not dict or not all(isinstance(name, str) for name in named):
        return args, keywords
    try:
        signature = inspect.signature(function)
    except (TypeError, ValueError):
        # Built-in functions may not tell.
        return args, keywords
    # The row of a table, followed by named inputs: f(subject, age, resamples) means both.
    row = args[-2] if len(args) > 1 else None
    if type(row) is dict and row.keys().isdisjoint(named):
        receiver = list(signature.parameters)[len(args) - 2 :][:1]
        if receiver and receiver[0] in {**row, **named}:
            return args[:-2], {**keywords, **row, **named}
    is_exact = is_from_shell and len(args) == 1 and named.keys() == signature.parameters.keys()
    if not is_exact and _takes_dict(signature, args, keywords):
        return args, keywords
    return args[:-1], {**keywords, **named}


def _takes_dict(
    signature: inspect.Signature, args: Sequence[Any], keywords: Mapping[str, Any]
) -> bool:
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
