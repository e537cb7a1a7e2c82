"""Pickles the function and arguments of a map into an "archive", which workers load.

Start at ``ArchiveWriter.write``. The archive is one graph of objects in three layers of pickles:
the set-up of a process, what all calls share, and each call's own values. Workers read it with
their ``archive.py``, which describes the layers.
"""

from __future__ import annotations

import copy
import functools
import hashlib
import importlib
import io
import json
import linecache
import operator
import pickle
import sys
import weakref
from collections.abc import Callable, Sequence
from typing import Any

import numpy
from cloudpickle import cloudpickle

from _acme.kernel.archive import linked_entry
from _acme.pickling import definitions, pickler
from acme_js import _sharing
from acme_js._arguments import Calls
from acme_js._fingerprints import _arrays
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._fingerprints._walk import has_identity
from acme_js._pickling import _reducers
from acme_js._pickling._archive_stores import FolderArchive, MemoryArchive
from acme_js._program._surroundings import Surroundings

#: Buffers of at least this size get their own file, which workers memory-map.
MAPPED_BYTES = 2**20
#: Buffers of at least this size get their own zip entry, so that each is stored only once.
SEPARATE_BYTES = 2**14
#: An argument with this many entries is examined for a quicker way to pickle it.
LONG_LIST = 1000

Call = pickler.Call
_MAIN = Call(importlib.import_module, "__main__")
_CLASS_IDS = Call(getattr, cloudpickle, "_DYNAMIC_CLASS_TRACKER_BY_CLASS")
_CLASSES = Call(getattr, cloudpickle, "_DYNAMIC_CLASS_TRACKER_BY_ID")

#: The classes sent to calls, by fingerprint. A result can find a function's local class only here.
sent_classes: weakref.WeakValueDictionary[str, type] = weakref.WeakValueDictionary()


