"""Prints the public names of Python modules as JSON, in the shape that python-model.ts declares.

Usage: python-model.py SOURCE_FOLDER MODULE...

Nothing is imported, so Dask, joblib and ABCpy need not be installed. Types and defaults are quoted
from the source, because the output of ``ast.unparse`` differs between versions of Python.
"""

from __future__ import annotations

import ast
import functools
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Entry = dict[str, Any]


class Module:
    def __init__(self, name: str) -> None:
        path = Path(sys.argv[1], *name.split("."))
        path = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
        self.name = name
        self.lines = path.read_bytes().splitlines(keepends=True)
        self.tree = ast.parse(b"".join(self.lines))

    def public_names(self) -> list[str]:
        for node in self.tree.body:
            if isinstance(node, ast.Assign) and self.source(node.targets[0]) == "__all__":
                return ast.literal_eval(node.value)
        raise LookupError(f"{self.name} has no __all__")

    def find(self, name: str) -> Entry:
        """Returns the definition of a name, following imports to the module that has it."""
        for entry in self.entries(self.tree.body):
            if entry["name"] == name:
                return entry
        for node in self.tree.body:
            if isinstance(node, ast.ImportFrom) and name in (one.name for one in node.names):
                return load(node.module).find(name)
        raise LookupError(f"{self.name} has no class, function or annotated variable {name}")

    def entries(self, body: list[ast.stmt]) -> Iterator[Entry]:
        for node, following in zip(body, [*body[1:], None]):
            if isinstance(node, ast.ClassDef):
                bases = [self.source(one) for one in node.bases]
                members = list(self.entries(node.body))
                yield self.entry(node, "class", bases=bases, members=members)
            elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
                is_property = "property" in map(self.source, node.decorator_list)
                kind = "variable" if is_property else "function"
                parameters = self.parameters(node.args)
                yield self.entry(node, kind, type=self.source(node.returns), parameters=parameters)
            elif isinstance(node, ast.AnnAssign):
                # By convention, a string after a variable is its docstring.
                is_text = isinstance(following, ast.Expr)
                doc = ast.literal_eval(following.value) if is_text else ""
                name, annotation = self.source(node.target), self.source(node.annotation)
                yield self.entry(node, "variable", name=name, doc=doc, type=annotation)

    def entry(self, node: Any, kind: str, **fields: Any) -> Entry:
        if "name" not in fields:
            fields.update(name=node.name, doc=ast.get_docstring(node) or "")
        empty = {"type": "", "parameters": [], "bases": [], "members": []}
        return {"kind": kind, "module": self.name, "line": node.lineno, **empty, **fields}

    def parameters(self, args: ast.arguments) -> list[str]:
        positional = [*args.posonlyargs, *args.args]
        defaults = [None] * (len(positional) - len(args.defaults)) + args.defaults
        texts = list(map(self.parameter, positional, defaults))
        if args.posonlyargs:
            texts.insert(len(args.posonlyargs), "/")
        if args.vararg or args.kwonlyargs:
            texts.append("*" + (self.parameter(args.vararg) if args.vararg else ""))
        texts += map(self.parameter, args.kwonlyargs, args.kw_defaults)
        if args.kwarg:
            texts.append("**" + self.parameter(args.kwarg))
        return [text for text in texts if text != "self"]

    def parameter(self, arg: ast.arg, default: ast.expr | None = None) -> str:
        annotation = f": {self.source(arg.annotation)}" if arg.annotation else ""
        return arg.arg + annotation + (f" = {self.source(default)}" if default else "")

    def source(self, node: ast.expr | None) -> str:
        # ast.get_source_segment would split the whole file again for every node.
        if node is None:
            return ""
        lines = self.lines[node.lineno - 1 : node.end_lineno]
        lines[-1] = lines[-1][: node.end_col_offset]
        return " ".join(b"".join(lines)[node.col_offset :].decode().split())


load = functools.cache(Module)


def describe(module: Module) -> Entry:
    entries = [module.find(name) for name in module.public_names()]
    return {"name": module.name, "doc": ast.get_docstring(module.tree) or "", "entries": entries}


if __name__ == "__main__":
    json.dump([describe(load(name)) for name in sys.argv[2:]], sys.stdout)
