"""Tells which local variables of a function can be renamed without any effect.

That holds for the result of ``private_locals``, as long as no code that counts has a name of
``EVALUATORS`` or ``FRAME_READERS``. ``number_locals`` takes those names out of a tree.
"""

from __future__ import annotations

import ast
import dis
import inspect
import re
import types
from typing import Any

from _acme.indexing.syntax import FUNCTIONS

#: These take a text, and look its words up among the variables of their caller.
EVALUATORS = {
    *("eval", "exec", "query", "evaluate", "sql", "execute", "executemany", "from_query"),
    *("from_formula", "get_model_matrix"),
}
#: With these, code can reach variables by any name. Some are libraries that do so in many ways.
FRAME_READERS = {
    *("locals", "vars", "dir", "f_locals", "getargvalues", "getclosurevars", "eval_env"),
    *("co_varnames", "co_cellvars", "co_freevars", "numexpr", "duckdb", "pandasql", "brian2"),
    *("NeuronGroup", "Synapses"),
    *("formula", "statsmodels", "patsy", "formulaic", "formulae", "bambi", "pyfixest"),
}
#: The front adds this to a function's names if they do not tell all that it takes from modules.
OTHER_NAMES = "(other names)"


def private_locals(code: types.CodeType) -> set[str]:
    """The local variables, also of inner functions, that are nothing else anywhere in the code.

    So they are no parameter, no global, and no word of a text such as ``"x > @limit"``.
    """
    local: set[str] = set()
    other = set(code.co_freevars)
    pending: list[object] = [code]
    while pending:
        one = pending.pop()
        if isinstance(one, str):
            other.update(re.findall(r"\w+", one))
        elif isinstance(one, (tuple, frozenset)):
            pending += one
        elif isinstance(one, types.CodeType):
            local.update(one.co_varnames, one.co_cellvars)
            args, *packed = inspect.getargs(one)
            other.update(args, filter(None, packed))
            steps = list(dis.get_instructions(one))
            other.update(x.argval for x in steps if re.search("_(GLOBAL|NAME)", x.opname))
            # A docstring is among the constants too, but no instruction loads it.
            pending += (one.co_consts[x.arg or 0] for x in steps if x.opcode in dis.hasconst)
    return local - other


def number_locals(node: ast.AST) -> list[str]:
    """Replaces the private locals of each function by numbers, and returns their names."""
    if not isinstance(node, FUNCTIONS):
        return [name for one in ast.iter_child_nodes(node) for name in number_locals(one)]
    # Taking a docstring out may have emptied a block.
    for one in ast.walk(node):
        if getattr(one, "body", None) == []:
            vars(one)["body"] = [ast.Pass()]
    module = ast.fix_missing_locations(ast.Module([node], []))
    private = private_locals(compile(module, "<function>", "exec", dont_inherit=True))
    places: list[tuple[dict[str, Any], str]] = []
    for one in ast.walk(node):
        if isinstance(one, (ast.Name, ast.ExceptHandler)):
            places.append((vars(one), "id" if isinstance(one, ast.Name) else "name"))
        elif not isinstance(one, (ast.Attribute, ast.keyword, ast.Constant)):
            # Definitions, imports, patterns and `nonlocal` spell names out in fields of their own.
            fields = (x if isinstance(x, list) else [x] for _, x in ast.iter_fields(one))
            private -= {x.partition(".")[0] for field in fields for x in field if type(x) is str}
    numbers: dict[str, int] = {}
    for holder, key in places:
        if holder[key] in private:
            holder[key] = str(numbers.setdefault(holder[key], len(numbers)))
    return list(numbers)
