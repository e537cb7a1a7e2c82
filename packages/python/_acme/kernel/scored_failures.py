"""Detects that a fit or a scorer of scikit-learn has run out of memory.

scikit-learn catches such an error and records a failed fit, so the call seems to succeed.
``ScoredFailures`` inspects the tracebacks that scikit-learn formats when it does so.
"""

from __future__ import annotations

import math
import re
import resource
import traceback
import types
from typing import Any

from _acme.observing.openers import after_import, remove_callbacks

#: The modules that catch any exception of a fit or a scorer. They keep its ``format_exc()``.
_CATCHERS = ("sklearn.model_selection._validation", "sklearn.metrics._scorer")
#: The words of Python, NumPy, C++, PyTorch and the system, in a traceback's unindented lines.
_LACK_OF_MEMORY = re.compile(
    r"^(?! ).*(MemoryError|(?i:bad_alloc|out of memory|can(no|')t allocate memory))", re.MULTILINE
)


def tells_of_memory(text: str) -> bool:
    return _LACK_OF_MEMORY.search(text) is not None


def memory_limit() -> float:
    """The bytes above which the system refuses this process further memory."""
    limits = (resource.getrlimit(one)[0] for one in (resource.RLIMIT_AS, resource.RLIMIT_DATA))
    return min(math.inf if one == resource.RLIM_INFINITY else one for one in limits)


class ScoredFailures:
    """Watches a ``with`` block, since a nested search or a scorer leaves only a NaN as a trace."""

    def __init__(self) -> None:
        self.has_lacked_memory = False
        self._scopes: list[dict[str, Any]] = []

    def __enter__(self) -> ScoredFailures:
        for name in _CATCHERS:
            after_import(name, self._watch)
        return self

    def __exit__(self, *_: object) -> None:
        remove_callbacks(self)
        for scope in self._scopes:
            scope["format_exc"] = traceback.format_exc

    def _watch(self, module: types.ModuleType) -> None:
        if vars(module).get("format_exc") is traceback.format_exc:
            vars(module)["format_exc"] = self._format
            self._scopes.append(vars(module))

    def _format(self, *args: Any, **keywords: Any) -> str:
        text = traceback.format_exc(*args, **keywords)
        self.has_lacked_memory |= tells_of_memory(text)
        return text
