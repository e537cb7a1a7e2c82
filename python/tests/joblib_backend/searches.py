"""Runs searches of many kinds as blocks, and prints as JSON what their reports must show."""

from __future__ import annotations

import json
import warnings
from typing import Any

import joblib
from sklearn import model_selection as selection
from sklearn.datasets import load_iris
from sklearn.experimental import enable_halving_search_cv  # noqa: F401
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import Pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.svm import SVC

import acme_js.joblib

X, y = load_iris(return_X_y=True)
expected: dict[str, Any] = {}


def block(folder: str, **options: Any) -> Any:
    return joblib.parallel_config(
        backend="acme", n_jobs=-1, output_dir=folder, local=True, progress=False, **options
    )


def report(name: str, folder: str | None = None) -> None:
    acme_js.open_run(f"{folder or name}/0").report(f"{name}.html")


def run(name: str, search: Any, metric: str = "score", folder: str | None = None) -> None:
    with block(folder or name, update=True):
        search.fit(X, y)
    report(name, folder)
    expected[name] = {
        "best": int(search.best_index_),
        "means": [repr(float(one)) for one in search.cv_results_[f"mean_test_{metric}"]],
        "stds": [repr(float(one)) for one in search.cv_results_[f"std_test_{metric}"]],
    }


def two_scores(model: Any, X: Any, y: Any) -> dict[str, float]:
    return {"right": model.score(X, y), "wrong": 1 - model.score(X, y)}


def grid(parameters: Any, **options: Any) -> Any:
    return selection.GridSearchCV(SVC(), parameters, **{"cv": 3, **options})


def main() -> None:
    run("failing", grid({"C": [-1, 0.1, 10], "gamma": [0.01, 1]}))
    run("ties", grid({"C": [0.01, 2, 2, 1]}, cv=11))
    negative = {"scoring": "neg_mean_squared_error", "refit": False}
    run("scored", grid({"C": [1, -1]}, error_score=0, **negative))
    # The calls are the same, so the second search only reads results.
    for name in ("wrong", "right"):
        run(name, grid({"C": [-1, 0.01, 1]}, scoring=two_scores, refit=name), name, "metrics")
    distributions = {"C": range(1, 99), "gamma": [0.001, 0.01, 0.1], "shrinking": [True, False]}
    run("random", selection.RandomizedSearchCV(SVC(), distributions, n_iter=14, cv=2))
    steps = [
        {},
        {"model": [SVC(), SVC(C=0.01)], "scale": [None, StandardScaler()]},
        {"model": [KNeighborsClassifier()], "model__n_neighbors": [1, 9]},
    ]
    pipeline = Pipeline([("scale", "passthrough"), ("model", SVC())])
    run("pipeline", selection.GridSearchCV(pipeline, steps, cv=2))
    with block("function"):
        grid({"C": [0.01, 1]}, refit=lambda _: 0).fit(X, y)
    with block("halving"):
        selection.HalvingGridSearchCV(SVC(), {"C": [0.01, 1, 9]}, cv=2).fit(X, y)
    with block("plain"):
        selection.cross_validate(SVC(), X, y, cv=3)
    with block("curve"):
        selection.learning_curve(SVC(), X, y, cv=2, train_sizes=[30, 60], shuffle=True)
    for name in ("function", "halving", "plain", "curve"):
        report(name)
    print(json.dumps(expected))


warnings.simplefilter("ignore")
main()
