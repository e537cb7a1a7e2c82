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
from acme_js._fingerprints._map_fingerprints import fingerprint_map
from acme_js._migrations._rules_0_6 import Rules06, RulesOfIdentity
from acme_js._pickling._objects import PickledMap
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


def adopt(
    pickled: PickledMap, stored: dict[str, Any] | None, folder: str, former: dict[str, Any]
) -> None:
    """Completes ``former``, the fingerprints of an earlier release, by the surroundings."""
    if stored is None:
        return
    now, then = pickled.surroundings, former_surroundings(pickled, stored)
    is_earlier = _is_earlier(stored)
    if not former and (is_earlier or then.added_to({}) != now.added_to({})):
        former = {"references": pickled.references, "parts": pickled.own_parts()}
    if is_earlier:
        names = {*pickled.found.names(), *now.state.reach.names}
        former["settings"] = adopted_settings(now, names, folder, pickled.definition.name)
    if "parts" in former:
        # A release that had no surroundings computed without them, so they are a change.
        former["parts"] = then.added_to(former["parts"])
    if former:
        pickled.request["former"] = former
    if stored["parts"] not in (pickled.parts(), former.get("parts")):
        return
    if left_out := sorted([*(now.labels() - then.labels()), *now.unsent * is_earlier]):
        pickled.warnings.append(
            f"an earlier release of acme began this run without {' and '.join(left_out)}, "
            "and its results are kept: if that changes values, give another output_dir"
        )
    # What did not stop the run then does not stop it now, as long as its code is the same.
    if (unsent := waived(stored, now)) is not None:
        now.waived = unsent
        pickled.stored_function.update(waived=unsent, versions={})


def _is_earlier(stored: dict[str, Any]) -> bool:
    """Whether such a release has stored this function."""
    return "settings" not in stored


def waived(stored: dict[str, Any], now: Surroundings) -> list[str] | None:
    """The set-up that stops only new runs, or None if this release has begun the run."""
    return now.unsent if _is_earlier(stored) else stored.get("waived")


def former_surroundings(pickled: PickledMap, stored: dict[str, Any]) -> Surroundings:
    """What the release of a stored function would find. May fingerprint the map again."""
    now, definition = pickled.surroundings, pickled.definition
    may_differ = _is_earlier(stored) or now.state.has_equal_reloads or WARNINGS in stored["parts"]
    if stored["parts"] == pickled.parts() or not may_differ:
        return now
    kind = Rules06 if _is_earlier(stored) else RulesOfIdentity
    token = _setters.rules.set(kind(with_filters=WARNINGS in stored["parts"]))
    try:
        found = fingerprint_map(definition).found
        former = Surroundings(found, definition.function, definition.initializer[0])
    finally:
        _setters.rules.reset(token)
    if _is_earlier(stored):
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
