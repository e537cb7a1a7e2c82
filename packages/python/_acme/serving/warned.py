"""Records the categories of the warnings that each call shows.

Python's filters decide as usual, so a warning that a call ignores, records or turns into an error
is not counted. Calls that show no warning do no extra work.
"""

from __future__ import annotations

import re
import sys
import types
import warnings
from collections.abc import Sequence
from typing import Any

#: How many categories are reported for one call.
CATEGORIES_MAX = 10

#: An entry of ``warnings.filters`` as JSON: action, message, category, module and line.
Filter = list[Any]

# The hooks that are used here are private, and so unknown to type checkers.
_warnings: Any = warnings


def filters() -> list[Filter]:
    """Returns the filters of this process. Categories are named, so that none must be imported."""
    return [
        [action, _pattern(message), _full_name(category), _pattern(module), line]
        for action, message, categories, module, line in _warnings.filters
        # `simplefilter` also accepts a tuple of categories.
        for category in (categories if isinstance(categories, tuple) else [categories])
    ]


def deciding_errors(entries: Sequence[Filter]) -> list[Filter]:
    """The filters up to the last one that turns warnings into errors, which can change a result."""
    last = max((at for at, one in enumerate(entries) if one[0] == "error"), default=-1)
    return list(entries[: last + 1])


class Warned:
    """Intercepts the warnings that pass the filters of this process, during one map. Run each call
    between ``begin_call`` and ``end_call``, and then ``take`` its categories.
    """

    def __init__(self, kernel_filters: Sequence[Filter]) -> None:
        self._kernel_filters = kernel_filters
        self._errors = deciding_errors(kernel_filters)
        self._categories: dict[str, None] = {}
        self._is_watching = False
        # Importing a spare process's packages may have shown warnings already.
        self._has_shown = True
        self._show, self._write = _warnings._showwarnmsg, _warnings._showwarnmsg_impl
        # The public `showwarning` will not do, since logging and astropy replace it.
        _warnings._showwarnmsg = self._intercept

    def close(self) -> None:
        """Stops intercepting, before the process serves another map."""
        _warnings._showwarnmsg = self._show

    def begin_call(self) -> None:
        # Add the kernel's filters only now, since they did not apply to its imports either.
        while self._errors:
            _add_filter(*self._errors.pop())
        if self._has_shown:
            self._has_shown = False
            _forget_shown()
        self._is_watching = True

    def end_call(self) -> None:
        self._is_watching = False

    def take(self) -> list[str]:
        """Returns the names of the categories that the last call has shown."""
        if not self._categories:
            return []
        categories, self._categories = self._categories, {}
        return list(categories)[:CATEGORIES_MAX]

    def _intercept(self, message: warnings.WarningMessage) -> None:
        self._has_shown = True
        if self._is_watching and not self._is_recorded():
            if self._is_ignored_by_kernel(message):
                return
            self._categories[message.category.__name__] = None
        self._show(message)

    def _is_recorded(self) -> bool:
        """Whether ``catch_warnings(record=True)`` collects warnings instead of showing them."""
        # With Python 3.14's context-aware warnings, the list is in a context variable.
        context = getattr(warnings, "_get_context", lambda: None)()
        has_log = getattr(context, "log", None) is not None
        return has_log or _warnings._showwarnmsg_impl is not self._write

    def _is_ignored_by_kernel(self, message: warnings.WarningMessage) -> bool:
        """Whether a loop in the notebook would hide the warning.

        Only the kernel's filters of ``deciding_errors`` are installed. The others would override
        those with which libraries raise or record warnings, and could thus change results.
        """
        if not self._kernel_filters:
            return False
        # In a loop, the filters that calls have added would come before those of the kernel.
        added = [one for one in filters() if one not in self._kernel_filters]
        categories = {_full_name(one) for one in message.category.__mro__}
        module_name = _module_of(message.filename)
        for action, text, category, module, line in [*added, *self._kernel_filters]:
            if (
                category in categories
                and line in (0, message.lineno)
                and re.match(text, str(message.message), re.IGNORECASE)
                and re.match(module, module_name)
            ):
                return bool(action == "ignore")
        return False


def _add_filter(action: Any, message: str, category: str, module: str, line: int) -> None:
    """Skips a category whose module is not loaded, since no code could have raised it so far."""
    home, _, name = category.rpartition(".")
    if kind := getattr(sys.modules.get(home), name, None):
        warnings.filterwarnings(action, message, kind, module, line)


def _forget_shown() -> None:
    """Makes Python show warnings again that it shows only once per place and process."""
    _warnings.onceregistry.clear()
    # Any change of the filters invalidates the record of shown warnings in every module.
    with warnings.catch_warnings():
        pass


def _pattern(given: re.Pattern[str] | str | None) -> str:
    # Python's default filters have plain strings, which must match as a whole.
    if isinstance(given, str):
        return re.escape(given) + "$"
    return "" if given is None else given.pattern


def _full_name(category: Any) -> str:
    return f"{getattr(category, '__module__', '')}.{getattr(category, '__qualname__', '')}"


def _module_of(filename: str) -> str:
    """Returns the name of the running module that a warning is attributed to."""
    frame: types.FrameType | None = sys._getframe()
    while frame is not None and frame.f_code.co_filename != filename:
        frame = frame.f_back
    return filename if frame is None else str(frame.f_globals.get("__name__"))
