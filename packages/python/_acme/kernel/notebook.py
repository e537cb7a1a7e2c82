"""Runs a function on a worker that ``acme_js`` has pickled in the user's Python (the "kernel").

``Function.find`` loads it and applies the kernel's library settings, and ``Function.call`` makes
one call. If a call fails, ``Function.advice`` explains what the worker may lack that the kernel
has.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import json
import pickle
import sys
from collections.abc import Collection, Mapping
from typing import Any

from _acme import source
from _acme.joblib_call import JoblibCall
from _acme.kernel import exceptions, missing_names, settings
from _acme.kernel.call_settings import CallSettings
from _acme.kernel.other_versions import OtherVersions
from _acme.migrations import fields
from _acme.migrations.archives import open_archive
from _acme.observing import pools
from _acme.observing.openers import after_import, remove_callbacks
from _acme.randomness import generators
from _acme.randomness.streams import Streams
from _acme.sharing import guard

#: A call of a growing map brings its own archive entries, under this key of its references.
CARRIED = "(carried)"


class Function:
    """Gives each call its own function and arguments, so calls cannot affect each other."""

    def __init__(
        self, spec: dict[str, Any], streams: Streams, setting_up: Any, unused: Collection[str]
    ) -> None:
        """``unused`` has the modules that this process has loaded for something else."""
        self._streams, self._setting_up = streams, setting_up
        self._spec = spec["pickled"]
        self._name = spec["name"]
        self.settings = CallSettings(self._spec.get("settings"))
        self.has_config_arguments = bool(self._spec.get("configs", {}).get("arguments"))
        in_kernel = fields.required_versions(self._spec)
        imports = spec.get("text", "").split()
        self._versions = OtherVersions(in_kernel, imports, {*unused, "cloudpickle"})
        #: The kernel's cell labels, such as ``Cell In[3]``, by file name.
        self.cells: dict[str, str] = {}
        #: The names that the kernel's ``__main__`` has.
        self._kernel_names: list[str] = []
        #: What a call of a growing map has brought along: its function and arguments.
        self._carried: dict[str, Any] = {}

    def find(self) -> None:
        """Loads the function's imports now, so that they are not attributed to the first call."""
        try:
            self._load()
        finally:
            # Another version is also the likely cause of a failure.
            self._versions.check()

    def _load(self) -> None:
        version = self._spec["parts"]["the Python version"]
        if version != "{}.{}".format(*sys.version_info):
            raise RuntimeError(
                f"{self._name} was stored by Python {version}, whose bytecode {sys.executable} "
                "cannot run: use that version, or run the map again from this one"
            )
        self.archive = open_archive(self._spec)
        entries = self.archive.entries
        kernel = json.loads(entries.read("kernel")) if "kernel" in entries else {}
        self.cells, self._kernel_names = kernel.get("cells", {}), kernel.get("names", [])
        guard.begin(kernel.get("program"))
        for name in kernel.get("settings", ()):
            after_import(name, self._apply_settings)
        for name in {one.rpartition(".")[0] for one in self._spec.get("modules", ())} - {""}:
            after_import(name, self._offer_submodules)
        self.archive.initialize(self._setting_up)
        self._streams.initialized = self.archive.variables
        self.archive.load({})
        # Reapply the kernel's settings, since importing user modules may have changed them. Skip
        # this if there is an initializer, whose changes take precedence.
        if "the initializer" not in self._spec["parts"]:
            for name in sys.modules.keys() & kernel.get("settings", ()):
                self._apply_settings(sys.modules[name])

    def close(self) -> None:
        """Stops applying this map's settings, before the process serves another."""
        remove_callbacks(self)

    def begin_call(self, references: dict[str, Any], repeat: int) -> None:
        """Takes the call's own archive entries out of ``references``, and adds the number of
        earlier calls with equal arguments. ``references`` then identifies the call.
        """
        self._carried = references.pop(CARRIED, {})
        references[generators.REPEAT] = str(self._carried.get("repeat", repeat))
        self.settings.begin_call()

    def call(self, references: Mapping[str, str]) -> Any:
        function = source.Function(None, {"name": self._name})
        try:
            function._found, keywords = self.archive.load(references, self._carried)
            if self.archive.generators:
                self._streams.add_copies(self.archive.generators)
            pools.current_call = self._spec, dict(references), self._carried
            args = [keywords.pop(name) for name in (self._carried or self._spec)["positional"]]
            with guard.watching:
                value = function.call(*args, **keywords)
        except BaseException as error:
            if self._carried or type(function._found) is JoblibCall:
                folder = self._spec.get("resultsFolder", self._spec["folder"])
                exceptions.attach_pickle(error, folder)
            raise
        self._versions.check()
        self.settings.add_result(value)
        return value

    def invoke(
        self, found: Any, args: list[Any], keywords: dict[str, Any], carried: dict[str, Any]
    ) -> Any:
        """Makes a call of a live pool, whose layers are loaded."""
        function = source.Function(None, {"name": getattr(found, "__name__", self._name)})
        function._found = found
        pools.current_call = self._spec, {}, carried
        with guard.watching:
            value = function.call(*args, **keywords)
        self._versions.check()
        return value

    def advice(self, error: BaseException) -> list[str]:
        """Explains an error that the same call would probably not raise in the kernel."""
        missing = set(self._kernel_names) - vars(sys.modules["__main__"]).keys()
        # Examining the user's objects may raise, which must not hide the call's own error.
        with contextlib.suppress(Exception):
            if names := ", ".join(missing_names.names_involved(error, missing)):
                return [
                    f"The notebook has {names}, but a call gets only what its code names. Name "
                    f"{'them' if ',' in names else 'it'} in {self._name}, for example in a line "
                    f"`_ = {names}`."
                ]
        if isinstance(error, AttributeError) and (name := getattr(error, "name", None)):
            owner = getattr(error, "obj", None)
            if isinstance(owner, type(sys)) or type(owner).__module__ not in _NOT_EXTENDED:
                return [
                    f"If the notebook registers or assigns {name}, workers do not have it: do that "
                    "in a function, and pass the function as initializer=."
                ]
        if library := missing_names.library_that_lacks_something(error):
            return [
                f"If the program has made or registered that in {library}, workers do not have it: "
                "do that in a function, and pass the function as initializer=."
            ]
        return []

    def _apply_settings(self, module: Any) -> None:
        values = pickle.loads(self.archive.entries.read(f"settings of {module.__name__}"))
        settings.LIBRARIES[module.__name__].apply(module, values)

    def _offer_submodules(self, package: Any) -> None:
        """Imports submodules lazily, so that editing an unused one does not outdate results."""
        find = functools.partial(_submodule, package.__name__, self._spec["modules"])
        vars(package).setdefault("__getattr__", find)


#: Classes of these modules have the same attributes here as in the kernel.
_NOT_EXTENDED = ("builtins", "__main__", "numpy")


def _submodule(package: str, loaded: Mapping[str, str], name: str) -> Any:
    if f"{package}.{name}" not in loaded:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return importlib.import_module(f"{package}.{name}")
