"""Reads the function and arguments of a call from the archive that ``acme_js`` has written.

The archive is one graph of objects in three layers, each of which may refer to those above it:

    process   the set-up and the initializer                read once in each process
    shared    the function, and the arguments of all calls  read anew for each call
    values    the arguments of one call                     read anew for each call

Reading them also fills ``__main__``. ``docs/reference/serve.md`` describes the format.

Start at ``Archive``. It reads bytes through ``Entries``, and unpickles them with ``_Layer``.
"""

from __future__ import annotations

import ast
import binascii
import contextlib
import gc
import importlib.machinery
import io
import json
import linecache
import marshal
import mmap
import os
import pickle
import sys
import types
import weakref
from collections.abc import Mapping, Sequence
from typing import IO, Any

from _acme.kernel import set_up
from _acme.observing import context_reads
from _acme.randomness import generators


class Entries:
    """The files of a map: a zip archive, and the large buffers beside it."""

    def __init__(self, spec: dict[str, Any]) -> None:
        import zipfile

        self._spec = spec
        #: The archive of a map that stores nothing comes with its description.
        self._bytes = binascii.a2b_base64(spec.get("archive", ""))
        with self._open_archive() as file:
            self._archive = zipfile.ZipFile(file)
        self.names = set(self._archive.namelist())
        #: The current call's own archive entries, if it was submitted to a growing map.
        self._carried: Mapping[str, Any] = {}
        #: The entries read by the previous call and by the current call.
        self._last: dict[str, bytes] = {}
        self._used: dict[str, bytes] = {}
        #: The memory-mapped files that were opened for the current call.
        self.maps: list[weakref.ref[mmap.mmap]] = []

    def __contains__(self, name: str) -> bool:
        return name in self._carried.get("entries", self.names)

    def begin_call(self, carried: Mapping[str, Any]) -> None:
        self._carried = carried
        self._last, self._used = self._used, {}
        # Collect garbage, since reference cycles could keep the previous call's memory-mapped
        # files, and their modified pages, alive.
        for generation in (1, 2):
            if any(one() is not None for one in self.maps):
                gc.collect(generation)
        self.maps.clear()

    def read(self, name: str) -> bytes:
        if name in self._carried.get("entries", ()):
            return bytes(self._carried["entries"][name])
        data = self._used.get(name) or self._last.get(name)
        if data is None:
            # Reopen the archive for each read, since NFS cannot delete a folder with an open file.
            with self._open_archive() as self._archive.fp:
                data = self._archive.read(name)
        self._used[name] = data
        return data

    def buffer(self, name: str) -> Any:
        if name in self:
            return bytearray(self.read(name))
        # Map the file copy-on-write, so that processes share its unmodified pages.
        with self._open(name) as file:
            mapped = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
        self.maps.append(weakref.ref(mapped))
        return mapped

    def _open_archive(self) -> IO[bytes]:
        return io.BytesIO(self._bytes) if self._bytes else self._open(self._spec["files"][0], True)

    def _open(self, name: str, is_of_map: bool = False) -> IO[bytes]:
        folder = (self._spec if is_of_map else self._carried or self._spec)["folder"]
        path = os.path.join(folder, name)
        try:
            return open(path, "rb")
        except FileNotFoundError:
            raise FileNotFoundError(
                f"{path}, which holds the function or its arguments, is missing here: work in a "
                "folder that all nodes share, and run the map again from Python"
            ) from None


class _Layer(pickle.Unpickler):
    """Unpickles one entry. A persistent id is a layer's index and a position in its memo."""

    def __init__(self, entries: Entries, name: str, above: Sequence[_Layer] = ()) -> None:
        file = io.BytesIO(entries.read(name))
        super().__init__(file, buffers=[entries.buffer(x) for x in json.loads(file.readline())])
        self._above = above
        self._objects: dict[int, Any] | None = None
        self.value = self.load()

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        return context_reads.load_code if found is marshal.loads else found

    def persistent_load(self, reference: tuple[int, int]) -> Any:
        number, position = reference
        layer = self._above[number]
        if layer._objects is None:
            layer._objects = layer.memo.copy()
        return layer._objects[position]


