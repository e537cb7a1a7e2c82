"""The fingerprints of version 0.3.0, by which the runs that it has stored are recognized.

This is migration code. Do not change it: any difference would outdate the results of those runs.
"""

from __future__ import annotations

import collections
import contextlib
import dis
import functools
import hashlib
import marshal
import pickle
import sys
import types
from collections.abc import Iterator
from typing import Any

import cloudpickle
import numpy

#: Hexadecimal digits of a fingerprint.
DIGITS = 32
CACHED_FUNCTION: Any = type(functools.cache(len))

_PLAIN = {type(None), bool, int, float, complex, str, bytes}
_HEAP_TYPE = 1 << 9
#: ``from random import gauss`` and ``from scipy.stats import norm`` capture such a generator.
_OF_PROCESS = (("random", "_inst"), ("numpy.random.mtrand", "_rand"), ("os", "environ"))
#: Caches and line numbers, which say nothing of what a class does.
_INCIDENTAL = {"__dict__", "__weakref__", "__firstlineno__", "__slotnames__", "_abc_impl"}
_INCIDENTAL |= {"__annotate_func__", "__annotations_cache__", "__builtins__", "__spec__"}
_INCIDENTAL |= {"__loader__", "__cached__", "__file__", "__warningregistry__"}


class Fingerprints:
    """Also notes what it comes across. It keeps all values alive, so it serves one map only."""

    def __init__(self) -> None:
        #: The modules that workers have to import, and the files of the code that travels.
        self.modules: set[str] = set()
        self.sources: set[str] = set()
        #: By the name of a captured variable.
        self.sizes: dict[str, int] = {}
        self.generators: set[str] = set()
        self._buffers: dict[int, tuple[Any, str]] = {}
        self._definitions: dict[int, tuple[Any, str]] = {}

    def of(self, name: str, value: Any) -> str:
        return _Walk(self, None).named(name, value)

    def parts(self, name: str, value: Any) -> dict[str, str]:
        """Of a function or class, and of each variable that it uses, directly or through others."""
        pending = collections.deque([(name, value)])
        walk = _Walk(self, pending)
        parts = {"the Python version": "{}.{}".format(*sys.version_info)}
        while pending:
            name, value = pending.popleft()
            before = walk.bytes
            parts[name] = parts.get(name, "") + walk.named(name, value)
            self.sizes[name] = max(self.sizes.get(name, 0), walk.bytes - before)
        return parts

    def of_definition(self, value: Any) -> str:
        """Of a function or class together with all that it uses."""
        if id(value) not in self._definitions:
            parts = sorted(self.parts(value.__name__, value).items())
            self._definitions[id(value)] = value, _hash(marshal.dumps(parts, 2))
        return self._definitions[id(value)][1]

    def of_buffer(self, owner: Any, memory: Any) -> str:
        if id(owner) not in self._buffers:
            self._buffers[id(owner)] = owner, _hash(memory)
        return self._buffers[id(owner)][1]


