"""Records how a scikit-learn search, such as ``GridSearchCV``, chooses its best candidate.

The run's report needs this to name that candidate. It cannot be derived from the calls, because
``refit`` may change while they stay the same.

``describe_search`` finds the search on the call stack, and ``record_search`` writes that to a file.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
import types
import uuid
from collections.abc import Sequence
from typing import Any

from acme_js._joblib._calls import Item

#: These evaluate all candidates in one ``Parallel`` call.
_SINGLE_ROUNDS = ("GridSearchCV._run_search", "RandomizedSearchCV._run_search")
_MODULE = "sklearn.model_selection._search"
_HASH_DIGITS = 16


def describe_search(items: Sequence[Item]) -> dict[str, Any] | None:
    """Returns None unless the calls are those of a search that is among the callers."""
    keywords = items[0][2]
    search = _calling_search() if "candidate_progress" in keywords else None
    if search is None:
        return None
    refit, scoring = search.refit, search.scoring
    chooser = _method_name(search, "_select_best_index")
    return {
        "folds": int(keywords["split_progress"][1]),
        "isRound": _method_name(search, "_run_search") not in _SINGLE_ROUNDS,
        "hasOwnChoice": callable(refit) or chooser != "BaseSearchCV._select_best_index",
        "refit": refit if isinstance(refit, str) else None,
        "scoring": scoring if isinstance(scoring, str) else None,
    }


def record_search(search: dict[str, Any], folder: str, version: str) -> None:
    """Writes the description into the run folder.

    The file is named after the hash of the inputs, since the run may still refuse these inputs and
    keep its earlier ones.
    """
    _, inputs_hash = version.split()
    path = os.path.join(folder, ".acme", f"search-{inputs_hash[:_HASH_DIGITS]}.json")
    temporary = f"{path}.{uuid.uuid4().hex}.tmp"
    # Without it, the report only names no best candidate.
    with contextlib.suppress(OSError):
        with open(temporary, "w") as file:
            json.dump(search, file)
        os.replace(temporary, path)


def _calling_search() -> Any:
    frame: types.FrameType | None = sys._getframe()
    while frame is not None:
        is_sklearn = frame.f_globals.get("__name__") == _MODULE
        if is_sklearn and frame.f_code.co_name == "evaluate_candidates":
            return frame.f_locals.get("self")
        frame = frame.f_back
    return None


def _method_name(search: Any, name: str) -> str | None:
    """Returns None if another module has overridden the method."""
    method: Any = getattr(search, name, None)
    return method.__qualname__ if getattr(method, "__module__", None) == _MODULE else None
