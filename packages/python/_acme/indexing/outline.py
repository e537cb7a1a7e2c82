"""Reduces a module's source to an outline, without running it.

An outline has a hash of each top-level statement, and the names that the statement refers to; see
``code-outline.ts``. Comparing outlines shows whether an edit can change stored results. ``serve``
answers a request, and ``outline`` handles one module.
"""

from __future__ import annotations

import ast
import base64
import contextlib
import hashlib
import itertools
import json
import os
import re
import warnings
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from _acme.exemptions import catches
from _acme.exemptions.code import PLAIN_DECORATORS
from _acme.indexing.configs import Files, take_configs
from _acme.indexing.flows import LOADERS, ModuleFlows
from _acme.indexing.index import Index
from _acme.indexing.known_names import assignment_of
from _acme.indexing.local_names import EVALUATORS, FRAME_READERS, OTHER_NAMES, number_locals
from _acme.indexing.outline_imports import Part, is_import, parts_of_imports
from _acme.indexing.syntax import DEFINITIONS, FUNCTIONS, is_main_test, last_name, text_of

#: Expressions that may have an effect when a definition evaluates them.
EFFECTS = (ast.Call, ast.NamedExpr, ast.Await, ast.Starred, ast.comprehension)
#: Names that read docstrings, hints or source text, and bypass the functions ``code_use.py`` wraps.
READERS = {
    **dict.fromkeys(("__doc__", "model_json_schema", "json_schema"), "docs"),
    **dict.fromkeys(("__annotations__", "__annotate__"), "types"),
    **dict.fromkeys(("f_lineno", "co_firstlineno", "linecache", "get_source"), "text"),
}
#: With these, code can enumerate the names of any module, so they count as listing all modules.
NAMESPACES = {"__globals__", "f_globals", "run_module", "run_path", "__all__"}
#: These enumerate the names of one object, and ``GETTERS`` look one name up in it.
LISTERS = {"dir", "vars", "getmembers", "__dict__"}
GETTERS = {"getattr", "hasattr"}
#: A string can refer to code: as a whole, like ``"models:fit"``, or by the calls in a formula.
_REFERENCE = re.compile(r"[\w.:]+")
_CALLED = re.compile(r"\w+(?=\s*\()|(?<=@)\w+")


def serve(wire: Any) -> None:
    """Answers with the outline of each module, and the part for code that has only these names."""
    request = json.loads(wire.requests.read().decode())
    files = request["files"]
    modules = [(base64.b64decode(text), path) for path, text in request["modules"]]
    own = {os.path.basename(re.sub(r"(/__init__)?\.\w+$", "", path)) for _, path in modules}
    outlines = [outline(text, path, files, own) for text, path in modules]
    answer = json.dumps({"outlines": outlines, "root": part_with_names(request["names"])})
    wire.answers.write(f"\n{answer}\n".encode())
    wire.answers.flush()


def outline(
    text: bytes, path: str, files: Files, own: Collection[str] = ()
) -> dict[str, Any] | None:
    """Returns a module's parts, configs and flows, or None if this Python cannot compile it.

    ``own`` has the last names of the user's modules.
    """
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            # The tree is changed below, so it cannot be the shared one of `index_of`.
            tree = ast.parse(text)
            # The parser accepts some mistakes, such as a repeated parameter.
            compile(tree, "<module>", "exec", dont_inherit=True)
        configs, classes = take_configs(tree, path, files)
        flows = ModuleFlows(path).add_statements(tree.body).fields()
        parts = list(Module(tree, own).parts())
        for part in (one for one in parts if one.get("name") in classes):
            # Under its own name, it would count because each import runs its body.
            part.update(name=f"{part['name']} (class)", isPlain=True)
        return {"parts": parts, "configs": configs, "flows": flows}
    except (SyntaxError, ValueError, RecursionError):
        return None


def part_with_names(names: list[str]) -> Part:
    """Stands for the code of a notebook, which may hold any of the user's modules in a variable."""
    known = set(names)
    is_listing = not known.isdisjoint({*LISTERS, *NAMESPACES, "eval", "exec"})
    reads = [aspect for name, aspect in READERS.items() if name in known]
    return {
        "code": "",
        "names": names,
        "words": names,
        "reads": reads + ["variables"] * bool(known & {*EVALUATORS, *FRAME_READERS, OTHER_NAMES}),
        "listed": ["*"] * is_listing,
        "lookups": [] if known.isdisjoint(GETTERS) else [["*", ".*"]],
        "loadsModules": not known.isdisjoint(LOADERS),
    }


