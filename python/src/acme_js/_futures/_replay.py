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
import types
from collections.abc import Callable, Collection, Sequence
from typing import Any, NamedTuple

from _acme.indexing.local_names import OTHER_NAMES
from _acme.pickling import definitions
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

    #: The code of the calls whose keys name none. Empty as long as the run has its ``former`` code.
    code: Parts
    #: The definitions of the calls whose keys name none. Edits add entries, and change none.
    definitions: Parts
    #: What the program had stored in its modules.
    modules: Parts
    #: Digests of what else its processes were given.
    setting: list[str]
    #: The digest and the label of each variable of the first call. A table shows what differs.
    first: dict[str, list[Any]]
    #: If a release up to 0.6.0 began the run, its code and variables, which keys left out.
    former: Parts | None = None
    #: The tags of the other functions that such a run had when its code was first edited.
    former_tags: Sequence[str] = ()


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
        record, now, parts = self.record, batch.separated, batch.pickled.code_parts
        is_former = parts == record.former or _tag(batch) in record.former_tags
        if is_former or (record.former is not None and not record.code):
            former = record.former or {}
            key = "" if parts == former else whole
            names = [k for k in now.variables if parts.get(k) != former.get(k)]
            labels = {name: _label(name, now.values[name], parts[name]) for name in names}
            return Variant(key, key[:SHOWN_DIGITS], {"values": labels} if labels else None)
        code = _other(now.code, record.code if batch.is_code else {})
        named = _other(now.definitions, record.definitions if batch.is_code else {})
        key = joined(map(_digest, (now.variables, named, code)))
        variables = _labelled_variables(batch)
        other = {k: one[1] for k, one in variables.items() if one != record.first.get(k)}
        tag = whole if code else key if other or named else ""
        # Their values are the same throughout a run, but they tell one run from another.
        other |= {k: x for k, (_, x) in variables.items() if k in record.modules and _is_number(x)}
        is_plain = not (code or named)
        if is_plain and record.former is not None and _has_variables_of(record.former, batch):
            return Variant("", "", None)
        first = {k: record.first[k][1] for k in other if k in record.first}
        lacking = sorted(record.first.keys() - variables.keys())
        shown = {"values": other, "first": first, "lacking": lacking}
        return Variant(key, tag[:SHOWN_DIGITS], shown if other or lacking else None)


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
        free = [k for k, one in runs.items() if k not in self._taken and _has_modules(one, batch)]
        name = max(free, key=lambda k: _likeness(runs[k], batch, setting), default=None)
        name = name or self._new_name(batch.name, {*runs, *self._taken})
        self._taken.add(name)
        now, stored = batch.separated, runs.get(name)
        modules = batch.pickled.surroundings.state.parts
        if stored is None:
            main = runs.get(batch.name, {}).get("replay")
            first = main["first"] if main and not main["former"] else _labelled_variables(batch)
            record = Record(_code_of(batch), now.definitions, modules, setting, first)
        else:
            record = Record(**stored["replay"]) if "replay" in stored else _former(stored, batch)
            record = record._replace(modules=modules, setting=setting)
            if self._is_edited(name, record, batch):
                if not record.code:
                    record = record._replace(former_tags=self._tags(name))
                known = {**now.definitions, **record.definitions}
                record = record._replace(code=_code_of(batch), definitions=known)
        parts = record.former
        if record.code or parts is None:
            # Workers see from this name whether there is an initializer.
            parts = record.code | ({INITIALIZER: "given"} if INITIALIZER in now.values else {})
        repeats = self._repeats.setdefault(name, collections.Counter())
        return Run(name, record, parts, repeats), stored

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

    def _is_edited(self, name: str, record: Record, batch: Batch) -> bool:
        now, parts = batch.separated, batch.pickled.code_parts
        before, compared = record.code, _code_of(batch)
        if not before:
            before = record.former or {}
            names = [k for k in now.definitions if not definitions.is_imported(now.values[k])]
            names = [VERSION, NOTES, INITIALIZER, *names] if batch.is_code else [VERSION]
            compared = {k: parts[k] for k in names if k in parts}
            if len(before) > 1 and (INITIALIZER in before) != (INITIALIZER in parts):
                return True
        if before.get(VERSION) != compared[VERSION]:
            return True
        if all(before.get(k, one) == one for k, one in compared.items()):
            return False
        # An earlier session may have had this definition besides the run's own.
        return _tag(batch) not in self._tags(name)


