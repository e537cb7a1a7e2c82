"""Times a grid search with one of joblib's backends, including the start of its workers."""

import json
import sys
import time
from typing import Any

import joblib
from sklearn.datasets import make_classification
from sklearn.ensemble import GradientBoostingClassifier
from sklearn.model_selection import GridSearchCV, cross_validate

FOLDS = 5
DATA = make_classification(560, random_state=0)


def trees_for(seconds: float) -> dict[str, float]:
    """Finds the size of a model whose fit takes this long on this machine."""
    model = GradientBoostingClassifier(random_state=0)
    fit_seconds = cross_validate(model, *DATA, cv=FOLDS)["fit_time"].min()
    return {"trees": round(model.n_estimators * seconds / fit_seconds)}


def time_search(system: str, fits: int, trees: int) -> dict[str, float]:
    rates = [0.01 * (at + 1) for at in range(fits // FOLDS)]
    model = GradientBoostingClassifier(n_estimators=trees, random_state=0)
    search = GridSearchCV(model, {"learning_rate": rates}, cv=FOLDS, n_jobs=2, refit=False)
    start = time.perf_counter()
    options: dict[str, Any] = {"backend": "loky"}
    if system != "joblib":
        import acme_js.joblib  # noqa: F401

        options = {"backend": "acme", "output_dir": "search", "local": True}
    with joblib.parallel_config(**options):
        results = search.fit(*DATA).cv_results_
    figures = {"search": time.perf_counter() - start, "fit": results["mean_fit_time"].mean()}
    assert (results["mean_test_score"] > 0.8).all()
    return figures


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    if "fitSeconds" in parameters:
        done = trees_for(parameters["fitSeconds"])
    else:
        done = time_search(parameters["system"], parameters["fits"], parameters["trees"])
    print("\ndone " + json.dumps(done), flush=True)
