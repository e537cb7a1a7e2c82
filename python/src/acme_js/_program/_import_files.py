"""Finds the variables that an import may have taken from a file which has changed since.

A worker's import would give them other values than the program has. The program's own import was
not observed, so ``outdated_variables`` puts paths together from the texts and values that each
statement uses. A wrong guess costs only the comparison with a fresh import.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import glob
import itertools
import os
import pathlib
import re
import sys
import types
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from _acme.indexing import syntax
from _acme.indexing.statements import Statement
from _acme.indexing.uses import COMMON_NAMES, Uses
from _acme.pickling import definitions
from acme_js._user_code._module_files import ModuleFile, process_start
from acme_js._user_code._modules import UsersModules

#: Through how many functions and variables a statement is followed, and how many pieces a path has.
DEPTH_MAX = 5
#: How many entries of a value may be paths, and how many paths are examined for one statement.
PATHS_MAX = 2000
#: If more functions have one name, a call leads only to those of its own module.
NAMESAKES_MAX = 10
#: A longer text is no path.
PATH_CHARS_MAX = 1000

_LISTERS = {"glob", "iglob", "rglob", "iterdir", "listdir", "scandir", "walk"}
#: With these, code can do without a file.
_TESTS = {"exists", "is_file", "isfile", "FileNotFoundError", "OSError", "ConfigParser"}
#: These call a function that they are given.
_CALLERS = {"map", "field", "Field"}
#: The files that libraries read without being given their names.
_IMPLIED = {"compose": "**/*.yaml", "dotenv_values": ".env", "Dynaconf": "*settings*"}
_FILE_NAME = re.compile(r"\w\.[a-z]{2,5}$")
_PLACEHOLDER = re.compile(r"\{[^{}]*\}|%[\d.]*[sdi]|^(?=[-_]|\.\w+$)|(?<=[-_])$")


class ChangedFile(NamedTuple):
    path: str
    time: float


def outdated_variables(modules: UsersModules, names: set[str]) -> dict[str, set[ChangedFile]]:
    """Returns the changed files by the name of each variable of these modules that has some.

    The name ``*`` stands for all variables.
    """
    code = _ImportCode(modules)
    outdated: dict[str, set[ChangedFile]] = {}
    for module in filter(names.__contains__, modules.files):
        source = code.sources[module]
        for statement in itertools.filterfalse(_is_of_script, source.body()):
            uses, files = statement.uses, set()
            if _may_read(statement):
                uses, scopes = code.behind(statement, module)
                files = _changed_files(uses, scopes, modules)
            taken = uses.named | {source.original(x) for x, _ in syntax.bindings(statement.node)}
            files = files.union(*(outdated[one] for one in taken & outdated.keys()))
            for name in _targets(statement, uses, module) if files else ():
                outdated.setdefault(name, set()).update(files)
    return outdated


class _ImportCode:
    """Follows statements into the functions that they call, and the variables that they name."""

    def __init__(self, modules: UsersModules) -> None:
        self.sources = {name: ModuleFile.read(path).index for name, path in modules.files.items()}
        self._functions = collections.defaultdict(list)
        self._values = collections.defaultdict(list)
        for module, source in self.sources.items():
            for function in source.functions:
                for name in function.names - (COMMON_NAMES if function.owner else set()):
                    self._functions[name].append((module, function.uses))
            for statement in source.body():
                for name in () if statement.uses.loaders else statement.variables:
                    self._values[module, name].append((module, statement.uses))

    def behind(self, statement: Statement, module: str) -> tuple[Uses, dict[str, set[str]]]:
        """Adds up the uses of all that code. Also returns what it names in each module."""
        whole, seen = Uses(), set[int]()
        names: dict[str, set[str]] = {}
        added = [(module, statement.uses)]
        if _is_cached_getter(statement.node):
            added += self._functions[statement.binds[0]]
        for _ in range(DEPTH_MAX):
            last, added = {id(x[1]): x for x in added if id(x[1]) not in seen}, []
            seen.update(last)
            for home, uses in last.values():
                whole.add(uses)
                names.setdefault(home, set()).update(uses.named)
                for name in uses.called if _CALLERS.isdisjoint(uses.called) else uses.named:
                    found = self._functions.get(name, [])
                    near = (one for one in found if one[0] == home)
                    added += found if len(found) <= NAMESAKES_MAX else near
                added += (one for name in uses.named for one in self._values.get((home, name), ()))
        return whole, names


def _may_read(statement: Statement) -> bool:
    """Decorators are left out, since a large package has thousands, which lead to all its code."""
    if getattr(statement.node, "name", None) in statement.names:
        return _is_cached_getter(statement.node)
    return bool(statement.uses.loaders)


def _is_of_script(statement: Statement) -> bool:
    return any(one and one[1] and syntax.is_main_test(one[0]) for one in statement.conditions)


def _is_cached_getter(node: ast.AST) -> bool:
    """Whether it is like ``get_settings()``, which keeps its first result as a variable does."""
    if not isinstance(node, ast.FunctionDef) or len(node.args.args) > len(node.args.defaults):
        return False
    return any("cache" in ast.unparse(one) for one in node.decorator_list)


def _targets(statement: Statement, uses: Uses, module: str) -> set[str]:
    names = statement.variables | uses.assigned | uses.changed
    if isinstance(statement.node, ast.Expr):
        names |= statement.uses.receivers | statement.uses.passed
    scope = vars(sys.modules[module])
    names = {one for one in names if not issubclass(type(scope.get(one)), types.ModuleType)}
    return names | {"*"} if uses.is_dynamic else names


def _changed_files(
    uses: Uses, scopes: dict[str, set[str]], modules: UsersModules
) -> set[ChangedFile]:
    """The files that this code may read, and that have changed since this process started."""
    texts = _texts(uses, scopes)
    near = {os.getcwd(), *(os.path.dirname(os.path.abspath(modules.files[x])) for x in scopes)}
    starts = {*near, *[os.path.expanduser("~")] * ("home" in uses.named)}
    for _ in range(DEPTH_MAX if {"parent", "parents", "dirname"} & uses.named else 0):
        starts |= set(map(os.path.dirname, starts))
    paths = set(itertools.islice(_paths(starts, texts), PATHS_MAX))
    folders = set(filter(os.path.isdir, paths))
    # Only the innermost folders are searched, since one above may hold the whole project.
    inner = folders - {str(above) for one in folders for above in pathlib.PurePath(one).parents}
    paths.update(itertools.islice(_contents(inner or near, texts, uses), PATHS_MAX))
    files = {one for one in paths if not os.path.isdir(one)}
    if len(paths) >= PATHS_MAX:
        return {ChangedFile(os.path.commonpath(list(paths)), 0)}
    # The time of a folder changes when it gains or loses a file.
    listed = set() if _LISTERS.isdisjoint(uses.called) else paths - files - (folders - inner)
    # That of a file behind a link does not when the link is redirected.
    times = {one: _time_of(one) for one in files | listed | set(filter(os.path.islink, paths))}
    is_missing = not files or any(_FILE_NAME.search(x) and _lacks(files, x) for x in uses.texts)
    if is_missing and not _TESTS.isdisjoint(uses.named):
        # A deleted file has left no other trace. Outputs change these times, so none is kept.
        touched = [one for one in folders | near if _time_of(one) > process_start()]
        times.update(dict.fromkeys(touched, float("inf")))
    changed = {ChangedFile(*one) for one in times.items() if one[1] > process_start()}
    changed = {one for one in changed if not _has_only_gained_bytecode(one.path, scopes)}
    of_modules = map(os.path.abspath, modules.files.values()) if changed else ()
    return changed - {ChangedFile(one, times[one]) for one in of_modules if one in times}


def _has_only_gained_bytecode(folder: str, modules: Iterable[str]) -> bool:
    """Whether a folder last changed as the first import of these modules made ``__pycache__``."""
    compiled = glob.glob(os.path.join(glob.escape(folder), "__pycache__", "*"))
    if not compiled or sys.dont_write_bytecode:
        return False
    specs = (vars(sys.modules[one]).get("__spec__") for one in modules)
    imported = (_time_of(getattr(one, "cached", None) or "") for one in specs)
    return _time_of(folder) <= min(max(imported), *map(_time_of, compiled))


def _lacks(files: set[str], name: str) -> bool:
    return not any(one.endswith(os.path.basename(name)) for one in files)


def _texts(uses: Uses, scopes: dict[str, set[str]]) -> set[str]:
    """The texts in the code, and those in the values that it names."""
    texts = uses.texts | {_IMPLIED[one] for one in uses.called & _IMPLIED.keys()}
    texts |= {os.environ[one] for one in texts if one.isidentifier() and one in os.environ}
    texts.update(sys.argv[1:] if "argv" in uses.named else ())
    keys = uses.named | uses.texts
    named = (vars(sys.modules[module]).get(name) for module in scopes for name in scopes[module])
    texts.update(itertools.islice(_texts_in(named, keys, DEPTH_MAX), PATHS_MAX))
    return {one for one in texts if 0 < len(one) < PATH_CHARS_MAX and one.isprintable()}


def _texts_in(values: Iterable[Any], keys: set[str], depth: int) -> Iterator[str]:
    """Of a dict or object, only the entries with these keys are searched, unless it is iterated."""
    for value in itertools.islice(values, PATHS_MAX if depth else 0):
        kind = type(value)
        if issubclass(kind, (str, os.PathLike)):
            yield os.fsdecode(value)
        elif kind in (list, tuple, set):
            yield from _texts_in(value, keys, depth - 1)
        elif kind not in definitions.PLAIN:
            entries = value if issubclass(kind, dict) else _attributes_of(value)
            is_iterated = entries is value and not keys.isdisjoint(("items", "values"))
            inner = entries.values() if is_iterated else (entries[x] for x in keys if x in entries)
            yield from _texts_in(inner, keys, depth - 1)


def _attributes_of(value: Any) -> Any:
    """Runs none of the object's code. Those of a library's module are not the user's paths."""
    with contextlib.suppress(AttributeError, TypeError):
        members = object.__getattribute__(value, "__dict__")
        return {} if definitions.is_installed(members) else members
    return {}


