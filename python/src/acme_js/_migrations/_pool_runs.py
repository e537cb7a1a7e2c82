"""Lets a stored pool replay the runs that 0.6.0 or an earlier release began.

The keys of such a run left out the code and the variables of its first call, which its record has
as ``former``. Its ``code`` stays empty until the function is edited. ``former_tags`` then has the
tags of the other functions that the run had. Start at ``MigratingRuns``.
"""

from __future__ import annotations

import types
from typing import Any

from _acme.pickling import definitions
from acme_js._fingerprints._variables import INITIALIZER, NOTES, VERSION, Parts
from acme_js._futures._batch import Batch, Variant
from acme_js._futures._replay import SHOWN_DIGITS, Record, Run, Runs, Stored, label_of, tag_of
from acme_js._migrations import _adoption


class MigratingRuns(Runs):
    """The runs of one pool, whichever release has begun them."""

    def _has_modules(self, stored: Stored, batch: Batch) -> bool:
        state = batch.pickled.surroundings.state

        def former_parts() -> Parts:
            return _adoption.former_surroundings(batch.pickled, stored).state.parts

        if "replay" in stored:
            is_same = super()._has_modules(stored, batch)
            modules = stored["replay"]["modules"]
            return is_same or (state.has_equal_reloads and modules == former_parts())
        names = {*stored.get("modules", ()), *batch.pickled.found.users_modules.files}
        prefixes = tuple(f"{one}." for one in names)
        places = {name for name in stored["parts"] if name.startswith(prefixes)}

        def suits(parts: Parts) -> bool:
            is_stored = all(stored["parts"].get(k, "?").endswith(one) for k, one in parts.items())
            return is_stored and places <= parts.keys()

        return suits(state.parts) or suits(former_parts())

    def _first_variables(self, main: Stored | None, batch: Batch) -> dict[str, list[Any]]:
        has_them = main is not None and "replay" in main and not main["replay"]["former"]
        return super()._first_variables(main if has_them else None, batch)

    def _record_of(self, stored: Stored, batch: Batch) -> Record:
        if "replay" in stored:
            return super()._record_of(stored, batch)
        # The stored parts include the set-up.
        added = batch.pickled.other_parts()
        parts = {
            name: one.removesuffix(added.get(name, ""))
            for name, one in stored["parts"].items()
            if name.isidentifier() or name in (VERSION, NOTES, INITIALIZER) or name == batch.name
        }
        return Record({}, {}, {}, [], {}, {name: one for name, one in parts.items() if one})

    def _updated(self, name: str, record: Record, batch: Batch) -> Record:
        if record.code:
            return super()._updated(name, record, batch)
        if not self._is_former_edited(name, record.former or {}, batch):
            return record
        return record._replace(former_tags=self._tags(name)).with_code_of(batch)

    def _is_former_edited(self, name: str, former: Parts, batch: Batch) -> bool:
        now, parts = batch.separated, batch.pickled.code_parts
        if len(former) > 1 and (INITIALIZER in former) != (INITIALIZER in parts):
            return True
        names = [k for k in now.definitions if not definitions.is_imported(now.values[k])]
        names = [VERSION, NOTES, INITIALIZER, *names] if batch.is_code else [VERSION]
        return self._is_edited(name, former, {k: parts[k] for k in names if k in parts}, batch)

    def _run_of(self, name: str, record: Record, batch: Batch) -> Run:
        run = super()._run_of(name, record, batch)
        if record.former is None:
            return run
        parts = run.parts if record.code else record.former
        return _FormerRun(name, record, parts, self._repeats[name])


class _FormerRun(Run):
    def _variant(self, batch: Batch, whole: str) -> Variant:
        record, now, parts = self.record, batch.separated, batch.pickled.code_parts
        former = record.former or {}
        if parts == former or tag_of(batch) in record.former_tags or not record.code:
            key = "" if parts == former else whole
            names = [k for k in now.variables if parts.get(k) != former.get(k)]
            labels = {name: label_of(name, now.values[name], parts[name]) for name in names}
            return Variant(key, key[:SHOWN_DIGITS], {"values": labels} if labels else None)
        if not any(self._other_code(batch)) and _has_variables_of(former, batch):
            return Variant("", "", None)
        return super()._variant(batch, whole)


def _has_variables_of(former: Parts, batch: Batch) -> bool:
    """Whether a batch differs from the run's first in nothing but bytecode."""
    now, parts = batch.separated, batch.pickled.code_parts

    def is_code(name: str) -> bool:
        value: Any = now.values.get(name)
        if name not in now.definitions:
            return name in (VERSION, NOTES)
        is_function = type(value) is types.FunctionType and not definitions.is_imported(value)
        data = is_function and (value.__defaults__ or value.__kwdefaults__ or vars(value))
        return name not in former or (is_function and not data and not value.__closure__)

    return all(parts.get(k) == former.get(k) or is_code(k) for k in {*parts, *former})
