"""Decides in which run a stored pool keeps a call, and by which key it is found there again.

Neither depends on the order of the calls. ``Runs.choose`` finds the run by what the program has
stored in its modules, since processes get that once. ``Run.variant_of`` identifies the function
with its variables. The function's code is not part of the key: Node compares it as for any map, so
an edit stops the replay, and ``accept_new_code`` keeps the results of equal variables.
"""

from __future__ import annotations

import collections
import os
import re
from collections.abc import Callable, Collection, Sequence
from typing import Any, NamedTuple

from _acme.indexing.local_names import OTHER_NAMES
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._variables import INITIALIZER, NOTES, VERSION, Parts
from acme_js._futures._batch import Batch, Variant
from acme_js._pickling._labels import labels_of

#: The most variants that a run remembers. Finding one again takes as long as fingerprinting it.
VARIANTS_MAX = 100
#: The digits of a digest that the column ``acme_function`` shows.
SHOWN_DIGITS = 6

Stored = dict[str, Any]


class Record(NamedTuple):
    """The field ``replay`` of a run's stored function."""

    #: The code of the calls whose keys name none.
    code: Parts
    #: The definitions of the calls whose keys name none. Edits add entries, and change none.
    definitions: Parts
    #: What the program had stored in its modules.
    modules: Parts
    #: Digests of what else its processes were given.
    setting: list[str]
    #: The digest and the label of each variable of the first call. A table shows what differs.
    first: dict[str, list[Any]]
    #: Only ``_migrations/_pool_runs.py`` uses these two.
    former: Parts | None = None
    former_tags: Sequence[str] = ()

    def with_code_of(self, batch: Batch) -> Record:
        known = {**batch.separated.definitions, **self.definitions}
        return self._replace(code=_code_of(batch), definitions=known)


class Run:
    """One run of a stored pool."""

    def __init__(
        self, name: str, record: Record, parts: Parts, repeats: collections.Counter[str]
    ) -> None:
        self.name, self.record = name, record
        #: What Node compares as the run's code.
        self.parts = parts
        self._variants: dict[str, Variant] = {}
        #: How often each call has been submitted, in all and since the pool was last idle.
        self._repeats, self._recent = repeats, collections.Counter[str]()

    def next_repeat(self, identity: str) -> int:
        """Numbers the equal calls."""
        self._repeats[identity] += 1
        self._recent[identity] += 1
        return self._repeats[identity] - 1

    def note_idle(self) -> None:
        self._recent.clear()

    def forget_recent(self, unfinished: Collection[str] = ()) -> None:
        """Lets work that was interrupted find its finished results when it is submitted again."""
        self._repeats.subtract({k: x for k, x in self._recent.items() if k not in unfinished})
        self._recent.clear()

    def variant_of(self, batch: Batch) -> Variant:
        whole = _digest(batch.pickled.code_parts)
        if whole not in self._variants:
            if len(self._variants) >= VARIANTS_MAX:
                self._variants.clear()
            self._variants[whole] = self._variant(batch, whole)
        return self._variants[whole]

    def _variant(self, batch: Batch, whole: str) -> Variant:
        record, now = self.record, batch.separated
        code, named = self._other_code(batch)
        key = joined(map(_digest, (now.variables, named, code)))
        variables = _labelled_variables(batch)
        other = {k: one[1] for k, one in variables.items() if one != record.first.get(k)}
        tag = whole if code else key if other or named else ""
        # Their values are the same throughout a run, but they tell one run from another.
        other |= {k: x for k, (_, x) in variables.items() if k in record.modules and _is_number(x)}
        first = {k: record.first[k][1] for k in other if k in record.first}
        lacking = sorted(record.first.keys() - variables.keys())
        shown = {"values": other, "first": first, "lacking": lacking}
        return Variant(key, tag[:SHOWN_DIGITS], shown if other or lacking else None)

    def _other_code(self, batch: Batch) -> tuple[Parts, Parts]:
        """Returns the code and the definitions of a batch that are not the run's own."""
        record, now = self.record, batch.separated
        code = _other(now.code, record.code if batch.is_code else {})
        return code, _other(now.definitions, record.definitions if batch.is_code else {})


