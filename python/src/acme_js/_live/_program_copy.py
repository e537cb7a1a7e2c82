"""Copies the program's functions, classes and variables for the processes of a live pool.

The "roots" of a copy are the definitions that calls have needed so far. A further root adds a
layer, so that processes keep what they have cached. A change starts a new "lineage" of copies.

Start at ``Copies.current`` and ``Copies.extend``.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import os
import tokenize
import types
from collections.abc import Hashable, Iterable
from typing import Any, NamedTuple

from _acme.joblib_call import JoblibCall
from _acme.kernel.archive import added_entry
from _acme.pickling import definitions
from _acme.pooling.messages import SentCopy
from _acme.randomness import generators
from acme_js._arguments import Calls
from acme_js._errors import AcmeError
from acme_js._futures._batch import GENERATORS_MAX, Batch, forget_oldest
from acme_js._futures._server import SENT_BYTES
from acme_js._live._watch import Place, Watch, place_of

#: A copy with more roots or layers is begun anew.
ROOTS_MAX, LAYERS_MAX = 1000, 100

Roots = dict[Hashable, Any]

_lineages = itertools.count()


def is_local(definition: Any) -> bool:
    """Whether it is a lambda or an inner function. These are often made anew for each call."""
    if type(definition) is not types.FunctionType:
        return False
    return definition.__name__ == "<lambda>" or "<locals>" in definition.__qualname__


def root_key(definition: Any) -> Hashable:
    if is_local(definition):
        return id(definition.__code__), id(definition.__globals__)
    return id(definition)


def root_of(definition: Any) -> Any:
    """The code and variables of a local function are a root. Its closure travels with each call."""
    if not is_local(definition):
        return definition
    cells = tuple(types.CellType() for _ in definition.__closure__ or ())
    return types.FunctionType(definition.__code__, definition.__globals__, None, None, cells)


class Function(NamedTuple):
    """What a submitted callable has in common with those that are made like it."""

    #: The definition whose code it runs first, or None for a callable object.
    definition: Any
    name: str
    key: int
    place: Place

    @classmethod
    def of(cls, submitted: Any, name: str) -> Function:
        while attribute := _WRAPPERS.get(type(submitted)):
            submitted = getattr(submitted, attribute)
        definition = submitted if issubclass(type(submitted), definitions.DEFINITIONS) else None
        key = hash((id(type(submitted)), name) if definition is None else root_key(definition))
        return cls(definition, name, key, place_of(key))


_WRAPPERS = {functools.partial: "func", types.MethodType: "__func__", JoblibCall: "function"}


class Examination(Batch):
    """A batch without calls. Without ``splits_generators``, calls get plain copies of those."""

    def __init__(
        self, roots: Any, name: str, initializer: tuple[Any, Any], splits_generators: bool
    ) -> None:
        used: dict[int, Any] | None = {} if splits_generators else None
        super().__init__(roots, name, Calls.of_columns({}, [], 1), initializer, used, is_held=True)

    def _of_modules(self) -> list[Any]:
        """Each copy brings its modules, so a further function needs no other processes."""
        return []

    def module_texts(self) -> dict[str, str]:
        """The sources of the user's modules that calls may import, by path."""
        found = self.pickled.found
        if found.modules.isdisjoint(found.users_modules.files):
            return {}
        texts = {}
        for path, _ in self.pickled.request.get("searched", {}).get("modules", ()):
            # The worker reports a file that cannot be read.
            with contextlib.suppress(OSError, SyntaxError, ValueError), tokenize.open(path) as file:
                texts[path] = file.read()
        return texts


class ProgramCopy:
    """It never changes. ``earlier`` is the copy to which it adds a layer."""

    def __init__(self, examined: Examination, roots: Roots, earlier: ProgramCopy | None) -> None:
        self.examined, self.roots, self.origin = examined, roots, examined.origin()
        found = examined.pickled.found
        if earlier is None:
            self.lineage = next(_lineages)
            self.layers = examined.pickled.writer.layers
            entries, files = examined.carried("shared", SENT_BYTES)
        else:
            self.lineage = earlier.lineage
            name = added_entry(len(earlier.layers))
            added = examined.pickled.writer.add_layer(name, earlier.layers)
            self.layers = [*earlier.layers, added]
            entries, files = examined.carried(name, SENT_BYTES)
            entries, files = {**earlier.entries, **entries}, [*earlier.files, *files]
        self.entries: dict[str, bytes] = {**entries, "sources": examined.archive.entries["sources"]}
        #: The names of its large buffers, and their content.
        self.files: list[str] = files
        self.buffers: dict[str, memoryview] = {
            **(earlier.buffers if earlier else {}),
            **examined.archive.buffers,
        }
        self.texts = examined.module_texts()
        modules = found.users_modules
        self._pinned = {name: os.path.abspath(path) for name, path in modules.pinned.items()}
        self._names = found.names()
        self.is_full = len(roots) >= ROOTS_MAX or len(self.layers) >= LAYERS_MAX
        #: The imported definitions that are examined and that pickle can name, by id.
        self.plainly_named: dict[int, Any] = {}
        #: Reduces a value that is no definition.
        self.reducer = examined.pickled.writer.reducer()
        #: The layer and position of each function and class, by id, and the reverse.
        self.places: dict[int, tuple[int, int]] = {}
        self._definitions: dict[tuple[int, int], Any] = {}
        for number, layer in enumerate(self.layers):
            for key, (position, one) in layer.objects.items():
                if issubclass(type(one), definitions.DEFINITIONS):
                    self.places[key], self._definitions[number, position] = (number, position), one
        #: The ids of the objects in variables whose identity a call could observe.
        self.variables = {id(one) for one in found.alive}
        self._packages = {one.partition(".")[0] for one in found.modules} | _OWN_PACKAGES

    def has_examined(self, definition: Any) -> bool:
        found = self.examined.pickled.found
        if id(definition) in found.definitions or root_key(definition) in self.roots:
            return True
        if not definitions.is_imported(definition):
            return False
        is_module = isinstance(definition, types.ModuleType)
        module = str(definition.__name__ if is_module else definition.__module__)
        if module in found.users_modules.files:
            return id(definition) in found.imported
        return module.partition(".")[0] in self._packages

    def known(self, layer: int, position: int) -> Any:
        return self._definitions[layer, position]

    def sent(self) -> tuple[Any, ...]:
        return tuple(SentCopy(self.lineage, self.entries, self._names, self.texts, self._pinned))


