"""The labels under which tables, reports and messages show the arguments of a map.

Numbers, texts and paths are their own labels, also inside lists and dicts, and acme looks for input
files among them. Any other object is shown by its own short text, or else described. Unequal values
of an argument never look the same:

- Objects with the same brief description get a detailed one, and if necessary a few digits of their
  fingerprint: ``ndarray (500, 2) #3fa2c1``.
- Values such as ``"a.csv"`` and ``Path("a.csv")`` keep their label, and a further column
  ``<argument>_type`` tells them apart.

``describe_arguments`` labels all arguments of a map, and ``labels_of`` the values of one.
"""

from __future__ import annotations

import dataclasses
import datetime
import functools
import hashlib
import json
import math
import os
import re
from collections import defaultdict
from typing import Any

import numpy

from acme_js._arguments import Calls, is_a
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._names import free_name
from acme_js._pickling._descriptions import brief, detailed

#: Lists and dicts up to this length and depth are shown in full; others are summarized.
LABEL_ENTRIES = 100
LABEL_DEPTH = 3
#: The length of a detailed description, and how much of its beginning is always kept.
LABEL_CHARS = 160
LABEL_START_CHARS = 40
#: The longest string that is its own label. It exceeds the length of any path.
LABEL_TEXT_CHARS = 16_384
#: Python refuses to parse much longer integers.
LABEL_INTEGER_BITS = 4096
HASH_DIGITS = 6


def describe_arguments(calls: Calls, references: dict[str, list[str]]) -> list[dict[str, Any]]:
    """Returns the ``arguments`` of a request. Two values are equal if their references are.

    Entries without references come last. They are extra table columns, not arguments. Entries
    without labels are not shown.
    """
    labels: dict[str, list[Any]] = {}
    extras = [(name, labels_of(name, values, [])) for name, values in calls.indexes]
    for name, column in calls.columns.items():
        if not column.is_counted:
            labels[name] = []
            continue
        labels[name] = labels_of(name, column.values, references[name])
        if kinds := _distinguishing_types(column.values, labels[name], references[name]):
            extras.append((f"{name}_type", kinds))
    for name, values in extras:
        # Replace the characters that separate names in the run's stored description.
        labels[free_name(re.sub(r"[.:·/\s]", "_", name), labels)] = values
    return [
        {
            "name": name,
            "isShared": name in calls.columns and calls.columns[name].is_shared,
            "references": references.get(name, []),
            "labels": values,
        }
        for name, values in labels.items()
    ]


def labels_of(name: str, values: list[Any], references: list[str]) -> list[Any]:
    return _Labeller(name).labels(values, references)


@dataclasses.dataclass
class _Description:
    """A placeholder in a label, whose text is final once all values have been seen."""

    value: Any
    text: str


