"""Rebuilds a call's result from the data that ``acme serve`` has read.

``Values.of`` decodes a result, and ``exception_in`` a failed call's exception. A result comes as a
pickle. If it also has a "recipe", the pickle holds only its arrays, and the recipe is a second
pickle that restores the original Python types from them.
"""

from __future__ import annotations

import binascii
import contextlib
import functools
import io
import json
import pickle
import sys
from collections.abc import Sequence
from typing import Any

import numpy

from acme_js._errors import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._migrations import _fingerprint_0_3
from acme_js._pickling._archive import sent_classes

_PYTHON_TYPES = {kind.__name__: kind for kind in (bool, int, float, complex, str)}


class Values:
    """Decodes the results of one request, during which the notebook's classes cannot change."""

    @functools.cached_property
    def fingerprints(self) -> Fingerprints:
        return Fingerprints()

    @functools.cached_property
    def former_fingerprints(self) -> _fingerprint_0_3.Fingerprints:
        return _fingerprint_0_3.Fingerprints()

    def of(self, event: dict[str, Any]) -> Any:
        # This pickle is safe: acme either created it, or sent it only because the run is trusted.
        value = _Unpickler(event["pickle"], self, is_trusted=True).load()
        if event.get("recipe") is None:
            return value
        recipe = binascii.a2b_base64(event["recipe"])
        return _Unpickler(recipe, self, event["isTrusted"], datasets=value).load()


class _RemoteTraceback(Exception):
    """Shows where on the worker an exception was raised."""


def exception_in(encoded: str | None) -> BaseException | None:
    """Returns a call's own exception. A crash leaves none, and some cannot be unpickled."""
    with contextlib.suppress(Exception):
        error: BaseException
        error, text = Values().of({"pickle": binascii.a2b_base64(encoded or "")})
        BaseException.__setattr__(error, "__cause__", _RemoteTraceback(f"\n{text.rstrip()}"))
        return error
    return None


class _Unpickler(pickle.Unpickler):
    """Resolves a recipe's references to ``datasets``, and reuses the notebook's own classes."""

    def __init__(
        self, data: bytes, values: Values, is_trusted: bool, datasets: Sequence[Any] = ()
    ) -> None:
        super().__init__(io.BytesIO(data))
        self._values = values
        self._is_trusted = is_trusted
        self._datasets = datasets
        self._own: list[type] = []

    def persistent_load(self, reference: str) -> Any:
        at, shape, description = json.loads(reference)
        array = numpy.asarray(self._datasets[at]).reshape(shape)
        if description == "pickle":
            return _Unpickler(array.tobytes(), self._values, self._is_trusted).load()
        return _rebuilt(array, description)

    def find_class(self, module: str, name: str) -> Any:
        if not self._is_trusted:
            raise AcmeError(
                "this result is another user's, and reading it executes their code; if you trust "
                "them, open the run with trust=True",
                "OTHER_USERS_RUN",
            )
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
