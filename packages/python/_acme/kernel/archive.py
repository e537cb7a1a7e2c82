"""Reads the function and arguments of a call from the archive that ``acme_js`` has written.

The archive is one graph of objects in three layers, each of which may refer to those above it:

    process   the set-up and the initializer                read once in each process
    shared    the function, and the arguments of all calls  read anew, unless it has no state
    values    the arguments of one call                     read anew for each call

Reading them also fills ``__main__``. The archive is a zip file with these further entries:

    a fingerprint         that value
    linked x#3fa9… y#…    those arguments of a call that share objects with each other
    settings of numpy     a plain pickle of that library's settings
    sources, kernel       JSON: source lines, the names of cells and variables for failures,
                          and the address at which the program shares objects

An entry with objects is a line of JSON that lists its out-of-band buffers, followed by a pickle of
protocol 5. A persistent id ``(0, n)`` or ``(1, n)`` is object ``n`` in the memo of ``process`` or
``shared``. Buffers are named ``<SHA-256 prefix>.bin``. Those of 1 MiB or more are files, which are
mapped copy-on-write for each call, and the others are entries.

A call of a growing map carries its own entries. If they reach 1 MiB, it carries an empty entry
``<SHA-256 prefix>.entries`` instead, which names a file in its folder with a pickled dict of them.
That limit is 64 MiB on a cluster that was set up beforehand, whose workers may not see the folder.

Start at ``Archive``. It reads bytes through ``Entries``, and unpickles them with ``_Layer``.
"""

from __future__ import annotations

import ast
import binascii
import contextlib
import functools
import gc
import importlib.machinery
import io
import json
import linecache
import marshal
import mmap
import os
import pickle
import re
import sys
import types
import weakref
from collections.abc import Iterator, Mapping, Sequence
from typing import IO, Any

from _acme.kernel import set_up, stateless
from _acme.observing import context_reads
from _acme.randomness import generators

#: Ends the name of a file with a pickled dict of entries, which a submitted call may refer to.
BUNDLE_SUFFIX = ".entries"
#: The literals that need no parser: an integer, a float, and a string without escapes.
_SIMPLE_LITERAL = re.compile(r"(-?[0-9]+)|(-?[0-9]+\.[0-9]+)|'([^'\\]*)'")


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
        #: The files of entries that the current call has, by name.
        self._bundles: dict[str, dict[str, bytes]] = {}
        #: The entries read by the previous call and by the current call.
        self._last: dict[str, bytes] = {}
        self._used: dict[str, bytes] = {}
        #: The memory-mapped files that were opened for the current call.
        self.maps: list[weakref.ref[mmap.mmap]] = []

    def __contains__(self, name: str) -> bool:
        return name in self._carried.get("entries", self.names)

    def begin_call(self, carried: Mapping[str, Any]) -> None:
        self._carried = carried and {**carried, "entries": self._unbundled(carried)}
        self._last, self._used = self._used, {}
        # Collect garbage, since reference cycles could keep the previous call's memory-mapped
        # files, and their modified pages, alive.
        for generation in (1, 2) if self.maps else ():
            if any(one() is not None for one in self.maps):
                gc.collect(generation)
        self.maps.clear()

    def _unbundled(self, carried: Mapping[str, Any]) -> Mapping[str, bytes]:
        """Returns a call's entries, including those that were too large to be sent with it."""
        entries: Mapping[str, bytes] = carried["entries"]
        names = [name for name in entries if name.endswith(BUNDLE_SUFFIX)]
        self._bundles = {name: self._bundles[name] for name in names if name in self._bundles}
        for name in names:
            if name not in self._bundles:
                with self._open(name, carried["folder"]) as file:
                    self._bundles[name] = pickle.load(file)
            entries = {**entries, **self._bundles[name]}
        return entries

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
        with self._open(name, (self._carried or self._spec)["folder"]) as file:
            mapped = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
        self.maps.append(weakref.ref(mapped))
        return mapped

    def _open_archive(self) -> IO[bytes]:
        if self._bytes:
            return io.BytesIO(self._bytes)
        return self._open(self._spec["files"][0], self._spec["folder"])

    def _open(self, name: str, folder: str) -> IO[bytes]:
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
        #: What the pickle has looked up by name, each after its module's name.
        self.imported: list[tuple[str, Any]] = []
        self.codes: list[types.CodeType] = []
        self.value = self.load()

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        self.imported.append((module, found))
        # A bound method in the memo would be a reference cycle, which keeps the arguments alive.
        return functools.partial(_load_code, self.codes) if found is marshal.loads else found

    def objects(self) -> dict[int, Any]:
        """What the pickle has made, by position."""
        if self._objects is None:
            self._objects = self.memo.copy()
        return self._objects

    def persistent_load(self, reference: tuple[int, int]) -> Any:
        number, position = reference
        return self._above[number].objects()[position]


def _load_code(codes: list[types.CodeType], data: bytes) -> types.CodeType:
    codes.append(context_reads.load_code(data))
    return codes[-1]


