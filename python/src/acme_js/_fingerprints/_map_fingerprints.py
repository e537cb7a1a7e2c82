"""Fingerprints a whole map: its code, the settings of libraries, and each call's arguments.

The entry point is ``fingerprint_map``. Each argument value gets a "reference", a text that
identifies it: ``=3`` for a literal, ``~<dtype> <bytes>`` for a NumPy scalar, and ``#<fingerprint>``
for a value that is pickled.
"""

from __future__ import annotations

import math
import types
from collections.abc import Callable
from typing import Any, NamedTuple

import numpy

from _acme.exemptions.settings import OF_ALL, role_of
from _acme.joblib_call import JoblibCall
from acme_js._arguments import Calls
from acme_js._fingerprints import _estimators
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._fingerprint import Fingerprint, Fingerprints, Renamed
from acme_js._user_code import _bytecode
from acme_js._user_code._reach import Reach

#: Longer strings are pickled instead of being written as literals.
LITERAL_CHARS = 200

#: The settings that differ from the defaults, by library and name.
Settings = dict[str, dict[str, Any]]


class MapDefinition(NamedTuple):
    function: Callable[..., Any]
    name: str
    calls: Calls
    #: A function or None, and its arguments.
    initializer: tuple[Any, Any]


class MapFingerprints:
    """Computes ``code_parts`` and ``references`` when it is created."""

    def __init__(self, definition: MapDefinition, found: Fingerprints) -> None:
        self.definition, self.found = definition, found
        roots = {definition.name: definition.function, **self._initializer_roots()}
        self.code_parts = found.parts(roots)
        #: For each parameter, the literal or the fingerprint of each of its values.
        self.references: dict[str, list[str]] = {k: [] for k in sorted(definition.calls.columns)}
        shared = self._refer_to_shared()
        self._refer_to_own(shared)
        self._refer_to_uncounted()

    def setting_parts(self, settings: Settings) -> dict[str, str]:
        return {
            f"the setting {key} of {name}": self.found.of(key, value).digest
            for name, values in settings.items()
            for key, value in values.items()
            # Matplotlib is often loaded only for the program's plots: see `_surroundings.py`.
            if role_of(name, key) == OF_ALL and name != "matplotlib"
        }

    def _initializer_roots(self) -> dict[str, Any]:
        initializer, args = self.definition.initializer
        if isinstance(initializer, types.FunctionType):
            # Do not send the globals that the initializer sets, such as an open connection.
            names = _bytecode.assigned_first(initializer.__code__)
            self.found.initialized.update((id(initializer.__globals__), name) for name in names)
        return {} if initializer is None else {"the initializer": initializer, "initargs": args}

    def _refer_to_shared(self) -> list[Fingerprint]:
        shared: list[Fingerprint] = []
        for name, column in sorted(self.definition.calls.columns.items()):
            if column.is_shared and column.is_counted:
                reference = _literal(column.values[0])
                if reference is None:
                    shared.append(self.found.of(name, column.values[0], shared))
                self.references[name].append(reference or f"#{shared[-1].digest}")
        return shared

    def _refer_to_own(self, shared: list[Fingerprint]) -> None:
        """Adds the references of the arguments that have a value for each call."""
        columns = sorted(self.definition.calls.columns.items())
        own = {k: one.values for k, one in columns if one.is_counted and not one.is_shared}
        known: dict[int, Fingerprint] = {}
        for row in zip(*own.values(), strict=True):
            earlier: list[Fingerprint] = []
            for name, value in zip(own, row, strict=True):
                reference = _literal(value)
                if reference is None:
                    if id(value) not in known:
                        known[id(value)] = self.found.of(name, value, shared)
                    alone = known[id(value)]
                    # Arguments may share objects, as an optimizer shares its model's parameters.
                    linked = [x for x in earlier if not x.marks.keys().isdisjoint(alone.marks)]
                    earlier.append(self.found.of(name, value, shared + linked) if linked else alone)
                self.references[name].append(reference or f"#{earlier[-1].digest}")

    def _refer_to_uncounted(self) -> None:
        """Adds the references of values that must not affect a call's identity.

        Each is derived from the call's other references, and not from the value.
        """
        calls = self.definition.calls
        uncounted = [name for name, column in calls.columns.items() if not column.is_counted]
        counted = [one for name, one in self.references.items() if name not in uncounted]
        for name in uncounted:
            column = calls.columns[name]
            for at in range(len(column.values)):
                others = [] if column.is_shared else [x[min(at, len(x) - 1)] for x in counted]
                self.references[name].append(f"#{joined([name, *others])}")


def fingerprint_map(definition: MapDefinition, renamed: Renamed | None = None) -> MapFingerprints:
    """Fingerprints a map by today's rules."""
    # Ignore timings and n_jobs only for joblib, since other maps may compare estimators' speed.
    if type(definition.function) is not JoblibCall:
        return MapFingerprints(definition, Fingerprints(renamed=renamed))
    found = Fingerprints(_estimators.EFFORT, renamed=renamed)
    whole = MapFingerprints(definition, found)
    if not found.dropped_effort:
        return whole
    reach = Reach(found.users_modules, [*found.definitions.values(), *found.imported.values()])
    read = _estimators.effort_read_by(reach.functions)
    if read.isdisjoint(found.dropped_effort):
        return whole
    return MapFingerprints(definition, Fingerprints(_estimators.EFFORT - read, renamed=renamed))


def _literal(value: Any) -> str | None:
    """Returns a simple value's inline reference, or None if the value needs a pickle."""
    kind = type(value)
    if kind in (type(None), bool) or (kind is float and math.isfinite(value)):
        return f"={value!r}"
    is_short = kind is str and len(value) <= LITERAL_CHARS
    if is_short or (kind is int and value.bit_length() <= 64):
        return f"={value!a}"
    if isinstance(value, (numpy.number, numpy.bool_)) and kind is value.dtype.type:
        return f"~{value.dtype.str} {value.tobytes().hex()}"
    return None
