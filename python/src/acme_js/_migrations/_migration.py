"""Lets a run from an earlier release keep its results, although fingerprints have since changed.

Start at ``continue_from``. It fingerprints the current map by that release's rules, for comparison
with the run.

- Code and inputs that match by that release's rules keep their results. Format 1 is that of 0.3.0.
  Format 2, of 0.4.0, is today's with fewer caches left out.
- Up to 0.5.0, three rules differed, even in today's format. An OmegaConf config counted by its
  pickle. Maps did not advance random generators. Estimators' times and ``n_jobs`` always counted.
- An object whose state that release compared only in part matches nothing, since the results may
  already be stale.
- While the code is unchanged, calls go on without the settings that the release did not send, so
  that all results of the run are computed alike.
"""

from __future__ import annotations

import contextlib
import types
from typing import Any, NamedTuple

from _acme.exemptions.settings import OF_ALL, role_of
from acme_js._fingerprints._map_fingerprints import MapFingerprints, Settings
from acme_js._generators import with_states
from acme_js._migrations import _adoption, _fingerprint_0_3
from acme_js._migrations._former_rules import Fingerprints04, Fingerprints05
from acme_js._pickling._objects import FORMAT, PickledMap

_RELEASES = {1: "0.3.0", 2: "0.4.0"}
#: The libraries whose settings calls get since format 3. Format 2 sent those of the others.
_SENT_SINCE_3 = ("jax", "mpmath", "xarray", "cvxpy", "locale")

Parts = dict[str, str]


class Migration(NamedTuple):
    #: The settings that calls get.
    settings: Settings
    #: The fields `former` of the request, and `migration` of the stored function.
    former: dict[str, Any]
    record: dict[str, Any] | None
    warnings: list[str]


def continue_from(pickled: PickledMap, stored: dict[str, Any] | None, folder: str) -> None:
    """Adds to a map what it needs to resume the run in ``folder``, whose function is ``stored``."""
    states = pickled.generators.without_maps if pickled.generators else []
    migration = _migrate(stored, pickled.fingerprints, pickled.surroundings.settings, states)
    if migration is not None:
        pickled.surroundings.settings = migration.settings
        if migration.record is not None:
            pickled.stored_function.update(parts=pickled.parts(), migration=migration.record)
            pickled.stored_function["extended"] = pickled.found.extended
        pickled.warnings += migration.warnings
    _adoption.adopt(pickled, stored, folder, migration.former if migration else {})


def continue_other_run(pickled: PickledMap, stored: dict[str, Any] | None, folder: str) -> None:
    """Like ``continue_from``, after another run has been moved into the folder."""
    pickled.request.pop("former", None)
    continue_from(pickled, stored, folder)


def _migrate(
    stored: dict[str, Any] | None,
    now: MapFingerprints,
    settings: Settings,
    states: list[tuple[Any, Any]],
) -> Migration | None:
    """Returns None unless ``stored``, the function in the run folder, goes back to a release.

    ``states`` has each generator that earlier maps have advanced, with its state from before.
    """
    if stored is None:
        return None
    unresolved = now
    states = [] if "streams" in stored else states
    if now.found.has_resolved_configs or now.found.dropped_effort or states:
        with with_states(states):
            unresolved = MapFingerprints(now.definition, Fingerprints05())
    if (began := _format_of_results(stored)) == FORMAT:
        return None if unresolved is now else _from_0_5(stored, unresolved, settings)
    parts, references = _former_fingerprints(stored, unresolved, began)
    sent = {k: one for k, one in settings.items() if _was_sent(k, one, began)}
    left_out = now.setting_parts({k: one for k, one in settings.items() if k not in sent})
    unchanged = [{**one, **now.setting_parts(sent)} for one in (parts, now.code_parts) if one]
    # Code that was changed after that release has run with all the settings.
    was_same = stored.get("format", 1) == began or stored["migration"]["isSameCode"]
    is_same = was_same and stored["parts"] in unchanged
    used = sent if is_same else settings
    former: dict[str, Any] = {"references": references}
    if parts is not None:
        former["parts"] = {**parts, **now.setting_parts(used)}
    warnings = []
    if is_same and left_out:
        warnings.append(
            f"acme {_RELEASES[began]} began this run without {' and '.join(left_out)}, and it goes "
            "on without: to compute it with the settings of this process, give another output_dir"
        )
    return Migration(used, former, {"isSameCode": is_same, "format": began}, warnings)


def _from_0_5(
    stored: dict[str, Any], old: MapFingerprints, settings: Settings
) -> Migration:
    """Migrates a run that has today's format, but may have the three former rules."""
    former: dict[str, Any] = {"references": old.references}
    parts = {**old.code_parts, **old.setting_parts(settings)}
    # Once the run has today's parts, the former ones would hide a change of a resolved value.
    if stored["parts"] == parts:
        former["parts"] = parts
    return Migration(settings, former, None, [])


def _format_of_results(stored: dict[str, Any]) -> int:
    """The format of the release that began the run, or that last changed its code."""
    record = stored.get("migration")
    if record is None or (stored["format"] == 2 and not record["isSameCode"]):
        return stored.get("format", 1)
    return record.get("format", 1)


def _was_sent(name: str, values: dict[str, Any], began: int) -> bool:
    """Whether the format ``began`` sent this library's settings, or none of them counts."""
    since = 3 if name in _SENT_SINCE_3 else 2
    return since <= began or all(role_of(name, one) != OF_ALL for one in values)


def _former_fingerprints(
    stored: dict[str, Any], now: MapFingerprints, began: int
) -> tuple[Parts | None, dict[str, list[str]]]:
    """Returns the code parts, or None if the stored run cannot have them, and the references."""
    # A run of 0.3.0 that 0.4.0 has continued stores the fingerprints of the latter.
    if now.found.has_emptied_caches and (began == 2 or stored.get("format") == 2):
        old = MapFingerprints(now.definition, Fingerprints04())
        # Some caches may have been empty then, and others filled as they are now.
        same = {k: one for k, one in now.code_parts.items() if stored["parts"].get(k) == one}
        return {**old.code_parts, **same}, old.references
    if began == 2:
        return now.code_parts, now.references
    return _fingerprints_of_0_3(now)


def _fingerprints_of_0_3(now: MapFingerprints) -> tuple[Parts | None, dict[str, list[str]]]:
    function, name, calls, initializer = now.definition
    old = _fingerprint_0_3.Fingerprints()

    def former(reference: str, value: Any) -> str:
        if reference[0] == "#" and reference[1:] not in now.found.extended:
            # Version 0.3.0 rejected some values, so its runs cannot contain one.
            with contextlib.suppress(TypeError):
                return f"#{old.of('', value)}"
        return reference

    references = {
        key: [former(*pair) for pair in zip(column, calls.columns[key].values, strict=True)]
        for key, column in now.references.items()
    }
    # Version 0.3.0 did not compare the contents of a module that was loaded by path.
    modules = [x for x in now.found.definitions.values() if isinstance(x, types.ModuleType)]
    is_partly_compared = now.found.code.extended or any(map(_fingerprint_0_3.is_imported, modules))
    if initializer[0] is None and not is_partly_compared:
        with contextlib.suppress(TypeError):
            return old.parts(name, function), references
    return None, references
