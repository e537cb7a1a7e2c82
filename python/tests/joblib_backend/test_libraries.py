"""Libraries give the same values with the backend as with the sequential one, and can resume.

With JOBS=1 in the environment, the calls run in SLURM jobs.
"""

import os
import resource
import signal
import subprocess
import sys
import threading
import time

import joblib
import numpy as np
import pytest
from sklearn.datasets import make_classification
from sklearn.decomposition import LatentDirichletAllocation
from sklearn.ensemble import BaggingClassifier, RandomForestClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import (
    GridSearchCV,
    KFold,
    RandomizedSearchCV,
    cross_val_score,
    permutation_test_score,
)
from sklearn.svm import SVC

import acme_js.joblib

IN_JOBS = os.environ.get("JOBS") == "1"
PLACE = {"mem_per_call": "600MB", "n_workers": 2} if IN_JOBS else {"local": True}
X, y = make_classification(200, random_state=0)


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def block(**options):
    return joblib.parallel_config(backend="acme", **{"output_dir": "out", **PLACE, **options})


def search(values=(0.1, 1), **options):
    found = GridSearchCV(SVC(), {"C": values}, n_jobs=-1, **options).fit(X, y)
    return found.cv_results_["mean_test_score"]


def random_search():
    return RandomizedSearchCV(SVC(), {"C": range(1, 10**6)}, n_iter=1, n_jobs=-1).fit(X, y)


def permutations():
    return permutation_test_score(SVC(), X, y, n_permutations=8, n_jobs=-1)[1]


def forest():
    return RandomForestClassifier(12, n_jobs=-1, random_state=0).fit(X, y).predict_proba(X)


def bagging():
    return BaggingClassifier(n_jobs=-1, random_state=0).fit(X, y).predict_proba(X)


def permuted_ols():
    from nilearn.mass_univariate import permuted_ols

    options = {"n_perm": 20, "random_state": 0, "n_jobs": 2, "output_type": "dict"}
    return permuted_ols(y[:, None].astype(float), X, **options)["h0_max_t"]


def morlet():
    from mne.time_frequency import tfr_array_morlet

    return tfr_array_morlet(X.reshape(4, 5, 200), 100, [10, 20], n_cycles=2, n_jobs=2)


def clusters():
    from mne.stats import permutation_cluster_1samp_test

    data = X.reshape(20, 10, 20) + 0.3
    return permutation_cluster_1samp_test(data, n_permutations=40, seed=0, n_jobs=2)[3]


def decoding():
    from mne.decoding import GeneralizingEstimator, SlidingEstimator

    data = X.reshape(200, 5, 4)
    kinds = SlidingEstimator, GeneralizingEstimator
    fitted = [kind(LogisticRegression(), n_jobs=2).fit(data, y) for kind in kinds]
    outputs = [x for one in fitted for x in (one.score(data, y), one.predict(data))]
    return np.concatenate(outputs, axis=None)


def nested():
    fitted = GridSearchCV(SVC(), {"C": [1, 10]}, cv=2, n_jobs=2).fit(X, y)
    return cross_val_score(fitted, X, y, cv=2, n_jobs=2)


def times_of_results():
    results = (one for one in os.scandir("out/0") if one.is_dir() and one.name != ".acme")
    return {one.name: one.stat().st_mtime_ns for folder in results for one in os.scandir(folder)}


@pytest.mark.parametrize(
    "work",
    [search, nested, permutations, forest, bagging, permuted_ols, morlet, clusters, decoding],
)
def test_values_are_those_of_the_sequential_backend_and_a_repeat_computes_nothing(work):
    with joblib.parallel_config(backend="sequential"):
        expected = work()
    with block():
        np.testing.assert_allclose(work(), expected, rtol=1e-12)
    before = times_of_results()
    with block():
        np.testing.assert_allclose(work(), expected, rtol=1e-12)
    assert len(before) > 1
    assert times_of_results() == before


