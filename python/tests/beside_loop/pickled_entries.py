"""Finds the entries of an object's pickle, and makes copies in which one entry is changed.

It uses the libraries' own pickling, and none of the rules that it is meant to check.
"""

import io
import pickle
import sys
import types
from collections.abc import Iterator
from typing import Any, NamedTuple

import cloudpickle
import numpy as np

#: Of a longer list or dict of data, only so many items are changed.
ITEMS = 2
FIELDS = 16

#: How a path shows the arguments, state, list items and dict items of a reduce tuple.
PARTS = {1: "()", 2: "", 3: ".items", 4: ".entries"}

DEFINITIONS = (type, types.FunctionType, types.BuiltinFunctionType, types.ModuleType, np.ufunc)
PLAIN = (type(None), bool, int, float, complex, str, bytes, bytearray, set, frozenset)


class Link(NamedTuple):
    """An object, and the keys that lead from its reduce tuple to an entry."""

    owner: Any
    keys: tuple[Any, ...]

    def __str__(self) -> str:
        part, *keys = self.keys
        steps = "".join(f".{one}" if type(one) is str else f"[{one!r}]" for one in keys)
        return type(self.owner).__name__ + PARTS[part] + steps


class Graph:
    def __init__(self, root: Any) -> None:
        self.root = root
        self._reduced: dict[int, tuple[Any, Any]] = {}

    def entries(self) -> Iterator[tuple[Link, ...]]:
        """Yields the path to each value that holds no others."""
        pending, seen = [((), self.root)], set()
        while pending:
            path, value = pending.pop(0)
            if id(value) in seen:
                continue
            seen.add(id(value))
            for part, content in enumerate(self._reduce(value)[:5]):
                for keys, one in _items((part,), content) if part and content is not None else ():
                    if self._reduce(one):
                        pending.append(((*path, Link(value, keys)), one))
                    else:
                        yield (*path, Link(value, keys))

    def text_at(self, path: tuple[Link, ...]) -> str:
        """Describes the entry at a path that was found in this graph or in a similar one."""
        value = self.root
        for link in path:
            value = self._reduce(value)
            for key in link.keys:
                value = value[key]
        if isinstance(value, np.ndarray):
            return f"{value.dtype} {value.tolist()}"
        return getattr(value, "__qualname__", None) or repr(value)

    def copy(self, path: tuple[Link, ...] = ()) -> Any:
        """Unpickles the root, with another value at the path if one is given."""
        known = {key: reduced for key, (_, reduced) in self._reduced.items() if reduced}
        if path:
            owner, keys = path[-1]
            known[id(owner)] = _changed_at(known[id(owner)], keys)

        definitions = {}

        class Unpickler(pickle.Unpickler):
            def persistent_load(self, key):
                return definitions[key]

        class Pickler(cloudpickle.Pickler):
            def persistent_id(self, value):
                if isinstance(value, DEFINITIONS):
                    definitions[str(id(value))] = value
                    return str(id(value))

            def reducer_override(self, value):
                if id(value) not in known:
                    return super().reducer_override(value)
                parts = enumerate(known[id(value)])
                return tuple(iter(x) if at in (3, 4) and x is not None else x for at, x in parts)

        file = io.BytesIO()
        Pickler(file, 4).dump(self.root)
        # Numba would return the function that it already has.
        if "numba" in sys.modules:
            sys.modules["numba.core.dispatcher"].Dispatcher._memo.clear()
        return Unpickler(io.BytesIO(file.getvalue())).load()

    def _reduce(self, value: Any) -> tuple[Any, ...]:
        """Returns the reduce tuple, with lists for its iterators. Empty for a simple value."""
        kind = type(value)
        is_array = kind is np.ndarray and not value.dtype.hasobject
        if is_array or kind in (*PLAIN, list, tuple, dict):
            return ()
        if isinstance(value, (*DEFINITIONS, np.generic, np.dtype)):
            return ()
        if id(value) not in self._reduced:
            reducer = cloudpickle.Pickler.dispatch_table.get(kind)
            if kind.__name__ == "_CustomPickled":
                # Numba would nest a pickle in the pickle.
                reducer = kind._reduce
            reduced = reducer(value) if reducer else value.__reduce_ex__(4)
            parts = () if isinstance(reduced, str) else reduced
            parts = tuple(list(one) if isinstance(one, Iterator) else one for one in parts)
            self._reduced[id(value)] = value, parts
        return self._reduced[id(value)][1]


def _items(keys: tuple[Any, ...], value: Any) -> Iterator[tuple[tuple[Any, ...], Any]]:
    if type(value) not in (list, tuple, dict) or (not value and len(keys) > 1):
        yield keys, value
        return
    pairs = list(value.items() if type(value) is dict else enumerate(value))
    has_fields = len(pairs) <= FIELDS and type(value) is not list
    is_state = type(value) is dict and len(keys) <= 2
    for key, one in pairs if has_fields or is_state else pairs[:ITEMS]:
        yield from _items((*keys, key), one)


def _changed_at(value: Any, keys: tuple[Any, ...]) -> Any:
    if not keys:
        return _another(value)
    copy = dict(value) if type(value) is dict else list(value)
    copy[keys[0]] = _changed_at(value[keys[0]], keys[1:])
    return type(value)(copy)


def _another(value: Any) -> Any:
    """Returns a slightly different value of the same kind."""
    if isinstance(value, np.ndarray | np.generic):
        array = np.array(value, order="K")
        field = array[array.dtype.names[0]] if array.dtype.names else array
        first = (0,) * field.ndim
        field[first] = _another(field[first].item())
        return array if isinstance(value, np.ndarray) else array[()]
    if isinstance(value, np.dtype):
        return np.dtype("f4" if value != "f4" else "f8")
    if isinstance(value, bytes | bytearray):
        return value[:-1] + bytes([value[-1] ^ 1]) if value else b"x"
    if isinstance(value, set | frozenset):
        return value | {"x"}
    if isinstance(value, dict):
        return {"x": 1}
    if isinstance(value, list | tuple):
        return type(value)([1])
    if isinstance(value, str):
        return value + "x"
    if isinstance(value, int | float | complex) and not isinstance(value, bool):
        return 1.0 if value != value or value + 1 == value else value + 1
    if value is None or isinstance(value, bool):
        return not value
    return float if isinstance(value, type) else abs
