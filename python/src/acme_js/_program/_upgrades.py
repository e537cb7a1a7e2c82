"""Finds the packages that were upgraded after this process had imported them.

Workers would import the new version, and so run other code than this process. ``upgrades``
describes each such package, and the map is then refused.
"""

from __future__ import annotations

import contextlib
import functools
import os
import subprocess
import sys
import time
from collections.abc import Container, Iterator, Mapping

from _acme.importing import versions
from acme_js._user_code._module_files import process_start

#: How long a new interpreter may take to import a package.
IMPORT_SECONDS_MAX = 120

#: Without Linux's ``/proc``, only upgrades after the first map are found.
_START = process_start() if process_start() > 0 else time.time()
_PRINT_VERSION = """
import runpy, sys
file, name, sys.path[:] = sys.argv[1], sys.argv[2], sys.argv[3:]
__import__(name)
print("\\n", runpy.run_path(file)["loaded"]().get(name, ""))
"""


def upgrades(loaded: Mapping[str, str], reach: Container[str]) -> Iterator[str]:
    """Describes each package that calls would import in another version than ``loaded`` has."""
    for name, version in loaded.items():
        path = versions.members_of(sys.modules.get(name)).get("__file__", "")
        # A package that was removed fails in the call, with Python's own message.
        with contextlib.suppress(OSError, subprocess.SubprocessError):
            changed = os.stat(path).st_ctime
            if changed > _START and name in reach:
                installed = _installed_version(name, changed)
                if installed not in (version, ""):
                    yield f"{name} {version} is loaded here, but {installed} is installed now"


@functools.cache
def _installed_version(name: str, _changed: float) -> str:
    """Imports the package, since its ``__version__`` may differ from that of its metadata."""
    command = [sys.executable, "-c", _PRINT_VERSION, versions.__file__, name, *map(str, sys.path)]
    ended = subprocess.run(
        command, capture_output=True, text=True, timeout=IMPORT_SECONDS_MAX, check=True
    )
    return ended.stdout.splitlines()[-1].strip()