class _Walk:
    """``pending`` gets the variables that functions use; if it is None, they count as one."""

    def __init__(self, shared: Fingerprints, pending: Any) -> None:
        self._shared = shared
        self._pending = pending
        self._known: dict[int, tuple[Any, str]] = {}
        #: By name: the ids of the scopes and cells that have a variable of that name.
        self._variables: dict[str, dict[int, int]] = collections.defaultdict(dict)
        self._name = ""
        self._depth = 0
        self.bytes = 0

    def named(self, name: str, value: Any) -> str:
        self._name = name
        try:
            return self._digest(value)
        except Exception as error:
            raise TypeError(
                f"{name} cannot be sent to the workers ({error}): make it inside the function"
            ) from error

    def _digest(self, value: Any) -> str:
        kind = type(value)
        if kind in _PLAIN or (kind in (list, tuple) and _PLAIN.issuperset(map(type, value))):
            # This version writes no references, which depend on what else refers to a value.
            data = marshal.dumps(value, 2)
            self.bytes += len(data)
            return _hash(data)
        if id(value) not in self._known:
            # Stands for the value wherever it contains itself.
            self._known[id(value)] = value, f"cycle {self._depth}"
            self._depth += 1
            self._known[id(value)] = value, _hash(" ".join(self._pieces(value)).encode())
            self._depth -= 1
        return self._known[id(value)][1]

    def _pieces(self, value: Any) -> Iterator[str]:
        kind = type(value)
        yield kind.__name__
        if kind in (set, frozenset):
            yield from sorted(map(self._digest, value))
        elif kind in (numpy.ndarray, numpy.memmap) and not value.dtype.hasobject:
            is_transposed = value.flags.f_contiguous and not value.flags.c_contiguous
            flat = numpy.ascontiguousarray(value.T if is_transposed else value).reshape(-1)
            self.bytes += value.nbytes
            yield f"{value.dtype!r} {value.shape} {is_transposed}"
            yield self._shared.of_buffer(value, flat.view("u1") if value.nbytes else b"")
        elif kind in (bytearray, memoryview, pickle.PickleBuffer):
            self.bytes += memoryview(value).nbytes
            yield _hash(memoryview(value).tobytes())
        elif isinstance(value, (types.FunctionType, type, types.ModuleType, CACHED_FUNCTION)):
            yield from self._definition(value)
        else:
            yield from map(self._digest, self._contents(value))

    def _definition(self, value: Any) -> Iterator[str]:
        module = value.__name__ if isinstance(value, types.ModuleType) else value.__module__
        if is_imported(value):
            self._shared.modules.add(module)
            yield f"{module} {getattr(value, '__qualname__', '')}"
        elif self._pending is None:
            yield self._shared.of_definition(value)
        elif isinstance(value, CACHED_FUNCTION):
            yield self._digest(value.__wrapped__)
        elif isinstance(value, types.FunctionType):
            yield from self._function(value)
        else:
            members = {k: one for k, one in vars(value).items() if k not in _INCIDENTAL}
            bases = getattr(value, "__bases__", ())
            yield self._digest([value.__name__, type(value), bases, sorted(members.items())])

    def _function(self, function: Any) -> Iterator[str]:
        code = function.__code__
        self._shared.sources.add(code.co_filename)
        scope = function.__globals__
        for step in _all_instructions(code):
            if step.opname.endswith("_GLOBAL") and step.argval in scope:
                yield self._variable(step.argval, scope, scope[step.argval])
            elif step.opname == "IMPORT_NAME":
                self._shared.modules.add(step.argval)
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            # A cell is empty until its variable is set.
            with contextlib.suppress(ValueError):
                yield self._variable(name, cell, cell.cell_contents)
        own = [function.__name__, function.__defaults__, function.__kwdefaults__, vars(function)]
        yield self._digest([code, *own])

    def _variable(self, name: str, holder: Any, value: Any) -> str:
        """Says which of the variables of that name it is: two closures may each have one."""
        known = self._variables[name]
        if id(holder) not in known:
            known[id(holder)] = len(known)
            self._pending.append((name, value))
        return f"{name} {known[id(holder)]}"

    def _contents(self, value: Any) -> Any:
        kind, pandas = type(value), sys.modules.get("pandas")
        if kind in (list, tuple):
            return value
        if kind is dict:
            return [list(value), list(value.values())]
        if kind is types.CodeType:
            return _code_contents(value)
        if kind in (numpy.ndarray, numpy.memmap):
            return [repr(value.dtype), value.shape, value.ravel().tolist()]
        # How pandas arranges columns in memory depends on how a frame was made.
        if pandas and kind is pandas.DataFrame:
            return [
                value.columns,
                value.index,
                value.attrs,
                *(_column(c) for _, c in value.items()),
            ]
        if pandas and kind is pandas.Series:
            return [value.name, value.index, value.attrs, _column(value)]
        if pandas and isinstance(value, pandas.Index):
            return [list(value.names), str(getattr(value, "freq", "")), _column(value)]
        # The type of Cython's functions, such as NumPy's, has a descriptor as its module.
        if str(kind.__module__).startswith("numba.") and hasattr(value, "py_func"):
            return [value.py_func, value.targetoptions]
        if place := place_of(value):
            return place
        if kind.__name__ in ("Generator", "RandomState", "Random"):
            self._shared.generators.add(self._name)
        reducer = cloudpickle.Pickler.dispatch_table.get(kind)
        reduced = reducer(value) if reducer else value.__reduce_ex__(5)
        if isinstance(reduced, str):
            return [getattr(value, "__module__", None), reduced]
        return [list(one) if isinstance(one, Iterator) else one for one in reduced]


def is_imported(value: Any) -> bool:
    """Whether a function, class or module travels by its name."""
    is_module = isinstance(value, types.ModuleType)
    name = (value.__name__ if is_module else value.__module__) or "__main__"
    if any(f"{name}.".startswith(f"{one}.") for one in cloudpickle.list_registry_pickle_by_value()):
        return False
    if is_module or (isinstance(value, type) and not value.__flags__ & _HEAP_TYPE):
        return True
    found = None if name == "__main__" else sys.modules.get(name)
    for part in value.__qualname__.split("."):
        found = getattr(found, part, None)
    return found is value


def place_of(value: Any) -> tuple[str, str] | None:
    """The module and name of an object of which each process has to use its own."""
    found = (one for one in _OF_PROCESS if getattr(sys.modules.get(one[0]), one[1], None) is value)
    return next(found, None)


def _column(values: Any) -> list[Any]:
    is_plain = isinstance(values.dtype, numpy.dtype)
    return [values.to_numpy()] if is_plain else [values.dtype, values.tolist()]


def _all_instructions(code: types.CodeType) -> Iterator[dis.Instruction]:
    yield from dis.get_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _all_instructions(constant)


def _code_contents(code: types.CodeType) -> list[Any]:
    """Bytecode rather than source, which may be missing, or edited since it was run."""
    steps: list[Any] = []
    for step in dis.get_instructions(code):
        if step.opname == "STORE_NAME" and step.argval == "__firstlineno__":
            steps.pop()
        else:
            is_constant = step.opcode in dis.hasconst and step.arg is not None
            constant = code.co_consts[step.arg or 0] if is_constant else step.argrepr or step.arg
            steps.append((step.opname, constant))
    counts = [code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount, code.co_flags]
    return [code.co_varnames, counts, getattr(code, "co_exceptiontable", b""), steps]


def _hash(data: Any) -> str:
    return hashlib.sha256(data).hexdigest()[:DIGITS]
