"""Finds functions and classes that a map's code uses without naming them.

Workers get only what the code names. Usually a lookup by ``globals()[name]`` or ``eval`` then
raises an error with advice. This file detects the cases that would go wrong silently: a function
that shadows a built-in one, ``__subclasses__()``, and code that searches ``globals()``.
Each case has one public function, in that order.
"""

from __future__ import annotations

import builtins
import dis
import sys
import types
from typing import Any

from _acme.pickling import definitions
from acme_js._fingerprints._fingerprint import Fingerprints

_FORMULA_LIBRARIES = {"patsy", "formulaic", "statsmodels"}
#: The functions that formulas of patsy or formulaic have built in.
_OF_FORMULAS = {"C", "I", "Q", "bs", "cc", "center", "cr", "cs", "poly", "scale", "standardize"}
_OF_FORMULAS |= {"te", "exp", "exp2", "exp10", "log", "log2", "log10", "lag", "hashed"}
#: The methods of ``globals()`` that give no sign of a variable that is missing.
_SILENT_METHODS = {"get", "items", "keys", "values"}


def shadowing_functions(found: Fingerprints) -> dict[str, Any]:
    """The notebook's functions that a formula or ``eval`` string may call, by name."""
    names: set[str] = set()
    if not _FORMULA_LIBRARIES.isdisjoint(one.partition(".")[0] for one in found.modules):
        names |= _OF_FORMULAS | found.called_in_texts
    if not {"eval", "exec"}.isdisjoint(found.global_names):
        names |= vars(builtins).keys()
    main = vars(sys.modules["__main__"])
    named = {name: main.get(name) for name in sorted(names - found.global_names)}
    functions = {k: one for k, one in named.items() if type(one) is types.FunctionType}
    return {k: one for k, one in functions.items() if one.__globals__ is main}


def subclasses(found: Fingerprints) -> list[type]:
    """The user's classes that ``__subclasses__()`` finds, in the order in which it does."""
    if "__subclasses__" not in found.mentioned:
        return []
    known = [*found.definitions.values(), *found.imported.values()]
    pending = [x for x in known if isinstance(x, type) and _is_users(x, found)]
    listed: dict[int, type] = {}
    for base in pending:
        kind: type
        for kind in type.__subclasses__(base):
            if id(kind) not in listed:
                listed[id(kind)] = kind
                pending.append(kind)
    return list(listed.values())


def _is_users(kind: type, found: Fingerprints) -> bool:
    return kind.__module__ == "__main__" or kind.__module__ in found.users_modules.files


def searchers_of_globals(found: Fingerprints) -> list[str]:
    """The functions that list ``globals()``, or ask it for a name that they do not spell out."""
    functions = [one for one in found.definitions.values() if type(one) is types.FunctionType]
    own = [one for one in functions if not definitions.library_of(one)]
    codes = [(x.__name__, code) for x in own for code in definitions.nested_codes(x.__code__)]
    return sorted({name for name, code in codes if "globals" in code.co_names and _searches(code)})


def _searches(code: types.CodeType) -> bool:
    ignored = ("PUSH_NULL", "PRECALL", "EXTENDED_ARG")
    steps = [one for one in dis.get_instructions(code) if one.opname not in ignored]
    for at, step in enumerate(steps[:-3]):
        if step.opname == "LOAD_GLOBAL" and step.argval == "globals":
            before, (use, argument) = steps[at - 1], steps[at + 2 : at + 4]
            is_method = use.opname in ("LOAD_ATTR", "LOAD_METHOD") and use.argval in _SILENT_METHODS
            is_literal = use.argval == "get" and _is_whole_text(argument, steps[at + 4 :])
            is_test = use.opname == "CONTAINS_OP" and before.opname != "LOAD_CONST"
            if (is_method and not is_literal) or is_test or use.opname == "GET_ITER":
                return True
    return False


def _is_whole_text(step: dis.Instruction, later: list[dis.Instruction]) -> bool:
    """Whether an argument is a literal, and not the start of an f-string or a sum."""
    joins = ("FORMAT", "BUILD_STRING", "BINARY", "LOAD_ATTR", "LOAD_METHOD")
    return step.opname == "LOAD_CONST" and not any(x.opname.startswith(joins) for x in later[:2])
