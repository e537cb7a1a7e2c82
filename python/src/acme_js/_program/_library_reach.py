"""Finds the modules and packages that a map's code can reach, also through other packages.

``"scipy" in LibraryReach(found)`` tests one of them. A library's set-up, or an upgrade of it,
matters to a map only if its calls can reach that library.
"""

from __future__ import annotations

import functools
import sys
import types
from collections.abc import Iterator

from _acme.importing.versions import members_of
from _acme.indexing.syntax import imported_modules
from _acme.pickling import definitions
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._user_code._module_files import ModuleFile


class LibraryReach:
    """Holds the full names of the user's modules, and the top-level names of other packages."""

    def __init__(self, found: Fingerprints) -> None:
        self._files = found.users_modules.files
        # A decorator's wrapper is sent as code, and uses the globals of its library.
        functions = [x for x in found.definitions.values() if type(x) is types.FunctionType]
        libraries = filter(None, map(definitions.library_of, functions))
        self._pending = [*found.modules, *(one.__name__ for one in libraries)]
        self._names: set[str] = set()

    def __contains__(self, name: object) -> bool:
        """Searches only as far as the answer needs."""
        while self._pending and name not in self._names:
            self._visit(self._pending.pop())
        return name in self._names

    def _visit(self, module: str) -> None:
        name = module if module in self._files else module.partition(".")[0]
        if name in self._names or name == "__main__":
            return
        self._names.add(name)
        if name in self._files:
            self._pending += [name.rpartition(".")[0] or name, *_referred_to_by(name)]
            # The imports inside of functions leave no variable.
            for node in ModuleFile.read(self._files[name]).index.imports:
                self._pending += imported_modules(node)
        elif name not in sys.stdlib_module_names:
            # Look at these last, since a large package has thousands of modules.
            self._pending[:0] = _packages_used_by(name, len(sys.modules))


@functools.lru_cache(definitions.CODES_MAX)
def _packages_used_by(package: str, _module_count: int) -> set[str]:
    modules = [one for one in sys.modules.copy() if f"{one}.".startswith(f"{package}.")]
    return {one.partition(".")[0] for module in modules for one in _referred_to_by(module)}


def _referred_to_by(module: str) -> Iterator[str]:
    """The modules that a module's variables are, or come from."""
    for value in list(members_of(sys.modules.get(module)).values()):
        kind = type(value)
        if issubclass(kind, types.ModuleType):
            name = members_of(value).get("__name__")
        else:
            is_definition = issubclass(kind, (type, types.FunctionType))
            name = getattr(value if is_definition else kind, "__module__", None)
        if type(name) is str:
            yield name
