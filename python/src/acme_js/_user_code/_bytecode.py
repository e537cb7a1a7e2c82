"""Hashes bytecode, ignoring file names, line numbers, formatting and docstrings.

Bytecode is compared rather than source, which may be missing or edited since it was run.
"""

from __future__ import annotations

import bisect
import dis
import hashlib
import inspect
import re
import types
from typing import Any

from _acme.indexing.local_names import private_locals

#: Opcodes to ignore. Python compiles ``math.sqrt(x)`` as a method call in a cell, but with
#: ``PUSH_NULL`` in a script that imports ``math``. The others depend on line breaks and code
#: length.
_WITHOUT_EFFECT = {"PUSH_NULL", "NOP", "EXTENDED_ARG", "NOT_TAKEN"}
_FLAGS = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS | inspect.CO_GENERATOR
_FLAGS |= inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_JUMPS = {*dis.hasjrel, *dis.hasjabs}
_OF_LOCALS = {*dis.haslocal, *dis.hasfree}
#: These come in the alphabetical order of the variables, and follow from the other instructions.
_OF_CELLS = {"MAKE_CELL", "LOAD_CLOSURE"}

#: The variables whose names do not count. Each gets a number when it first occurs.
_Numbers = dict[str, int | None]


def digest(code: types.CodeType) -> str:
    return _digest(code, {})


def digest_without_locals(code: types.CodeType) -> str:
    """Is also the same after the renaming of a variable among ``private_locals``."""
    return _digest(code, dict.fromkeys(private_locals(code)))


def _digest(code: types.CodeType, numbers: _Numbers) -> str:
    steps = _steps(code, numbers)
    offsets = [offset for offset, _, _ in steps]

    def position(offset: int) -> int:
        return bisect.bisect_left(offsets, offset)

    described = [
        (name, position(argument) if dis.opmap[name] in _JUMPS else argument)
        for _, name, argument in steps
    ]
    handlers = [
        (position(one.start), position(one.end), position(one.target), one.depth, one.lasti)
        for one in getattr(dis.Bytecode(code), "exception_entries", ())
    ]
    counts = (code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount)
    names = tuple(one for one in code.co_varnames if one not in numbers)
    whole = (names, counts, code.co_flags & _FLAGS, handlers, described)
    return hashlib.sha256(ascii(whole).encode()).hexdigest()


def _steps(code: types.CodeType, numbers: _Numbers) -> list[tuple[int, str, Any]]:
    """The offset, name and argument of each instruction that has an effect."""
    steps: list[tuple[int, str, Any]] = []
    for step in dis.get_instructions(code):
        name = step.opname.replace("_BORROW", "").replace("LOAD_METHOD", "LOAD_ATTR")
        if name in _WITHOUT_EFFECT or (numbers and name in _OF_CELLS):
            continue
        if name == "STORE_NAME" and step.argval in ("__firstlineno__", "__doc__"):
            steps.pop()
        elif step.opcode in dis.hasconst:
            steps.append((step.offset, name, _constant(code.co_consts[step.arg or 0], numbers)))
        elif step.opcode in dis.haslocal and isinstance(step.argval, tuple):
            # Python 3.13 joins two instructions if they are on one line.
            halves = zip(re.findall("[A-Z]+_FAST", name), step.argval, strict=True)
            steps += [(step.offset, half, _numbered(one, numbers)) for half, one in halves]
        elif step.opcode in _OF_LOCALS:
            steps.append((step.offset, name, _numbered(step.argval, numbers)))
        else:
            is_resolved = step.opcode in dis.hasname or step.opcode in _JUMPS
            steps.append((step.offset, name, step.argval if is_resolved else step.arg))
    return steps


def _numbered(name: str, numbers: _Numbers) -> str | int | None:
    if name in numbers and numbers[name] is None:
        numbers[name] = sum(one is not None for one in numbers.values())
    return numbers.get(name, name)


def _constant(value: Any, numbers: _Numbers) -> str:
    if isinstance(value, types.CodeType):
        return f"{value.co_name} {_digest(value, numbers)}"
    if isinstance(value, frozenset):
        return f"set {sorted(_constant(one, numbers) for one in value)}"
    return hex(value) if type(value) is int else ascii(value)


def assigned_first(code: types.CodeType) -> set[str]:
    """Returns the globals that the code unconditionally assigns before reading them."""
    assigned: set[str] = set()
    read: set[str] = set()
    for step in dis.get_instructions(code):
        if "JUMP" in step.opname and "IF" in step.opname:
            break
        if step.opname == "LOAD_GLOBAL":
            read.add(step.argval)
        elif step.opname == "STORE_GLOBAL" and step.argval not in read:
            assigned.add(step.argval)
    return assigned
