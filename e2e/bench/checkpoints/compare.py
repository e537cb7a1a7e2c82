"""Runs a call that outlasts its jobs of one minute with acme and with submitit, side by side.

Usage: python compare.py FOLDER

It needs SLURM, an interpreter with acme and submitit, and a folder that the nodes see.
"""

import itertools
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).parent


def measure(tool: str) -> tuple[str, str]:
    """Returns the call's result, and the tool's row of the table."""
    folder = Path(tempfile.mkdtemp(prefix=f"{tool}-", dir=sys.argv[1]))
    program = HERE / f"with-{tool}.py"
    for file in (program, HERE / "work.py"):
        shutil.copy(file, folder)
    began = time.time()
    result = subprocess.check_output([sys.executable, program.name], cwd=folder, text=True)
    seconds = time.time() - began
    steps = [line.split() for line in (folder / "steps.log").read_text().splitlines()]
    gaps = [float(b[1]) - float(a[2]) for a, b in itertools.pairwise(steps) if a[0] != b[0]]
    lines = sum(1 for line in program.read_text().splitlines() if line)
    cells = [tool, lines, len(gaps) + 1, f"{statistics.median(gaps):.0f} s", f"{seconds:.0f} s"]
    return result.split()[-1], f"| {' | '.join(map(str, cells))} |"


with ThreadPoolExecutor() as pool:
    results, rows = zip(*pool.map(measure, ["acme", "submitit"]))
if len(set(results)) > 1:
    sys.exit(f"the results differ: {results}")
print("| tool | lines | starts | between jobs | whole run |", "|-|-|-|-|-|", *rows, sep="\n")