def test_a_wider_grid_computes_only_the_new_fits():
    with block():
        search()
    before = times_of_results()
    with block(update=True):
        found = search([0.01, 0.1, 1], verbose=3)
    np.testing.assert_array_equal(found, search([0.01, 0.1, 1]))
    after = times_of_results()
    assert (len(before), len(after)) == (10, 15)
    assert before.items() < after.items()


class OwnForest(RandomForestClassifier):
    pass


def small_forest(n_jobs):
    return RandomForestClassifier(3, random_state=0, n_jobs=n_jobs)


@pytest.mark.parametrize(
    ("model", "scoring", "counts"),
    [
        (small_forest, None, False),
        (lambda n: GridSearchCV(small_forest(n), {"max_depth": [2]}, n_jobs=n), None, False),
        (small_forest, lambda model, *_: model.n_jobs, True),
        (lambda n: OwnForest(3, random_state=0, n_jobs=n), None, True),
        (lambda n: LatentDirichletAllocation(2, max_iter=1, random_state=0, n_jobs=n), None, True),
    ],
)
def test_n_jobs_counts_only_where_it_may_change_a_result(model, scoring, counts):
    def scores(n_jobs):
        with block():
            return cross_val_score(model(n_jobs), abs(X), y, cv=2, scoring=scoring, n_jobs=2)

    first, before = scores(1), times_of_results()
    if counts:
        with pytest.raises(acme_js.AcmeError, match="n_jobs changed"):
            scores(2)
    else:
        np.testing.assert_array_equal(scores(2), first)
    assert times_of_results() == before


HUNGRY = """
import os, sys, joblib, numpy as np, acme_js.joblib
from sklearn.datasets import load_iris
from sklearn.model_selection import GridSearchCV
from sklearn.pipeline import Pipeline
from sklearn.svm import SVC

class Hungry(SVC):
    def fit(self, X, y):
        np.empty(3 * 10**9 * (self.C == 1), "u1")
        return super().fit(X, y)

    def predict(self, X):
        np.empty(3 * 10**9 * (self.C == 2), "u1")
        return super().predict(X)

# A search in a call hides its failures from the call's result.
inner = GridSearchCV(Hungry(), {"C": [0.01, 1]}, cv=2)
grid = [{"model": [Hungry(C=one) for one in map(float, sys.argv[1:])] + [inner]}]
search = GridSearchCV(Pipeline([("model", SVC())]), grid, cv=2, n_jobs=2, refit=False)
options = {"output_dir": "out", "local": True, "mem_per_call": os.environ.get("MEMORY")}
with joblib.parallel_config(backend="acme", update=True, **options):
    print(search.fit(*load_iris(return_X_y=True)).cv_results_["mean_test_score"].round(2).tolist())
"""


@pytest.mark.skipif(IN_JOBS, reason="it limits the memory of this machine's processes")
def test_fits_that_lacked_memory_are_made_again():
    def script(limit, *values, **variables):
        ended = subprocess.run(
            [sys.executable, "-c", HUNGRY, *values],
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (limit, limit)),
            env={**os.environ, **variables},
            capture_output=True,
            text=True,
        )
        return ended.stdout.strip(), ended.stderr

    scores, messages = script(25 * 10**8, "0.01", "1", "2", MEMORY="1 GB")
    assert scores == ""
    assert "AcmeError: memory ran out in 6 of 8 calls" in messages
    # The program's own limit would give a loop the same scores.
    scores, messages = script(25 * 10**8, "0.01", "1", "2")
    assert scores == "[0.9, nan, nan, 0.9]"
    assert "memory ran out in 6 of 8 calls" in messages
    # In another order, so that the positions of the calls differ from their numbers.
    scores, messages = script(resource.RLIM_INFINITY, "2", "1", "0.01")
    assert scores == "[0.96, 0.94, 0.9, 0.94]"
    assert "8/8 done" in messages
    assert "2 kept from before" in messages
    assert "memory ran out" not in messages