class Module:
    """One parsed module. ``parts`` yields its outline, and strips the tree, so call it once."""

    def __init__(self, tree: ast.Module, own: Collection[str]) -> None:
        self._tree, self._own = tree, own
        index = Index(tree)
        self.origins = index.origins
        self._has_star = "*" in index.origins
        #: The last part of each imported name, by the variable that it is bound to.
        self.imported = {name: index.original(name) for name in index.origins}
        self._defined = {one.name for one in tree.body if isinstance(one, FUNCTIONS)}

    def is_plain_decorator(self, node: ast.expr) -> bool:
        first, dot, rest = ast.unparse(getattr(node, "func", node)).partition(".")
        return catches(PLAIN_DECORATORS, self.origins.get(first, first) + dot + rest)

    def is_known(self, node: ast.AST) -> bool:
        """Whether an expression may name a module or a top-level function."""
        while isinstance(node, ast.Attribute):
            node = node.value
        if not isinstance(node, ast.Name):
            return False
        return self._has_star or node.id in self.imported or node.id in self._defined

    def is_installed(self, node: ast.AST) -> bool:
        """Whether an expression is a name that an import has taken from an installed module."""
        origin = self.origins.get(getattr(node, "id", ""), ".")
        return origin[0] != "." and not any(one in self._own for one in origin.split("."))

    def parts(self) -> Iterator[Part]:
        if (docstring := _take_docstring(self._tree)) is not None:
            yield {"code": _digest([docstring]), "name": "__doc__", "isPlain": True}
        for are_imports, group in itertools.groupby(self._tree.body, is_import):
            nodes = list(group)
            yield from parts_of_imports(nodes, self._own) if are_imports else self._parts_of(nodes)

    def _parts_of(self, nodes: list[ast.stmt]) -> Iterator[Part]:
        for node in nodes:
            if (constant := _constant_of(node)) is not None:
                yield {**self._part_of(node), "name": constant, "isPlain": True, "isValue": True}
            elif (exported := _exported_names(node)) is not None:
                yield {"code": "__all__"}
                yield from ({"code": "__all__", "name": one, "isPlain": True} for one in exported)
            elif _is_main_block(node):
                # No import runs it, so it counts only with the whole module, as under `runpy`.
                yield {**self._part_of(node), "name": "(main block)", "isPlain": True}
            elif not _is_for_type_checkers(node):
                yield self._part_of(node)

    def _part_of(self, node: ast.stmt) -> Part:
        stripper = _Stripper(self)
        holder = stripper.visit(ast.Module([node], []))
        references = _References(self)
        references.visit(holder)
        heading = _References(self)
        if isinstance(node, FUNCTIONS):
            for one in (*node.decorator_list, node.args, *filter(None, [node.returns])):
                heading.visit(one)
        local_names = number_locals(holder)
        part = {
            "code": _digest(map(ast.dump, holder.body)),
            "variables": _digest(local_names),
            "types": _digest(f"{place} {ast.dump(hint)}" for place, hint in stripper.hints),
            "docs": _digest(stripper.docstrings),
            "isInspected": stripper.is_inspected,
            "typeNames": sorted({name for _, hint in stripper.hints for name in _names_in(hint)}),
            **references.fields(),
        }
        if isinstance(node, DEFINITIONS):
            part.update(name=node.name, isPlain=_is_plain(node))
        if isinstance(node, FUNCTIONS):
            part.update(listsWhenRun=not heading.fields()["listed"])
        return {key: value for key, value in part.items() if value or key == "code"}


def _constant_of(node: ast.stmt) -> str | None:
    """The name to which a statement only assigns a literal. Python itself reads special names."""
    name, value = assignment_of(node) or ("__", None)
    if value is None or name.endswith("__") or _has_effect(node):
        return None
    with contextlib.suppress(ValueError, TypeError):
        ast.literal_eval(value)
        return name
    return None


def _exported_names(node: ast.stmt) -> list[str] | None:
    """The entries of an assignment to ``__all__``, if they are all literal."""
    if not isinstance(node, ast.Assign) or list(map(last_name, node.targets)) != ["__all__"]:
        return None
    if not isinstance(node.value, (ast.List, ast.Tuple)):
        return None
    names = [text_of(one) for one in node.value.elts]
    return sorted(filter(None, names)) if all(names) else None


def _is_for_type_checkers(node: ast.stmt) -> bool:
    return isinstance(node, ast.If) and last_name(node.test) == "TYPE_CHECKING" and not node.orelse


def _is_plain(node: ast.AST) -> bool:
    """Whether a definition has no effect. Python itself calls a module's ``__getattr__``."""
    if not isinstance(node, FUNCTIONS) or node.decorator_list or node.name.endswith("__"):
        return False
    return not any(_has_effect(one) for one in (node.args, node.returns) if one is not None)