class Archive:
    """Call ``initialize`` once in each process, and then ``load`` for each call."""

    def __init__(self, spec: dict[str, Any]) -> None:
        self.entries = Entries(spec)
        #: False for archives of version 0.3.0, which pickled function and arguments separately.
        self._has_layers = "shared" in self.entries
        #: The last call's copies of the generators that several calls have; see ``streams.py``.
        self.generators: Sequence[tuple[Any, ...]] = ()
        #: The variables of ``__main__`` after the initializer.
        self.variables: dict[str, Any] = {}
        self._add_sources()

    def _add_sources(self) -> None:
        for filename, lines in json.loads(self.entries.read("sources")).items():
            linecache.cache[filename] = (0, None, lines, filename)

    def initialize(self, setting_up: Any = contextlib.nullcontext) -> None:
        """Creates the ``__main__`` from which every call of this process starts."""
        if not self._has_layers:
            return
        self._main = sys.modules["__main__"] = types.ModuleType("__main__")
        # Keeps multiprocessing from running the user's script in the processes that it spawns.
        self._main.__spec__ = importlib.machinery.ModuleSpec("__main__", None)
        self._process = _Layer(self.entries, "process")
        self.entries.maps.clear()
        initializer, args, *steps = self._process.value
        if steps or initializer is not None:
            with setting_up():
                for step in steps:
                    set_up.repeat(*step)
                if initializer is not None:
                    initializer(*args)
        self.variables = dict(vars(self._main))

    def load(
        self, references: Mapping[str, str], carried: Mapping[str, Any] | None = None
    ) -> tuple[Any, dict[str, Any]]:
        """Returns fresh copies of the function and of its arguments, by name."""
        identity = references
        references = {k: one for k, one in references.items() if k != generators.REPEAT}
        if not self._has_layers:
            self.entries.begin_call({})
            function = _Layer(self.entries, "function").value
            return function, {name: self._value(one, ()) for name, one in references.items()}
        scope = vars(self._main)
        for name in reversed([one for one in scope if one not in self.variables]):
            del scope[name]
        scope.update(self.variables)
        self.entries.begin_call(carried or {})
        if carried and "sources" in self.entries:
            self._add_sources()
        shared = _Layer(self.entries, "shared", [self._process])
        self.generators = shared.value.get("generators", ())
        for _, generator, root, _ in self.generators:
            if root is not None:
                generators.start_stream(generator, root, generators.call_key(identity))
        layers = [self._process, shared]
        function, values = shared.value["function"], shared.value["arguments"]
        linked = linked_entry({k: one for k, one in references.items() if k not in values})
        if linked in self.entries:
            values.update(_Layer(self.entries, linked, layers).value)
        # Archives of 0.5.0 do not have the order of the keywords.
        names = [name for name in shared.value.get("order", references) if name in references]
        return function, {
            name: values[name] if name in values else self._value(references[name], layers)
            for name in names
        }

    def _value(self, reference: str, layers: Sequence[_Layer]) -> Any:
        """Returns the argument for a reference: ``#`` and an entry's name, ``=`` and a literal, or
        else a NumPy scalar as its dtype and its bytes in hexadecimal.
        """
        kind, text = reference[0], reference[1:]
        if kind == "#":
            return _Layer(self.entries, text, layers).value
        if kind == "=":
            return ast.literal_eval(text)
        import numpy

        dtype, _, digits = text.partition(" ")
        return numpy.frombuffer(bytes.fromhex(digits), dtype)[0]


def linked_entry(references: Mapping[str, str]) -> str:
    """Returns the name of the entry that holds a call's arguments if they share objects."""
    return "linked " + " ".join(k + one for k, one in sorted(references.items()) if one[0] == "#")
