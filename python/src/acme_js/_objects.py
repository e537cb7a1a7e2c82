"""Describes the function and arguments of a map to ``acme serve``, and writes their pickles."""

from __future__ import annotations

import functools
import io
import json
import keyword
import linecache
import marshal
import math
import os
import pickle
import sys
import types
import uuid
import warnings
import zipfile
from collections.abc import Callable
from typing import IO, Any

import cloudpickle
import numpy

from acme_js._arguments import Calls
from acme_js._fingerprint import CACHED_FUNCTION, Fingerprints, is_imported, place_of
from acme_js._labels import describe_arguments
from acme_js._settings import changed_settings

#: Memory of this size gets a file of its own, which workers map instead of reading it.
MAPPED_BYTES = 2**20
#: A captured variable of more is named in a warning.
CAPTURED_BYTES = 100_000_000
#: A longer text is pickled like any other object.
LITERAL_CHARS = 200


class PickledMap:
    def __init__(self, function: Callable[..., Any], name: str, calls: Calls) -> None:
        self._fingerprints = found = Fingerprints()
        self._objects: dict[str, Any] = {"function": function}
        parts = found.parts(name, function)
        for variable, size in found.sizes.items():
            if size > CAPTURED_BYTES:
                warnings.warn(
                    f"{name} uses the variable {variable} ({size / 1e6:.0f} MB), which is stored "
                    "with the run and read by every worker; if calls need only a part, pass that",
                    stacklevel=4,
                )
        # Those of the shared values first, since only they give all calls the same numbers.
        order = sorted(calls.columns.items(), key=lambda one: not one[1].is_shared)
        repeated = set(found.generators)
        references = {}
        for argument, column in order:
            references[argument] = [self._reference(argument, one) for one in column.values]
            repeated |= found.generators if column.is_shared else set()
        if repeated and calls.count > 1:
            warnings.warn(
                f"every call gets the random generator in {min(repeated)} in the same state, and "
                'draws the same numbers: make one in the function, from os.environ["ACME_SEED"]',
                stacklevel=4,
            )
        folders = _users_folders()
        for setting in changed_settings(found.modules, folders):
            warnings.warn(
                f"{setting}, which workers import: pass the value as an argument, or edit the "
                "file and reload the module",
                stacklevel=4,
            )
        self._pickled = {"parts": parts, "positional": calls.positional, "path": folders}
        self.request = {
            "name": name,
            "imports": sorted(filter(_is_module_name, found.modules)),
            "count": calls.count,
            "arguments": describe_arguments(calls, references),
            "pickled": {**self._pickled, "folder": "", "files": []},
        }

    def _reference(self, name: str, value: Any) -> str:
        kind = type(value)
        if kind in (type(None), bool) or (kind is float and math.isfinite(value)):
            return f"={value!r}"
        is_short = kind is str and len(value) <= LITERAL_CHARS
        if is_short or (kind is int and value.bit_length() <= 64):
            return f"={value!a}"
        if isinstance(value, (numpy.number, numpy.bool_)) and kind is value.dtype.type:
            return f"~{value.dtype.str} {value.tobytes().hex()}"
        fingerprint = self._fingerprints.of(name, value)
        self._objects[fingerprint] = value
        return f"#{fingerprint}"

    def write(self, folder: str, syncs: bool) -> None:
        """Only large buffers are reused from earlier maps: the pickles of one belong together."""
        archive = f"{uuid.uuid4().hex}.zip"
        files = {archive: None}

        def store(buffer: pickle.PickleBuffer) -> str:
            # The hash of a whole array is known already.
            owner: Any = memoryview(buffer).obj
            is_array = type(owner) is numpy.ndarray and owner.nbytes == buffer.raw().nbytes
            name = (
                f"{self._fingerprints.of_buffer(owner if is_array else buffer, buffer.raw())}.bin"
            )
            if not os.path.exists(os.path.join(folder, name)):
                _publish(os.path.join(folder, name), lambda file: file.write(buffer.raw()), syncs)
            files[name] = None
            return name

        def write_archive(file: IO[bytes]) -> None:
            with zipfile.ZipFile(file, "w") as entries:
                for name, value in self._objects.items():
                    pickler = _Pickler(self._fingerprints)
                    pickler.dump(value)
                    head = json.dumps([store(buffer) for buffer in pickler.large]).encode()
                    entries.writestr(name, head + b"\n" + pickler.file.getvalue())
                sources = {name: linecache.getlines(name) for name in self._fingerprints.sources}
                entries.writestr("sources", json.dumps(sources))

        _publish(os.path.join(folder, archive), write_archive, syncs)
        names = sorted(self._fingerprints.variable_names)
        place = {"folder": folder, "files": list(files)}
        self.request["pickled"] = {**self._pickled, **place, "variableNames": names}


