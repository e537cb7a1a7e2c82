"""Turns the calls of a joblib ``Parallel`` into the function and columns of a map.

Each argument becomes a column, so that calls are matched by their values and shown in the table,
and an object that all calls have is stored once. scikit-learn's progress counters go into a column
that does not identify the call. The entry point is ``map_of``.
"""

from __future__ import annotations

import re
import sys
import types
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from _acme.exemptions.objects import CALLBACK_PARAMETERS, PROGRESS_PARAMETERS
from _acme.joblib_call import BOOKKEEPING, CALLBACKS, CONTEXT, FUNCTION, ORDER, Absent, JoblibCall
from acme_js._arguments import Column, Columns, parameters_of, positional_names
from acme_js._pickling._objects import PickledMap

#: What ``delayed`` makes of a call: its function, its arguments and its keywords.
Item = tuple[Any, Sequence[Any], dict[str, Any]]
#: The results of a batch, which has one call, or the exception that ``Parallel`` is to raise.
Outcome = Iterable[Any] | BaseException
Callback = Callable[[Outcome], None]
#: The backend and the ``n_jobs`` for a ``Parallel`` inside a call.
Nested = tuple[Any, int | None]

#: What scikit-learn's wrapper of a function passes to workers.
_WRAPPED = ("config", "warning_filters")


def map_of(
    items: Sequence[Item],
    nested: Nested,
    is_stored: Callable[[str], bool] = lambda _: False,
) -> tuple[JoblibCall, Columns]:
    """Returns the function and the argument columns of a map that makes these calls.

    Calls of several functions may come in another order each time, so their map is named after a
    function for which ``is_stored`` finds a run, if there is one.
    """
    functions = [one.function if _is_wrapper(one) else one for one, _, _ in items]
    common = functions[0] if all(_is_same(one, functions[0]) for one in functions) else None
    named = {name for _, _, keywords in items for name in keywords}
    positional = positional_names(common, max(len(args) for _, args, _ in items), named)
    contexts: dict[tuple[int, ...], Any] = {}
    # This id marks the calls that run out of memory: see `_unfinished_fits.py`.
    attempt = uuid.uuid4().hex
    rows = []
    for function, (outer, args, keywords) in zip(functions, items, strict=True):
        row = {FUNCTION: function} if common is None else {}
        row.update(zip(positional, args, strict=False), **keywords)
        if _is_sklearn(function):
            row[BOOKKEEPING] = _take_bookkeeping(row)
        # The wrapper's settings count as code anyway, and its warning filters depend on imports.
        state = {k: vars(outer)[k] for k in _WRAPPED if function is not outer and k in vars(outer)}
        context = (None if function is outer else (type(outer), state)), nested, attempt
        key = (function is outer, *map(id, state.values()))
        rows.append({**row, CONTEXT: contexts.setdefault(key, context)})
    names = list({name: None for row in rows for name in row})
    places = {name: at for at, name in enumerate(names)}
    for row, function, (_, _, keywords) in zip(rows, functions, items, strict=True):
        order = [places.get(name, -1) for name in keywords]
        if order != sorted(order) and _sees_order(function):
            row[ORDER] = tuple(keywords)
    names = list({name: None for row in rows for name in row})
    columns = []
    for name in names:
        values = [row.get(name, Absent) for row in rows]
        # Whether bookkeeping is shared would change the identity of a single call.
        is_shared = name != BOOKKEEPING and all(one is values[0] for one in values)
        is_counted = name not in (CONTEXT, BOOKKEEPING)
        columns.append(Column(values[:1] if is_shared else values, is_shared, [], is_counted))
    titles = list(dict.fromkeys(map(_name_of, functions if common is None else [common])))
    title = next(filter(is_stored, titles), titles[0]) if len(titles) > 1 else titles[0]
    return JoblibCall(title, common, positional), Columns(columns, names)


def refuse_writable_files(pickled: PickledMap) -> None:
    """Raises for a writable memmap, a common way to return results with joblib's own backends."""
    for name in pickled.found.writable_files:
        raise TypeError(
            f"{name} holds a np.memmap that is open for writing, but calls that are stored, or "
            "that run in batch jobs, would write to a copy: return their results, open it with "
            'mode="r", or give local=True and no output_dir'
        )


def unseeded_objects() -> Iterator[str]:
    """Names the splitters and estimators without a seed among the callers of ``Parallel``."""
    default = getattr(sys.modules.get("numpy.random.mtrand"), "_rand", None)
    frame: types.FrameType | None = sys._getframe()
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package in ("sklearn", "nilearn", "mne", "imblearn"):
            variables = frame.f_locals
            owner = variables.get("self")
            for one in (owner, variables.get("cv"), getattr(owner, "cv", None)):
                if getattr(one, "random_state", 0) is None and getattr(one, "shuffle", True):
                    yield type(one).__name__
            if owner is None and any(one is default for one in variables.values()):
                yield frame.f_code.co_name
        frame = frame.f_back


def is_context(function: Any, keyword: str) -> bool:
    """Whether an argument only serves scikit-learn to call its callbacks."""
    return keyword in CALLBACK_PARAMETERS and (_is_wrapper(function) or _is_sklearn(function))


def _sees_order(function: Any) -> bool:
    """Whether a function of the user's can tell in which order it got its keywords."""
    if _is_sklearn(function):
        return False
    parameters = parameters_of(function)
    return not parameters or any(one.kind is one.VAR_KEYWORD for one in parameters.values())


def _is_wrapper(function: Any) -> bool:
    return _is_sklearn(type(function)) and type(function).__name__ == "_FuncWrapper"


def _take_bookkeeping(row: dict[str, Any]) -> dict[str, Any]:
    names = (*PROGRESS_PARAMETERS, *CALLBACK_PARAMETERS)
    taken = {name: row.pop(name) for name in names if name in row}
    callbacks = getattr(taken.get("callback_ctx"), "_callbacks", None)
    if callbacks == [] and "caller" in taken:
        # A context refers to those of all other calls, so each call would store them all.
        taken.update(dict.fromkeys(CALLBACK_PARAMETERS))
    # A callback of the user's may stop a fit early.
    if own := [one for one in callbacks or () if not _is_sklearn(type(one))]:
        row[CALLBACKS] = own
    return taken


def _is_same(one: Any, other: Any) -> bool:
    """Compares functions by identity, but methods by ``==``, since each access makes a new one."""
    return one is other or (isinstance(one, types.MethodType) and one == other)


def _is_sklearn(definition: Any) -> bool:
    return str(getattr(definition, "__module__", "")).startswith("sklearn.")


def _name_of(function: Any) -> str:
    name = getattr(getattr(function, "func", function), "__name__", type(function).__name__)
    return re.sub(r"^_+|\W", "", str(name)) or "call"
