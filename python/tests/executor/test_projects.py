"""Each script in `projects` prints the same with acme's pool as with the standard library's.

Only its import is changed. With JOBS=1 in the environment, some run in SLURM jobs.
"""

import os
import subprocess
import sys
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


def jobs_so_far():
    return len(subprocess.check_output(["squeue", "--noheader", "--states=all"]).splitlines())


@pytest.mark.parametrize("name", NAMES)
def test_only_the_import_changes(name, tmp_path):
    lines = (FOLDER / f"{name}.py").read_text().splitlines()
    assert len(IMPORTS.keys() & lines) == 1
    expected = output_of(lines, tmp_path / "standard")
    jobs = IN_JOBS and jobs_so_far()
    stdout, stderr = output_of([IMPORTS.get(one, one) for one in lines], tmp_path / "acme")
    assert stdout and (stdout, [x for x in stderr if not x.startswith(b"acme: ")]) == expected
    assert not IN_JOBS or jobs_so_far() > jobs
