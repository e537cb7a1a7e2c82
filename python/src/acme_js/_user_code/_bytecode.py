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

#: Opcodes to ignore. Python compiles ``math.sqrt(x)`` as a method call in a cell, but with
#: ``PUSH_NULL`` in a script that imports ``math``. The others depend on line breaks and code
#: length.
_WITHOUT_EFFECT = {"PUSH_NULL", "NOP", "EXTENDED_ARG", "NOT_TAKEN"}
_FLAGS = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS | inspect.CO_GENERATOR
_FLAGS |= inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_JUMPS = {*dis.hasjrel, *dis.hasjabs}
_NAMED = {*dis.hasname, *dis.haslocal, *dis.hasfree}


def digest(code: types.CodeType) -> str:
    steps = _steps(code)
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
    whole = (code.co_varnames, counts, code.co_flags & _FLAGS, handlers, described)
    return hashlib.sha256(ascii(whole).encode()).hexdigest()


def _steps(code: types.CodeType) -> list[tuple[int, str, Any]]:
    """The offset, name and argument of each instruction that has an effect."""
    steps: list[tuple[int, str, Any]] = []
    for step in dis.get_instructions(code):
        name = step.opname.replace("_BORROW", "").replace("LOAD_METHOD", "LOAD_ATTR")
        if name in _WITHOUT_EFFECT:
            continue
        if name == "STORE_NAME" and step.argval in ("__firstlineno__", "__doc__"):
            steps.pop()
        elif step.opcode in dis.hasconst:
            steps.append((step.offset, name, _constant(code.co_consts[step.arg or 0])))
        elif step.opcode in dis.haslocal and isinstance(step.argval, tuple):
            # Python 3.13 joins two instructions if they are on one line.
            halves = zip(re.findall("[A-Z]+_FAST", name), step.argval, strict=True)
            steps += [(step.offset, half, variable) for half, variable in halves]
        else:
            is_resolved = step.opcode in _NAMED or step.opcode in _JUMPS
            steps.append((step.offset, name, step.argval if is_resolved else step.arg))
    return steps


def _constant(value: Any) -> str:
    if isinstance(value, types.CodeType):
        return f"{value.co_name} {digest(value)}"
    if isinstance(value, frozenset):
        return f"set {sorted(map(_constant, value))}"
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
