"""Tells which local variables of a function can be renamed without any effect.

That holds for the result of ``private_locals``, as long as no code that counts has a name of
``EVALUATORS`` or ``FRAME_READERS``.
"""

from __future__ import annotations

import dis
import inspect
import re
import types

#: These take a text, and look its words up among the variables of their caller.
EVALUATORS = {
    *("eval", "exec", "query", "evaluate", "re_evaluate"),
    *("sql", "execute", "executemany", "from_query", "sqldf", "duckdb"),
    *("dmatrix", "dmatrices", "model_matrix", "get_model_matrix", "from_formula"),
    *("ols", "wls", "gls", "glsar", "glm", "rlm", "gee", "mixedlm", "quantreg", "phreg"),
}
#: With these, code can reach variables by any name. Some are libraries that do so in many ways.
FRAME_READERS = {
    *("locals", "vars", "dir", "f_locals", "getargvalues", "getclosurevars", "eval_env"),
    *("co_varnames", "co_cellvars", "co_freevars"),
    *("smf", "patsy", "formulaic", "bambi", "bmb", "pyfixest", "feols", "brian2", "NeuronGroup"),
}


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
