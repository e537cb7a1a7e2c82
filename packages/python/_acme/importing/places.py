"""Decides whether a file or stack frame is the user's code; see ``Places``.

The standard library, installed packages and acme itself are not. Which files are the user's data is
decided by the worker; see ``user-files.ts``.
"""

from __future__ import annotations

import functools
import os
import re
import sys
import types
from collections.abc import Iterable

from _acme.exemptions.accesses import GENERATED_FOLDER

#: How many folders and source files have their classification cached.
PATHS_MAX = 10_000

#: The folder of the package ``_acme``, as its frames name it.
OWN_FOLDER = os.path.dirname(os.path.dirname(sys._getframe().f_code.co_filename))
PACKAGE_FOLDER = re.compile(r"/(?:site|dist)-packages/")


class Places:
    """Classifies absolute paths. ``project`` lists the working and the function's folders."""

    def __init__(self, project: list[str]) -> None:
        self.project = project
        self._project = _prefixes(project)
        # Following the links of our own folder would make calls depend on the folders above it.
        self._libraries = (*_prefixes([os.path.dirname(os.__file__)]), OWN_FOLDER + "/")
        temporary = _prefixes(["/tmp", os.environ.get("TMPDIR") or "/tmp"])
        made = (re.escape(root) + r"tmp\w{8}/" for root in temporary)
        self._generated = re.compile("|".join([GENERATED_FOLDER, *(f"^{one}" for one in made)]))
        self._is_library = functools.lru_cache(PATHS_MAX)(self._judge_library)
        #: Whether a ``co_filename`` is the user's. None for a name such as ``<string>``.
        self.is_users_source = functools.lru_cache(PATHS_MAX)(self._judge_source)

    @staticmethod
    def absolute(path: str) -> str:
        """Makes a path absolute. Keeps symlinks, so that retargeting one counts as a change."""
        plain = os.path.abspath(path)
        if ".." not in path:
            return plain
        real = os.path.realpath(path)
        return plain if os.path.realpath(plain) == real else real

    def is_library(self, path: str) -> bool:
        """Whether a file is part of the standard library, an installed package or acme."""
        return self._is_library(path[: path.rfind("/") + 1])

    def is_plainly_library(self, path: str) -> bool:
        """Like ``is_library``, but follows no links, which the preloaded library would record."""
        return path.startswith(self._libraries) or PACKAGE_FOLDER.search(path) is not None

    def is_installed_package(self, path: str) -> bool:
        """Whether a module is in a folder of packages. acme's programs may be in one too."""
        return self.is_library(path) and (
            not path.startswith(OWN_FOLDER + "/")
            and any(PACKAGE_FOLDER.search(one) for one in (path, os.path.realpath(path)))
        )

    def is_users_module(self, path: str) -> bool:
        """Whether a module is the user's. Editable installs count, even through a symlink."""
        return not self.is_library(path) and not self._is_generated(path)

    def is_users_frame(self, frame: types.FrameType) -> bool:
        """Whether a frame runs a module, a notebook cell or a pickled function of the user's."""
        is_users = self.is_users_source(frame.f_code.co_filename)
        if is_users is None:
            # A cell, or a text that `exec` runs, which belongs to the module of its globals.
            file = frame.f_globals.get("__file__")
            return not isinstance(file, str) or self.is_users_source(file) is not False
        return is_users

    def _judge_source(self, filename: str) -> bool | None:
        if filename.startswith("<"):
            return False if filename.startswith(("<frozen ", "<_acme_")) else None
        # The working directory may have been deleted.
        return not self.is_library(os.path.join(self.project[0], filename))

    def _judge_library(self, folder: str) -> bool:
        is_own = folder.startswith(OWN_FOLDER + "/")
        return is_own or self.is_plainly_library(os.path.realpath(folder) + "/")

    def _is_generated(self, path: str) -> bool:
        """Whether a library has written a module, which is then neither stored nor unloaded.

        Otherwise a process could not be reused once the library has imported such a module.
        """
        folders = (path[: found.end()] for found in self._generated.finditer(path))
        return any(not any(own.startswith(one) for own in self._project) for one in folders)


def _prefixes(folders: Iterable[str]) -> tuple[str, ...]:
    forms = (form(folder) for folder in folders for form in (os.path.abspath, os.path.realpath))
    return tuple(dict.fromkeys(form + "/" for form in forms if form != "/"))
