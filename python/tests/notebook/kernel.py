"""A real Jupyter kernel in a folder of its own, and what a notebook would show of each cell."""

from __future__ import annotations

import ast
import contextlib
import os
import queue
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psutil
from jupyter_client import KernelManager

WAIT_SECONDS = 180
#: Flags and options that belong to the shell or to JavaScript.
FOREIGN = re.compile(
    r"(?<![\w-])--[a-z]{2,}|\b(?:outputDir|nWorkers|memPer\w+|maxMem|\w+Cleanup|\w+Setup|"
    r"setupTimeout|stopClient|onError|\w+Run\(|ParallelMap\.resume)"
)

#: Calls of ``held`` above 1 wait for the file ``go``. All of them note that they have begun.
FIRST_CELL = """
import os, pathlib, time
from acme_js import *

def held(x):
    with open("begun", "a") as file:
        file.write(f"{x}\\n")
    while x > 1 and not os.path.exists("go"):
        time.sleep(0.05)
    return x * 10
"""


def until(condition: Callable[[], Any], what: Callable[[], Any] = str) -> None:
    end = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < end, f"waited in vain: {what()}"
        time.sleep(0.1)


def jobs(fields: str = "%i") -> list[str]:
    """Those that are queued or running."""
    command = ["squeue", "--noheader", "--array", f"--format={fields}"]
    return sorted(subprocess.check_output(command, text=True).splitlines())


class Cell:
    def __init__(self, client: Any, source: str, allow_stdin: bool) -> None:
        self._client = client
        self._id = client.execute(source, allow_stdin=allow_stdin, stop_on_error=False)
        self.has_ended = False
        #: The type of each output that a notebook would have.
        self.outputs: list[str] = []
        #: Every state of the display, by MIME type.
        self.frames: list[dict[str, str]] = []
        self.printed = ""
        self.warned = ""
        self.result = ""
        self.error = ""
        self.traceback = ""
        self._display_id = None

    @property
    def shown(self) -> str:
        return self.frames[-1]["text/plain"] if self.frames else ""

    @property
    def text(self) -> str:
        return "\n".join(
            filter(None, [self.shown, self.printed, self.warned, self.result, self.error])
        )

    def showing(self, pattern: str) -> Cell:
        """Waits until the display of the running cell matches."""
        until(lambda: self._read() or re.search(pattern, self.shown), lambda: self.text)
        assert not self.has_ended, self.text
        return self

    def end(self, error: str = "") -> Cell:
        """Waits for the end, which must be with that type of error."""
        until(self._read, lambda: self.text)
        if os.environ.get("SHOW_CELLS") and self.text:
            print(f"\n----\n{self.text[:2500]}", file=sys.stderr)
        assert self.error.partition(":")[0] == error, f"{self.text}\n{self.traceback}"
        assert not FOREIGN.search(self.text), self.text
        return self

    def _read(self) -> bool:
        with contextlib.suppress(queue.Empty):
            while not self.has_ended:
                message = self._client.get_iopub_msg(timeout=0)
                if message["parent_header"].get("msg_id") == self._id:
                    self._take(message["msg_type"], message["content"])
        return self.has_ended

    def _take(self, kind: str, content: dict[str, Any]) -> None:
        if kind == "display_data" and "image/png" in content["data"]:
            self.outputs.append("image")
            return
        if kind in ("display_data", "stream", "execute_result", "error"):
            self.outputs.append(kind)
        if kind == "display_data":
            self._display_id = content["transient"]["display_id"]
        if kind in ("display_data", "update_display_data"):
            assert content["transient"]["display_id"] == self._display_id
            self.frames.append(content["data"])
        elif kind == "stream" and content["name"] == "stdout":
            self.printed += content["text"]
        elif kind == "stream":
            self.warned += content["text"]
        elif kind == "execute_result":
            self.result = content["data"]["text/plain"]
        elif kind == "error":
            self.error = f"{content['ename']}: {content['evalue']}"
            self.traceback = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(content["traceback"]))
        elif kind == "status":
            self.has_ended = content["execution_state"] == "idle"


class KernelTest(unittest.TestCase):
    """Each test has a new kernel, and fails if a process, job or temporary folder outlives it."""

    uses_slurm = False
    first_cell = FIRST_CELL

    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(dir=os.environ.get("ACME_FARM_SHARED"))).resolve()
        self.addCleanup(shutil.rmtree, self.folder)
        self.env = env = {
            **os.environ,
            "IPYTHONDIR": str(self.folder / ".ipython"),
            "OMP_NUM_THREADS": "1",
            # The kernel adds FORCE_COLOR, and Node warns of the two together.
            "NO_COLOR": "1",
        }
        if not self.uses_slurm:
            env["PATH"] = self._path_without_slurm()
        self.manager = KernelManager(transport="ipc", ip=str(self.folder / ".kernel"))
        self.manager.start_kernel(cwd=self.folder, env=env)
        self.client = self.manager.client()
        self.client.start_channels()
        self.addCleanup(self._end)
        self._begin()

    def start(self, source: str, allow_stdin: bool = False) -> Cell:
        return Cell(self.client, source, allow_stdin)

    def cell(self, source: str, error: str = "") -> Cell:
        return self.start(source).end(error)

    def value(self, expression: str) -> Any:
        return ast.literal_eval(self.cell(f"print(repr({expression}))").printed)

    def interrupt(self, cell: Cell) -> Cell:
        self.manager.interrupt_kernel()
        return cell.end("KeyboardInterrupt")

    def restart(self) -> None:
        self.manager.restart_kernel()
        self._begin()

    def kill(self) -> None:
        """Only the kernel, as when the machine runs out of memory."""
        psutil.Process(self.manager.provisioner.pid).kill()

    def let_calls_end(self) -> None:
        (self.folder / "go").touch()

    def begun(self) -> list[int]:
        return sorted(map(int, (self.folder / "begun").read_text().split()))

    def assert_nothing_is_left(self) -> None:
        until(lambda: not self._leftovers(), self._leftovers)

    def _leftovers(self) -> list[Any]:
        processes = [
            one.info["cmdline"]
            for one in psutil.process_iter(["environ", "cmdline"])
            if (one.info["environ"] or {}).get("IPYTHONDIR") == str(self.folder / ".ipython")
            and one.pid != self.manager.provisioner.pid
        ]
        return [
            *processes,
            *self.folder.glob(".acme-objects-*"),
            *(self.uses_slurm and jobs() or []),
        ]

    def _begin(self) -> None:
        self.client.wait_for_ready(WAIT_SECONDS)
        self.cell(self.first_cell)

    def _end(self) -> None:
        self.client.stop_channels()
        self.manager.shutdown_kernel()
        try:
            self.assert_nothing_is_left()
        finally:
            if self.uses_slurm and jobs():
                subprocess.run(["scancel", *jobs()], check=True)

    def _path_without_slurm(self) -> str:
        """As on a laptop, although SLURM's commands are installed here."""
        programs = self.folder / ".bin"
        programs.mkdir()
        for name in ("node", "sh", "bash", "env", "ps"):
            if found := shutil.which(name):
                (programs / name).symlink_to(found)
        return str(programs)
