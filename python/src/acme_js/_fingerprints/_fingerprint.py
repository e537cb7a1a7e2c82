"""Computes fingerprints of functions and values that are the same in every process.

A fingerprint is a hash by which a later session recognizes unchanged code and inputs. Start at
``Fingerprints.parts`` for a map's code, and ``Fingerprints.of`` for an argument.

Hashing a pickle would not work: its bytes depend on comments, cell names and the order of sets.

- A map's code has one fingerprint per part: the function, and each variable that it uses, directly
  or through other functions. Each argument has a single fingerprint.
- Identity matters where a call can observe it. In ``[row, row]`` the second entry is marked as an
  object that was seen before, and so is an argument that is also a variable of the function.
- ``_libraries.py`` and ``_caches.py`` define what to ignore in well-known libraries' objects.
"""

from __future__ import annotations

import collections
import dataclasses
import dis
import re
import sys
import types
from collections.abc import Mapping, Sequence
from typing import Any

from _acme.pickling import definitions
from acme_js._fingerprints import _arrays, _caches, _omegaconf
from acme_js._fingerprints._digests import digest_of, joined
from acme_js._fingerprints._walk import Walk, module_name
from acme_js._user_code import _bytecode
from acme_js._user_code._modules import UsersModules

#: The number of attributes recorded per map, so that errors can name what changed.
DETAILS_MAX = 5000

#: Docstrings and type hints count only for code that mentions one of these.
_READS_DOCSTRINGS = {"__doc__", "getdoc", "model_json_schema"}
_READS_HINTS = {"__annotations__", "annotation", "get_annotations", "get_type_hints"}

Renamed = Mapping[types.CodeType, str]


@dataclasses.dataclass
class Fingerprint:
    digest: str
    #: A stable label for each object whose identity matters, by the object's id.
    marks: dict[int, str]
    #: The class of an object in it that counts by more than its pickle, for ``_migrations``.
    extended: str | None
    generators: dict[int, tuple[str, Any]]