class ArchiveWriter:
    """Writes one archive. ``found`` must already have fingerprinted the function and arguments."""

    def __init__(
        self,
        found: Fingerprints,
        archive: FolderArchive | MemoryArchive,
        surroundings: Surroundings,
    ) -> None:
        self.found, self._surroundings = found, surroundings
        #: The ids of the fingerprinted definitions, which belong in a call's ``__main__``.
        self.fingerprinted = set(found.definitions)
        self.stand_ins: dict[int, Any] = {}
        #: The ids of the objects that every call has: variables and shared arguments.
        self.shared_ids = set(found.code.marks)
        self._archive = archive
        self._numbers: dict[str, dict[bytes, int]] = {}

    def write(
        self,
        code: tuple[Callable[..., Any], tuple[Any, Any]],
        calls: Calls,
        references: dict[str, list[str]],
        generators: list[Any],
    ) -> None:
        """``code`` is ``(function, (initializer, initargs))``."""
        function, initializer = code
        surroundings = self._surroundings
        state, settings = surroundings.state, surroundings.settings
        columns = {k: one for k, one in calls.columns.items() if k in references}
        own = {k: one.values for k, one in columns.items() if not one.is_shared}
        arguments = {k: one.values[0] for k, one in columns.items() if one.is_shared}
        self.shared_ids.update(map(id, arguments.values()))
        # A class that every call needs is stored once, and not with each of its instances.
        kinds = [set(map(type, values)) for values in own.values()]
        classes = [kind for one in kinds if len(one) == 1 for kind in one]
        classes = [kind for kind in classes if id(kind) in self.fingerprinted]
        start = (*initializer, *surroundings.set_up.steps)
        # This writer keeps the two layers, and a cycle would keep the arguments alive.
        writer = weakref.proxy(self)
        process = _Layer(writer, _after(state.steps(), start))
        # Subclasses come first, so that they are made in the order of their definitions.
        whole = {"subclasses": surroundings.subclasses, "function": function}
        whole.update(arguments=arguments, classes=classes, in_texts=surroundings.functions)
        # Listed here, a generator is found by workers however deep it is in an argument.
        lists = {"generators": generators, "order": list(columns)}
        self._shared = _after(state.links(), {**whole, **lists})
        shared = _Layer(writer, self._shared, [process])
        self.layers = [process, shared]
        self._archive.add("process", self._data_of(process))
        self._archive.add("shared", self._data_of(shared))
        self._add_values(own, references, [process, shared])
        for library, values in settings.items():
            self._archive.add(f"settings of {library}", pickler.dumps(values))
        sources = {name: linecache.getlines(name) for name in self.found.sources}
        self._archive.add("sources", json.dumps(sources).encode())
        names = [name for name in vars(sys.modules["__main__"]) if isinstance(name, str)]
        kernel = {"settings": list(settings), "cells": _cells(list(sources)), "names": names}
        if not _sharing.current().is_stored:
            kernel["program"] = _sharing.current().address
        self._archive.add("kernel", json.dumps(kernel).encode())

    def add_layer(self, name: str, above: list[_Layer]) -> _Layer:
        """Writes the layer ``shared`` again, below those of an earlier archive of this program."""
        layer = self.layer_of(self._shared, above, [])
        self._archive.add(name, self._data_of(layer))
        return layer

    def layer_of(self, value: Any, above: list[_Layer], functions: list[Any]) -> _Layer:
        """Pickles a value below these layers. ``functions`` in it have fingerprinted code."""
        own = copy.copy(self)
        own.stand_ins = dict(above[-1].stand_ins)
        own.fingerprinted = self.fingerprinted.union(map(id, functions))
        return _Layer(own, value, above)

    def reducer(self) -> Callable[[Any], Any]:
        """Returns the reducer for values that are pickled apart, where a view is a copy."""
        own = copy.copy(self)
        own.shared_ids = set()
        return _Layer(own, None).reducer_override

    def _add_values(
        self, columns: dict[str, list[Any]], references: dict[str, list[str]], above: list[_Layer]
    ) -> None:
        """Adds an entry per value. A call's arguments that share objects go in one entry.

        Values with one fingerprint may still differ, as in which arrays they share. Their
        references then get a suffix, which says where they are stored but identifies no call.
        """
        names = [name for name in columns if any(one[0] == "#" for one in references[name])]
        objects: dict[int, dict[int, Any]] = {}
        stored: dict[tuple[str, int], str] = {}
        for at in range(len(columns[names[0]]) if names else 0):
            row = {k: references[k][at] for k in names if references[k][at][0] == "#"}
            row = {name: one.partition("/")[0] for name, one in row.items()}
            values = {name: columns[name][at] for name in row}
            layers = {}
            for name, value in values.items():
                if len(row) > 1 and id(value) not in objects:
                    layers[name] = _Layer(self, value, above)
                    objects[id(value)] = layers[name].own_objects()
            owned = {name: objects.get(id(value), {}).keys() for name, value in values.items()}
            linked = {
                name: value
                for name, value in values.items()
                if any(not owned[name].isdisjoint(owned[other]) for other in row if other != name)
            }
            for name in row.keys() - linked.keys():
                key = row[name], id(values[name])
                if key not in stored:
                    data = self._data_of(layers.get(name) or _Layer(self, values[name], above))
                    number = self._number_of(row[name], data)
                    stored[key] = f"{row[name]}/{number}" if number else row[name]
                    self._archive.add(stored[key][1:], data)
                row[name] = stored[key]
            if linked:
                data = self._data_of(_Layer(self, linked, above))
                row[min(linked)] += f"/linked-{self._number_of(linked_entry(row), data)}"
                self._archive.add(linked_entry(row), data)
            for name, reference in row.items():
                references[name][at] = reference

    def _number_of(self, fingerprint: str, data: bytes) -> int:
        """Numbers the different pickles that have this fingerprint."""
        numbers = self._numbers.setdefault(fingerprint, {})
        return numbers.setdefault(hashlib.sha256(data).digest(), len(numbers))

    def _data_of(self, layer: _Layer) -> bytes:
        head = json.dumps([self._store(buffer) for buffer in layer.buffers]).encode()
        return head + b"\n" + layer.file.getvalue()

    def _store(self, buffer: pickle.PickleBuffer) -> str:
        memory = buffer.raw()
        owner: Any = memoryview(buffer).obj
        # Reuse a whole array's hash, except for structured arrays, whose hash omits padding.
        is_array = type(owner) is numpy.ndarray and owner.nbytes == memory.nbytes
        is_known = is_array and not owner.dtype.names
        name = f"{self.found.of_buffer(owner if is_known else buffer, memory)}.bin"
        is_large = memory.nbytes >= MAPPED_BYTES
        (self._archive.add_large if is_large else self._archive.add)(name, memory)
        return name


