"""Finds how the program has set up installed libraries, as steps that workers repeat.

``settings.py`` reads the settings of a few libraries. For all others, the statements that the
program has run are searched for assignments such as ``prefs.codegen.target = "numpy"``, whose
values are read now, and for calls such as ``gin.parse_config_file(path)``, which are made again.

Start at ``SetUp``. For each statement of the ``History``, ``_candidates`` finds the library objects
that it touches. ``_assignment``, ``_call``, ``_block`` or ``_registration`` then builds a step.
"""

from __future__ import annotations

import ast
import copy
import functools
import inspect
import re
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from _acme.exemptions.settings import OF_ALL, OF_NONE
from _acme.importing.versions import members_of
from _acme.indexing.syntax import imported_modules
from _acme.kernel import call_settings, set_up
from _acme.pickling import definitions
from acme_js._fingerprints._digests import joined
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._program import _setters
from acme_js._program._history import UNKNOWN, Event, History
from acme_js._program._library_reach import LibraryReach

#: Classes to which notebooks and other packages add accessors and methods.
_EXTENDED = {
    "pandas": ("DataFrame", "Series", "Index"),
    "pandas.core.groupby": ("DataFrameGroupBy", "SeriesGroupBy"),
    "xarray": ("Dataset", "DataArray"),
}
#: How many variables in a row may stand for an object of a library.
ALIASES_MAX = 5


class _Chain(NamedTuple):
    """An expression such as ``prefs.codegen["target"]`` that starts at a library."""

    library: str
    #: The statement that imports its first name as ``_root``, and the expression from there.
    start: str
    node: ast.expr
    #: Its name from the library's module on.
    dotted_name: str


class _Step(NamedTuple):
    """One piece of set-up, as source code that a worker runs."""

    library: str
    #: How messages name it. It has no arguments, which may be secrets.
    label: str
    #: The body of the function that repeats it, and its variables or None if they are unknown.
    source: str
    variables: dict[str, Any] | None
    #: The modules that the program had imported before it.
    imports: tuple[str, ...] = ()
    cell: int = -1
    #: For which results it counts.
    role: str = OF_ALL


_Maker = Callable[[_Chain, ast.expr, Event], _Step | None]


