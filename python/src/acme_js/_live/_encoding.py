"""Pickles the functions and arguments of a live pool's calls.

``_acme.pooling.messages`` has the format. Start at ``Encoder.prepare``.
"""

from __future__ import annotations

import functools
import io
import itertools
import pickle
import types
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from _acme.pickling import definitions, pickler
from _acme.pooling import messages, values
from _acme.randomness import generators
from acme_js._fingerprints._digests import digest_of
from acme_js._fingerprints._walk import has_identity
from acme_js._futures._batch import GENERATORS_MAX, forget_oldest
from acme_js._live._program_copy import ProgramCopy, is_local
from acme_js._pickling._archive import MAPPED_BYTES, SEPARATE_BYTES

#: What a call adds to a message besides its pickles, roughly.
CALL_BYTES = 64


class Encoded(NamedTuple):
    """One value, or all values of a call."""

    sent: Any
    size: int
    files: Sequence[str] = ()
    #: Whether it has an object that is also in a variable.
    is_fresh: bool = False
    #: The objects in it by id, and the random generators among them.
    objects: dict[int, tuple[int, Any]] = {}
    generators: Sequence[Any] = ()


class SeenGenerators:
    """The random generators in the arguments of a pool's earlier calls."""

    def __init__(self) -> None:
        self._names: dict[int, tuple[Any, str]] = {}
        self._numbers = itertools.count(1)

    def parents(self, seen: Sequence[Any], given: Sequence[Any]) -> list[tuple[Any, ...]]:
        """Returns those that an earlier call has had too, as ``Parent`` in ``streams.py``."""
        direct = set(map(id, _direct_values(given)))
        parents: list[tuple[Any, ...]] = []
        for one in seen:
            if id(one) not in self._names:
                self._names[id(one)] = one, f"the generator {next(self._numbers)} of the arguments"
            elif id(one) in direct and generators.can_split(one):
                name = self._names[id(one)][1]
                parents.append((name, one, generators.digest_of(one), pickle.dumps(one)))
                # As after a map, the next pool gets other numbers.
                generators.advance(one)
            else:
                parents.append((self._names[id(one)][1], one, None, None))
        forget_oldest(self._names, GENERATORS_MAX)
        return parents


