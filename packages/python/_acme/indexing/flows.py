"""Reduces code to how values flow through its variables, lookups and calls.

``lookups.ts`` follows these flows to find the entries of configs that calls use, and
``config-flows.ts`` has the format. Whatever is not understood here is listed among the ``uses``,
which count whole. Start at ``ModuleFlows``.
"""

from __future__ import annotations

import ast
import os
import re
from collections.abc import Iterable
from typing import Any

from _acme.indexing.plain_data import KEY_MAX
from _acme.indexing.syntax import DEFINITIONS, FUNCTIONS, IMPORTS, is_main_test, last_name

#: A ``Flow``, in which None is a value that is not followed.
Flow = Any
Function = Any

#: With these, code can get hold of a module by a computed name.
LOADERS = {"import_module", "__import__", "module_from_spec", "getmodule", "resolve_name"}
#: With these, code can reach any module or another function's variables.
OF_ANY_SCOPE = frozenset(
    "run_module run_path __globals__ f_globals f_locals getargvalues getclosurevars __closure__ "
    "__main__ get_objects get_referrers".split()
).union(LOADERS)
#: With these, code can reach all variables of its own scope.
_OF_OWN_SCOPE = ("locals", "globals", "eval", "exec")
#: Methods that look up variables by the names in a text.
_EVALUATORS = re.compile(r".*\.(eval|query)|(ne|numexpr)\.evaluate|.*\.sql", re.DOTALL)
_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
#: A text that may be a formula or a query, and one that may name a member of a module.
_EXPRESSION = re.compile(r"[~@*+\[(<>=]|\bselect\b|\bfrom\b", re.IGNORECASE)
_REFERENCE = re.compile(r"([\w.]+)[.:](\w+)")


class ModuleFlows:
    """The flows of one module. ``add_statements`` fills it from a module's tree."""

    def __init__(self, path: str) -> None:
        self.folder = os.path.dirname(path)
        self.functions: list[dict[str, Any]] = []
        self.assigned: set[str] = set()
        self.stars: list[Flow] = []
        self.is_open = False
        self.top = _Scope(self, None)

    def add_statements(self, statements: Iterable[ast.stmt]) -> ModuleFlows:
        for one in statements:
            # No import runs it.
            is_main = isinstance(one, ast.If) and is_main_test(one.test)
            self.top.visit_all(one.orelse if isinstance(one, ast.If) and is_main else [one])
        return self

    def add_function(self, node: Function, has_defaults: bool = True) -> Flow:
        """Adds a function or class. ``has_defaults`` is false if its heading has run elsewhere."""
        scope = _Scope(self, node)
        flow: dict[str, Any] = {"name": getattr(node, "name", ""), "positional": []}
        if isinstance(node, ast.ClassDef):
            scope.visit(node)
        else:
            given = node.args
            positional = [*given.posonlyargs, *given.args]
            defaults = [*zip(positional[::-1], given.defaults[::-1])]
            defaults += [one for one in zip(given.kwonlyargs, given.kw_defaults) if one[1]]
            flow["positional"] = [one.arg for one in positional]
            flow["named"] = [one.arg for one in (*given.args, *given.kwonlyargs)]
            flow["defaults"] = {
                one.arg: self.top.flow_of(value) if has_defaults else None
                for one, value in defaults
            }
            hints = [getattr(one, "annotation", None) for one in ast.walk(given)]
            self.top.visit_all([*hints, getattr(node, "returns", None)] if has_defaults else ())
            scope.add_body(node)
        self.functions.append({**flow, **scope.fields()})
        return ["function", len(self.functions) - 1]

    def fields(self) -> dict[str, Any]:
        return {
            **self.top.fields(),
            "functions": self.functions,
            "assigned": sorted(self.assigned),
            "stars": self.stars,
            "isOpen": self.is_open,
        }


