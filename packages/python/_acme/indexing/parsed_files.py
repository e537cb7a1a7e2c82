"""Finds the statements of a module that do nothing but parse a JSON, YAML or TOML file.

A map stores such a file with its modules, and ``with_stored_files`` makes the statement read that
copy. Calls then get the values that the map was planned with, and only another opening of the file
is observed. ``parsing`` recognizes the statement.
"""

from __future__ import annotations

import ast
import base64
import copy
import io
import os
import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from _acme.importing.modules import PARSED
from _acme.indexing.known_names import OF_LITERALS, OF_PATHS, KnownNames, assignment_of, top_level
from _acme.indexing.syntax import parse

_PARSER = re.compile(r"(json|toml|tomli|tomllib)\.loads?|yaml\.(safe_|full_)?load")
_READERS = ("open", "read_text", "read_bytes")
_OF_PARSING = {*OF_LITERALS, *OF_PATHS, *_READERS, "read", "decode"}
_OF_PARSING |= {"json", "toml", "tomli", "tomllib", "yaml", "load", "loads", "safe_load"}
_OF_PARSING |= {"full_load", "SafeLoader", "CSafeLoader", "FullLoader"}
#: A quick test, which spares most modules the search.
_MAY_PARSE = re.compile(r"(?:\b|_)loads?\b")


class Parsing(NamedTuple):
    """A statement such as ``with open("config.json") as file: CFG = json.load(file)``."""

    statement: ast.stmt
    variable: str
    #: The absolute path of the file, and the call that opens it.
    file: str
    opener: ast.Call

    def read_from(self, data: str) -> None:
        """Makes the statement read these bytes, given in base64."""
        call = self.opener
        if isinstance(call.func, ast.Attribute):
            path, method = call.func.value, call.func.attr
        else:
            path, method = call.args.pop(0), "open"
        finder = f"__import__({__name__!r}, fromlist=['']).stored_file"
        found: Any = ast.parse(f"{finder}({self.file!r}, {data!r}).{method}", mode="eval").body
        for node in ast.walk(found):
            ast.copy_location(node, call)
        found.value.args.append(path)
        call.func = found

    def value(self, data: str, known: KnownNames) -> Any:
        """What the variable holds if the file has these bytes. It may raise anything."""
        twin = copy.deepcopy(self)
        twin.read_from(data)
        nodes = list(ast.walk(self.statement))
        bound = {x.id for x in nodes if isinstance(x, ast.Name) and isinstance(x.ctx, ast.Store)}
        for node in ast.walk(twin.statement):
            if isinstance(node, ast.AnnAssign):
                node.annotation = ast.Constant(None)
        used = {one.id for one in ast.walk(twin.statement) if isinstance(one, ast.Name)}
        scope = {name: known[name] for name in used - bound - {"__import__"}}
        exec(ast.unparse(twin.statement), scope)
        return scope[self.variable]


def parsing(statement: ast.stmt, known: KnownNames) -> Parsing | None:
    line, expressions, handles = statement, [], []
    if isinstance(statement, ast.With) and len(statement.items) == len(statement.body) == 1:
        line, item = statement.body[0], statement.items[0]
        expressions, handles = [item.context_expr], [getattr(item.optional_vars, "id", "")]
    if (assignment := assignment_of(line)) is None:
        return None
    expressions.append(assignment[1])
    calls = [x for one in expressions for x in ast.walk(one) if isinstance(x, ast.Call)]
    if not any(_PARSER.fullmatch(known.origin_of(one.func)) for one in calls):
        return None
    others = [*handles, *known.variables, *known.classes]
    if not all(known.is_made_of(one, _OF_PARSING, others) for one in expressions):
        return None
    openers = [x for x in calls if getattr(x.func, "attr", known.origin_of(x.func)[9:]) in _READERS]
    file = _file_of(openers[0], known) if len(openers) == 1 else None
    return None if file is None else Parsing(statement, assignment[0], file, openers[0])


def _file_of(opener: ast.Call, known: KnownNames) -> str | None:
    """The absolute path of the file, if the call opens it only for reading."""
    owner = [opener.func.value] if isinstance(opener.func, ast.Attribute) else []
    given = [*owner, *opener.args]
    options = [*given[1:], *(one.value for one in opener.keywords)]
    if not given or not all(isinstance(one, ast.Constant) for one in options):
        return None
    if any(re.fullmatch(r"[bt]*([wax]|r[bt]*\+).{0,2}", str(vars(x)["value"])) for x in options):
        return None
    path = known.path_of(given[0])
    # `..` after a link does not lead where the text suggests, so the path is not normalized.
    return None if path is None else str(pathlib.Path(path).absolute())


def _parsings_in(tree: ast.Module, path: str) -> Iterator[Parsing]:
    return filter(None, (parsing(*one) for one in top_level(tree, path)))


def files_parsed_by(path: str, text: str | bytes) -> list[str]:
    if not _MAY_PARSE.search(text if isinstance(text, str) else text.decode("latin-1")):
        return []
    return [one.file for one in _parsings_in(parse(text), path)]


def with_stored_files(text: str, path: str, texts: Mapping[str, str]) -> str | ast.Module:
    """Returns what to compile for a module, given the stored texts of its map."""
    if not _MAY_PARSE.search(text):
        return text
    tree = ast.parse(text, path)
    for one in list(_parsings_in(tree, path)):
        if (data := texts.get(one.file + PARSED)) is not None:
            one.read_from(data)
    return tree


def stored_file(file: str, data: str, path: Any) -> Any:
    """The stored copy of a file, unless the running module has come up with another path."""
    is_same = str(pathlib.Path(path).absolute()) == file
    return _StoredFile(os.fspath(path), base64.b64decode(data)) if is_same else pathlib.Path(path)


class _StoredFile(NamedTuple):
    name: str
    data: bytes

    def open(self, mode: str = "r", buffering: int = -1, *args: Any, **options: Any) -> Any:
        del buffering
        file = io.BytesIO(self.data)
        file.name = self.name
        return file if "b" in mode else io.TextIOWrapper(file, *args, **options)

    def read_text(self, *args: Any, **options: Any) -> Any:
        return self.open("r", -1, *args, **options).read()

    def read_bytes(self) -> bytes:
        return self.data