_OWN_PACKAGES = {"builtins", "copyreg", "_acme", "cloudpickle"}


class Copies:
    """Keeps the latest copy, and examines the program only if it may have changed.

    Only a pool that ``keeps_state`` adds layers, since any other reads them all for each call.
    """

    def __init__(self, initializer: tuple[Any, Any], keeps_state: bool) -> None:
        self._initializer, self._keeps_state = initializer, keeps_state
        self._copy: ProgramCopy | None = None
        self.watch: Watch | None = None
        self._is_used = self._may_add_layer = False
        self._restless: set[str] = set()
        self._advanced: dict[int, Any] = {}

    def forget(self) -> None:
        """Lets go of the program's objects."""
        self._copy = self.watch = None

    def current(self, function: Function) -> ProgramCopy:
        """Returns a copy of the program as it is now, which suits this function."""
        if self._copy is not None and self.watch and self.watch.is_unchanged(function.place):
            return self._copy
        return self.extend(function, [])

    def confirm(self, function: Function, has_other_code: bool) -> bool:
        """Returns False if a large variable that the function's calls may use has changed."""
        assert self.watch is not None
        is_alone = not has_other_code and not is_local(function.definition)
        return self.watch.confirm_large(function.definition if is_alone else None)

    def extend(self, function: Function, wanted: list[Any]) -> ProgramCopy:
        """Returns a current copy that also has these definitions."""
        copy, watch = self._copy, self.watch
        needed = (one for one in (function.definition, *wanted) if one is not None)
        own = {root_key(one): root_of(one) for one in needed}
        has_same_values = watch is not None and watch.has_same_values()
        # Large variables that only earlier calls have needed would be pickled for each change.
        is_heavy = watch is not None and bool(watch.large) and not has_same_values
        if copy is None or watch is None or copy.is_full or is_heavy:
            return self._begin(function, own)
        roots = {**copy.roots, **{k: one for k, one in own.items() if k not in copy.roots}}
        try:
            examined = self._examine(function, roots)
        except (TypeError, AcmeError):
            # The cause may be a variable that only earlier calls have needed.
            return self._begin(function, own)
        is_grown = len(roots) > len(copy.roots)
        may_grow = self._is_used and self._may_add_layer and self._keeps_state
        # A module that was reloaded changes no fingerprint.
        is_alike = examined.context == copy.examined.context and copy.origin.suits(examined)
        if not is_alike or (is_grown and not may_grow):
            return self._begin(function, roots, examined)
        if has_same_values:
            grown = ProgramCopy(examined, roots, copy) if is_grown else copy
            return self._keep(function, grown, examined, watch)
        if is_grown or examined.pickled.code_parts != copy.examined.pickled.code_parts:
            return self._begin(function, roots, examined)
        # The values are equal, but calls may also need them to be the same objects.
        self._keep(function, copy, examined, None)
        if self.watch is not None and self.watch.objects != watch.objects:
            self._copy, self._is_used = ProgramCopy(examined, roots, None), False
        # A layer would rely on names that its processes may have bound to other objects.
        self._may_add_layer = not self._is_used
        return self._copy or copy

    def note_use(self) -> None:
        """Calls have got the latest copy."""
        self._is_used = True

    def _begin(
        self, function: Function, roots: Roots, examined: Examination | None = None
    ) -> ProgramCopy:
        examined = examined or self._examine(function, roots)
        self._is_used, self._may_add_layer = False, True
        return self._keep(function, ProgramCopy(examined, roots, None), examined, None)

    def _keep(
        self, function: Function, copy: ProgramCopy, examined: Examination, earlier: Watch | None
    ) -> ProgramCopy:
        self._copy = copy
        self.watch = Watch(examined.pickled, copy.reducer, self._restless, earlier)
        self.watch.add_place(function.place)
        return copy

    def _examine(self, function: Function, roots: Roots) -> Examination:
        """A pool draws one number from each generator in its variables, as a map does."""
        whole = _Roots(roots.values(), getattr(function.definition, "__name__", "__call__"))
        examined = Examination(whole, function.name, self._initializer, self._keeps_state)
        split = examined.pickled.generators.split if examined.pickled.generators else ()
        new = [one for _, one, *_ in split if id(one) not in self._advanced]
        for generator in new:
            self._advanced[id(generator)] = generator
            generators.advance(generator)
        forget_oldest(self._advanced, GENERATORS_MAX)
        return self._examine(function, roots) if new else examined


class _Roots:
    """Stands for the function of a map, and pickles as a tuple."""

    def __init__(self, definitions: Iterable[Any], name: str) -> None:
        self._definitions = list(definitions)
        self.__name__ = name

    def __reduce__(self) -> Any:
        return tuple, (self._definitions,)