class _Scope:
    """The flows of a module's top level, or of a function with all scopes inside it.

    A variable stands for all values that any statement gives it, whatever their order.
    """

    def __init__(self, module: ModuleFlows, function: Function | None) -> None:
        self._module = module
        self.bindings: dict[str, list[Flow]] = {}
        self.uses: list[Flow] = []
        self._steps: list[Flow] = []
        self._returns: list[Flow] = []
        self._is_top = function is None
        nodes = list(ast.walk(function)) if function else []
        self._globals = {x for one in nodes if isinstance(one, ast.Global) for x in one.names}
        module.assigned |= self._globals
        suspends = any(isinstance(one, (ast.Yield, ast.YieldFrom)) for one in nodes)
        self._is_resumed = suspends or isinstance(function, ast.AsyncFunctionDef)
        #: The functions, classes and comprehensions around the current node, inside this scope.
        self._inner: list[ast.AST] = []

    def fields(self) -> dict[str, Any]:
        lists = {"uses": self.uses, "steps": self._steps, "returns": self._returns}
        return {
            "bindings": {name: _distinct(one) for name, one in self.bindings.items()},
            **{name: _distinct(filter(_is_followed, one)) for name, one in lists.items()},
        }

    def add_body(self, node: Function) -> None:
        given = node.args
        for one in (*given.posonlyargs, *given.args, *given.kwonlyargs):
            self.bindings[one.arg] = []
        for one in filter(None, (given.vararg, given.kwarg)):
            self._bind(one.arg, None)
        self.visit_all([ast.Return(node.body)] if isinstance(node, ast.Lambda) else node.body)

    def visit_all(self, nodes: Iterable[ast.AST | None]) -> None:
        for node in filter(None, nodes):
            self.visit(node)

    def visit(self, node: ast.AST) -> None:
        """Takes in a statement, or an expression whose value is used whole."""
        if isinstance(node, ast.expr):
            self.uses.append(self.flow_of(node))
        elif isinstance(node, (ast.Assign, ast.AnnAssign)):
            self._assign(node)
        elif isinstance(node, IMPORTS):
            self._import(node)
        elif isinstance(node, ast.Expr):
            is_text = isinstance(node.value, ast.Constant)
            self._steps.append(None if is_text else self.flow_of(node.value))
        elif isinstance(node, ast.Return) and node.value and not (self._inner or self._is_resumed):
            self._returns.append(self.flow_of(node.value))
        elif isinstance(node, DEFINITIONS):
            self._bind(node.name, self._definition(node))
        else:
            if isinstance(node, ast.AugAssign):
                self.uses.append(self._place(node.target))
            # Parameters, handlers and patterns have the names that they bind as texts.
            for field in ("arg", "name", "rest") if not isinstance(node, ast.keyword) else ():
                if isinstance(name := getattr(node, field, None), str):
                    self._bind(name, None)
            self.visit_all(ast.iter_child_nodes(node))

    def _bind(self, name: str, flow: Flow) -> None:
        is_attribute = bool(self._inner) and isinstance(self._inner[-1], ast.ClassDef)
        if name in self._globals or is_attribute:
            self.uses.append(flow)
        # Outside the scope that binds it, the name may still be the module's.
        is_own = self._is_top or not (self._inner or name in self._globals)
        self.bindings.setdefault(name, []).extend([flow] if is_own else [flow, ["global", name]])

    def _assign(self, node: ast.Assign | ast.AnnAssign) -> None:
        flow = node.value and self.flow_of(node.value)
        self.visit_all([getattr(node, "annotation", None)])
        for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
            if isinstance(target, ast.Name):
                # Other code may assign a module's constant, so it is no certain key.
                self._bind(target.id, flow if _is_followed(flow) or not self._is_top else None)
            else:
                self.uses.append(flow)
                self.visit(target)

    def _import(self, node: ast.Import | ast.ImportFrom) -> None:
        if isinstance(node, ast.Import):
            for alias in node.names:
                self._module.is_open |= alias.name in OF_ANY_SCOPE
                self._steps.append(_module_named(alias.name))
                name = alias.name if alias.asname else alias.name.partition(".")[0]
                self._bind(alias.asname or name, _module_named(name))
            return
        source = _module_named(node.module or "")
        if node.level:
            folder = os.path.join(self._module.folder, *[os.pardir] * (node.level - 1))
            source = ["module", os.path.normpath(folder + source[1])]
        for alias in node.names:
            self._module.is_open |= not OF_ANY_SCOPE.isdisjoint({alias.name, node.module})
            self._module.is_open |= (node.module, alias.name) == ("sys", "modules")
            if alias.name == "*":
                self._module.stars.append(source)
            else:
                self._bind(alias.asname or alias.name, ["attribute", source, alias.name])

    def _definition(self, node: Function) -> Flow:
        if not self._is_top:
            self._enter(node)
            return None
        flow = self._module.add_function(node)
        if isinstance(node, (*FUNCTIONS, ast.Lambda)) and not getattr(node, "decorator_list", None):
            return flow
        self.uses.append(flow)
        self.visit_all(getattr(node, "decorator_list", ()))
        return None

    def _enter(self, node: ast.AST) -> None:
        self._inner.append(node)
        self.visit_all(ast.iter_child_nodes(node))
        self._inner.pop()

    def flow_of(self, node: ast.expr) -> Flow:
        """Returns what an expression stands for. The caller must list or bind it."""
        if isinstance(node, ast.Constant):
            self._note_text(node.value)
            return _key(node.value)
        if isinstance(node, (ast.Name, ast.Attribute, ast.Subscript)):
            if isinstance(node.ctx, ast.Load):
                return self._place(node)
            self._store(node)
        elif isinstance(node, ast.Call):
            return self._call(node)
        elif isinstance(node, ast.Lambda):
            return self._definition(node)
        elif isinstance(node, ast.Compare) and len(node.ops) == 1:
            self._compare(node.left, node.ops[0], node.comparators[0])
        elif isinstance(node, _COMPREHENSIONS):
            self._enter(node)
        else:
            self.visit_all(ast.iter_child_nodes(node))
        return None

    def _place(self, node: ast.expr) -> Flow:
        name = last_name(node)
        self._module.is_open |= name in OF_ANY_SCOPE
        if isinstance(node, ast.Subscript):
            return ["item", self.flow_of(node.value), self._key_of(node.slice)]
        if isinstance(node, ast.Attribute):
            self._module.is_open |= name == "modules" and "sys" in ast.unparse(node.value)
            owner = self.flow_of(node.value)
            return ["attribute", owner, name] if _is_followed(owner) else None
        if name in _OF_OWN_SCOPE:
            self.uses.append(["scope"])
        return ["name", name]

    def _key_of(self, node: ast.expr) -> Flow:
        return _key(node.value) if isinstance(node, ast.Constant) else self.flow_of(node)

    def _store(self, node: ast.Name | ast.Attribute | ast.Subscript) -> None:
        if isinstance(node, ast.Name):
            self._bind(node.id, None)
            return
        if isinstance(node, ast.Attribute):
            self._module.assigned.add(node.attr)
        self._steps.append(self._place(node))

    def _compare(self, left: ast.expr, operator: ast.cmpop, right: ast.expr) -> None:
        if isinstance(operator, (ast.In, ast.NotIn)):
            self._steps.append(["item", self.flow_of(right), self._key_of(left)])
        elif isinstance(operator, (ast.Is, ast.IsNot)) and isinstance(right, ast.Constant):
            self._steps.append(self.flow_of(left))
        else:
            self.visit_all([left, right])

    def _call(self, node: ast.Call) -> Flow:
        name = ast.unparse(node.func) if node.args or isinstance(node.func, ast.Name) else ""
        is_computed = bool(node.args) and not isinstance(node.args[0], ast.Constant)
        if (name in ("vars", "dir") and not node.args) or (
            is_computed and _EVALUATORS.fullmatch(name)
        ):
            self.uses.append(["scope"])
        text = getattr(node.args[1], "value", None) if len(node.args) > 1 else None
        if name in ("getattr", "hasattr") and isinstance(text, str):
            self._module.is_open |= text in OF_ANY_SCOPE
            self.visit_all(node.args[2:])
            self.uses.append(["attribute", self.flow_of(node.args[0]), text])
            return None
        if name in ("setattr", "delattr"):
            self._module.assigned.add(text if isinstance(text, str) else "*")
        spread = [at for at, one in enumerate(node.args) if isinstance(one, ast.Starred)]
        count = min(spread, default=len(node.args))
        others = [*node.args[count:], *(one for one in node.keywords if one.arg is None)]
        self.visit_all(others)
        args = [self.flow_of(one) for one in node.args[:count]]
        keywords = {one.arg: self.flow_of(one.value) for one in node.keywords if one.arg}
        return ["call", self.flow_of(node.func), args, keywords, bool(others)]

    def _note_text(self, text: object) -> None:
        """A library may look up the names in a formula or query, or import ``"config:CFG"``."""
        if not isinstance(text, str):
            return
        if reference := _REFERENCE.fullmatch(text):
            self.uses.append(["attribute", _module_named(reference[1]), reference[2]])
        elif _EXPRESSION.search(text):
            self.uses += (["name", one] for one in re.findall(r"[^\W\d]\w*", text))


def _module_named(name: str) -> Flow:
    return ["module", "/" + name.replace(".", "/")]


def _key(value: Any) -> Flow:
    if type(value) in (bool, int, float):
        return ["key", value + 0] if abs(value) < KEY_MAX else None
    return ["key", value] if value is None or type(value) is str else None


def _is_followed(flow: Flow) -> bool:
    return flow is not None and flow[0] != "key"


def _distinct(flows: Iterable[Flow]) -> list[Flow]:
    return list({repr(one): one for one in flows}.values())
