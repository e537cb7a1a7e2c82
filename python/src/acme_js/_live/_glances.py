"""Reads the settings of this process in a few microseconds, only to notice that one has changed.

``settings.py`` reads them to send them, and for that compares each with its default.
"""

from __future__ import annotations

import copy
import functools
import gc
import itertools
import operator
import os
import sys
import warnings
from collections.abc import Callable
from typing import Any

from _acme.kernel.settings import LIBRARIES

#: A longer path takes the slower way.
PATH_BYTES = 1024

_VARIABLES = vars(os.environ)["_data"]
_OF_DECIMAL = operator.attrgetter("prec", "rounding", "Emin", "Emax", "capitals", "clamp")


@functools.cache
def _directory_reader() -> Callable[[], object]:
    """``os.getcwd`` releases the GIL, so the pool's threads would take over for each submission."""
    try:
        import ctypes
    except ImportError:
        return os.getcwd
    getcwd = ctypes.PyDLL(None).getcwd
    getcwd.restype = ctypes.c_char_p
    size = ctypes.c_size_t(PATH_BYTES)
    memory = ctypes.c_char * PATH_BYTES
    return lambda: getcwd(memory(), size) or os.getcwd()


def _of_decimal(decimal: Any) -> Any:
    context = decimal.getcontext()
    return _OF_DECIMAL(context), context.traps.copy()


def _of_logging(logging: Any) -> Any:
    root, repeat = logging.root, itertools.repeat
    levels = map(getattr, list(root.manager.loggerDict.values()), repeat("level"), repeat(0))
    return root.level, root.manager.disable, *levels


def _of_pandas(_: Any) -> Any:
    groups = [sys.modules["pandas._config.config"]._global_config]
    values: list[Any] = []
    while groups:
        inner = gc.get_referents(*groups)
        values += inner
        groups = [one for one in inner if type(one) is dict]
    return values


_GLANCES: dict[str, Callable[[Any], Any]] = {
    **{name: library.read for name, library in LIBRARIES.items()},
    "numpy": lambda numpy: (numpy.geterr(), numpy.geterrcall(), numpy.get_printoptions()),
    "pandas": _of_pandas,
    "matplotlib": lambda matplotlib: list(dict.values(matplotlib.rcParams)),
    "decimal": _of_decimal,
    "logging": _of_logging,
    "sys": lambda _: (sys.getrecursionlimit(), getattr(sys, "get_int_max_str_digits", int)()),
    "locale": lambda locale: locale.setlocale(locale.LC_ALL),
}


class Settings:
    """The settings at the time of its creation."""

    def __init__(self) -> None:
        self._libraries = [(x, sys.modules[k]) for k, x in _GLANCES.items() if k in sys.modules]
        self._values = list(map(copy.copy, self._read()))

    def are_unchanged(self) -> bool:
        try:
            return self._read() == self._values
        except Exception:
            # The directory is gone, or a setting cannot be compared.
            return False

    def _read(self) -> list[Any]:
        directory = _directory_reader()()
        now = [directory, len(sys.modules), sys.argv, sys.path, warnings.filters, _VARIABLES]
        for glance, module in self._libraries:
            try:
                now.append(glance(module))
            except Exception:
                # The examination has decided whether calls need these settings.
                now.append(None)
        return now
