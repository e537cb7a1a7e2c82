"""Times a grid search with one of joblib's backends, including the start of its workers."""

import json
import sys
import time
from typing import Any

import joblib
from sklearn.datasets import make_classification
from sklearn.ensemble import GradientBoostingClassifier
from sklearn.model_selection import GridSearchCV

FOLDS = 5


def main(system: str, fits: int) -> None:
    data = make_classification(560, random_state=0)
    rates = [0.01 * (at + 1) for at in range(fits // FOLDS)]
    model = GradientBoostingClassifier(random_state=0)
    search = GridSearchCV(model, {"learning_rate": rates}, cv=FOLDS, n_jobs=2, refit=False)
    start = time.perf_counter()
    options: dict[str, Any] = {"backend": "loky"}
    if system != "joblib":
        import acme_js.joblib  # noqa: F401

        options = {"backend": "acme", "output_dir": "search", "local": True}
    with joblib.parallel_config(**options):
        results = search.fit(*data).cv_results_
    figures = {"search": time.perf_counter() - start, "fit": results["mean_fit_time"].mean()}
    assert (results["mean_test_score"] > 0.8).all()
    print("\ndone " + json.dumps(figures), flush=True)


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    main(parameters["system"], parameters["fits"])
