"""Fails the calls that use another version of a package than the kernel has loaded.

That happens with ``python=``, and on nodes that have other installations than the kernel's machine.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Mapping

from _acme.importing import versions


class PackageVersionError(RuntimeError):
    """The call could give another value than in the kernel."""


class OtherVersions:
    """``in_kernel`` has the kernel's versions by package, and ``imports`` the modules that the
    function names. ``unused`` has the packages that were loaded for something else than it.
    """

    def __init__(
        self, in_kernel: Mapping[str, str], imports: Collection[str], unused: Collection[str]
    ) -> None:
        named = {one.partition(".")[0] for one in imports}
        self._unchecked = {k: x for k, x in in_kernel.items() if k in named or k not in unused}
        self._is_numpy_used = "numpy" in named
        self._module_count = 0
        self._different: dict[str, str] = {}

    def check(self) -> None:
        if len(sys.modules) != self._module_count:
            self._module_count = len(sys.modules)
            self._compare()
        if self._different:
            raise PackageVersionError(
                f"this call uses {', '.join(one for _, one in sorted(self._different.items()))}, "
                "so its result may differ from a loop's: restart the kernel if you have installed "
                f"packages since it started, or else install its versions for {sys.executable}, or "
                "start the map from that interpreter"
            )

    def _compare(self) -> None:
        loaded = self._unchecked.keys() & sys.modules.keys()
        # acme loads NumPy for every function. One that has no other package need not use it.
        self._is_numpy_used |= bool(loaded - {"numpy"})
        finder = versions.Versions()
        for name in loaded if self._is_numpy_used else ():
            in_kernel = self._unchecked.pop(name)
            version = finder.of(name, versions.members_of(sys.modules[name])) or in_kernel
            if version != in_kernel:
                self._different[name] = f"{name} {version} where the kernel has loaded {in_kernel}"