class Runs:
    """The runs of one pool in ``folder``. ``stored`` returns the function of a run by its name, and
    ``tags`` the values of its column ``acme_function``.
    """

    def __init__(
        self, folder: str, stored: Callable[[str], Any], tags: Callable[[str], list[str]]
    ) -> None:
        self._folder, self._stored, self._tags = folder, stored, tags
        self._environment = dict(os.environ)
        self._taken: set[str] = set()
        self._repeats: dict[str, collections.Counter[str]] = {}

    def choose(self, batch: Batch) -> tuple[Run, Stored | None]:
        """Returns the run for a batch that no open run suits, and the function that it has."""
        found = {name: self._stored(name) for name in self._names_in_folder(batch.name)}
        runs = {name: one for name, one in found.items() if one is not None}
        setting = self._setting(batch)
        free = [k for k in runs if k not in self._taken and self._has_modules(runs[k], batch)]
        name = max(free, key=lambda k: _likeness(runs[k], batch, setting), default=None)
        name = name or self._new_name(batch.name, {*runs, *self._taken})
        self._taken.add(name)
        now, stored = batch.separated, runs.get(name)
        modules = batch.pickled.surroundings.state.parts
        if stored is None:
            first = self._first_variables(runs.get(batch.name), batch)
            record = Record(_code_of(batch), now.definitions, modules, setting, first)
        else:
            record = self._record_of(stored, batch)._replace(modules=modules, setting=setting)
            record = self._updated(name, record, batch)
        return self._run_of(name, record, batch), stored

    def release(self, run: Run) -> None:
        """Lets a later batch choose a run that was interrupted."""
        run.forget_recent()
        self._taken.remove(run.name)

    def _names_in_folder(self, name: str) -> list[str]:
        numbers = {1}
        for entry in os.listdir(self._folder) if os.path.isdir(self._folder) else ():
            if match := re.fullmatch(rf"{re.escape(name)}_([1-9]\d*)(_payload|\.h5)", entry):
                numbers.add(int(match[1]))
        return [_numbered(name, one) for one in sorted(numbers)]

    def _new_name(self, name: str, used: set[str]) -> str:
        names = (_numbered(name, one) for one in range(1, len(used) + 2))
        return next(one for one in names if one not in used)

    def _setting(self, batch: Batch) -> list[str]:
        """Tells apart the runs that one session has needed for other reasons than its modules."""
        changed = dict(os.environ.items() - self._environment.items())
        folder = os.path.relpath(os.getcwd(), self._folder)
        return [_digest(changed), joined([ascii(folder)]), batch.of_process]

    def _has_modules(self, stored: Stored, batch: Batch) -> bool:
        """Whether the run's calls had the values that the program has now stored in its modules."""
        return bool(stored["replay"]["modules"] == batch.pickled.surroundings.state.parts)

    def _first_variables(self, main: Stored | None, batch: Batch) -> dict[str, list[Any]]:
        """All runs of a function show how they differ from the first call of its ``main`` run."""
        return main["replay"]["first"] if main else _labelled_variables(batch)

    def _record_of(self, stored: Stored, batch: Batch) -> Record:
        return Record(**stored["replay"])

    def _updated(self, name: str, record: Record, batch: Batch) -> Record:
        """Gives the record the code of the batch, if that is an edit of the run's."""
        is_edited = self._is_edited(name, record.code, _code_of(batch), batch)
        return record.with_code_of(batch) if is_edited else record

    def _run_of(self, name: str, record: Record, batch: Batch) -> Run:
        # Workers see from this name whether there is an initializer.
        added = {INITIALIZER: "given"} if INITIALIZER in batch.separated.values else {}
        repeats = self._repeats.setdefault(name, collections.Counter())
        return Run(name, record, record.code | added, repeats)

    def _is_edited(self, name: str, before: Parts, compared: Parts, batch: Batch) -> bool:
        if before.get(VERSION) != compared[VERSION]:
            return True
        if all(before.get(k, one) == one for k, one in compared.items()):
            return False
        # An earlier session may have had this definition besides the run's own.
        return tag_of(batch) not in self._tags(name)


def _numbered(name: str, number: int) -> str:
    return name if number == 1 else f"{name}_{number}"


def _digest(parts: Parts) -> str:
    return joined(sorted(map(" ".join, parts.items())))


def tag_of(batch: Batch) -> str:
    """Its ``acme_function`` if its code is not the run's."""
    return f"{batch.name} #{_digest(batch.pickled.code_parts)[:SHOWN_DIGITS]}"


def _other(parts: Parts, known: Parts) -> Parts:
    return {name: one for name, one in parts.items() if known.get(name) != one}


def _code_of(batch: Batch) -> Parts:
    code = batch.separated.code
    return code if batch.is_code else {VERSION: code[VERSION]}


def label_of(name: str, value: Any, digest: str) -> Any:
    return labels_of(name, [value], [f"#{digest}"])[0]


def _is_number(label: Any) -> bool:
    return isinstance(label, (int, float)) or (isinstance(label, dict) and "$float" in label)


def _labelled_variables(batch: Batch) -> dict[str, list[Any]]:
    now, state = batch.separated, batch.pickled.surroundings.state
    values = {**now.values, **{str(one.place): one.value for one in state.changes}}
    parts = {**state.parts, **now.variables}
    names = (parts.keys() & values.keys()) - {batch.name, INITIALIZER}
    return {k: [parts[k], label_of(k, values[k], parts[k])] for k in sorted(names)}


def _likeness(stored: Stored, batch: Batch, setting: list[str]) -> int:
    """Higher for a run whose processes were set up more like those that the batch needs."""
    parts, before = batch.pickled.other_parts(), stored.get("replay", {}).get("setting", ())
    own = {*stored.get("replay", {}).get("code", ()), VERSION, NOTES, INITIALIZER}
    others = {k for k in stored["parts"] if k not in own and not k.isidentifier()}
    differences = sum(stored["parts"].get(k) != parts.get(k) for k in {*others, *parts})
    differences += sum(one != other for one, other in zip(before, setting, strict=False))
    names = [one for one in stored.get("names", ()) if one != OTHER_NAMES]
    return -differences - (names != batch.pickled.found.names())
