"""The commands that the wheel installs. Each replaces this process with Node, so that signals and
exit codes pass unchanged.

This module is outside ``acme_js`` so that a command does not wait for that package's imports.
"""

from __future__ import annotations

import os
import runpy
import sys
from typing import NoReturn


def acme() -> NoReturn:
    _execute("acme", "acme.js")


def scheduler() -> NoReturn:
    _execute("scheduler", "acme-scheduler.js")


def worker() -> NoReturn:
    _execute("worker", "acme-worker.js")


def _execute(package: str, program: str) -> NoReturn:
    node = runpy.run_path(os.path.join(os.path.dirname(__file__), "acme_js", "_node.py"))
    try:
        command = [node["find_node"](), node["find_program"](package, program)]
    except node["NodeError"] as error:
        sys.exit(str(error))
    os.execv(command[0], [*command, *sys.argv[1:]])
