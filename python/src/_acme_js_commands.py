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
    _restore_locale()
    os.execv(command[0], [*command, *sys.argv[1:]])


def _restore_locale() -> None:
    """Python replaces the C locale as it starts (PEP 538), which would change what programs print.

    Only Linux keeps the environment from before that.
    """
    try:
        with open("/proc/self/environ", "rb") as file:
            entries = file.read().split(b"\0")
    except OSError:
        return
    os.environb.pop(b"LC_CTYPE", None)
    for name, _, value in (one.partition(b"=") for one in entries):
        if name == b"LC_CTYPE":
            os.environb[name] = value
