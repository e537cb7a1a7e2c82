"""Stores the results of a function that ``acme_js`` has pickled, with their exact types.

A "recipe" is a small pickle that rebuilds a result from its HDF5 datasets; see
``docs/reference/serve.md``.

Start at ``Results.stored``. "ACME" in capitals is the original Python package, whose rules decide
which parts of a result become datasets.
"""

from __future__ import annotations

import binascii
import io
import itertools
import json
import math
import numbers
from collections.abc import Callable
from typing import Any

#: The maximum size of a recipe, which goes in the journal and an attribute. Results that need a
#: longer one are pickled.
RECIPE_BYTES = 16_384
#: The maximum columns for a tuple of scalars; equal to ``FIELDS_MAX`` in ``fields.py``.
COLUMNS_MAX = 1500
#: Floats represent every integer up to this exactly.
EXACT_INTEGERS = 2**53


class Results:
    """Converts results for storage. ``rules`` is the module ``results``, and ``rank`` is a result's
    number of dimensions if results are stacked.
    """

    def __init__(self, rules: Any, dumps: Callable[[Any], bytes], rank: int | None) -> None:
        self._dumps = dumps
        self._rules = rules
        self._rank = rank

    def stored(self, value: Any, form: str) -> tuple[str, Any]:
        """Like ``results.stored``, but with the original ACME's rule for what is a dataset."""
        if form == "nothing":
            return "value", None
        if form in ("datasets", "stacked"):
            try:
                return "typed", self._typed(value)
            except self._rules.Unstorable:
                pass
        return "value" if form == "bytes" else "pickle", self._dumps(value)

    def _typed(self, value: Any) -> list[Any]:
        """Returns a result's Python types, member names, datasets and kind, or raises Unstorable.
        """
        members = list(value) if isinstance(value, (list, tuple)) else [value]
        names = [str(name) for name in getattr(value, "_fields", ())]
        names = names if isinstance(value, tuple) and len(names) == len(members) else []
        types: dict[str, Any] = {}
        original = _kind_of(value)
        if self._is_one_dataset(value, members):
            datasets = [self._dataset(members)]
            references = {id(value): _reference(0, value, datasets[0])}
            is_record = isinstance(value, tuple) and 0 < len(value) <= COLUMNS_MAX
            if is_record and self._rank is None and datasets[0].dtype.kind != "c":
                types["columns"] = names or [f"result_{at}" for at in range(len(value))]
            names = []
            original = "scalar" if original == "scalar" else "array"
        else:
            datasets, references = self._outputs(members)
        recipe = _recipe(value, references)
        if len(recipe) > RECIPE_BYTES:
            if self._rank is None:
                raise self._rules.Unstorable
            # Keep the result stackable, at the cost of its exact type.
            recipe = _recipe(*self._as_stored(datasets, references, members))
        types["recipe"] = binascii.b2a_base64(recipe, newline=False).decode()
        if self._rank is not None:
            datasets = [_fitted(datasets[0], self._rank), *datasets[1:]]
        else:
            # JavaScript reads an empty list as one, not as an array of floats.
            sources = members if original in ("list", "tuple") else [value]
            datasets = [[] if _is_empty(one) else data for one, data in zip(sources, datasets)]
        return [types, names, datasets, original]

    def _is_one_dataset(self, value: Any, members: list[Any]) -> bool:
        if self._rank is None:
            kinds = (str, numbers.Number)
            return any(all(isinstance(one, kind) for one in members) for kind in kinds)
        import numpy

        # ACME stacks a list's first entry. Stack the whole list instead if that has the right
        # rank.
        is_list = isinstance(value, (list, tuple))
        return is_list and (not members or numpy.ndim(members[0]) == self._rank - 1)

    def _outputs(self, members: list[Any]) -> tuple[list[Any], dict[int, Any]]:
        import numpy

        datasets, references = [], {}
        for at, member in enumerate(members):
            # Convert a stacked array-like, such as a data frame, as h5py does. Others are pickled.
            is_stacked = at == 0 and self._rank is not None
            is_like = hasattr(member, "__array__") and not isinstance(member, numpy.ndarray)
            try:
                plain = numpy.asarray(member) if is_stacked and is_like else member
                datasets.append(self._dataset(plain))
                references[id(member)] = _reference(at, member, datasets[at])
            except self._rules.Unstorable:
                if self._rank is None or at == 0:
                    raise
                datasets.append(numpy.frombuffer(self._dumps(member), "u1"))
                references[id(member)] = [at, datasets[at].shape, "pickle"]
        return datasets, references

    def _as_stored(
        self, datasets: list[Any], references: dict[int, Any], members: list[Any]
    ) -> tuple[Any, dict[int, Any]]:
        """Returns the arguments of ``_recipe`` for a result that is rebuilt from its datasets
        alone.
        """
        several = len(datasets) == len(members)
        exact = [references.get(id(one)) for one in members] if several else [None]
        stored = {
            id(dataset): reference or _reference(at, dataset, dataset)
            for at, (dataset, reference) in enumerate(zip(datasets, exact))
        }
        return datasets[0] if len(datasets) == 1 else tuple(datasets), stored

    def _dataset(self, value: Any) -> Any:
        import numpy

        if isinstance(value, range):
            value = list(value)
        elif type(value) is bytes and value.isascii() and b"\0" not in value:
            # h5py stores bytes as text.
            value = value.decode()
        elif type(value) is numpy.ndarray and value.dtype.kind == "S" and value.tobytes().isascii():
            value = value.astype(str)
        elif isinstance(value, (bytes, bytearray)):
            return numpy.frombuffer(value, "u1")
        dataset = self._rules._dataset(value)
        if isinstance(dataset, numpy.ndarray) and dataset.dtype.kind != "U":
            return dataset
        try:
            texts = numpy.asarray(dataset, dtype=object)
            # HDF5 strings cannot contain NUL or lone surrogates.
            if texts.size > 0 and b"\0" not in "".join(texts.flat).encode():
                return texts.astype(str)
        except (TypeError, ValueError):
            pass
        raise self._rules.Unstorable