def _numbered(name: str, number: int) -> str:
    return name if number == 1 else f"{name}_{number}"


def _digest(parts: Parts) -> str:
    return joined(sorted(map(" ".join, parts.items())))


def _tag(batch: Batch) -> str:
    """Its ``acme_function`` if its code is not the run's, and in any case up to 0.6.0."""
    return f"{batch.name} #{_digest(batch.pickled.code_parts)[:SHOWN_DIGITS]}"


def _other(parts: Parts, known: Parts) -> Parts:
    return {name: one for name, one in parts.items() if known.get(name) != one}


def _code_of(batch: Batch) -> Parts:
    code = batch.separated.code
    return code if batch.is_code else {VERSION: code[VERSION]}


def _label(name: str, value: Any, digest: str) -> Any:
    return labels_of(name, [value], [f"#{digest}"])[0]


def _is_number(label: Any) -> bool:
    return isinstance(label, (int, float)) or (isinstance(label, dict) and "$float" in label)


def _labelled_variables(batch: Batch) -> dict[str, list[Any]]:
    now, state = batch.separated, batch.pickled.surroundings.state
    values = {**now.values, **{str(one.place): one.value for one in state.changes}}
    parts = {**state.parts, **now.variables}
    names = (parts.keys() & values.keys()) - {batch.name, INITIALIZER}
    return {k: [parts[k], _label(k, values[k], parts[k])] for k in sorted(names)}


def _has_modules(stored: Stored, batch: Batch) -> bool:
    """Whether the run's calls had the values that the program has now stored in its modules."""
    pickled, state = batch.pickled, batch.pickled.surroundings.state
    if "replay" in stored:
        then = pickled.former_surroundings(stored).state if state.has_equal_reloads else state
        return stored["replay"]["modules"] in (state.parts, then.parts)
    modules = {*stored.get("modules", ()), *batch.pickled.found.users_modules.files}
    prefixes = tuple(f"{one}." for one in modules)
    places = {name for name in stored["parts"] if name.startswith(prefixes)}

    def suits(parts: Parts) -> bool:
        is_stored = all(stored["parts"].get(k, "?").endswith(one) for k, one in parts.items())
        return is_stored and places <= parts.keys()

    return suits(state.parts) or suits(pickled.former_surroundings(stored).state.parts)


def _likeness(stored: Stored, batch: Batch, setting: list[str]) -> int:
    """Higher for a run whose processes were set up more like those that the batch needs."""
    parts, before = batch.pickled.other_parts(), stored.get("replay", {}).get("setting", ())
    own = {*stored.get("replay", {}).get("code", ()), VERSION, NOTES, INITIALIZER}
    others = {k for k in stored["parts"] if k not in own and not k.isidentifier()}
    differences = sum(stored["parts"].get(k) != parts.get(k) for k in {*others, *parts})
    differences += sum(one != other for one, other in zip(before, setting, strict=False))
    names = [one for one in stored.get("names", ()) if one != OTHER_NAMES]
    return -differences - (names != batch.pickled.found.names())


def _former(stored: Stored, batch: Batch) -> Record:
    """The record of a run that an earlier release began. Its parts include the set-up."""
    added = batch.pickled.other_parts()
    parts = {
        name: one.removesuffix(added.get(name, ""))
        for name, one in stored["parts"].items()
        if name.isidentifier() or name in (VERSION, NOTES, INITIALIZER) or name == batch.name
    }
    return Record({}, {}, {}, [], {}, {name: one for name, one in parts.items() if one})


def _has_variables_of(former: Parts, batch: Batch) -> bool:
    """Whether a batch differs from the first of an earlier release in nothing but bytecode."""
    now, parts = batch.separated, batch.pickled.code_parts

    def is_code(name: str) -> bool:
        value: Any = now.values.get(name)
        if name not in now.definitions:
            return name in (VERSION, NOTES)
        is_function = type(value) is types.FunctionType and not definitions.is_imported(value)
        data = is_function and (value.__defaults__ or value.__kwdefaults__ or vars(value))
        return name not in former or (is_function and not data and not value.__closure__)

    return all(parts.get(k) == former.get(k) or is_code(k) for k in {*parts, *former})