def test_a_search_with_callbacks_calls_them_and_resumes():
    callbacks = pytest.importorskip("sklearn.callback")
    if IN_JOBS:
        pytest.skip("the callbacks of scikit-learn connect to a socket of the submitting machine")

    def monitored():
        monitor = callbacks.ScoringMonitor(scoring="accuracy")
        model = LogisticRegression().set_callbacks(monitor)
        found = GridSearchCV(model, {"C": [0.1, 1]}, n_jobs=-1)
        found.set_callbacks(callbacks.ProgressBar()).fit(X, y)
        logs = monitor.get_logs("all")
        return found.cv_results_["mean_test_score"].tolist(), sum(len(one.data) for one in logs)

    with joblib.parallel_config(backend="sequential"):
        expected = monitored()
    with block():
        assert monitored() == expected
    with block():
        assert monitored()[0] == expected[0]


@pytest.mark.parametrize(
    ("name", "work"),
    [
        ("KFold", lambda: search([1], cv=KFold(3, shuffle=True))),
        ("RandomForestClassifier", lambda: RandomForestClassifier(3, n_jobs=-1).fit(X, y)),
        ("RandomizedSearchCV", random_search),
    ],
)
def test_a_refusal_advises_a_seed(name, work):
    with block():
        work()
    with block(), pytest.raises(acme_js.AcmeError, match=f"{name} has no seed.*random_state"):
        work()


def test_an_exception_keeps_its_type_if_dask_would_pickle_its_cause():
    def fail():
        import distributed  # noqa: F401

        raise KeyError("outer") from ValueError(threading.Lock())

    with block(), pytest.raises(KeyError, match="outer") as raised:
        joblib.Parallel(-1)([joblib.delayed(fail)()])
    assert "ValueError: <unlocked" in str(raised.value.__cause__)


SCRIPT = f"""
import os, sys, time, joblib, acme_js.joblib
from sklearn.datasets import load_iris
from sklearn.model_selection import GridSearchCV
from sklearn.svm import SVC

class Slow(SVC):
    def fit(self, X, y):
        with open("fits", "a") as file:
            file.write("x")
        while self.C > 2 and os.path.exists("hold"):
            time.sleep(0.05)
        return super().fit(X, y)

options = {{}} if sys.argv[1:] else {{"output_dir": "out", **{PLACE}}}
with joblib.parallel_config(*sys.argv[1:] or ["acme"], **options):
    search = GridSearchCV(Slow(), {{"C": [1, 2, 3, 4]}}, n_jobs=-1, refit=False)
    print(search.fit(*load_iris(return_X_y=True)).cv_results_["mean_test_score"].tolist())
"""


def test_a_killed_search_computes_only_the_missing_fits(tmp_path):
    def done():
        try:
            return acme_js.open_run("out/0").describe()["done"]
        except acme_js.AcmeError:
            return 0

    (tmp_path / "search.py").write_text(SCRIPT)
    (tmp_path / "hold").touch()
    with subprocess.Popen([sys.executable, "search.py"]) as script:
        while done() < 8:
            assert script.poll() is None
            time.sleep(0.5)
        script.send_signal(signal.SIGKILL)
    # Its workers are being stopped, and must not finish their calls.
    time.sleep(5)
    kept = done()
    os.remove("fits")
    os.remove("hold")
    printed = subprocess.check_output([sys.executable, "search.py"])
    assert 8 <= kept == 20 - len((tmp_path / "fits").read_text())
    assert printed == subprocess.check_output([sys.executable, "search.py", "sequential"])


def jobs():
    return subprocess.check_output(["squeue", "--noheader"], text=True).strip()


@pytest.mark.skipif(not IN_JOBS, reason="needs SLURM")
def test_a_block_keeps_its_jobs_and_adds_more_for_a_larger_call(capsys):
    def job(seconds):
        time.sleep(seconds)
        return os.environ["SLURM_JOB_ID"], os.getpid()

    def places(count, seconds):
        return set(joblib.Parallel(-1)(joblib.delayed(job)(seconds) for _ in range(count)))

    with block(output_dir=None, n_workers=None, walltime="10:00"):
        first = places(1, 0)
        time.sleep(20)
        assert places(1, 0) == first
        assert first < places(3, 20)
    assert "ignored" not in capsys.readouterr().err
    deadline = time.monotonic() + 20
    while jobs():
        assert time.monotonic() < deadline
        time.sleep(0.5)
