"""Guesses which of the notebook's variables a failed call lacked, for its error message.

A call gets only the variables that its code names, not those named inside a string such as an SQL
query, a formula or an equation. Names such as ``data`` or ``x`` occur in any message, so a name
alone is no evidence. ``names_involved`` looks for this evidence, in this order:

1. Python says that the name is undefined.
2. The name is in an error's message, and also in a string of the code that is an expression.
3. A message says that the name was not found.
4. The name is in an expression that was passed to the function which failed.
"""

from __future__ import annotations

import contextlib
import dis
import inspect
import re
import sys
import traceback
import types
from collections.abc import Iterable, Iterator
from typing import Any

from _acme.pickling import definitions

#: How many causes, contexts and members of groups are examined.
ERRORS_MAX = 20
#: Longer texts are data, and only their start is examined.
TEXT_CHARS = 10_000

#: Failures that a missing variable does not cause.
_UNRELATED = (OSError, ImportError, MemoryError, ArithmeticError, AssertionError, RecursionError)
_OF_IPYTHON = {"In", "Out", "exit", "quit", "open", "get_ipython"}
#: A formula, an equation or a query, as opposed to a sentence, a key or a path.
_EXPRESSION = re.compile(r"[~=+*<>@^]|\w\(|\s[-/]\s|(?i:\b(?:select\b.*\bfrom|join)\b)", re.DOTALL)
_NOT_FOUND = re.compile(
    r"not (be )?(defined|found|resolved|exist|known)|(not|n't|to) (find|resolve|evaluate)"
    r"|unknown|undefined|unresolved|undeclared|no such",
    re.IGNORECASE,
)
#: Words which show that the missing thing is not a variable.
_OTHER_THINGS = re.compile(r"(?i)\b(column|axis|index|key|file|argument|option|method)s?\b")


def names_involved(error: BaseException, missing: Iterable[str]) -> list[str]:
    """Returns those of the ``missing`` names for which the error has the best evidence."""
    errors = _chain(error)
    lacking = set(missing)
    for one in errors:
        if isinstance(one, NameError) or "__main__" in _message(one):
            named = re.findall(r"(?:'|__main__\.)(\w+)", _message(one))
            if found := [name for name in named if name in lacking]:
                return found[:1]
    errors = [one for one in errors if not isinstance(one, _UNRELATED)]
    if any(_NOT_FOUND.search(x) and _OTHER_THINGS.search(x) for x in map(_headline, errors)):
        return []
    frames = [frame for one in errors for frame, _ in traceback.walk_tb(one.__traceback__)]
    own = [frame for frame in frames if _is_users(frame)]
    lacking -= _OF_IPYTHON | {name for name in lacking if name.startswith("_")}
    lacking -= {name for frame in own for name in _provided(frame)}
    messages = [_message(one) for one in errors]
    # A message that the code has written itself is among its texts, and would confirm itself.
    texts = [x for frame in own for x in _texts(frame) if not any(x == one for one in messages)]
    in_texts = _names_in_expressions(texts)
    evidence = (
        [name for one in errors for name in _subjects(one) if name in in_texts],
        [name for one in errors if _NOT_FOUND.search(_headline(one)) for name in _subjects(one)],
        _names_in_expressions(text for frame in frames for text in _passed_texts(frame, own)),
    )
    for names in evidence:
        if found := [name for name in names if name in lacking]:
            return list(dict.fromkeys(found))
    return []


def library_that_lacks_something(error: BaseException) -> str | None:
    """Returns the name of the library that defines this error's class, if the message says that
    something, such as a table, was not found. Otherwise returns None.
    """
    module = sys.modules.get(type(error).__module__)
    is_of_library = "-packages/" in str(getattr(module, "__file__", ""))
    line = _headline(error)
    is_lacking = _NOT_FOUND.search(line) and not _OTHER_THINGS.search(line)
    if is_of_library and is_lacking and not isinstance(error, _UNRELATED):
        return type(error).__module__.partition(".")[0].lstrip("_")
    return None


def _chain(error: BaseException) -> list[BaseException]:
    """Includes contexts that ``raise … from None`` hides, since they often are the lookup."""
    errors = [error]
    for one in errors:
        members = one.exceptions if type(one).__name__.endswith("ExceptionGroup") else ()  # type: ignore[attr-defined]
        for other in (one.__cause__, one.__context__, *members):
            if other is not None and len(errors) < ERRORS_MAX and other not in errors:
                errors.append(other)
    return errors


def _message(error: BaseException) -> str:
    with contextlib.suppress(Exception):
        return str(error)[:TEXT_CHARS]
    return ""


def _headline(error: BaseException) -> str:
    """The first line. Later ones often quote the whole query, or suggest other names."""
    return _message(error).strip().partition("\n")[0]


def _subjects(error: BaseException) -> list[str]:
    """Returns the names that a message is about: those in quotes, or else all its words if it says
    that something was not found.
    """
    line = _headline(error)
    if isinstance(error, KeyError) and len(error.args) == 1 and " " in str(error.args[0]):
        line = str(error.args[0]).partition("\n")[0]
    quoted: list[str] = re.findall(r"""['"`](\w+)['"`]""", line)
    if quoted or not _NOT_FOUND.search(line):
        return quoted
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    # In `raise ValueError("data not found")`, the word is part of a sentence.
    is_literal = bool(frames) and line in frames[-1].f_code.co_consts
    return [] if is_literal else [word for word in re.findall(r"\w+", line) if word != "name"]


def _is_users(frame: types.FrameType) -> bool:
    """Whether a frame is a function of the user, and not a text that a library evaluates."""
    is_ours = str(frame.f_globals.get("__name__")).startswith("_acme")
    is_function = bool(frame.f_code.co_flags & inspect.CO_OPTIMIZED)
    return is_function and not is_ours and not definitions.is_installed(frame.f_globals)


def _values(frame: types.FrameType) -> list[Any]:
    names = [name for name in frame.f_code.co_names if name in frame.f_globals]
    return [*frame.f_locals.values(), *(frame.f_globals[name] for name in names)]


def _provided(frame: types.FrameType) -> Iterator[str]:
    """Yields the names that a query or formula can find in a frame: locals, keys and columns."""
    yield from frame.f_locals
    for value in _values(frame):
        is_table = type(value).__name__ == "DataFrame"
        names = getattr(value, "columns", ()) if is_table else value if type(value) is dict else ()
        yield from (name for name in names if type(name) is str)


def _texts(frame: types.FrameType) -> list[str]:
    """The strings that a function's code loads or has in variables, without its docstring."""
    steps = dis.get_instructions(frame.f_code)
    constants = [step.argval for step in steps if step.opname == "LOAD_CONST"]
    return [one for one in constants + _values(frame) if type(one) is str]


def _passed_texts(frame: types.FrameType, own: list[types.FrameType]) -> list[str]:
    """The strings among a function's arguments, if the user's code has called it."""
    if frame.f_back not in own:
        return []
    arguments = inspect.getargvalues(frame)
    values = [arguments.locals.get(name) for name in arguments.args]
    for name in filter(None, (arguments.varargs, arguments.keywords)):
        more = arguments.locals.get(name)
        values += more.values() if type(more) is dict else more if type(more) is tuple else ()
    return [one for one in values if type(one) is str]


def _names_in_expressions(texts: Iterable[str]) -> list[str]:
    expressions = [one[:TEXT_CHARS] for one in texts if _EXPRESSION.search(one[:TEXT_CHARS])]
    return re.findall(r"(?<![\w.])[^\W\d]\w*", " ".join(expressions))
