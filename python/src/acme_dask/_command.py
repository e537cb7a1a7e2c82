"""Finds Node and the scheduler's program."""

from __future__ import annotations

import functools
import re
import shutil
import subprocess
from pathlib import Path
from typing import Literal

OLDEST_NODE = (20, 19)

_PACKAGE = Path(__file__).resolve().parent
_INSTALL_NODE = (
    "Load your site's module for it, run `conda install -c conda-forge nodejs`, or get it from "
    "https://nodejs.org"
)

ErrorCode = Literal["NODE_MISSING", "NODE_TOO_OLD", "SCHEDULER_MISSING", "SCHEDULER_START"]


class SchedulerError(RuntimeError):
    """The scheduler cannot be started; ``code`` says why."""

    def __init__(self, message: str, code: ErrorCode = "SCHEDULER_START") -> None:
        super().__init__(message)
        self.code = code


def scheduler_command() -> list[str]:
    """The command ``acme-scheduler``, without flags."""
    return [find_node(), str(_find_program())]


def find_node() -> str:
    """The path of a Node that is new enough."""
    needs = "acme's scheduler needs Node {}.{} or newer".format(*OLDEST_NODE)
    node = shutil.which("node")
    if node is None:
        message = f"{needs}, but there is no `node` on the PATH. {_INSTALL_NODE}"
        raise SchedulerError(message, "NODE_MISSING")
    said = _version_text(node)
    version = re.search(r"^v(\d+)\.(\d+)\.", said, re.MULTILINE)
    if version is None:
        message = f"{needs}, but `{node} --version` gives no version: {said}. {_INSTALL_NODE}"
        raise SchedulerError(message, "NODE_MISSING")
    if (int(version[1]), int(version[2])) < OLDEST_NODE:
        raise SchedulerError(f"{needs}, but {node} is {said}. {_INSTALL_NODE}", "NODE_TOO_OLD")
    return node


@functools.cache
def _version_text(node: str) -> str:
    try:
        run = subprocess.run(
            [node, "--version"], stdin=subprocess.DEVNULL, capture_output=True, text=True
        )
    except OSError as error:
        return str(error)
    return (run.stdout or run.stderr).strip()


def _find_program() -> Path:
    bundled = _PACKAGE / "node_modules/@acme/scheduler"
    # After `pip install -e`, or with python/src on the PYTHONPATH.
    in_clone = _PACKAGE.parent.parent.parent / "packages/scheduler"
    for package in (bundled, in_clone):
        if (package / "dist/bundle/cli.js").exists():
            return package / "bin/acme-scheduler.js"
    raise SchedulerError(
        f"there is no scheduler in {_PACKAGE}. Install this package with pip, or, in a clone of "
        "acme, run `npx -y pnpm@10 build`",
        "SCHEDULER_MISSING",
    )
