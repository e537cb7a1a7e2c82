"""Stores the results of a function that ``acme_js`` has pickled, with their exact types.

A "recipe" is a small pickle that rebuilds a result from its HDF5 datasets. Each of its persistent
ids is the JSON of ``[number of the dataset, shape, description]``, with one of these descriptions:

    "bool", "int", "float", "complex", "str", "bytes"  that built-in type
    ["array", dtype], ["scalar", dtype]                a NumPy array or scalar
    ["list", runs], ["tuple", runs]                    the first axis; a run is [description, count]
    "pickle"                                           the dataset has the bytes of a pickle

``bytes`` are stored as text if they are ASCII, and else as ``uint8``.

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
import sys
from typing import Any

from _acme.pickling import pickler
from _acme.storing import returned

#: The maximum size of a recipe, which goes in the journal and an attribute. Results that need a
#: longer one are pickled.
RECIPE_BYTES = 16_384
#: The maximum columns for a tuple of scalars; equal to ``FIELDS_MAX`` in ``fields.py``.
COLUMNS_MAX = 1500
#: Floats represent every integer up to this exactly.
EXACT_INTEGERS = 2**53
#: A result with a larger array, or with more text in one, is pickled. Node 20 has no larger
#: buffers, and text would have to pass through it.
DATASET_BYTES, TEXT_BYTES = 2**32 - 1, 2**27
#: The most layouts of results that are remembered.
LAYOUTS_MAX = 256


class Results:
    """Converts results for storage. ``rules`` is the module ``results``, and ``spec`` is the
    worker's ``load`` request.
    """

    def __init__(self, rules: Any, spec: dict[str, Any]) -> None:
        self._rules = rules
        #: A result's number of dimensions, if results are stacked.
        self._rank: int | None = spec.get("rank")
        self._folder = spec["pickled"].get("resultsFolder", spec["pickled"]["folder"])
        #: The Python types and the kind of earlier results, by ``_layout_of``.
        self._known: dict[Any, tuple[dict[str, Any], str]] = {}

    def stored(self, value: Any, form: str) -> tuple[str, Any]:
        """Like ``results.stored``, but with the original ACME's rule for what is a dataset."""
        if form == "nothing":
            return "value", None
        is_object = self._rank is None and (value is None or type(value) is dict)
        if form in ("datasets", "stacked") and not is_object:
            try:
                return "typed", self._typed_like_earlier(value)
            except self._rules.Unstorable:
                pass
        if form == "bytes":
            return "value", returned.pickle_or_path(value, self._folder)
        return "pickle", pickler.dumps(value)

    def _typed_like_earlier(self, value: Any) -> list[Any]:
        """Like ``_typed``, which takes longer than a short call, but once for each layout."""
        layout = _layout_of(value) if self._rank is None else None
        if layout not in self._known:
            typed = self._typed(value)
            if layout is not None and len(self._known) < LAYOUTS_MAX:
                self._known[layout] = dict(typed[0]), typed[3]
            return typed
        types, original = self._known[layout]
        if original in ("list", "tuple"):
            return [dict(types), [], list(value), original]
        dataset = sys.modules["numpy"].asarray([value] if original == "scalar" else value)
        return [dict(types), [], [dataset], original]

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
                datasets.append(numpy.frombuffer(pickler.dumps(member), "u1"))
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
            if dataset.nbytes > DATASET_BYTES:
                raise self._rules.Unstorable
            # Only an array in this order can be written without passing through Node.
            return dataset if dataset.flags.c_contiguous else numpy.ascontiguousarray(dataset)
        try:
            texts = numpy.asarray(dataset, dtype=object)
            # HDF5 strings cannot contain NUL or lone surrogates.
            joined = "".join(texts.flat).encode()
            if texts.size > 0 and len(joined) <= TEXT_BYTES and b"\0" not in joined:
                return texts.astype(str)
        except (TypeError, ValueError):
            pass
        raise self._rules.Unstorable


def _layout_of(value: Any) -> Any:
    """Returns all that a result's recipe depends on, if it is plain text, a number, an array of
    numbers, or a flat list or tuple of one of the last two. Returns None for any other result.
    """
    kind = type(value)
    if kind is str:
        return kind if len(value) <= RECIPE_BYTES and value.isprintable() else None
    if kind is not tuple and kind is not list:
        return _number_type(value) or _array_type(value)
    if not 0 < len(value) <= COLUMNS_MAX:
        return None
    members = tuple(map(_number_type if _number_type(value[0]) else _array_type, value))
    # A recipe keeps the identity of an array that is listed twice.
    is_repeated = type(members[0]) is tuple and len(set(map(id, value))) < len(value)
    return None if None in members or is_repeated else (kind, members)


def _number_type(value: Any) -> type | None:
    kind = type(value)
    if kind is float or kind is bool or (kind is int and abs(value) <= EXACT_INTEGERS):
        return kind
    return kind if kind is getattr(sys.modules.get("numpy"), "float64", None) else None


def _array_type(value: Any) -> tuple[str, tuple[int, ...]] | None:
    if type(value) is not getattr(sys.modules.get("numpy"), "ndarray", None):
        return None
    is_plain = value.dtype.kind in "biufc" and value.flags.c_contiguous
    return (value.dtype.str, value.shape) if is_plain else None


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