def _direct_values(given: Sequence[Any]) -> Iterator[Any]:
    pending = list(given)
    for value in pending:
        yield value
        if type(value) is functools.partial:
            pending += [value.func, *value.args, *value.keywords.values()]
        elif type(value) in (types.MethodType, types.BuiltinMethodType):
            yield value.__self__
        elif is_local(value):
            yield from (one for _, _, one in definitions.closure_of(value))
            yield from (*(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values())


class Encoder:
    """Serves one submission, during which no value changes. So each is pickled only once.

    ``seen`` is None if calls get plain copies of generators. A pickle of ``sent_bytes`` or more
    goes into a file.
    """

    def __init__(self, copy: ProgramCopy, seen: SeenGenerators | None, sent_bytes: int) -> None:
        self.copy, self._seen, self._sent_bytes = copy, seen, sent_bytes
        #: The content of the files that the calls need, by name.
        self.buffers: dict[str, memoryview] = {}
        #: Whether the calls may reach a variable in another way than through their function.
        self.has_other_code = False
        self._unexamined: dict[int, Any] = {}
        self._known: dict[int, tuple[Any, Encoded]] = {}
        self._counted: set[int] = set()
        self._stored: dict[int, tuple[Any, bytes | str]] = {}
        self._linked: dict[tuple[int, int], bool] = {}

    def prepare(self, calls: list[list[Any]]) -> list[Any]:
        """Pickles the values of calls, each of which is a function and its arguments.

        Returns the definitions that the copy of the program lacks. If there are none, ``encode``
        takes each call.
        """
        places, numbers = self.copy.places, messages.NUMBER_TYPES
        for value in itertools.chain.from_iterable(calls):
            if type(value) in numbers or id(value) in self._known:
                continue
            if id(value) in places:
                self.has_other_code |= value is not calls[0][0]
            elif not messages.is_plain(value):
                self._known[id(value)] = value, self._pickled(value)
        return list(self._unexamined.values())

    def encode(self, given: list[Any]) -> Encoded:
        sent, parts, size = [], [], CALL_BYTES
        places, numbers = self.copy.places, messages.NUMBER_TYPES
        for value in given:
            if type(value) in numbers:
                sent.append(value)
            elif place := places.get(id(value)):
                sent.append((messages.KNOWN, *place))
            elif messages.is_plain(value):
                sent.append(value)
                size += len(value)
            else:
                parts.append(self._known[id(value)][1])
                sent.append(parts[-1].sent)
                # A message has a value only once, however many of its calls have it.
                size += 0 if id(value) in self._counted else parts[-1].size
                self._counted.add(id(value))
        if not parts:
            return Encoded(sent, size)
        seen = {id(x): x for one in parts for x in one.generators}
        parents = self._seen.parents(list(seen.values()), given) if self._seen and seen else []
        if parents or any(itertools.starmap(self._are_linked, itertools.combinations(parts, 2))):
            return self._pickled((given, parents))
        files = [name for one in parts for name in one.files]
        return Encoded(sent, size, files, any(one.is_fresh for one in parts))

    def _are_linked(self, one: Encoded, other: Encoded) -> bool:
        """Whether two values share an object, as an optimizer has its model's parameters."""
        key = id(one), id(other)
        if key not in self._linked:
            common = one.objects.keys() & other.objects.keys()
            self._linked[key] = any(_is_mutable(one.objects[x][1]) for x in common)
        return self._linked[key]

    def _pickled(self, value: Any) -> Encoded:
        file = io.BytesIO()
        buffers: list[pickle.PickleBuffer] = []
        quick = _Pickler(file, self.copy, buffers.append)
        try:
            quick.dump(value)
            objects = quick.memo.copy()
        finally:
            quick.clear_memo()
        if quick.unexamined:
            self._unexamined.update((id(one), one) for one in quick.unexamined)
            return Encoded(None, 0)
        kind, is_fresh = messages.PICKLED, not self.copy.variables.isdisjoint(objects)
        self.has_other_code |= is_fresh or quick.has_own_code
        if is_fresh or quick.local_functions:
            writer = self.copy.examined.pickled.writer
            layer = writer.layer_of(value, self.copy.layers, quick.local_functions)
            kind, file, buffers = messages.LAYERED, layer.file, layer.buffers
        data = file.getbuffer()
        pieces = [self._in_file(data) if len(data) >= self._sent_bytes else bytes(data)]
        pieces += map(self._buffer, buffers)
        size = sum(map(len, pieces))
        files = [one for one in pieces if isinstance(one, str)]
        sent = kind, pieces[0], pieces[1:]
        return Encoded(sent, size, files, is_fresh, objects, quick.generators)

    def _buffer(self, buffer: pickle.PickleBuffer) -> bytes | str:
        memory, owner = buffer.raw(), memoryview(buffer).obj
        if id(owner) not in self._stored:
            stored = self._in_file(memory) if memory.nbytes >= MAPPED_BYTES else bytes(memory)
            if getattr(owner, "nbytes", None) != memory.nbytes:
                return stored
            self._stored[id(owner)] = owner, stored
        return self._stored[id(owner)][1]

    def _in_file(self, memory: memoryview) -> str:
        name = f"{digest_of(memory)}.bin"
        self.buffers[name] = memory
        return name


def _is_mutable(value: Any) -> bool:
    return type(value) not in definitions.PLAIN and has_identity(value)


class _Pickler(pickle.Pickler):
    """Refers to the definitions in the copy of the program, and lists those that it lacks.

    Unlike a layer of an archive, it runs no Python code for numbers, texts and containers.
    """

    dispatch_table = pickler.Pickler.dispatch_table

    def __init__(self, file: Any, copy: ProgramCopy, on_buffer: Callable[[Any], None]) -> None:
        def stays_inside(buffer: pickle.PickleBuffer) -> bool:
            if buffer.raw().nbytes < SEPARATE_BYTES:
                return True
            on_buffer(buffer)
            return False

        super().__init__(file, 5, buffer_callback=stays_inside)
        self._copy = copy
        self.unexamined: list[Any] = []
        self.has_own_code = False
        self.local_functions: list[Any] = []
        self.generators: list[Any] = []

    def reducer_override(self, value: Any) -> Any:
        copy = self._copy
        if not issubclass(type(value), definitions.DEFINITIONS):
            if generators.kind_of(value) and not definitions.home_of(value):
                self.generators.append(value)
            return copy.reducer(value)
        if id(value) in copy.plainly_named:
            return NotImplemented
        if not copy.has_examined(value):
            self.unexamined.append(value)
        if definitions.is_imported(value):
            reduced = copy.reducer(value)
            if reduced is NotImplemented and not self.unexamined:
                copy.plainly_named[id(value)] = value
            return reduced
        self.has_own_code = True
        if place := copy.places.get(id(value)):
            return values.known, place
        # This pickle is not sent. It only serves to find what the definition holds.
        if not is_local(value):
            return list, ()
        self.local_functions.append(value)
        cells = [one for _, _, one in definitions.closure_of(value)]
        return list, (), (cells, value.__defaults__, value.__kwdefaults__, vars(value))
