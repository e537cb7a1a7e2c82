"""Decides from a file's path whether it is the user's code or data.

Files of the interpreter, installed packages, the system, temporary folders and tool caches are not.
"""

from __future__ import annotations

import functools
import json
import os
import re
import sys
from collections.abc import Iterable

#: How many folders have their classification cached.
FOLDERS_MAX = 10_000

OWN_FOLDER = os.path.dirname(sys._getframe().f_code.co_filename)

# The files of programs are classified by the same lists; see `user-files.ts`.
with open(os.path.join(OWN_FOLDER, "places.json"), encoding="utf-8") as _file:
    _LISTS = json.load(_file)

SYSTEM_FOLDERS = _LISTS["systemFolders"]
TOOL_FOLDERS = _LISTS["toolFolders"]
CACHE_VARIABLES = _LISTS["cacheVariables"]
TEMPORARY_FOLDERS = _LISTS["temporaryFolders"]
TEMPORARY_VARIABLES = _LISTS["temporaryVariables"]
#: The name prefixes of temporary folders that programs and libraries create.
TEMPORARY_NAMES = tuple(_LISTS["temporaryNames"])

PACKAGE_FOLDER = re.compile(_LISTS["packageFolder"])
#: Matches cache folders, including Hugging Face's model folders in any location.
CACHE_FOLDER = re.compile(_LISTS["cacheFolder"])
#: The files of joblib.Memory and of Numba, whose folders the user chooses.
CACHE_FILE = re.compile(_LISTS["cacheFile"])


class Places:
    """Classifies absolute paths. ``project`` lists the working and the function's folders."""

    def __init__(self, project: list[str]) -> None:
        self.project = project
        self._project = _prefixes(project)
        self._libraries = _prefixes([os.path.dirname(os.__file__), OWN_FOLDER])
        self._is_library = functools.lru_cache(FOLDERS_MAX)(self._judge_library)
        self._is_foreign = functools.lru_cache(FOLDERS_MAX)(self._judge_foreign)

    @staticmethod
    def absolute(path: str) -> str:
        """Makes a path absolute. Keeps symlinks, so that retargeting one counts as a change."""
        plain = os.path.abspath(path)
        if ".." not in path:
            return plain
        real = os.path.realpath(path)
        return plain if os.path.realpath(plain) == real else real

    def is_users_module(self, path: str) -> bool:
        """Whether a module is the user's. Editable installs count, even through a symlink."""
        return not self._is_library(path[: path.rfind("/") + 1]) and not self._is_generated(path)

    def is_users_data(self, path: str) -> bool:
        return not self._is_foreign(path[: path.rfind("/") + 1]) and not CACHE_FILE.search(path)

    def _is_generated(self, path: str) -> bool:
        """Whether a module is in a cache or temporary folder, where model compilers write."""
        folder = path[: path.rfind("/") + 1]
        made = tuple(root + name for root in _temporary_roots() for name in TEMPORARY_NAMES)
        return self._is_cache(folder) or (folder.startswith(made) and self._is_foreign(folder))

    def _judge_library(self, folder: str) -> bool:
        real = os.path.realpath(folder) + "/"
        return real.startswith(self._libraries) or PACKAGE_FOLDER.search(real) is not None

    def _judge_foreign(self, folder: str) -> bool:
        if self._is_library(folder) or self._is_cache(folder):
            return True
        if self._is_in_any(folder, [*SYSTEM_FOLDERS, sys.prefix, sys.base_prefix]):
            return True
        roots = [root for root in _temporary_roots() if folder.startswith(root)]
        return any(self._is_temporary(folder, root) for root in roots)

    def _is_cache(self, folder: str) -> bool:
        project = next((one for one in self._project if folder.startswith(one)), "/")
        # The variables are read late, because scripts set them before they import the tool.
        tools = [*map(os.path.expanduser, TOOL_FOLDERS), *_values(CACHE_VARIABLES)]
        return bool(CACHE_FOLDER.search(folder, len(project) - 1)) or self._is_in_any(folder, tools)

    def _is_in_any(self, folder: str, roots: list[str]) -> bool:
        around = [root for root in _prefixes(roots) if folder.startswith(root)]
        return any(not self._is_beside_project(folder, root) for root in around)

    def _is_temporary(self, folder: str, root: str) -> bool:
        """Whether a folder is temporary. A project in /tmp may keep its data nearby in /tmp."""
        if self._is_beside_project(folder, root):
            return False
        holds_project = any(one.startswith(root) for one in self._project)
        return not holds_project or folder == root or folder.startswith(TEMPORARY_NAMES, len(root))

    def _is_beside_project(self, folder: str, root: str) -> bool:
        """Whether the folder and the project share a subfolder of ``root``, such as /usr/src."""
        entry = root + folder[len(root) :].partition("/")[0] + "/"
        return any(one == root or one.startswith(entry) for one in self._project)


def _temporary_roots() -> tuple[str, ...]:
    return _prefixes([*TEMPORARY_FOLDERS, *_values(TEMPORARY_VARIABLES)])


def _values(variables: Iterable[str]) -> list[str]:
    return [os.environ[name] for name in variables if os.environ.get(name)]


def _prefixes(folders: Iterable[str]) -> tuple[str, ...]:
    forms = (form(folder) for folder in folders for form in (os.path.abspath, _real_path))
    return tuple(dict.fromkeys(form + "/" for form in forms if form != "/"))


#: Cached, because the same few folders are resolved repeatedly.
_real_path = functools.lru_cache(FOLDERS_MAX)(os.path.realpath)
