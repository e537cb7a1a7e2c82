"""Rebuilds a call's result from the data that ``acme serve`` has read.

``Values.of`` decodes a result. It comes as a pickle, or as datasets with a "recipe": a pickle that
restores the original Python types from them. ``docs/reference/serve.md`` describes both.
"""

from __future__ import annotations

import binascii
import contextlib
import functools
import io
import json
import os
import pickle
import sys
from collections.abc import Callable, Sequence
from typing import IO, Any

import numpy

from _acme.storing.returned import IN_FILE
from acme_js._errors import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._spellings import kept_digests
from acme_js._migrations import _fingerprint_0_3
from acme_js._pickling._archive import sent_classes
from acme_js._results._value_files import handed_over, stored_parts

_PYTHON_TYPES = {kind.__name__: kind for kind in (bool, int, float, complex, str)}


class Values:
    """Decodes the results of one request, during which the notebook's classes cannot change.

    ``known`` finds the definitions to which the results of a live pool refer.
    """

    def __init__(self, known: Callable[[int, int], Any] | None = None) -> None:
        self.known = known

    @functools.cached_property
    def fingerprints(self) -> Fingerprints:
        return Fingerprints()

    @functools.cached_property
    def renamed_fingerprints(self) -> Fingerprints:
        return Fingerprints(renamed=kept_digests)

    @functools.cached_property
    def former_fingerprints(self) -> _fingerprint_0_3.Fingerprints:
        return _fingerprint_0_3.Fingerprints()

    def of(self, event: dict[str, Any]) -> Any:
        recipe, parts = event.get("recipe"), event["parts"]
        if "file" in event:
            parts = stored_parts(event["file"], is_pickle=recipe is None)
        if recipe is None:
            return self._unpickled(parts[0])
        datasets = list(map(_dataset, parts, event["dtypes"]))
        data, whole = _read_recipe(recipe)
        if whole is not None and whole[2] != "pickle":
            return _rebuilt(datasets[whole[0]].reshape(whole[1]), whole[2])
        return _Unpickler(io.BytesIO(data), self, event["isTrusted"], datasets).load()

    def _unpickled(self, data: bytes) -> Any:
        # This pickle is safe: acme either created it, or sent it only because the run is trusted.
        if not data.startswith(IN_FILE):
            return _Unpickler(io.BytesIO(data), self, is_trusted=True).load()
        with handed_over(os.fsdecode(bytes(data[len(IN_FILE) :]))) as file:
            return _Unpickler(file, self, is_trusted=True).load()


def _dataset(data: Any, dtype: str) -> Any:
    """Returns a flat array that can be changed."""
    if dtype == "str":
        return numpy.array(bytes(data).decode().split("\0")[:-1], str)
    if dtype[0] == "S":
        return numpy.array([one.decode() for one in numpy.frombuffer(data, dtype).tolist()], str)
    return numpy.frombuffer(bytearray(data) if type(data) is bytes else data, dtype)


@functools.lru_cache
def _read_recipe(text: str) -> tuple[bytes, Any]:
    """Returns the pickle, and its reference if it has nothing else, as for a number or an array."""
    data = binascii.a2b_base64(text)
    with contextlib.suppress(Exception):
        whole = _ReferenceFinder(io.BytesIO(data)).load()
        if type(whole) is _Whole:
            return data, _reference(whole)
    return data, None


class _Whole(str):
    """A reference that was not resolved."""


class _ReferenceFinder(pickle.Unpickler):
    def persistent_load(self, reference: str) -> _Whole:
        return _Whole(reference)

    def find_class(self, module: str, name: str) -> Any:
        raise pickle.UnpicklingError


_reference = functools.lru_cache(json.loads)


class _Unpickler(pickle.Unpickler):
    """Resolves a recipe's references to ``datasets``, and reuses the notebook's own classes."""

    def __init__(
        self, file: IO[bytes], values: Values, is_trusted: bool, datasets: Sequence[Any] = ()
    ) -> None:
        super().__init__(file)
        self._values = values
        self._is_trusted = is_trusted
        self._datasets = datasets
        self._own: list[type] = []

    def persistent_load(self, reference: str) -> Any:
        at, shape, description = _reference(reference)
        array = self._datasets[at].reshape(shape)
        if description == "pickle":
            return _Unpickler(io.BytesIO(array.tobytes()), self._values, self._is_trusted).load()
        return _rebuilt(array, description)

    def find_class(self, module: str, name: str) -> Any:
        if not self._is_trusted:
            raise AcmeError(
                "this result is another user's, and reading it executes their code; if you trust "
                "them, open the run with trust=True",
                "OTHER_USERS_RUN",
            )
        if (module, name) == ("_acme.pooling.values", "known"):
            return self._values.known
        found = super().find_class(module, name)
        if module.startswith("cloudpickle.") and name.startswith("_make_skeleton"):
            return lambda *args: self._own_class(_qualified_name(args), args[-2]) or found(*args)
        if module.startswith("cloudpickle.") and name == "_class_setstate":
            return lambda kind, state: kind if kind in self._own else found(kind, state)
        return found

    def _own_class(self, name: str, fingerprint: str) -> type | None:
        """Returns the notebook's class if its fingerprint matches, so it is reused unmodified."""
        kind: Any = sys.modules["__main__"]
        for part in name.split("."):
            kind = getattr(kind, part, None)
        values = self._values
        for one in kind, sent_classes.get(fingerprint):
            with contextlib.suppress(TypeError):
                if isinstance(one, type) and (
                    values.fingerprints.of_definition(one).digest == fingerprint
                    or values.renamed_fingerprints.of_definition(one).digest == fingerprint
                    or values.former_fingerprints.of_definition(one) == fingerprint
                ):
                    self._own.append(one)
                    return one
        return None


def _qualified_name(skeleton: Sequence[Any]) -> str:
    """Extracts a class's name from the arguments of cloudpickle's ``_make_skeleton_*``."""
    _, name, _, members, *_ = skeleton
    return members.get("__qualname__", name)


def _rebuilt(array: Any, description: Any) -> Any:
    """Converts an array back to the Python or NumPy type that ``description`` names."""
    if description == "bytes":
        return array.item().encode() if array.dtype.kind in "UO" else array.tobytes()
    if isinstance(description, str):
        item = array.item()
        is_real = isinstance(item, complex) and description != "complex"
        return _PYTHON_TYPES[description](item.real if is_real else item)
    kind, detail = description
    if kind in ("list", "tuple"):
        parts = (part for part, count in detail for _ in range(count))
        items = [_rebuilt(array[at, ...], part) for at, part in enumerate(parts)]
        return items if kind == "list" else tuple(items)
    is_real = array.dtype.kind == "c" and numpy.dtype(detail).kind != "c"
    typed = (array.real if is_real else array).astype(detail, copy=False)
    return typed if kind == "array" else typed.reshape(())[()]