class _Layer(pickler.Pickler):
    """The pickle of a value. Objects already pickled in the layers ``above`` are referred to
    instead of being stored again.
    """

    def __init__(self, archive: ArchiveWriter, value: Any, above: Sequence[_Layer] = ()) -> None:
        self._archive = archive
        self._above = above
        self.file = io.BytesIO()
        self.buffers: list[pickle.PickleBuffer] = []
        super().__init__(self.file, functools.partial(_stays_inside, self.buffers))
        self.stand_ins = archive.stand_ins
        if self._is_long_and_plain(value):
            pickle.dump(value, self.file, 5)
            self.objects: dict[int, tuple[int, Any]] = {id(value): (0, value)}
            return
        self.dump(value)
        #: The position in the memo and the object itself, by the object's id.
        self.objects = self.memo.copy()
        # See `dumps` for why the memo must be cleared.
        self.clear_memo()

    def _is_long_and_plain(self, value: Any) -> bool:
        """Whether a value is a new list of many numbers or texts. Asking ``persistent_id`` about
        each would take ten times as long as pickling it.
        """
        is_long = type(value) in (list, tuple) and len(value) >= LONG_LIST
        is_new = is_long and self.persistent_id(value) is None
        return is_new and definitions.PLAIN.issuperset(map(type, value))

    def own_objects(self) -> dict[int, Any]:
        """Returns the objects whose identity must be preserved within a call, by id."""
        return {
            key: one
            for key, (_, one) in self.objects.items()
            if key in self._archive.fingerprinted or has_identity(one)
        }

    def persistent_id(self, value: Any) -> tuple[int, int] | None:
        for number, layer in enumerate(self._above):
            if id(value) in layer.objects:
                return number, layer.objects[id(value)][0]
        return None

    def module_of(self, function: Any) -> Any:
        scope = function.__globals__
        is_main = scope is vars(sys.modules["__main__"])
        is_counted = id(function) in self._archive.fingerprinted
        module = _MAIN if is_main and is_counted else super().module_of(function)
        initialized = self._archive.found.initialized
        self.sent.update((id(module), name) for holder, name in initialized if holder == id(scope))
        return module

    def is_unsent(self, holder: Any, name: str) -> bool:
        is_above = any((id(holder), name) in layer.sent for layer in self._above)
        return not is_above and super().is_unsent(holder, name)

    def tracking_id(self, kind: type) -> None:
        """Disables class reuse, so that no call sees an earlier call's changes to a class."""

    def last_steps(self, definition: Any) -> list[Any]:
        if id(definition) not in self._archive.fingerprinted:
            return []
        steps = []
        name = getattr(definition, "__qualname__", "")
        if vars(sys.modules["__main__"]).get(name) is definition and self.is_unsent(_MAIN, name):
            steps.append(Call(setattr, _MAIN, name, definition))
        if isinstance(definition, type):
            # Replace cloudpickle's random id, so that a result finds its class in any kernel.
            digest = self._archive.found.of_definition(definition).digest
            sent_classes[digest] = definition
            steps.append(Call(operator.setitem, _CLASS_IDS, definition, digest))
            steps.append(Call(operator.setitem, _CLASSES, digest, definition))
        return steps

    def reducer_override(self, value: Any) -> Any:
        if type(value) is Call:
            return NotImplemented
        if shared := _sharing.reduce(value, self._archive.found.view_names.get(id(value), "")):
            return shared
        if type(value) in (numpy.ndarray, numpy.memmap):
            return _arrays.reduce(value, is_base_sent=id(value.base) in self._archive.shared_ids)
        if home := self._archive.found.users_modules.home_of(value):
            state = value.__reduce_ex__(5)[2]
            return getattr, home, state, None, None, pickler.helper("set_state")
        return _reducers.reduce(value) or super().reducer_override(value)


def _stays_inside(buffers: list[pickle.PickleBuffer], buffer: pickle.PickleBuffer) -> bool:
    """As a method, it would make a cycle of its layer, which then kept the arguments alive."""
    if buffer.raw().nbytes >= SEPARATE_BYTES:
        buffers.append(buffer)
    return buffer.raw().nbytes < SEPARATE_BYTES


def _after(steps: list[Any], value: Any) -> Any:
    """Pickles as the value, with the steps carried out before it is read."""
    return Call(operator.getitem, (steps, value), 1) if steps else value


def _cells(filenames: list[str]) -> dict[str, str]:
    """Returns IPython's labels, such as ``Cell In[3]``, for the files that are cells."""
    ipython = sys.modules.get("IPython")
    compiler = getattr(ipython and ipython.get_ipython(), "compile", None)
    if compiler is None or not hasattr(compiler, "format_code_name"):
        return {}
    names = {filename: compiler.format_code_name(filename) for filename in filenames}
    return {filename: " ".join(words) for filename, words in names.items() if words}