class _Pickler(cloudpickle.Pickler):
    def __init__(self, fingerprints: Fingerprints) -> None:
        self._fingerprints = fingerprints
        self.file = io.BytesIO()
        self.large: list[pickle.PickleBuffer] = []
        super().__init__(self.file, protocol=5, buffer_callback=self._stays_inside)

    def _stays_inside(self, buffer: pickle.PickleBuffer) -> bool:
        if buffer.raw().nbytes >= MAPPED_BYTES:
            self.large.append(buffer)
        return buffer.raw().nbytes < MAPPED_BYTES

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if kind is numpy.memmap:
            return numpy.asarray(value).__reduce_ex__(5)
        if kind is numpy.ndarray and not value.flags.forc:
            # NumPy would put its elements into the pickle.
            return numpy.ascontiguousarray(value).__reduce_ex__(5)
        if kind is types.CodeType:
            # cloudpickle drops the file name, by which tracebacks find their lines.
            return marshal.loads, (marshal.dumps(value),)
        if place := place_of(value):
            return getattr, (sys.modules[place[0]], place[1])
        if kind is CACHED_FUNCTION and not is_imported(value):
            return functools.lru_cache(**value.cache_parameters()), (value.__wrapped__,)
        reduced = super().reducer_override(value)
        if isinstance(reduced, tuple) and reduced[0].__name__.startswith("_make_skeleton"):
            # In place of cloudpickle's random id, so that a result finds its class in any kernel.
            args = (*reduced[1][:-2], self._fingerprints.of_definition(value), reduced[1][-1])
            return (reduced[0], args, *reduced[2:])
        return reduced


def _publish(path: str, write: Callable[[IO[bytes]], object], syncs: bool) -> None:
    """A file that has its name is whole, also after a power failure."""
    temporary = f"{path}.{uuid.uuid4().hex}.tmp"
    try:
        with open(temporary, "wb") as file:
            write(file)
            file.flush()
            if syncs:
                os.fsync(file.fileno())
        os.replace(temporary, path)
    finally:
        if os.path.exists(temporary):
            os.remove(temporary)


def _users_folders() -> list[str]:
    """Those on ``sys.path`` that the interpreter of a worker would not have by itself."""
    cwd = os.getcwd()
    own = tuple(os.path.join(prefix, "lib") for prefix in (sys.prefix, sys.base_prefix))
    folders = [os.path.abspath(one) for one in sys.path if isinstance(one, str)]
    users = [one for one in folders if os.path.isdir(one) and not one.startswith(own)]
    users = [one for one in dict.fromkeys(users) if "-packages/" not in f"{one}/"]
    # So that the project can be moved.
    return [os.path.relpath(one) if f"{one}/".startswith(f"{cwd}/") else one for one in users]


def _is_module_name(name: str) -> bool:
    parts = name.split(".")
    is_valid = all(part.isidentifier() and not keyword.iskeyword(part) for part in parts)
    return is_valid and name != "__main__"
