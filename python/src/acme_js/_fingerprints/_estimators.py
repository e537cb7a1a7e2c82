"""Omits timings and ``n_jobs`` from the fingerprints of scikit-learn's estimators in joblib calls.

The code calls these two "effort". Neither changes a fit, so they should not outdate a result. They
do count if the map's own code reads them, which ``effort_read_by`` detects.
"""

from __future__ import annotations

import types
from collections.abc import Container, Iterable
from typing import Any

from _acme.exemptions.objects import TIME_COLUMNS
from _acme.pickling import definitions
from acme_js._fingerprints._libraries import ancestry

N_JOBS, TIMES = "n_jobs", "times"
#: For each of the two, the names by which code reads it.
_READERS = {N_JOBS: {"n_jobs", "get_params"}, TIMES: {"refit_time_", "cv_results_"}}
EFFORT = frozenset(_READERS)

#: These draw other random numbers with another ``n_jobs``.
_DEPEND_ON_N_JOBS = ("sklearn.LatentDirichletAllocation", "sklearn.MDS")


def without_effort(value: Any, reduced: Any, ignored: Container[str]) -> tuple[Any, set[str]]:
    """Returns a reduce tuple without the ``ignored`` parts, and the names of the parts removed."""
    names = ancestry(type(value))
    if "sklearn.BaseEstimator" not in names or len(reduced) < 3 or type(reduced[2]) is not dict:
        return reduced, set()
    state, dropped = dict(reduced[2]), set()
    # A subclass from elsewhere may do anything with its n_jobs.
    is_known = names[0].startswith("sklearn.") and names[0] not in _DEPEND_ON_N_JOBS
    if N_JOBS in ignored and is_known and state.get("n_jobs") is not None:
        state["n_jobs"] = None
        dropped.add(N_JOBS)
    if TIMES in ignored and "sklearn.BaseSearchCV" in names and "cv_results_" in state:
        columns = state["cv_results_"].items()
        state["cv_results_"] = {name: one for name, one in columns if name not in TIME_COLUMNS}
        state.pop("refit_time_", None)
        dropped.add(TIMES)
    return (*reduced[:2], state, *reduced[3:]), dropped


def effort_read_by(functions: Iterable[types.FunctionType]) -> set[str]:
    """Returns the members of ``EFFORT`` that these functions may read, judging by names."""
    names: set[Any] = set()
    for function in functions:
        for code in definitions.nested_codes(function.__code__):
            # Keywords are constants too, but in tuples: passing n_jobs= does not read it.
            names.update(code.co_names, (one for one in code.co_consts if type(one) is str))
    return {part for part, readers in _READERS.items() if not readers.isdisjoint(names)}
