"""Compares maps with loops in real Jupyter kernels, for each file in notebooks/ and families/.

    python -m unittest test_loop                        # all cases
    python -m unittest test_loop -k torch -k family_    # those with these words in their names
    LOOP_ONLY=1 python -m unittest test_loop            # checks the cases themselves, without maps

Failures are reported with the name of their check:

    results     The map's results equal a loop's, in which each call has a fresh copy of the kernel.
    restarted   A new kernel with another hash seed computes nothing.
    used        It still computes nothing after the objects were used.
    changed     After a change the map refuses, and an update gives the new loop's results.
    unsound     The case is at fault: its loop fails, varies, or is not affected by the change.

A notebook defines ``work`` and ``inputs``. It may define ``arguments`` (keywords of every call)
and ``options`` (of ``compute``). A family defines ``objects``
(by name) and ``evaluate``. The title after a cell's ``# %%`` says when it runs:

    (none)          In both kernels, before the map.
    script          The same, but the second kernel compiles it as a whole, like an exported script.
    first kernel    Only in the first, for example to write data files.
    second kernel   Only in the second, for edits that must not count as changes.
    check           After the first map, for further assertions.
    use, change     Before the checks ``used`` and ``changed``.
"""

import contextlib
import json
import os
import re
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path

from jupyter_client import KernelManager

HERE = Path(__file__).resolve().parent
LOOP_ONLY = os.environ.get("LOOP_ONLY") == "1"
CELL_SECONDS = 600
TITLES = {"", "script", "first kernel", "second kernel", "check", "use", "change"}

#: The reason for each (case, check, object) that must fail. In a notebook, the object is "".
#: Listed objects are left out of the captured family, where they would hide other failures.
KNOWN_DIFFERENCES: dict[tuple[str, str, str], str] = {}

FAMILY_CELL = """
captured = {{name: one for name, one in objects.items() if name not in {left_out!r}}}

def evaluate_argument(name, one):
    with open("ran.txt", "a") as file:
        print(name, file=file)
    return evaluate(one)

def evaluate_captured(_):
    return {{name: evaluate(one) for name, one in captured.items()}}
"""


@contextlib.contextmanager
def kernel(folder: Path, hash_seed: int) -> Iterator[Callable[..., None]]:
    """Yields a function that runs cells, and raises if one of them fails."""
    env = {
        **os.environ,
        "IPYTHONDIR": str(folder / ".ipython"),
        "OMP_NUM_THREADS": "1",
        "PYTHONHASHSEED": str(hash_seed),
        "PYTHONPATH": os.pathsep.join([str(HERE.parents[1] / "src"), str(HERE)]),
    }
    # Test environments are installed without bytecode, and compiling SciPy takes seconds.
    env.pop("PYTHONDONTWRITEBYTECODE", None)
    manager = KernelManager(transport="ipc", ip=str(folder / f".kernel-{hash_seed}"))
    manager.start_kernel(cwd=folder, env=env, stdout=subprocess.DEVNULL)
    client = manager.client()

    def run(*sources: str) -> None:
        for source in sources:
            reply = client.execute_interactive(
                source, timeout=CELL_SECONDS, allow_stdin=False, output_hook=lambda _: None
            )["content"]
            if reply["status"] != "ok":
                traceback = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(reply["traceback"]))
                raise AssertionError(f"a cell failed:\n{traceback[-1000:]}")

    try:
        client.start_channels()
        client.wait_for_ready(CELL_SECONDS)
        yield run
    finally:
        client.stop_channels()
        manager.shutdown_kernel()


class Case:
    def __init__(self, file: Path) -> None:
        self.is_family = file.parent.name == "families"
        self.name = f"family_{file.stem}" if self.is_family else file.stem
        self.known = {key[1:] for key in KNOWN_DIFFERENCES if key[0] == self.name}
        parts = ["", *re.split(r"^# %% ?(.*)\n", file.read_text(), flags=re.MULTILINE)]
        self._cells = list(zip(parts[::2], parts[1::2], strict=True))
        assert {"use", "change"} <= set(parts[::2]) <= TITLES, f"wrong cell titles in {file}"

    def failures(self, folder: Path) -> Iterator[list[str]]:
        """Yields the check, object and message of each failure."""
        with kernel(folder, hash_seed=1) as run:
            run(*self._sources("", "script", "first kernel"))
            yield from self._check(run, folder, "results")
            if not LOOP_ONLY:
                run(*self._sources("check"))
        with kernel(folder, hash_seed=2) as run:
            run(*self._sources("", "script", "second kernel"))
            yield from self._check(run, folder, "restarted")
            run(*self._sources("use"))
            yield from self._check(run, folder, "used")
            run(*self._sources("change"))
            yield from self._check(run, folder, "changed")

    def _sources(self, *titles: str) -> Iterator[str]:
        for title, source in self._cells:
            if title == "script" and "second kernel" in titles:
                yield f"exec(compile({source!r}, 'exported.py', 'exec'))"
            elif title in titles:
                yield source

    def _check(self, run: Callable[..., None], folder: Path, check: str) -> list[list[str]]:
        if self.is_family:
            run(FAMILY_CELL.format(left_out=[name for _, name in self.known]))
        run(f"__import__('loop_checks').run_check({check!r}, globals(), {LOOP_ONLY})")
        return json.loads((folder / "failures.json").read_text())

    def report(self) -> str:
        """A line per distinct failure, with the objects that have it. Empty if the case passes."""
        groups: dict[tuple[str, str], list[str]] = {}
        failed = set()
        with tempfile.TemporaryDirectory() as folder:
            try:
                for check, name, message in self.failures(Path(folder).resolve()):
                    failed.add((check, name))
                    if (check, name) not in self.known:
                        groups.setdefault((check, message.replace(folder, ".")), []).append(name)
            except AssertionError as error:
                groups["stopped", str(error)] = []
            else:
                for check, name in [] if LOOP_ONLY else sorted(self.known - failed):
                    groups.setdefault((check, "passes, but is a known difference"), []).append(name)
        return "\n".join(
            f"  [{check}] {', '.join(names)}".rstrip() + f": {message}"
            for (check, message), names in groups.items()
        )


FILES = sorted([*HERE.glob("families/*.py"), *HERE.glob("notebooks/*.py")])
CASES = {case.name: case for case in map(Case, FILES)}
assert {key[0] for key in KNOWN_DIFFERENCES} <= set(CASES), "a known difference has no case"


class BesideLoop(unittest.TestCase):
    """Has a method ``test_<name>`` for each case."""


def add_test(case: Case) -> None:
    def test(self: BesideLoop) -> None:
        if report := case.report():
            self.fail(f"{case.name}\n{report}")

    setattr(BesideLoop, f"test_{case.name}", test)


for one in CASES.values():
    add_test(one)
