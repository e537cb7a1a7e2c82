"""emcee, dynesty and SciPy give their loops' values with an Executor, also after a kill.

With JOBS=1 in the environment, the calls run in SLURM jobs.
"""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

PLACE = {"mem_per_call": "600MB"} if os.environ.get("JOBS") == "1" else {"local": True}
SCRIPT = """
import contextlib, os, sys, types, numpy as np, acme_js
DATA = np.array([0.5, -1.0])

def log_likelihood(point):
    # The program itself evaluates a few points, which no pool sees.
    if "ACME_TASK_ID" in os.environ:
        with open("calls.log", "a") as log: log.write("x")
    return -0.5 * float(((point - DATA) ** 2).sum())

def cost(point): return -log_likelihood(point)
def prior(unit): return 10 * unit - 5

def emcee(pool):
    import emcee
    np.random.seed(1)
    sampler = emcee.EnsembleSampler(8, 2, log_likelihood, pool=pool)
    sampler.run_mcmc(np.random.randn(8, 2), 100)
    return sampler.get_chain()

def dynesty(pool):
    import dynesty
    options = dict(nlive=30, queue_size=2, rstate=np.random.default_rng(1))
    sampler = dynesty.NestedSampler(log_likelihood, prior, 2, pool=pool, **options)
    sampler.run_nested(dlogz=1, print_progress=False)
    return sampler.results.samples

def evolution(pool):
    from scipy.optimize import differential_evolution
    options = dict(seed=1, maxiter=25, tol=0, polish=False, updating="deferred")
    return differential_evolution(cost, [(-5, 5)] * 2, workers=pool.map, **options).x

def copying_map(function, values):
    import pickle
    return [function(pickle.loads(pickle.dumps(one))) for one in values]

loop = contextlib.nullcontext(types.SimpleNamespace(map=copying_map, size=2))
with loop if sys.argv[2] == "loop" else acme_js.Executor(n_workers=2, **eval(sys.argv[2])) as pool:
    print(globals()[sys.argv[1]](pool).tolist())
"""


def count_calls():
    log = Path("calls.log")
    return log.stat().st_size if log.exists() else 0


@pytest.mark.parametrize("name", ["emcee", "dynesty", "evolution"])
def test_a_search_equals_its_loop_and_runs_only_missing_calls(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("search.py").write_text(SCRIPT)
    command = [sys.executable, "search.py", name]
    stored = repr({**PLACE, "output_dir": "out"})
    expected = subprocess.check_output([*command, "loop"])
    assert subprocess.check_output([*command, repr(PLACE)]) == expected
    total = count_calls()
    os.remove("calls.log")
    with subprocess.Popen([*command, stored]) as killed:
        while count_calls() < total / 2:
            assert killed.poll() is None
            time.sleep(0.01)
        killed.send_signal(signal.SIGKILL)
    assert count_calls() < total
    assert subprocess.check_output([*command, stored]) == expected
    # Only the calls that were running at the kill may have been made twice.
    made = count_calls()
    assert total <= made <= total * 1.1
    assert subprocess.check_output([*command, stored]) == expected
    assert count_calls() == made
