"""Changes each entry of the pickled state of the families' objects, and expects a new fingerprint.

    python -m unittest test_state                    # all families
    python -m unittest test_state -k geopandas       # those with this word in their names

The objects have been used, so their caches are filled. A change that the library rejects or undoes
when it unpickles the copy is skipped. An entry may leave the fingerprint as it is only if it is
listed, here or in ``exemptions.objects.CACHES``.
"""

import contextlib
import io
import re
import subprocess
import sys
import unittest
import warnings
from copy import deepcopy
from functools import cache, partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "src"))

from loop_outcomes import in_fork  # noqa: E402
from pickled_entries import Graph  # noqa: E402

from _acme.exemptions.objects import CACHES  # noqa: E402
from acme_js._fingerprints._fingerprint import Fingerprints  # noqa: E402
from acme_js._fingerprints._libraries import ancestry  # noqa: E402

#: By class, a pattern for the entries that cannot affect a result. It applies to subclasses too.
IGNORED = {
    "astropy.UnitBase": r"\.(si|cgs|_decomposed_cache)\b",
    "astropy.BaseCoordinateFrame": r"\.(cache|representation_info)\b",
    "astropy.Cosmology": r"\.(Ogamma0|Onu0|Ok0|critical_density0|hubble_distance)\b",
    "jax.PjitInfo": r"\(\)\[1\]$",  # The function's file and line.
    "numba._CustomPickled": r"\(\)\[1\]\.uuid",
    "numba.Type": r"\(\)\[2\]\._code",
    "networkx.Graph": r"\.(in|out)_degree$",
    "pandas.NDFrame": r"\._typ$",
    # The step between a block's columns, which means nothing for a single column.
    "builtins.slice": r"\(\)\[2\]",
    # A series has one block, which holds all of its values.
    "pandas.SingleBlockManager": r".*\.mgr_locs$",
    # The array's values have the same type.
    "pandas.DatetimeLikeArrayMixin": r"\[0\]$",
    # Write protection is not compared, as for NumPy's arrays.
    "pandas.ExtensionArray": r".*\._(cache|readonly)\b",
    # Checked against the codes when the index is made.
    "pandas.MultiIndex": r"\(\)\[1\]\.sortorder",
    # The number of missing values, and a copy of the type that the dtype has too.
    "pyarrow.Array": r"\(\)\[0\](\[6\])?\[2\]$",
    "pyarrow.DictionaryType": r"\(\)\[2\]",
    # The counters of queries.
    "sklearn.BinaryTree64": r"\[(7|8|9|10)\]$",
    "statsmodels.Results": r"\.(_cache|_summary_\w+|_nobs_int|diagn)\b(?!\.scale)",
    "statsmodels.ModelData": r"\.(_cache\.row_labels|predict_(start|end|dates))\b",
    "statsmodels.GLM": r"\._tmp_like_exog",
    # Whether a sparse tensor is known to have no duplicate indices.
    "torch.Tensor": r"\(\)\[1\]\[3\]$",
    "qutip.Qobj": r"\._is(hp|cp|tp|cptp)$",
    # FITPACK's work arrays and status. `_eval_args` has the knots and coefficients.
    "scipy.UnivariateSpline": r"\._data\[(8|9|11|12|13)\]",
}


def is_listed(link):
    entry = str(link).removeprefix(type(link.owner).__name__)
    for name in ancestry(type(link.owner)):
        if not CACHES.get(name, set()).isdisjoint(link.keys[1:3]):
            return True
        if name in IGNORED and re.match(IGNORED[name], entry):
            return True
    return link.keys[-1] == "__doc__"


@cache
def unused_fingerprints():
    """Made once, because it examines every loaded module."""
    return Fingerprints()


def fingerprint(value):
    found = unused_fingerprints()
    return deepcopy(found, {id(found.users_modules): found.users_modules}).of("x", value).digest


def unnoticed(root, tried):
    """Yields the paths of the entries that leave the fingerprint as it is."""
    graph = Graph(root)
    paths = list(graph.entries())
    same = graph.copy()
    before, unchanged = fingerprint(same), Graph(same)
    assert fingerprint(graph.copy()) == before, f"two copies of {root!r} have other fingerprints"

    def is_noticed(path):
        changed = graph.copy(path)
        if Graph(changed).text_at(path) == unchanged.text_at(path):
            raise ValueError("the library has undone the change")
        return fingerprint(changed) != before

    for path in paths:
        # Objects of one class, in the same kind of place, need only one attempt.
        key = (*map(str, path[-2:]), type(root) if len(path) <= 3 else None)
        if key not in tried and not any(map(is_listed, path)):
            # Compiled code may crash on a state that is inconsistent.
            tried[key] = in_fork(partial(is_noticed, path)).get("result")
            if tried[key] == "bool False":
                yield " > ".join(map(str, path))


def check_family(file):
    """Runs as ``__main__``, like a notebook. Prints a line for each entry that goes unnoticed."""
    build, use, _ = re.split(r"^# %% .*\n", file.read_text(), flags=re.MULTILINE)
    cells = sys.modules["__main__"] = type(sys)("__main__")
    warnings.simplefilter("ignore")
    with contextlib.redirect_stdout(io.StringIO()):
        exec(build + use, vars(cells))
    tried, missed = {}, []
    for name, one in cells.objects.items():
        root = one[0] if type(one) is tuple else one
        missed += [f"{name}: {path}" for path in unnoticed(root, tried)]
    print(*missed, f"{sum(map(bool, tried.values()))} entries changed", sep="\n")


class State(unittest.TestCase):
    """Has a method ``test_<name>`` for each family."""


def add_test(file):
    def test(self):
        program = f"import test_state as t; t.check_family(t.Path({str(file)!r}))"
        ended = subprocess.run(
            [sys.executable, "-c", program], cwd=HERE, capture_output=True, text=True
        )
        self.assertRegex(ended.stdout, r"\A[1-9]\d* entries changed\n", ended.stdout + ended.stderr)
        print(file.stem, ended.stdout, end="")

    setattr(State, f"test_family_{file.stem}", test)


for family in sorted(HERE.glob("families/*.py")):
    add_test(family)
