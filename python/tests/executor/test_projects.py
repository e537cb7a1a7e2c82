"""Each script in `projects` prints the same with acme's pool as with the standard library's.

Only its import is changed. With JOBS=1 in the environment, some run in SLURM jobs.
"""

import os
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

IMPORTS = {
    "from multiprocessing import Pool, RLock": (
        "from multiprocessing import RLock; from acme_js import Pool"
    ),
    "from multiprocessing import Pool": "from acme_js import Pool",
    "from concurrent.futures import ProcessPoolExecutor, as_completed": (
        "from concurrent.futures import as_completed; "
        "from acme_js import Executor as ProcessPoolExecutor"
    ),
    "from concurrent.futures import ProcessPoolExecutor": (
        "from acme_js import Executor as ProcessPoolExecutor"
    ),
}
IN_JOBS = os.environ.get("JOBS") == "1"
ON_SLURM = (
    "adaptive_runner dask_scheduler deap_regression emcee_global_data pymoo_starmap scipy_workers"
).split()
FOLDER = Path(__file__).with_name("projects")
NAMES = ON_SLURM if IN_JOBS else sorted(one.stem for one in FOLDER.glob("*.py"))


def output_of(lines, folder):
    """Returns its stdout, and the sorted lines of stderr, to which several processes write."""
    folder.mkdir()
    (folder / "script.py").write_text("\n".join(lines))
    # A SLURM that does not answer is not used.
    env = os.environ if IN_JOBS else {**os.environ, "SLURM_CONF": str(folder / "none")}
    how = {"cwd": folder, "env": env, "capture_output": True, "timeout": 600}
    done = subprocess.run([sys.executable, "script.py"], **how)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout, sorted(done.stderr.splitlines())


def latest_job():
    jobs = subprocess.check_output(["squeue", "--noheader", "--states=all", "--format=%F"])
    return max(map(int, jobs.split()), default=0)


@pytest.mark.parametrize("name", NAMES)
def test_only_the_import_changes(name, tmp_path):
    lines = (FOLDER / f"{name}.py").read_text().splitlines()
    assert len(IMPORTS.keys() & lines) == 1
    expected = output_of(lines, tmp_path / "standard")
    before = IN_JOBS and latest_job()
    stdout, stderr = output_of([IMPORTS.get(one, one) for one in lines], tmp_path / "acme")
    assert stdout and (stdout, [x for x in stderr if not x.startswith(b"acme: ")]) == expected
    assert not IN_JOBS or latest_job() > before


@pytest.mark.skipif(not IN_JOBS, reason="it needs another machine")
def test_shared_objects_in_jobs_are_read_only_or_named(tmp_path):
    script = """
        import multiprocessing, numpy, acme_js
        array = numpy.frombuffer(multiprocessing.RawArray("d", 1))
        def total():
            return array.sum()
        with acme_js.Executor(1) as pool:
            for array[0] in (1, 2):
                print(pool.submit(total).result())
            print(pool.submit(array.fill, 3).exception())
            print(pool.submit(lambda one: one.acquire(), multiprocessing.Lock()).exception())
            print(pool.submit(lambda one: one.value, multiprocessing.Value("i")).exception())
    """
    lines = output_of(textwrap.dedent(script).splitlines(), tmp_path / "a")[0].decode().splitlines()
    assert lines[:2] == ["1.0", "2.0"]
    for line, name in zip(lines[2:], ["shared memory", "Lock", "Value"], strict=True):
        assert name in line and "local=True" in line