def _paths(starts: set[str], texts: set[str]) -> Iterator[str]:
    """Yields what exists of the paths that join some of the texts to a folder of ``starts``."""
    names = {*map(os.path.expanduser, texts), *(one.lstrip("/") for one in texts)} - {"", "/"}
    patterns = {_PLACEHOLDER.sub("*", one) for one in names}
    # A bare `*` would lead everywhere.
    patterns = {one for one in patterns if "*" in one and re.search(r"\w", one)}
    seen, folders = set(starts), starts
    for _ in range(DEPTH_MAX):
        joined = {os.path.join(folder, one) for folder in folders for one in names}
        matches = {os.path.join(glob.escape(folder), one) for folder in folders for one in patterns}
        folders = set()
        for path in map(os.path.normpath, itertools.chain(joined, *map(glob.iglob, matches))):
            if path not in seen and os.path.exists(path):
                seen.add(path)
                folders.update([path] * os.path.isdir(path))
                yield path


def _contents(folders: set[str], texts: set[str], uses: Uses) -> Iterator[str]:
    """Yields what code finds in these folders by listing them, or by a recursive pattern."""
    patterns = {one[one.index("**/") :] for one in texts if "**/" in one}
    if "rglob" in uses.called:
        patterns |= {f"**/{one}" for one in texts if re.search("[.*]", one) and "/" not in one}
    if not _LISTERS.isdisjoint(uses.called) and not any(re.search(r"\*.*\w", x) for x in texts):
        patterns.add("**/*" if "walk" in uses.called else "*")
    for folder in folders:
        # A folder such as `atlas.zarr` is read as one file.
        is_file = folder.endswith((".zarr", ".parquet"))
        for pattern in {*patterns, *["*"] * is_file}:
            yield from glob.iglob(os.path.join(glob.escape(folder), pattern), recursive=True)


def _time_of(path: str) -> float:
    with contextlib.suppress(OSError):
        return max(os.stat(path).st_ctime, os.lstat(path).st_ctime)
    return 0
