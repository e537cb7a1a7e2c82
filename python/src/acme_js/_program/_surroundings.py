"""Collects the state of this process that calls need, besides the variables that their code names.

``Surroundings`` gathers the program's changes to its own modules, library settings, warning filters
and package versions. Its ``refuse_differences`` raises if workers cannot reproduce that state.
"""

from __future__ import annotations

import sys
from typing import Any

from _acme.exemptions.settings import MAY_BE_UNREADABLE, OF_ALL, OF_FIGURES, OF_TEXTS, role_of
from _acme.importing import versions
from _acme.kernel import call_settings
from _acme.kernel.settings import LIBRARIES
from _acme.serving import warned
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._map_fingerprints import Settings
from acme_js._program import _indirect
from acme_js._program._library_reach import LibraryReach
from acme_js._program._set_up import SetUp
from acme_js._program._setters import rules
from acme_js._program._stored_state import StoredState
from acme_js._program._upgrades import upgrades

#: How many statements a refusal names.
STATEMENTS_SHOWN = 5

WARNINGS = "the warnings that are errors"

_INITIALIZER = "in a function, and pass that function as initializer="


class Surroundings:
    """Create it once the map's code and arguments are fingerprinted."""

    def __init__(self, found: Fingerprints, function: Any, initializer: Any) -> None:
        self.state = StoredState(found, function, initializer)
        #: The fingerprints that count as code.
        self.parts: dict[str, str] = {}
        self._refusals: list[str] = []
        self.functions = _indirect.shadowing_functions(found)
        self.parts.update({k: found.of(k, one).digest for k, one in self.functions.items()})
        self.subclasses = _indirect.subclasses(found)
        if self.subclasses:
            self.parts["a subclass"] = found.of("a subclass", self.subclasses).digest
        self.warning_filters = warned.filters()
        errors = (one for one in self.warning_filters if one[0] == "error")
        if raised := sorted({repr(one) for one in errors if rules.get().counts_as_error(one[2])}):
            self.parts[WARNINGS] = found.of("", raised).digest
        self.reach = reach = LibraryReach(found)
        self.settings = self._read_settings(reach, initializer)
        for key, value in self.settings.get("matplotlib", {}).items():
            if role_of("matplotlib", key) == OF_ALL and "matplotlib" in reach:
                self.parts[f"the setting {key} of matplotlib"] = _digest(value)
        self.versions = versions.loaded()
        self._refusals += [
            f"{one}, and calls would use that: restart the kernel"
            for one in upgrades(self.versions, reach)
        ]
        self._refusals += [
            f"{name} searches globals(), where a call has only the variables that its code names: "
            "put the candidates into a dict, and use that"
            for name in _indirect.searchers_of_globals(found)
        ]
        self.set_up = SetUp(found, reach, initializer)
        self.parts.update(self.set_up.parts)
        #: The set-up that stops the map, since workers cannot repeat it.
        self.unsent = list(dict.fromkeys(self.set_up.unsent)) if initializer is None else []
        #: The part of it that does not stop the map, since its stored run has begun without it.
        self.waived: list[str] = []

    @property
    def refusals(self) -> list[str]:
        unsent = [one for one in self.unsent if one not in self.waived]
        statements = " and ".join(unsent[:STATEMENTS_SHOWN])
        of_set_up = (
            f"calls use a library that {statements} has set up here, and workers cannot repeat "
            f"that: make the set-up {_INITIALIZER}"
        )
        return [*self._refusals, *[of_set_up] * bool(unsent)]

    def added_to(self, parts: dict[str, str]) -> dict[str, str]:
        return self.state.added_to({**parts, **self.parts})

    def refuse_differences(self) -> None:
        """Raises if calls might give other values than a loop."""
        self.state.refuse_edited_code()
        self.state.refuse_mixed_settings()
        if self.refusals:
            raise TypeError("; ".join(self.refusals))

    def call_settings(self) -> dict[str, str]:
        """The digests of the settings that count only for figures or texts, by their name."""
        digests = {name: [one] for name, one in self.set_up.call_settings.items()}
        for library, values in self.settings.items():
            for key, value in sorted(values.items()):
                if (role := role_of(library, key)) in (OF_FIGURES, OF_TEXTS):
                    name = call_settings.setting_name(role, library)
                    digests.setdefault(name, []).extend([key, _digest(value)])
        return {name: joined(one) for name, one in digests.items()}

    def labels(self) -> set[str]:
        """Names the statements and values that calls get, and that count as code."""
        return {*self.set_up.counted, *(str(one.place) for one in self.state.changes)}

    def _read_settings(self, reach: LibraryReach, initializer: Any) -> Settings:
        settings = {}
        for name, library in LIBRARIES.items():
            try:
                settings[name] = library.read(sys.modules[name]) if name in sys.modules else {}
            except Exception as error:
                if initializer is None and name not in MAY_BE_UNREADABLE and name in reach:
                    self._refusals.append(
                        f"the settings of this version of {name} cannot be read ({error!r}): make "
                        f"those that you need, if any, {_INITIALIZER}"
                    )
        return {name: values for name, values in settings.items() if values}


def _digest(value: Any) -> str:
    """Keeps what a setting refers to, such as a formatter, apart from the map's own code."""
    try:
        return Fingerprints().of("", value).digest
    except TypeError:
        return type(value).__name__
