"""Tracks what a map changes in the process outside its own modules, for ``reuse.py``.

Environment variables, warning filters and log handlers are undone, unless a library has set them,
which it does only when it is first imported. Settings of libraries are only compared.
"""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import types
import warnings
from collections.abc import Callable
from typing import Any

from _acme.exemptions.settings import OF_NONE, role_of
from _acme.importing import modules
from _acme.importing.places import OWN_FOLDER, PACKAGE_FOLDER
from _acme.kernel import settings
from _acme.observing import environment
from _acme.observing.openers import after_import, remove_callbacks

_STANDARD_LIBRARY = (os.path.dirname(os.__file__), "<frozen ")
#: The files whose functions run between an importer or a setter and its caller.
_HOOK_FILES = (
    *(__file__, environment.__file__, modules.__file__),
    *(f"{OWN_FOLDER}/reusing/{name}.py" for name in ("reuse", "leftovers")),
)


class UserChanges:
    """Records changes to variables, filters and handlers from its creation on, for ``undo``."""

    def __init__(self) -> None:
        #: The variables that every map starts with.
        self._environment = dict(os.environ)
        self._filters: set[tuple[Any, ...]] = set()
        self._handlers: list[tuple[Any, Any]] = []
        call_after(os, "putenv", self._note_variable)
        call_after(os, "unsetenv", self._note_variable)
        call_after(warnings, "_add_filter", self._note_filter)
        after_import("logging", self._watch_logging)

    def undo(self) -> None:
        current = environment.unobserved()
        for name in current.keys() - self._environment.keys():
            del os.environ[name]
        os.environ.update({k: v for k, v in self._environment.items() if current.get(k) != v})
        filters: Any = warnings.filters
        filters[:] = [one for one in filters if one not in self._filters]
        self._filters.clear()
        while self._handlers:
            logger, handler = self._handlers.pop()
            logger.removeHandler(handler)

    def _watch_logging(self, logging: Any) -> None:
        # A module of the user's may have that name.
        with contextlib.suppress(AttributeError):
            call_after(logging.Logger, "addHandler", self._note_handler)

    def _note_variable(self, name: Any, *value: Any) -> None:
        if is_called_by_package():
            self._environment.pop(os.fsdecode(name), None)
            self._environment.update({os.fsdecode(name): os.fsdecode(one) for one in value})

    def _note_filter(self, *item: Any, **_: Any) -> None:
        if not is_called_by_package():
            self._filters.add(item)

    def _note_handler(self, logger: Any, hdlr: Any) -> None:
        if not is_called_by_package():
            self._handlers.append((logger, hdlr))


class SettingsWatch:
    """Detects that calls have changed a library's settings. Create it once the function is loaded,
    so that it starts from the kernel's settings.
    """

    def __init__(self) -> None:
        self._before: dict[str, settings.Values] = {}
        for name in settings.LIBRARIES:
            after_import(name, self._record)

    def _record(self, module: types.ModuleType) -> None:
        self._before[module.__name__] = settings_of(module.__name__)

    def close(self) -> str | None:
        """Returns a library whose settings the calls have changed, if there is one."""
        remove_callbacks(self)
        return next((k for k, before in self._before.items() if settings_of(k) != before), None)


def is_called_by_package() -> bool:
    """Whether the nearest caller outside the standard library and these hooks is installed."""
    frame: types.FrameType | None = sys._getframe()
    while frame is not None:
        path = frame.f_code.co_filename
        # Unpicklers, such as those of joblib, PyTorch and cloudpickle, do not keep the module.
        if frame.f_code.co_name == "find_class":
            return False
        if path not in _HOOK_FILES and "/cloudpickle/" not in path:
            if path.startswith(OWN_FOLDER):
                return False
            if is_in_package(path) or not path.startswith(_STANDARD_LIBRARY):
                return is_in_package(path)
        frame = frame.f_back
    return False


def is_in_package(path: str) -> bool:
    return PACKAGE_FOLDER.search(f"{path}/") is not None


def settings_of(name: str) -> settings.Values:
    """The settings that can affect any result. Empty for a version that has other ones."""
    library = settings.LIBRARIES[name]
    with contextlib.suppress(Exception):
        values = library.read(sys.modules[name])
        kept = [key for key in values if role_of(name, key) != OF_NONE]
        return {key: repr(values[key]) for key in kept}
    return {}


def call_after(owner: Any, name: str, note: Callable[..., None]) -> None:
    """Replaces the function ``owner.name`` with one that also calls ``note`` with its arguments."""
    original = getattr(owner, name)

    @functools.wraps(original)
    def noting(*args: Any, **keywords: Any) -> None:
        original(*args, **keywords)
        note(*args, **keywords)

    setattr(owner, name, noting)
