"""Describes a kernel's ``sys.path``, and gives a worker's process the same order.

Folders that the kernel has added are sent. Those of its interpreter only mark positions, because a
worker may run another interpreter. For example, the kernel's ``[group, stdlib, env, extra]`` turns
a worker's ``[stdlib, other_env]`` into ``[group, stdlib, other_env, extra]``.

The kernel (the user's Python process) calls ``describe``, and the worker's process passes the
result to ``apply``.
"""

from __future__ import annotations

import contextlib
import os
import re
import site
import sys
from collections.abc import Callable, Iterable, Sequence

from _acme.importing.places import PACKAGE_FOLDER

#: A folder and its kind:
#:
#:     added       added by the kernel or by a .pth file
#:     site        likewise, and its .pth files have run code, as ``site.addsitedir`` makes them do
#:     standard    the interpreter's standard library
#:     installed   the interpreter's own site-packages
#:     inherited   packages on PYTHONPATH, which a job's prologue may replace
Entry = Sequence[str]

#: How much of a .pth file is read.
STARTUP_FILE_BYTES = 65_536

#: The kinds of folders that are added to a worker's path. The others only mark positions.
_SENT = ("added", "site")
#: The folders whose .pth files this process has run, in that order.
sites: list[str] = []
#: The modules that these files have imported.
startup_modules: set[str] = set()


def describe() -> list[tuple[str, str]]:
    """Returns the entries of this process, with absolute paths."""
    inherited = {os.path.abspath(one) for one in os.environ.get("PYTHONPATH", "").split(os.pathsep)}
    folders = [os.path.abspath(one) for one in sys.path if isinstance(one, str)]
    entries = []
    for folder in dict.fromkeys(folders):
        has_packages = PACKAGE_FOLDER.search(f"{folder}/") is not None
        kind = _own_kind(folder)
        if kind is None and has_packages and folder in inherited:
            kind = "inherited"
        # A zip file is sent only if it is an installed package, since edits to it are not noticed.
        elif kind is None and (os.path.isdir(folder) or (has_packages and os.path.exists(folder))):
            kind = "site" if _has_run_startup_code(folder, folders) else "added"
        if kind is not None:
            entries.append((folder, kind))
    return entries


def apply(entries: Iterable[Entry]) -> None:
    """Sets ``sys.path``. Repeating this with further entries is harmless."""
    absolute = [(os.path.abspath(folder), kind) for folder, kind in entries]
    sys.path[:] = merged(sys.path, absolute, _own_kind)
    run_startup_code(folder for folder, kind in absolute if kind == "site")


def run_startup_code(folders: Iterable[str]) -> None:
    """Runs each folder's .pth files once. Keeps ``sys.path``, which has their folders."""
    path = list(sys.path)
    for folder in folders:
        if folder not in sites:
            sites.append(folder)
            before = set(sys.modules)
            site.addsitedir(folder)
            startup_modules.update(sys.modules.keys() - before)
    sys.path[:] = path


def merged(
    own: Sequence[str], entries: Iterable[Entry], kind_of: Callable[[str], str | None]
) -> list[str]:
    """Returns the path ``own`` with the kernel's added folders, in the kernel's order."""
    before: list[str] = []
    after = list(own)
    for folder, kind in entries:
        if kind in _SENT or folder in before:
            before = [*(one for one in before if one != folder), folder]
            after = [one for one in after if one != folder]
        else:
            alike = [at for at, one in enumerate(after) if kind_of(one) == kind]
            end = after.index(folder) + 1 if folder in after else max(alike, default=-1) + 1
            before, after = before + after[:end], after[end:]
    return before + after


def _own_kind(folder: str) -> str | None:
    """The kind of a folder that this interpreter puts on the path by itself, or None."""
    users = [site.getusersitepackages()] if site.ENABLE_USER_SITE else []
    if folder in map(os.path.abspath, site.getsitepackages() + users):
        return "installed"
    is_standard = folder == os.path.dirname(os.__file__) or folder.endswith("/lib-dynload")
    return "standard" if is_standard else None


def _has_run_startup_code(folder: str, path: list[str]) -> bool:
    """Whether the folder's .pth or .start files have code, and show signs of having been read.

    Python keeps no record of ``site.addsitedir``. The signs are that a folder which these files
    list is on the path, or that a module which they name was loaded from this folder.
    """
    code, listed = [], []
    # PyTorch's checkpoints have the suffix .pth too. Stop at the first, since there may be many.
    with contextlib.suppress(OSError, UnicodeDecodeError):
        for name in os.listdir(folder):
            if name.endswith((".pth", ".start")):
                for line in _lines(os.path.join(folder, name)):
                    if name.endswith(".start") or line.startswith(("import ", "import\t")):
                        code.append(line)
                    else:
                        listed.append(os.path.abspath(os.path.join(folder, line)))
    modules = (sys.modules.get(word) for word in re.findall(r"\w+", " ".join(code)))
    files = (str(vars(one).get("__file__")) for one in modules if type(one) is type(sys))
    is_loaded = any(os.path.abspath(one).startswith(f"{folder}/") for one in files if one != "None")
    return bool(code) and (is_loaded or any(one in path for one in listed))


def _lines(path: str) -> list[str]:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        lines = file.read(STARTUP_FILE_BYTES).decode("utf-8-sig").splitlines()
        return [one.rstrip() for one in lines if one.strip() and not one.startswith("#")]
    return []