def _is_model(node: Any) -> bool:
    """Whether a class may be a model or an enum, whose docstring pydantic puts into a schema."""
    if not isinstance(node, ast.ClassDef) or not node.bases:
        return False
    is_enum = any(last_name(one).endswith("Enum") for one in node.bases)
    has_fields = any(isinstance(one, ast.AnnAssign) for one in node.body)
    return is_enum or has_fields or not any(isinstance(one, FUNCTIONS) for one in node.body)


def _is_main_block(node: ast.stmt) -> bool:
    return isinstance(node, ast.If) and not node.orelse and is_main_test(node.test)


def _has_effect(node: ast.AST) -> bool:
    return any(isinstance(one, EFFECTS) for one in ast.walk(node))


class _Stripper(ast.NodeTransformer):
    """Takes the docstrings and type hints out of a tree. The fields of classes keep theirs."""

    def __init__(self, module: Module) -> None:
        self._module = module
        self.hints: list[tuple[str, ast.expr]] = []
        self.docstrings: list[str] = []
        self.is_inspected = False
        self._definitions: list[Any] = []

    def _take_hint(self, place: str, hint: ast.expr | None) -> ast.expr | None:
        if hint is None or _has_effect(hint):
            return hint
        self.hints.append((self._place(place), hint))
        return None

    def _place(self, name: str) -> str:
        return ".".join([*(one.name for one in self._definitions), name])

    def _definition(self, node: Any) -> ast.AST:
        self.is_inspected |= not all(map(self._module.is_plain_decorator, node.decorator_list))
        self._definitions.append(node)
        if isinstance(node, FUNCTIONS):
            node.returns = self._take_hint("return", node.returns)
        if not _is_model(node) and (docstring := _take_docstring(node)) is not None:
            self.docstrings.append(f"{self._place('')} {docstring}")
        self.generic_visit(node)
        self._definitions.pop()
        return node

    visit_FunctionDef = visit_AsyncFunctionDef = visit_ClassDef = _definition

    def visit_arg(self, node: ast.arg) -> ast.AST:
        node.annotation = self._take_hint(node.arg, node.annotation)
        return node

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        is_field = self._definitions and isinstance(self._definitions[-1], ast.ClassDef)
        if is_field or node.value is None:
            return node
        if self._take_hint(ast.dump(node.target), node.annotation) is not None:
            return node
        return ast.Assign([node.target], node.value)