class SetUp:
    """Finds the ``steps`` for workers, and their fingerprints (``parts``).

    Create it once the map's code and arguments are fingerprinted.
    """

    def __init__(self, found: Fingerprints, reach: LibraryReach, initializer: Any) -> None:
        self._found, self._reach = found, reach
        #: The arguments of ``set_up.repeat`` for each step.
        self.steps: list[tuple[Any, ...]] = []
        self.parts: dict[str, str] = {}
        #: The fingerprints of the steps that count only for figures or texts.
        self.call_settings: dict[str, str] = {}
        #: The labels of the steps in ``parts``, and of the set-up that cannot be repeated.
        self.counted: list[str] = []
        self.unsent: list[str] = []
        #: The statements that may set up a library, whether or not they have run.
        self._candidates: list[tuple[_Chain, ast.expr, _Maker, Event]] = []
        self.history = history = History(functools.partial(_is_repeated, found))
        history.add_program()
        # Decide on all steps first, since fingerprinting one adds to the modules that are reached.
        steps = [*_resolvers(reach), *self._steps_in(history, set()), *_additions(found)]
        # A library may refuse a registration that the initializer makes for the second time.
        of_initializer = _names_in(initializer, set())
        steps = [x for x in _without_repeats(steps) if not _names_of(x) <= of_initializer]
        for at, step in enumerate(steps):
            # The kernel's own attempt may have failed, and then been corrected.
            is_corrected = any(x.label == step.label and x.cell > step.cell for x in steps[at:])
            self._add(step, may_fail=initializer is not None or is_corrected)

    def take_statements(self) -> list[Event]:
        """Returns the statements that are steps, or would be if they had run.

        It then forgets all statements, which hold the local variables of the running functions.
        """
        candidates, self._candidates = self._candidates, []
        self.history.events.clear()
        return [
            event
            for chain, expression, make, event in candidates
            if make(chain, expression, event) and chain.library in self._reach
        ]

    def _add(self, step: _Step, may_fail: bool) -> None:
        function = step.variables is not None and _function_of(step)
        try:
            digest = function and self._found.of(step.label, function).digest
        except TypeError:
            digest = None
        if not digest:
            self.unsent.append(step.label)
            return
        imports = [one for one in step.imports if one in self._found.modules]
        self.steps.append((step.label, imports, function, may_fail))
        if step.role == OF_ALL:
            self.counted.append(step.label)
            name = f"the set-up of {step.library}"
            self.parts[name] = joined([self.parts.get(name, ""), digest])
        elif step.role != OF_NONE:
            name = call_settings.setting_name(step.role, step.library)
            self.call_settings[name] = joined([self.call_settings.get(name, ""), digest])

    def _steps_in(self, history: History, seen: set[str]) -> Iterator[_Step]:
        imports: dict[str, None] = {}
        for event in history.events:
            for name in imported_modules(event.node):
                imports[name] = None
                if name in self._found.users_modules.files and name not in seen:
                    seen.add(name)
                    yield from self._steps_of_import(name, seen)
            for chain, expression, make in _candidates(event, imports):
                role = _setters.rules.get().role_of(chain.dotted_name)
                self._candidates += [(chain, expression, make, event)] if role else []
                step = role and event.has_run() is not False and make(chain, expression, event)
                # The reach comes last, since it may have to search all loaded packages.
                if role and step and chain.library in self._reach:
                    yield step._replace(imports=tuple(imports), cell=event.cell, role=role)

    def _steps_of_import(self, name: str, seen: set[str]) -> Iterator[_Step]:
        """Repeats the import of a module that only the program uses, if it sets up a library."""
        if name not in self._reach:
            history = History(functools.partial(_is_repeated, self._found))
            history.add_module(sys.modules[name])
            steps = sorted(self._steps_in(history, seen), key=lambda one: one.role != OF_ALL)
            for step in steps[:1]:
                yield _Step(step.library, f"import {name}", f"import {name}", {}, role=step.role)


def _is_repeated(found: Fingerprints, function: types.FunctionType) -> bool:
    is_sent = id(function) in found.definitions or id(function) in found.imported
    return is_sent or (function.__module__ != "__main__" and function.__name__ in found.mentioned)


def _names_in(function: Any, names: set[str]) -> set[str]:
    """Adds the names that a function uses, and that the user's functions of those names use."""
    function = getattr(function, "func", function)
    names.add(getattr(function, "__name__", ""))
    if type(function) is types.FunctionType and not definitions.library_of(function):
        used = {x for code in definitions.nested_codes(function.__code__) for x in code.co_names}
        scopes = [function.__globals__]
        scopes += [vars(x) for x in map(scopes[0].get, used) if type(x) is types.ModuleType]
        for name in used - names:
            names.add(name)
            for scope in scopes:
                if type(scope.get(name)) is types.FunctionType:
                    _names_in(scope[name], names)
    return names


def _names_of(step: _Step) -> set[str]:
    """The names in a label, without that of the library, which may be imported under another."""
    names = re.findall(r"\w+", re.sub(r"\[.*", "", step.label))
    return set(names[1:] or names)


def _without_repeats(steps: list[_Step]) -> list[_Step]:
    """Keeps only the last run of a cell that was run several times."""
    last = {step.source: step.cell for step in steps}
    return [step for step in steps if step.cell == last[step.source]]


def _candidates(
    event: Event, imports: dict[str, None]
) -> Iterator[tuple[_Chain, ast.expr, _Maker]]:
    """Yields the libraries' objects that a statement may change, each with a maker of its step."""
    node = event.node
    pairs: list[tuple[ast.expr, _Maker]]
    match node:
        case ast.Assign(targets) if not isinstance(targets[0], ast.Name):
            places = [one for target in targets for one in getattr(target, "elts", [target])]
            pairs = [(one, _assignment) for one in places]
        case ast.AugAssign(target) | ast.AnnAssign(target):
            pairs = [(target, _assignment)]
        case ast.Expr(ast.Call(callee)) | ast.Assign(_, ast.Call(callee)):
            pairs = [(callee, _call)]
        case ast.withitem(ast.Call(callee)):
            pairs = [(callee, _block)]
        case ast.FunctionDef() | ast.ClassDef():
            pairs = [(getattr(one, "func", one), _registration) for one in node.decorator_list]
        case _:
            return
    for expression, make in pairs:
        is_variable = make is _assignment and isinstance(expression, ast.Name)
        chain = None if is_variable else _chain_of(expression, event, imports, ALIASES_MAX)
        if chain is not None:
            yield chain, expression, make