class Fingerprints:
    """Computes fingerprints, and records the modules, names and sizes found along the way.

    It keeps all visited values alive, so use a new instance for each map.
    ``ignored_effort`` names parts of estimators that do not count: see ``_estimators.py``.
    Without ``knows_sharing``, locks and shared memory are treated like any other value.
    ``like`` has seen the same values, whose arrays then need not be hashed again.
    ``renamed`` has the digests that some functions keep: see ``_spellings.py``.
    """

    def __init__(
        self,
        ignored_effort: frozenset[str] = frozenset(),
        knows_sharing: bool = True,
        like: Fingerprints | None = None,
        renamed: Renamed | None = None,
    ) -> None:
        self._renamed = renamed or {}
        self.ignored_effort, self.knows_sharing = ignored_effort, knows_sharing
        #: The members of ``ignored_effort`` that occurred in this map's estimators.
        self.dropped_effort: set[str] = set()
        #: Whether these two rules have applied, which ``_migrations`` needs to know.
        self.has_resolved_configs = self.has_emptied_caches = False
        #: The ``Fingerprint.extended`` of each code part or argument digest that has one.
        self.extended: dict[str, str] = {}
        self.users_modules = UsersModules()
        #: The modules that workers must import, and the source files of code pickled by value.
        self.modules: set[str] = set()
        self.sources: set[str] = set()
        #: The functions, classes and modules that are pickled by value, and those imported, by id.
        self.definitions: dict[int, Any] = {}
        self.imported: dict[int, Any] = {}
        #: The ids of those functions and modules that an object or an argument holds.
        self.held: set[int] = set()
        #: The code of those functions by value that are the user's.
        self.users_codes: list[types.CodeType] = []
        #: All global and attribute names in the user's code, and the global names alone.
        self.mentioned: set[str] = set()
        self.global_names: set[str] = set()
        #: The strings in the user's code that look like names of environment variables.
        self.variable_names: set[str] = set()
        #: The names that a string in that code calls, as a formula does.
        self.called_in_texts: set[str] = set()
        #: The variables that the initializer sets, by the id of their scope and by name.
        self.initialized: set[tuple[int, str]] = like.initialized if like else set()
        #: The size in bytes of each captured variable, by name.
        self.sizes: dict[str, int] = {}
        #: The random generators in each argument that has any, by the argument's id.
        self.generators: dict[int, dict[int, tuple[str, Any]]] = {}
        self.writable_files: set[str] = set()
        #: The variable or argument that holds each array whose memory may be shared, by its id.
        self.view_names: dict[int, str] = {}
        #: Short digests by attribute path, for each code part or argument digest.
        self.details: dict[str, dict[str, str]] = {}
        self.details_left = DETAILS_MAX
        self.code = Walk(self, collections.deque())
        self._read_by_code: set[str] = set()
        self._digests: dict[int, tuple[Any, str]] = dict(like._digests) if like else {}
        self._definitions: dict[int, Fingerprint] = {}
        #: Keeps visited objects alive, so that their ids are not reused.
        self.alive: list[Any] = []

    def parts(self, roots: Mapping[str, Any]) -> dict[str, str]:
        """Fingerprints a map's code. Call this once, before fingerprinting any argument."""
        parts = self.code.parts(roots)
        self._read_by_code = self.mentioned & (_READS_DOCSTRINGS | _READS_HINTS)
        if self._read_by_code:
            notes = sorted(map(self.notes_of, self.definitions.values()))
            parts["a docstring or type hint"] = joined(notes)
        self.details.update(self.code.details)
        self.extended.update(self.code.extended)
        return parts

    def further_parts(self, roots: Mapping[str, Any]) -> dict[str, str]:
        """Fingerprints values that count as code, and are found only after the arguments."""
        parts = self.code.parts(roots)
        del parts["the Python version"]
        self.details.update(self.code.details)
        return parts

    def of(self, name: str, value: Any, others: Sequence[Fingerprint] = ()) -> Fingerprint:
        """Fingerprints an argument, which may share objects with the code and other arguments."""
        walk = Walk(self, None, [self.code.marks, *(one.marks for one in others)])
        digest = joined(["argument", walk.named(name, value)])
        if walk.details:
            self.details[digest] = {**walk.details[name], "": type(value).__name__}
        if walk.extended:
            self.extended[digest] = walk.extended[name]
        if walk.generators:
            self.generators[id(value)] = walk.generators
        return Fingerprint(digest, walk.marks, walk.extended.get(name), walk.generators)

    def of_definition(self, value: Any) -> Fingerprint:
        """Fingerprints a function or class together with everything that it uses."""
        if id(value) not in self._definitions:
            walk = Walk(self, collections.deque())
            parts = sorted(walk.parts({getattr(value, "__name__", ""): value}).items())
            digest, extended = joined(map(str, parts)), min(walk.extended.values(), default=None)
            whole = Fingerprint(digest, walk.marks, extended, walk.generators)
            self._definitions[id(value)] = whole
        return self._definitions[id(value)]

    def names(self) -> list[str]:
        """Returns the names by which the map's code and arguments may reach the user's modules."""
        imported = (getattr(one, "__name__", "") for one in self.imported.values())
        names = {part for one in (*imported, *self.modules) for part in str(one).split(".")}
        return sorted(names | self.mentioned | self.called_in_texts)

    def packages(self, initializer: Any) -> list[str]:
        """Returns the installed modules that a spare process may import ahead of this map.

        Imports inside the function are excluded, since it may first set an environment variable.
        """
        names = {module_name(one) for one in self.imported.values()}
        if self.modules <= names or self.mentioned.isdisjoint({"environ", "putenv"}):
            names.add("numpy")
        scopes = {name: getattr(sys.modules.get(name), "__dict__", {}) for name in names}
        installed = [name for name in names if "-packages/" in str(scopes[name].get("__file__"))]
        return sorted({*installed} - {"__main__"}) if initializer is None else []

    def notes_of(self, definition: Any) -> str:
        """Returns a definition's docstring and type hints, if the map's code reads them."""
        notes = [definition.__doc__] if self._read_by_code & _READS_DOCSTRINGS else []
        if self._read_by_code & _READS_HINTS and isinstance(definition, types.FunctionType):
            notes.append(definitions.annotations_of(definition))
        return ascii([getattr(definition, "__name__", ""), notes])

    def resolved_config(self, value: Any) -> Any:
        """Returns the class and the values of an OmegaConf config, or None for other objects."""
        config = _omegaconf.resolved(value)
        self.has_resolved_configs |= bool(config)
        return config

    def without_caches(self, value: Any, reduced: Any) -> Any:
        """Returns an object's reduce tuple with its known caches emptied."""
        emptied = _caches.emptied(value, reduced)
        self.has_emptied_caches |= emptied is not reduced
        return emptied

    def of_buffer(self, owner: Any, memory: Any = None) -> str:
        """Hashes ``memory``, or by default the array ``owner``. Cached per owner."""
        if id(owner) not in self._digests:
            data = _arrays.memory_of(owner) if memory is None else memory
            self._digests[id(owner)] = owner, digest_of(data)
        return self._digests[id(owner)][1]

    def of_code(self, code: types.CodeType, is_users: bool) -> str:
        if id(code) not in self._digests:
            self._digests[id(code)] = code, self._renamed.get(code) or _bytecode.digest(code)
            if is_users:
                self._note_code(code)
        return self._digests[id(code)][1]

    def _note_code(self, code: types.CodeType) -> None:
        self.users_codes.append(code)
        self.sources.add(code.co_filename)
        self.global_names.update(definitions.global_names(code))
        for inner in definitions.nested_codes(code):
            for step in dis.get_instructions(inner):
                if step.opname == "IMPORT_NAME":
                    self.modules.add(step.argval)
                elif step.opname == "LOAD_CONST" and _is_variable_name(step.argval):
                    self.variable_names.add(step.argval)
                elif step.opname == "LOAD_CONST" and isinstance(step.argval, str):
                    self.called_in_texts.update(re.findall(r"(?<![\w.])(\w+)\(", step.argval))
                elif step.opname in ("LOAD_GLOBAL", "LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"):
                    self.mentioned.add(step.argval)


def _is_variable_name(constant: object) -> bool:
    return isinstance(constant, str) and constant.isidentifier() and constant.isupper()
