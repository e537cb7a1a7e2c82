"""Finds Node and acme's JavaScript programs.

Imports only the standard library: the build of the wheel loads this file by its path.
"""

from __future__ import annotations

import functools
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Literal

OLDEST_NODE = (20, 19)
VERSION_TIMEOUT_S = 60

_PACKAGE = Path(__file__).resolve().parent
_HOW_TO_INSTALL = """To get Node without root, do one of these:
  - run `conda install -c conda-forge nodejs` (or the same with mamba or micromamba)
  - load your site's module; `module avail node` lists them
  - unpack an archive from https://nodejs.org/en/download, and set ACME_NODE to its bin/node"""

ErrorCode = Literal["NODE_MISSING", "NODE_TOO_OLD", "PROGRAM_MISSING"]


class NodeError(RuntimeError):
    """Node or acme's JavaScript is missing, or Node is too old; ``code`` says which."""

    def __init__(self, message: str, code: ErrorCode = "NODE_MISSING") -> None:
        super().__init__(message)
        self.code = code


def acme_command() -> list[str]:
    """The command ``acme``, without arguments: Node and the path of the program."""
    return [find_node(), find_program("acme", "acme.js")]


def inherited_variables() -> dict[str, str]:
    """The environment of our programs when their output goes to a pipe or a file.

    Jupyter forces colors for what a cell runs. That would put escape codes into the logs of calls,
    and make Node warn a user who has set ``NO_COLOR``.
    """
    forcing = ("FORCE_COLOR", "CLICOLOR_FORCE")
    return {name: value for name, value in os.environ.items() if name not in forcing}


def find_node() -> str:
    """``ACME_NODE``, or else the first recent Node in the active environment or on the PATH."""
    if chosen := os.environ.get("ACME_NODE"):
        nodes = [shutil.which(os.path.expanduser(chosen))]
        problem = f"ACME_NODE is {chosen}, which is not an executable file"
    else:
        nodes = [shutil.which("node", path=folder) for folder in (*_environment_folders(), None)]
        problem = "there is no `node` on the PATH or in the active environment"
    code: ErrorCode = "NODE_MISSING"
    for node in filter(None, nodes):
        output = _version_output(node)
        version = re.search(r"^v(\d+)\.(\d+)\.", output, re.MULTILINE)
        if version is None:
            problem, code = f"`{node} --version` gives no version: {output}", "NODE_MISSING"
        elif (int(version[1]), int(version[2])) < OLDEST_NODE:
            problem, code = f"{node} is {output}", "NODE_TOO_OLD"
        else:
            return os.path.abspath(node)
    needs = "acme needs Node {}.{} or newer".format(*OLDEST_NODE)
    raise NodeError(f"{needs}, but {problem}. {_HOW_TO_INSTALL}", code)


def find_program(package: str, program: str) -> str:
    """The path of ``bin/<program>`` in the npm package ``@acme/<package>``."""
    # The second location supports `pip install -e` and python/src on PYTHONPATH.
    for packages in (_PACKAGE / "node_modules/@acme", _PACKAGE.parent.parent.parent / "packages"):
        if (packages / package / "dist/bundle/cli.js").exists():
            return str(packages / package / "bin" / program)
    raise NodeError(
        f"there is no {program} in {_PACKAGE}. Install this package with pip, or, in a clone of "
        "acme, run `npx -y pnpm@10 build`",
        "PROGRAM_MISSING",
    )


def own_environment() -> str | None:
    """The virtual or conda environment of this interpreter; ``None`` for a system's Python."""
    is_environment = sys.prefix != sys.base_prefix or Path(sys.prefix, "conda-meta").is_dir()
    return sys.prefix if is_environment else None


def _environment_folders() -> list[str]:
    prefixes = (own_environment(), os.environ.get("CONDA_PREFIX"), os.environ.get("VIRTUAL_ENV"))
    return [os.path.join(prefix, "bin") for prefix in prefixes if prefix]


@functools.cache
def _version_output(node: str) -> str:
    try:
        run = subprocess.run(
            [node, "--version"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=VERSION_TIMEOUT_S,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (run.stdout or run.stderr).strip()