def _chain_of(node: ast.expr, event: Event, imports: dict[str, None], left: int) -> _Chain | None:
    """Traces an expression back to a library, through at most ``left`` variables."""
    match node:
        case ast.Attribute(inner) | ast.Subscript(inner) | ast.Call(inner, [], []):
            is_call = isinstance(node, ast.Call)
            if is_call and not _last_name(inner).startswith(("get", "instance")):
                return None
            chain = _chain_of(inner, event, imports, left)
            if chain is None:
                return None
            outer = copy.copy(node)
            setattr(outer, "func" if is_call else "value", chain.node)
            key = getattr(getattr(node, "slice", None), "value", "")
            step = node.attr if isinstance(node, ast.Attribute) else key if type(key) is str else ""
            return chain._replace(node=outer, dotted_name=f"{chain.dotted_name}.{step}".rstrip("."))
        case ast.Name(name) if name in event.scope.home_of(name).assigned:
            assigned = event.scope.home_of(name).assigned[name]
            return _chain_of(assigned, event, imports, left - 1) if left else None
        case ast.Name(name):
            return _root_of(event.scope.get(name), imports)
    return None


def _root_of(value: Any, imports: dict[str, None]) -> _Chain | None:
    """Finds a variable's value among the modules and names that the program has imported."""
    root = ast.Name("_root", ast.Load())
    if issubclass(type(value), types.ModuleType):
        name, library = members_of(value).get("__name__"), _setters.library_of(value)
        start = f"import {name} as _root"
        return _Chain(library, start, root, str(name)) if library else None
    if value is UNKNOWN or type(value) in definitions.PLAIN:
        return None
    for name in imports:
        module, _, last = name.rpartition(".")
        members = members_of(sys.modules.get(module))
        for key in list(members) if last == "*" else [last]:
            if members.get(key) is value and (library := _setters.library_of(sys.modules[module])):
                start = f"from {module} import {key} as _root"
                return _Chain(library, start, root, f"{module}.{key}")
    return None


def _assignment(chain: _Chain, written: ast.expr, event: Event) -> _Step | None:
    """Sends the value that the place has now, which is right whether or not the statement ran."""
    place, variables = ast.unparse(chain.node), _variables_of(chain.node, event)
    if variables is not None:
        try:
            scope = dict(variables)
            exec(f"{chain.start}\n_value = {place}", scope)
        except Exception:
            return None
        variables["_value"] = scope["_value"]
    source = f"{chain.start}\n{place} = _value"
    return _Step(chain.library, ast.unparse(written), source, variables)


def _call(chain: _Chain, callee: ast.expr, event: Event) -> _Step | None:
    call: Any = getattr(event.node, "value", None)
    function, owner = (event.scope.resolve(one) for one in (callee, getattr(callee, "value", call)))
    if function is UNKNOWN and issubclass(type(owner), types.ModuleType):
        # The statement has failed, or has not run.
        return None
    given = [*call.args, *(one.value for one in call.keywords)][:1]
    first = event.scope.resolve(given[0]) if given else None
    is_data = type(first) in (*definitions.PLAIN, list, tuple, dict, set)
    is_named = any(isinstance(x, (ast.Name, ast.Attribute, ast.Subscript)) for x in given)
    has_object = is_named and not is_data and not issubclass(type(first), definitions.DEFINITIONS)
    is_kept = isinstance(event.node, ast.Assign)
    name = _last_name(chain.node) or chain.dotted_name.rpartition(".")[2]
    literal = given[0].value if given and isinstance(given[0], ast.Constant) else first
    use = _setters.Use(owner, literal, has_object, is_kept)
    if not _setters.is_setter(name, function, use):
        return None
    return _repeated(chain, call, event, "{}")