def _kind_of(value: Any) -> str:
    """See ``ReturnedKind`` in TypeScript."""
    if isinstance(value, (list, tuple)):
        return "list" if isinstance(value, list) else "tuple"
    return "scalar" if isinstance(value, (str, numbers.Number)) else "array"


def _is_empty(value: Any) -> bool:
    return isinstance(value, (list, tuple)) and not value


def _fitted(dataset: Any, rank: int) -> Any:
    """Drops leading axes of length 1, as NumPy assignment does. Flat arrays are shaped later."""
    extra = dataset.ndim - rank
    if extra < 0 or math.prod(dataset.shape[:extra]) != 1:
        return dataset
    return dataset.reshape(dataset.shape[extra:] or 1)


class _Inexact(Exception):
    """The value cannot be rebuilt exactly from its dataset."""


def _reference(at: int, value: Any, dataset: Any) -> list[Any] | None:
    """Returns a recipe's reference to a dataset, or None if the recipe must embed the value."""
    try:
        return [at, dataset.shape, _description(value, dataset.dtype.kind in "fc")]
    except _Inexact:
        return None


def _description(value: Any, as_float: bool) -> Any:
    """Describes a value's nested types, with equal neighbours run-length encoded."""
    import numpy

    kind = type(value)
    if kind is list or kind is tuple:
        parts = itertools.groupby(_description(one, as_float) for one in value)
        return kind.__name__, [(part, sum(1 for _ in run)) for part, run in parts]
    is_scalar = isinstance(value, numpy.generic) and kind is value.dtype.type
    is_numpy = is_scalar or kind is numpy.ndarray
    if as_float and (kind is int or (is_numpy and value.dtype.kind in "iu")):
        if not numpy.all((-EXACT_INTEGERS <= value) & (value <= EXACT_INTEGERS)):
            raise _Inexact
    if is_numpy:
        return "scalar" if is_scalar else "array", value.dtype.str
    if kind in (bool, int, float, complex, str, bytes):
        return kind.__name__
    raise _Inexact


def _recipe(value: Any, references: dict[int, Any]) -> bytes:
    """Pickles the value, with references in place of the parts that are stored as datasets."""
    import cloudpickle

    file = io.BytesIO()
    pickler = cloudpickle.Pickler(file)
    texts = {key: json.dumps(one) for key, one in references.items() if one is not None}
    pickler.persistent_id = lambda part: texts.get(id(part))
    pickler.dump(value)
    return file.getvalue()