class _Labeller:
    """Labels the values of one argument."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._descriptions: dict[int, _Description] = {}
        #: The labels and class names of dataclasses, by their place in the argument.
        self._records: dict[tuple[str, ...], list[tuple[dict[str, Any], str]]] = defaultdict(list)

    def labels(self, values: list[Any], references: list[str]) -> list[Any]:
        labels = [self._label(one, (self._name,)) for one in values]
        for path, records in self._records.items():
            if len({kind for _, kind in records}) > 1:
                for label, kind in records:
                    label[free_name(f"{path[-1]}_type", label)] = kind
        if not self._descriptions:
            return labels
        self._distinguish(dict(zip(map(id, values), references, strict=False)))
        return json.loads(json.dumps(labels, default=lambda description: description.text))

    def _label(self, value: Any, path: tuple[str, ...]) -> Any:
        if isinstance(value, numpy.generic) and value.dtype.kind in "biufU":
            value = value.item()
        if value is None or isinstance(value, bool):
            return value
        if isinstance(value, str) and len(value) <= LABEL_TEXT_CHARS:
            return value
        if isinstance(value, float):
            is_plain = math.isfinite(value) and not value.is_integer()
            return value if is_plain else {"$float": repr(float(value))}
        if isinstance(value, int) and value.bit_length() <= LABEL_INTEGER_BITS:
            return value if abs(value) < 2**53 else {"$int": str(int(value))}
        if isinstance(value, (os.PathLike, datetime.date)):
            return str(value)
        if is_a(value, "h5py", "File"):
            return value.filename
        if is_a(value, "h5py", "HLObject"):
            return {path[-1]: value.name, f"{path[-1]}_file": value.file.filename}
        label = self._entries(value, path) if len(path) <= LABEL_DEPTH else None
        if label is not None:
            return label
        if id(value) not in self._descriptions:
            text = value[:LABEL_TEXT_CHARS] if isinstance(value, str) else brief(value)
            self._descriptions[id(value)] = _Description(value, text)
        return self._descriptions[id(value)]

    def _entries(self, value: Any, path: tuple[str, ...]) -> Any:
        """The label of a small list, tuple, dict or dataclass, and None for any other value."""
        kind = type(value)
        if dataclasses.is_dataclass(kind):
            value = {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
        if not isinstance(value, (list, tuple, dict)) or len(value) > LABEL_ENTRIES:
            return None
        if not isinstance(value, dict):
            return [self._label(one, (*path, "item")) for one in value]
        label: dict[str, Any] = {}
        for key, one in value.items():
            text = detailed(key) if " at 0x" in str(key) else str(key)
            name = free_name(text.lstrip("$"), label)
            label[name] = self._label(one, (*path, name))
        if dataclasses.is_dataclass(kind):
            self._records[path].append((label, kind.__name__))
        return label

    def _distinguish(self, references: dict[int, str]) -> None:
        """Extends the descriptions that unequal values share. ``references`` is keyed by id."""
        groups = defaultdict(list)
        for one in self._descriptions.values():
            groups[one.text].append(one)
        fingerprints = functools.cache(Fingerprints)
        for group in (one for one in groups.values() if len(one) > 1):
            identities = [
                references.get(id(one.value)) or fingerprints().of(self._name, one.value).digest
                for one in group
            ]
            values = {key: one.value for key, one in zip(identities, group, strict=True)}
            if len(values) > 1:
                texts = _shortened([detailed(one) for one in values.values()])
                unique = dict(zip(values, _with_hashes(texts, texts, list(values)), strict=True))
                for key, one in zip(identities, group, strict=True):
                    one.text = unique[key]


def _shortened(texts: list[str]) -> list[str]:
    """Keeps the beginning of each long text, and the part where the texts start to differ."""
    columns = enumerate(zip(*texts, strict=False))
    common = min(texts, key=len)[: next((at for at, one in columns if len(set(one)) > 1), None)]
    start = max(common.rfind(" ") + 1, len(common) - LABEL_START_CHARS)

    def shorten(text: str) -> str:
        if len(text) > LABEL_CHARS and LABEL_START_CHARS < start and text != common:
            text = f"{text[:LABEL_START_CHARS]}…{text[start:]}"
        return text if len(text) <= LABEL_CHARS else f"{text[:LABEL_CHARS]}…"

    return [shorten(text) for text in texts]


def _ambiguous(keys: list[str], identities: list[str]) -> set[str]:
    """Returns the keys that occur with more than one identity."""
    first: dict[str, str] = {}
    pairs = zip(keys, identities, strict=True)
    return {key for key, identity in pairs if first.setdefault(key, identity) != identity}


def _with_hashes(texts: list[str], keys: list[str], identities: list[str]) -> list[str]:
    """Appends a hash of its identity to each text whose key is ambiguous."""
    ambiguous = _ambiguous(keys, identities)
    hashes = {one: hashlib.sha256(one.encode()).hexdigest() for one in identities}
    digits = HASH_DIGITS
    while len({one[:digits] for one in hashes.values()}) < len(hashes):
        digits += 1
    return [
        f"{text} #{hashes[identity][:digits]}" if key in ambiguous else text
        for text, key, identity in zip(texts, keys, identities, strict=True)
    ]


def _distinguishing_types(values: list[Any], labels: list[Any], references: list[str]) -> list[str]:
    """The column ``<argument>_type``, which is empty if the labels tell all values apart."""
    kinds = [type(one).__name__ for one in values]
    if set(kinds) in ({"int"}, {"float"}, {"str"}):
        return []
    keys = [_appearance(label) for label in labels]
    if not _ambiguous(keys, references):
        return []
    typed = [f"{kind} {key}" for kind, key in zip(kinds, keys, strict=True)]
    return _with_hashes(kinds, typed, references)


def _appearance(label: Any) -> str:
    """Returns a label as a printed table shows it, so that 1 and "1" compare equal."""
    if isinstance(label, list):
        return json.dumps(label, sort_keys=True)
    if not isinstance(label, dict):
        return "" if label is None else str(label)
    cells = ((name, _appearance(one)) for name, one in label.items())
    return label.get("$float") or label.get("$int") or str(sorted(one for one in cells if one[1]))