def _block(chain: _Chain, _: ast.expr, event: Event) -> _Step | None:
    if not _setters.is_settings_block(chain.dotted_name.rpartition(".")[2]):
        return None
    call: Any = getattr(event.node, "context_expr", None)
    # The worker keeps what is returned, since a manager may end its block when it is freed.
    return _repeated(chain, call, event, "_open = {}\n_open.__enter__()\nreturn _open")


def _registration(chain: _Chain, callee: ast.expr, event: Event) -> _Step | None:
    """Applies a decorator such as ``gin.configurable`` again, which unpickling does not."""
    node: Any = event.node
    name = chain.dotted_name.rpartition(".")[2]
    is_registering = name.startswith(("register", "configurable")) and "accessor" not in name
    if not is_registering or event.scope.get(node.name) is UNKNOWN:
        return None
    decorator = next(x for x in node.decorator_list if callee in (x, getattr(x, "func", None)))
    if isinstance(decorator, ast.Call):
        step = _repeated(chain, decorator, event, "{}(_definition)")
    else:
        step = _repeated(chain, ast.Call(callee, [], []), event, "")
        step = step._replace(source=f"{chain.start}\n{ast.unparse(chain.node)}(_definition)")
    if step.variables is not None:
        step.variables["_definition"] = inspect.unwrap(event.scope.get(node.name))
    return step._replace(source=f"{step.source}  # {node.name}")


def _repeated(chain: _Chain, call: ast.Call, event: Event, template: str) -> _Step:
    """Builds a step that makes the call again, at the place of ``{}`` in ``template``."""
    again = ast.Call(chain.node, call.args, call.keywords)
    variables = _variables_of(again, event) if event.has_run() else None
    # A setter may change its argument, which calls may have as a variable too.
    for name, value in (variables or {}).items():
        if variables is not None and type(value) in (list, dict, set):
            variables[name] = copy.copy(value)
    source = f"{chain.start}\n{template.format(ast.unparse(again))}"
    return _Step(chain.library, f"{ast.unparse(call.func)}(…)", source, variables)


def _variables_of(node: ast.expr, event: Event) -> dict[str, Any] | None:
    # Binding `_root` in front makes it the expression's own name.
    return event.variables(ast.Tuple([ast.Name("_root", ast.Store()), node], ast.Load()))


def _last_name(node: ast.expr) -> str:
    return node.attr if isinstance(node, ast.Attribute) else ""


def _function_of(step: _Step) -> Any:
    scope = {**(step.variables or {}), "__name__": "__main__"}
    body = step.source.replace("\n", "\n    ")
    exec(compile(f"def set_up():\n    {body}", set_up.FILENAME, "exec"), scope)
    return scope.pop("set_up")


def _resolvers(reach: LibraryReach) -> Iterator[_Step]:
    """A config needs Hydra for ``${hydra:…}``, but unpickling it imports only OmegaConf."""
    if "hydra" in sys.modules and "omegaconf" in reach:
        yield _Step("hydra", "import hydra", "import hydra", {}, role=OF_NONE)


def _additions(found: Fingerprints) -> Iterator[_Step]:
    """Steps for the accessors and methods that the code uses, and that were added to a class."""
    for module, kinds in _EXTENDED.items():
        library = module.partition(".")[0]
        for kind in kinds:
            holder = getattr(sys.modules.get(module), kind, None)
            for name in sorted(found.mentioned & vars(holder).keys()) if holder else ():
                member = vars(holder)[name]
                is_accessor = type(member).__name__.endswith("Accessor")
                maker = getattr(holder, name) if is_accessor else member
                home = str(getattr(maker, "__module__", library))
                label = f"{kind}.{name}"
                if home == "tqdm.std":
                    yield _Step(library, label, "import tqdm\ntqdm.tqdm.pandas()", {}, role=OF_NONE)
                elif home == "__main__" and is_accessor:
                    source = f"from {module} import {kind}\n{label} = _value"
                    yield _Step(library, label, source, {"_value": member})
                elif is_accessor and home.partition(".")[0] != library:
                    yield _Step(library, label, f"import {home}", {}, role=OF_NONE)