class Archive:
    """Call ``initialize`` once in each process, and then ``load`` for each call."""

    def __init__(self, entries: Entries) -> None:
        self.entries = entries
        #: The last call's copies of the generators that several calls have; see ``streams.py``.
        self.generators: Sequence[tuple[Any, ...]] = ()
        #: The variables of ``__main__`` after the initializer.
        self.variables: dict[str, Any] = {}
        #: The pickle of the layer ``shared`` that was last examined for state.
        self._examined = b""
        #: That layer, as long as it can serve further calls.
        self._kept: tuple[_Layer, stateless.Referents] | None = None
        self._add_sources()

    def _add_sources(self) -> None:
        for filename, lines in json.loads(self.entries.read("sources")).items():
            linecache.cache[filename] = (0, None, lines, filename)

    def initialize(self, setting_up: Any = contextlib.nullcontext) -> None:
        """Creates the ``__main__`` from which every call of this process starts."""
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
                    _initialize(initializer, args)
        self.variables = dict(vars(self._main))
        lasting = [*self.variables.values(), *self._process.memo.copy().values()]
        self._lasting = {id(one): one for one in lasting}

    def load(
        self, references: Mapping[str, str], carried: Mapping[str, Any] | None = None
    ) -> tuple[Any, dict[str, Any]]:
        """Returns the function and its arguments by name, untouched by any earlier call."""
        identity, references = references, dict(references)
        references.pop(generators.REPEAT, None)
        layers = self.layers(carried or {})
        shared = layers[1]
        self.generators = shared.value.get("generators", ())
        if self.generators:
            generators.start_streams(self.generators, generators.call_key(identity))
        function, values = shared.value["function"], shared.value["arguments"]
        stored = {k: one for k, one in references.items() if one[0] == "#" and k not in values}
        if stored and (linked := linked_entry(stored)) in self.entries:
            values = {**values, **_Layer(self.entries, linked, layers).value}
        return function, {
            name: values[name] if name in values else self._value(references[name], layers)
            for name in shared.value.get("order", references)
            if name in references
        }

    def layers(self, carried: Mapping[str, Any], kept: Sequence[_Layer] = ()) -> list[_Layer]:
        """Returns the layers above a call's values. Only those after ``kept`` are read."""
        if kept:
            self.entries.begin_call(carried)
            self._add_sources()
        layers = list(kept or [self._process, self._begin_call(carried)])
        while carried and (name := added_entry(len(layers))) in self.entries:
            layers.append(_Layer(self.entries, name, tuple(layers)))
        return layers

    def _begin_call(self, carried: Mapping[str, Any]) -> _Layer:
        """Returns the layer ``shared`` for the next call, and gives ``__main__`` its variables."""
        if self._kept is None or not self._kept[1].are_intact():
            self._drop_shared()
        self.entries.begin_call(carried)
        if carried and "sources" in self.entries:
            self._add_sources()
        data = self.entries.read("shared")
        if self._kept is not None:
            if data == self._examined:
                for code in self._kept[0].codes:
                    context_reads.note_code(code)
                return self._kept[0]
            self._drop_shared()
        shared = _Layer(self.entries, "shared", [self._process])
        if data != self._examined:
            self._examined = data
            members = _members(shared.value)
            referents = stateless.referents_of(members, shared.imported, self._lasting)
            self._kept = (shared, referents) if referents else None
        return shared

    def _drop_shared(self) -> None:
        self._kept = None
        scope = vars(self._main)
        for name in reversed([one for one in scope if one not in self.variables]):
            del scope[name]
        scope.update(self.variables)

    def _value(self, reference: str, layers: Sequence[_Layer]) -> Any:
        """Returns the argument for a reference: ``#`` and an entry's name, ``=`` and a literal, or
        else a NumPy scalar as its dtype and its bytes in hexadecimal.
        """
        kind, text = reference[0], reference[1:]
        if kind == "#":
            return _Layer(self.entries, text, layers).value
        if kind == "=":
            return _literal(text)
        import numpy

        dtype, _, digits = text.partition(" ")
        return numpy.frombuffer(bytes.fromhex(digits), dtype)[0]


def _initialize(initializer: Any, args: Sequence[Any]) -> None:
    try:
        initializer(*args)
    except (Exception, SystemExit) as error:
        name = getattr(initializer, "__name__", type(initializer).__name__)
        problem = f"{type(error).__name__}: {error}"
        # The frames tell whether the error is due to the reuse of this process.
        wrapped = RuntimeError(f"the initializer {name} raised {problem}")
        raise wrapped.with_traceback(error.__traceback__) from error.__cause__ or error.__context__


def _members(shared: dict[str, Any]) -> Iterator[Any]:
    """Yields the objects of the layer ``shared``, without the lists and dicts that hold them."""
    for part in shared.values():
        yield from part.values() if type(part) is dict else part if type(part) is list else [part]


def _literal(text: str) -> Any:
    simple = _SIMPLE_LITERAL.fullmatch(text)
    if simple is None:
        return ast.literal_eval(text)
    return int(text) if simple[1] else float(text) if simple[2] else simple[3]


def added_entry(number: int) -> str:
    """Returns the name of a layer that a live pool has added below ``shared``."""
    return f"shared {number}"


def linked_entry(references: Mapping[str, str]) -> str:
    """Returns the name of the entry that holds a call's arguments if they share objects."""
    return "linked " + " ".join(k + one for k, one in sorted(references.items()) if one[0] == "#")
