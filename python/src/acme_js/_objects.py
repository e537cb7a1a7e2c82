"""Describes the function and arguments of a map to ``acme serve``."""

from __future__ import annotations

import keyword
import math
import sys
import types
from collections.abc import Callable
from typing import Any

import numpy

from acme_js import _bytecode, _fingerprint_0_3
from acme_js._archive import Archive
from acme_js._arguments import Calls
from acme_js._differences import differences, module_differences
from acme_js._fingerprint import Fingerprint, Fingerprints
from acme_js._labels import describe_arguments
from acme_js._programs import program

#: The format version of the archive and fingerprints. Release 0.3.0 did not record one.
FORMAT = 2
#: A captured variable larger than this causes a warning.
CAPTURED_BYTES = 100_000_000
#: Longer strings are pickled instead of being written as literals.
LITERAL_CHARS = 200


class PickledMap:
    """A fingerprinted map. ``initializer`` is a pair: a function or None, and its arguments."""

    def __init__(
        self, function: Callable[..., Any], name: str, calls: Calls, initializer: tuple[Any, Any]
    ) -> None:
        self._function, self._name, self._calls = function, name, calls
        self._initializer = initializer
        self.found = found = Fingerprints()
        #: The warnings to show before the first call.
        self.warnings: list[str] = []
        self._code_parts = found.parts({name: function, **self._initializer_roots()})
        self._references = self._refer_to_arguments()
        self._settings = self._read_settings()
        self.module_warnings = list(module_differences(found, initializer[0]))
        self.warnings += [*self.module_warnings, *differences(found, initializer[0])]
        self.warnings += [
            f"{name} uses the variable {variable} ({size / 1e6:.0f} MB), which is stored with the "
            "run and read by every worker; if calls need only a part, pass that"
            for variable, size in found.sizes.items()
            if size > CAPTURED_BYTES and variable in self._code_parts
        ]
        self._pickled = {
            "format": FORMAT,
            "parts": {**self._code_parts, **self._setting_parts()},
            "details": found.details,
            "positional": calls.positional,
            "path": found.users_modules.folders,
            "searchPath": found.users_modules.search_path,
            "versions": program("versions").loaded(),
            "modules": found.users_modules.files,
            "pinned": list(found.users_modules.pinned),
            "packages": found.packages(initializer[0]),
            "variableNames": sorted(found.variable_names),
            "folder": "",
            "files": [],
        }
        self.request: dict[str, Any] = {
            "name": name,
            "imports": sorted(filter(_is_module_name, found.modules)),
            "count": calls.count,
            "arguments": describe_arguments(calls, self._references),
            "isGuessed": calls.is_guessed,
            "pickled": self._pickled,
        }
        if searched := found.users_modules.search_imports(self.request["imports"]):
            self.request["searched"] = searched

    def _initializer_roots(self) -> dict[str, Any]:
        initializer, args = self._initializer
        if isinstance(initializer, types.FunctionType):
            # Do not send the globals that the initializer sets, such as an open connection.
            names = _bytecode.assigned_first(initializer.__code__)
            self.found.initialized.update((id(initializer.__globals__), name) for name in names)
        return {} if initializer is None else {"the initializer": initializer, "initargs": args}

    def _refer_to_arguments(self) -> dict[str, list[str]]:
        columns = sorted(self._calls.columns.items())
        shared: list[Fingerprint] = []
        references: dict[str, list[str]] = {name: [] for name, _ in columns}
        for name, column in columns:
            if column.is_shared:
                reference = _literal(column.values[0])
                if reference is None:
                    shared.append(self.found.of(name, column.values[0], shared))
                references[name].append(reference or f"#{shared[-1].digest}")
        if self.found.generators and self._calls.count > 1:
            self.warnings.append(
                f"every call gets the random generator in {min(self.found.generators)} in the same "
                "state, and draws the same numbers: make one in the function, from "
                'os.environ["ACME_SEED"]'
            )
        own = {name: column.values for name, column in columns if not column.is_shared}
        known: dict[int, Fingerprint] = {}
        for row in zip(*own.values(), strict=True):
            earlier: list[Fingerprint] = []
            for name, value in zip(own, row, strict=True):
                reference = _literal(value)
                if reference is None:
                    if id(value) not in known:
                        known[id(value)] = self.found.of(name, value, shared)
                    alone = known[id(value)]
                    # Arguments may share objects, as an optimizer shares its model's parameters.
                    linked = [x for x in earlier if not x.marks.keys().isdisjoint(alone.marks)]
                    earlier.append(self.found.of(name, value, shared + linked) if linked else alone)
                references[name].append(reference or f"#{earlier[-1].digest}")
        return references

    def _read_settings(self) -> dict[str, dict[str, Any]]:
        settings = {}
        for name, library in program("settings").LIBRARIES.items():
            try:
                settings[name] = library.read(sys.modules[name]) if name in sys.modules else {}
            except Exception as error:
                self.warnings.append(
                    f"the settings of this version of {name} cannot be read ({error!r}), so calls "
                    "get its defaults: pass a function that sets them as initializer="
                )
        return {name: values for name, values in settings.items() if values}

    def _setting_parts(self) -> dict[str, str]:
        return {
            f"the setting {key} of {name}": self.found.of(key, value).digest
            for name, values in self._settings.items()
            for key, value in values.items()
            if program("settings").LIBRARIES[name].counts(key)
        }

    def continue_from(self, stored: dict[str, Any] | None) -> None:
        """Adds the old fingerprints needed to resume a run that version 0.3.0 started."""
        if stored is None or ("format" in stored and "migration" not in stored):
            return
        old = _fingerprint_0_3.Fingerprints()
        former: dict[str, Any] = {"references": {}}
        for name, references in self._references.items():
            pairs = zip(references, self._calls.columns[name].values, strict=True)
            former["references"][name] = [_former_reference(old, *pair) for pair in pairs]
        # Version 0.3.0 did not compare the contents of a module that was loaded by path.
        modules = [x for x in self.found.definitions.values() if isinstance(x, types.ModuleType)]
        if self._initializer[0] is None and not any(map(_fingerprint_0_3.is_imported, modules)):
            try:
                former["parts"] = old.parts(self._name, self._function)
            except TypeError:
                pass
        if "format" in stored:
            is_same = stored["migration"]["isSameCode"] and stored["parts"] == self._code_parts
        else:
            is_same = stored["parts"] == former.get("parts")
        settings = self._setting_parts()
        if is_same and settings:
            self._drop_settings(min(settings))
        elif settings:
            former.pop("parts", None)
        self._pickled["migration"] = {"isSameCode": is_same}
        self.request["former"] = former

    def _drop_settings(self, example: str) -> None:
        """Omits library settings, so that the remaining calls match the existing results."""
        self._pickled["parts"] = self._code_parts
        for name, values in list(self._settings.items()):
            if any(map(program("settings").LIBRARIES[name].counts, values)):
                del self._settings[name]
        self.warnings.append(
            f"acme 0.3.0 began this run without {example}, and it goes on without: to compute it "
            "with the settings of this process, give another output_dir"
        )

    def write(self, folder: str, syncs: bool) -> None:
        code = (self._function, self._initializer)
        archive = Archive(self.found, folder, syncs)
        files = archive.write(code, self._calls, self._references, self._settings)
        self._pickled.update(folder=folder, files=files)


def _literal(value: Any) -> str | None:
    """Returns a simple value's inline reference, or None if the value needs a pickle."""
    kind = type(value)
    if kind in (type(None), bool) or (kind is float and math.isfinite(value)):
        return f"={value!r}"
    is_short = kind is str and len(value) <= LITERAL_CHARS
    if is_short or (kind is int and value.bit_length() <= 64):
        return f"={value!a}"
    if isinstance(value, (numpy.number, numpy.bool_)) and kind is value.dtype.type:
        return f"~{value.dtype.str} {value.tobytes().hex()}"
    return None


def _former_reference(old: _fingerprint_0_3.Fingerprints, reference: str, value: Any) -> str:
    try:
        return f"#{old.of('', value)}" if reference[0] == "#" else reference
    except TypeError:
        # Version 0.3.0 rejected such values, so its runs cannot contain one.
        return reference


def _is_module_name(name: str) -> bool:
    parts = name.split(".")
    is_valid = all(part.isidentifier() and not keyword.iskeyword(part) for part in parts)
    return is_valid and name != "__main__"
