"""Decides whether a loaded function can serve the next call too, instead of being loaded again.

That needs two things. It must consist only of functions, immutable values and imported objects,
which ``referents_of`` checks once. And no call must have assigned to a variable, cell or attribute
of those functions, which ``Referents.are_intact`` checks before each call. Searching the bytecode
for such assignments instead would miss ``globals()``, ``exec``, and libraries that get a function.
"""

from __future__ import annotations

import builtins
import functools
import gc
import itertools
import operator
import pathlib
import re
import sys
import types
from collections.abc import Iterable, Mapping
from typing import Any

_IMMUTABLE = frozenset(
    {type(None), type(...), bool, int, float, complex, str, bytes, range, re.Pattern}
    | {pathlib.PosixPath, pathlib.PurePosixPath}
)
#: The packages whose functions a pickle calls to make the objects that are accepted here. Any other
#: call may have an effect that each load must repeat, such as reading a file or changing a module.
_MAKERS = frozenset(
    {"builtins", "marshal", "importlib", "operator", "_operator", "types", "cloudpickle"}
    | {"functools", "pathlib", "re", "numpy"}
)


class Referents:
    """What some functions, cells and dicts refer to."""

    def __init__(self, holders: list[Any]) -> None:
        self._holders = holders
        self._dicts = [one for one in holders if type(one) is dict]
        self._contents = self._read()

    def are_intact(self) -> bool:
        now = self._read()
        return len(now) == len(self._contents) and all(map(operator.is_, now, self._contents))

    def _read(self) -> list[Any]:
        # The garbage collector's view leaves out keys that are strings.
        return [*gc.get_referents(*self._holders), *itertools.chain(*self._dicts)]


def referents_of(
    values: Iterable[Any], imported: Iterable[tuple[str, Any]], lasting: Mapping[int, Any]
) -> Referents | None:
    """Returns None if the values, or the variables of ``__main__``, may have state.

    ``imported`` has what their pickle has looked up by name, each after its module's name.
    ``lasting`` has the objects that all calls of this process share anyway, by id.
    """
    by_name = {id(one): module.partition(".")[0] for module, one in imported}
    main = vars(sys.modules["__main__"])
    holders: dict[int, Any] = {id(main): main}
    seen = {id(vars(builtins))}
    waiting = [*values, *main.values()]
    while waiting:
        value = waiting.pop()
        if id(value) in seen:
            continue
        seen.add(id(value))
        if id(value) in by_name or id(value) in lasting or _is_constant(value):
            continue
        if type(value) in (tuple, frozenset):
            waiting += value
        elif type(value) in (types.GenericAlias, getattr(types, "UnionType", None)):
            waiting += [getattr(value, "__origin__", None), *value.__args__]
        elif (parts := _parts_of(value)) is not None:
            members, scopes = parts
            new = {id(one): one for one in scopes if id(one) not in holders}
            holders.update({id(value): value, **new})
            waiting += [*members, *(x for one in new.values() for x in one.values())]
        else:
            return None
    has_other_calls = any(key not in seen and one not in _MAKERS for key, one in by_name.items())
    return None if has_other_calls else Referents(list(holders.values()))


def _is_constant(value: Any) -> bool:
    kind = type(value)
    if kind is types.ModuleType:
        return sys.modules.get(vars(value).get("__name__", "")) is value
    numpy = sys.modules.get("numpy")
    is_scalar = numpy and issubclass(kind, (numpy.number, numpy.bool_))
    return kind in _IMMUTABLE or bool(is_scalar and kind.__module__ == "numpy")


def _parts_of(value: Any) -> tuple[list[Any], list[dict[str, Any]]] | None:
    """Returns the members and the dicts of a function, partial function or cell."""
    if type(value) is types.FunctionType:
        module = value.__globals__.get("__spec__")
        if getattr(module, "name", "__main__") != "__main__":
            # A wrapper that a library has made, which has that library's variables.
            return None
        members = [value.__defaults__, value.__closure__, value.__doc__]
        scopes = [value.__globals__, vars(value), value.__annotations__, value.__kwdefaults__]
        return members, [one for one in scopes if one is not None]
    if type(value) is functools.partial:
        return [value.func, value.args], [value.keywords, vars(value)]
    return (gc.get_referents(value), []) if type(value) is types.CellType else None