class _References(ast.NodeVisitor):
    """Collects what a statement names, and the ways in which it may reach what it does not name."""

    def __init__(self, module: Module) -> None:
        self._module = module
        self._names: set[str] = set()
        self._bare_names: set[str] = set()
        self._words: set[str] = set()
        self._passed: set[str] = set()
        self._listed: set[str] = set()
        self._stars: set[str] = set()
        self._reads: set[str] = set()
        self._lookups: set[tuple[str, str]] = set()
        self._loads_modules = False
        #: The expressions that are only called or looked into.
        self._operands: set[ast.AST] = set()
        #: The called expressions whose arguments show which variables they look up.
        self._explicit: set[ast.AST] = set()
        self._function_depth = 0

    def fields(self) -> Part:
        return {
            "names": sorted(self._names),
            "bareNames": sorted(self._bare_names),
            "words": sorted(self._words),
            "passed": sorted(self._passed),
            "listed": sorted(self._listed),
            "stars": sorted(self._stars),
            "reads": sorted(self._reads),
            "lookups": sorted(self._lookups),
            "loadsModules": self._loads_modules,
        }

    def _target(self, node: ast.expr) -> str | None:
        """The ``ModuleName`` of an expression, or None if it is no module."""
        self._operands.add(node)
        if _is_own_module(node):
            return ""
        if self._module.is_known(node) and last_name(node) in self._module.imported:
            return self._module.imported[last_name(node)]
        if isinstance(node, ast.Attribute) and self._module.is_known(node):
            return node.attr
        return None if isinstance(node, ast.Name) and node.id in ("self", "cls") else "?"

    def _list(self, node: ast.expr) -> None:
        if (target := self._target(node)) is not None:
            self._listed.add(target)

    def _refer(self, node: ast.Name | ast.Attribute, name: str) -> None:
        self._names.add(name)
        if not isinstance(node.ctx, ast.Load):
            return
        original = self._module.imported.get(name, name) if isinstance(node, ast.Name) else name
        self._names.add(original)
        if node not in self._operands and self._module.is_known(node):
            self._passed.update((name, original))
        # A bare `__doc__` is the module's own, which is a part of that name.
        if original in READERS and (name != "__doc__" or isinstance(node, ast.Attribute)):
            self._reads.add(READERS[original])
        is_variable = isinstance(node, ast.Name) and name not in self._module.imported
        is_evaluator = original in EVALUATORS and (not is_variable or name in ("eval", "exec"))
        sources = self._module.origins.get(name, name).split(".")
        if (is_evaluator or FRAME_READERS.intersection(sources)) and node not in self._explicit:
            self._reads.add("variables")
        if original in NAMESPACES:
            self._listed.add("*")
        self._loads_modules |= original in LOADERS

    def visit_Name(self, node: ast.Name) -> None:
        self._refer(node, node.id)
        self._bare_names.add(node.id)
        if node.id in ("globals", "eval", "exec"):
            self._listed.add("" if node.id == "globals" else "*")

    def visit_Attribute(self, node: ast.Attribute) -> None:
        self._refer(node, node.attr)
        self._operands.add(node.value)
        self._words.update([] if self._module.is_installed(node.value) else [node.attr])
        if node.attr == "__dict__":
            self._list(node.value)
        self._loads_modules |= node.attr == "modules" and last_name(node.value) == "sys"
        self.generic_visit(node)

    def visit_Subscript(self, node: ast.Subscript) -> None:
        if not _is_own_module(node):
            self.generic_visit(node)
        elif node not in self._operands:
            self._listed.add("")

    def visit_Call(self, node: ast.Call) -> None:
        self._operands.add(node.func)
        name = last_name(node.func)
        if _is_explicit(node):
            self._explicit.add(node.func)
        if any(one.arg in FRAME_READERS - LISTERS for one in node.keywords):
            self._reads.add("variables")
        if name in GETTERS and len(node.args) >= 2:
            target = self._target(node.args[0])
            if target is not None and text_of(node.args[1]) is None:
                self._lookups.add((target, _pattern_of(node.args[1])))
        elif name in LISTERS and node.args:
            self._list(node.args[0])
        elif name in ("dir", "vars", "locals") and self._function_depth == 0:
            self._listed.add("")
        self.generic_visit(node)

    def visit_Assign(self, node: ast.Assign) -> None:
        # Copying a docstring, as a decorator does, does not count as reading it.
        reads = set(self._reads)
        self.generic_visit(node)
        if all(last_name(one) in ("__doc__", "__annotations__") for one in node.targets):
            self._reads = reads

    def visit_Constant(self, node: ast.Constant) -> None:
        text = text_of(node) or ""
        is_reference = _REFERENCE.fullmatch(text)
        self._names.update(re.split("[.:]", text) if is_reference else _CALLED.findall(text))
        # Quotes mark a text that may name a module for a library to load.
        self._words.update([f"'{text.rpartition('.')[2]}'"] if is_reference else [])
        self._words.update(re.findall(r"\w+", text))
        if text in READERS:
            self._reads.add(READERS[text])

    def visit_ImportFrom(self, node: ast.ImportFrom) -> None:
        self._names.update((node.module or "").split("."))
        if node.names[0].name == "*":
            self._stars.add(node.module.rpartition(".")[2] if node.module else "*")
        self.generic_visit(node)

    def visit_alias(self, node: ast.alias) -> None:
        self._names.update(node.name.split("."))
        self._words.add(node.name)

    def _function(self, node: ast.AST) -> None:
        self._function_depth += 1
        self.generic_visit(node)
        self._function_depth -= 1

    visit_FunctionDef = visit_AsyncFunctionDef = _function


def _is_explicit(call: ast.Call) -> bool:
    """Whether a call looks up no variable but those that a literal text in it names."""
    if last_name(call.func) in LISTERS:
        return bool(call.args)
    is_of_caller = any(one.arg in ("level", None) for one in call.keywords)
    if is_of_caller or last_name(call.func) not in EVALUATORS:
        return False
    return text_of(call.args[0]) is not None if call.args else not call.keywords


def _pattern_of(node: ast.expr) -> str:
    """A regular expression for the names that an expression such as ``f"fit_{kind}"`` may give."""
    if isinstance(node, ast.JoinedStr):
        return "".join(map(_pattern_of, node.values))
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Add):
        return _pattern_of(node.left) + _pattern_of(node.right)
    text = text_of(node)
    return text if text is not None and re.fullmatch(r"\w+", text) else ".*"


def _is_own_module(node: ast.AST) -> bool:
    return isinstance(node, ast.Subscript) and (
        (last_name(node.value), last_name(node.slice)) == ("modules", "__name__")
    )


def _take_docstring(node: Any) -> str | None:
    first = node.body[0] if node.body else None
    docstring = text_of(first.value) if isinstance(first, ast.Expr) else None
    if docstring is not None:
        del node.body[0]
    return docstring


def _names_in(hint: ast.expr) -> list[str]:
    texts = (text_of(one) or last_name(one) for one in ast.walk(hint))
    return re.findall(r"\w+", " ".join(texts))


def _digest(texts: Iterable[str]) -> str:
    text = "\0".join(texts)
    return text and hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()[:32]
