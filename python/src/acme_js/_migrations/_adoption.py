"""Lets a run of 0.6.0 or earlier go on, although more of the program's set-up counts by now.

Its first resume takes today's set-up, seeds and settings for those with which the results were
computed. From then on, a change of them outdates the results like any other.
"""

from __future__ import annotations

import contextlib
import os
import re
from typing import Any

from _acme.exemptions.settings import OF_FIGURES, OF_TEXTS, PRINTING_LIBRARIES
from _acme.kernel import call_settings
from _acme.randomness import global_generators
from acme_js._fingerprints._map_fingerprints import MapDefinition, fingerprint_map
from acme_js._migrations._rules_0_6 import Rules06, RulesOfIdentity
from acme_js._program import _setters
from acme_js._program._surroundings import WARNINGS, Surroundings
from acme_js._run import Run

#: How many calls are searched for a result that shows what the function returns.
SAMPLED_MAX = 10

#: The names in code that suggest random numbers.
_OF_DRAWS = re.compile(
    r"(?i).*(rand|shuffle|permut|sample|choice|bootstrap|dropout).*"
    r"|rvs|normal|uniform|gauss|poisson|binomial|multinomial|bernoulli|train_test_split"
)


def is_earlier(stored: dict[str, Any]) -> bool:
    """Whether such a release has stored this function."""
    return "settings" not in stored


def waived(stored: dict[str, Any], now: Surroundings) -> list[str] | None:
    """The set-up that stops only new runs, or None if this release has begun the run."""
    return now.unsent if is_earlier(stored) else stored.get("waived")


def may_differ(stored: dict[str, Any], now: Surroundings) -> bool:
    """Whether the release that stored this function may have found other surroundings."""
    return is_earlier(stored) or now.state.has_equal_reloads or WARNINGS in stored["parts"]


def former_surroundings(definition: MapDefinition, stored: dict[str, Any]) -> Surroundings:
    """What that release would find of the program's state. Fingerprints the map again."""
    kind = Rules06 if is_earlier(stored) else RulesOfIdentity
    token = _setters.rules.set(kind(with_filters=WARNINGS in stored["parts"]))
    try:
        found = fingerprint_map(definition).found
        former = Surroundings(found, definition.function, definition.initializer[0])
    finally:
        _setters.rules.reset(token)
    if is_earlier(stored):
        former.parts = {k: x for k, x in former.parts.items() if not k.endswith(" of matplotlib")}
    return former


def adopted_settings(now: Surroundings, names: set[str], folder: str, name: str) -> list[str]:
    """Guesses which settings of ``call_settings.py`` the stored results depend on.

    ``names`` are those that the map's code uses.
    """
    adopted: list[str] = []
    if any(map(_OF_DRAWS.fullmatch, names)):
        modules = [x for x in global_generators.MODULES if x.partition(".")[0] in now.reach]
        adopted += map(global_generators.setting_name, modules)
    printing = [one for one in PRINTING_LIBRARIES if one == "numpy" or one in now.reach]
    for result in _first_result(folder, name):
        if "matplotlib" in now.reach or "savefig" in names:
            if call_settings.counts_for(OF_FIGURES, result):
                adopted.append(call_settings.setting_name(OF_FIGURES, "matplotlib"))
        if call_settings.counts_for(OF_TEXTS, result):
            adopted += (call_settings.setting_name(OF_TEXTS, one) for one in printing)
    return adopted


def _first_result(folder: str, name: str) -> list[Any]:
    """Returns a list with at most one result. Loading another user's could run their code."""
    path = os.path.abspath(os.path.expanduser(folder))
    for position in range(SAMPLED_MAX) if os.stat(path).st_uid == os.getuid() else ():
        with contextlib.suppress(Exception):
            return [Run(path, name).results[position]]
    return []
