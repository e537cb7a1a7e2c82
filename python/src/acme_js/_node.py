"""Finds Node (``find_node``) and acme's JavaScript programs (``find_program``).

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

#: Prints Node's version and, on a second line, the path of its binary.
_IDENTIFY = r"process.version + '\nbinary: ' + process.execPath"
#: Variables that make Node load modules or certificates, or wait for a debugger, as it starts.
_SLOW_START = ("NODE_OPTIONS", "NODE_EXTRA_CA_CERTS")
_PACKAGE = Path(__file__).resolve().parent
_HOW_TO_INSTALL = """To get Node without root, do one of these:
  - install a wheel of acme that contains Node; see docs/guide/installing.md
  - run `conda install -c conda-forge nodejs` (or the same with mamba or micromamba)
  - load your site's module; `module avail node` lists them
  - unpack an archive from https://nodejs.org/en/download, and set ACME_NODE to its bin/node"""

ErrorCode = Literal["NODE_MISSING", "NODE_TOO_OLD", "PROGRAM_MISSING"]


class NodeError(RuntimeError):
    """Node or acme's JavaScript is missing, or Node is too old. The message says what to do."""

    code: ErrorCode
    """``NODE_MISSING``, ``NODE_TOO_OLD`` or ``PROGRAM_MISSING``."""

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
    """``ACME_NODE``, or the first recent Node in the wheel, the active environment or the PATH."""
    if chosen := os.environ.get("ACME_NODE"):
        nodes = [shutil.which(os.path.expanduser(chosen))]
        problem = f"ACME_NODE is {chosen}, which is not an executable file"
    else:
        folders = (str(_PACKAGE / "node/bin"), *_environment_folders(), None)
        nodes = [shutil.which("node", path=folder) for folder in folders]
        problem = "there is no `node` on the PATH or in the active environment"
    code: ErrorCode = "NODE_MISSING"
    for node in filter(None, nodes):
        if _is_recent_binary(node):
            return os.path.abspath(node)
        output = _identify(node)
        version = re.search(r"^v(\d+)\.(\d+)\..*", output, re.MULTILINE)
        if version is None:
            problem, code = f"{node} does not report a version: {output}", "NODE_MISSING"
        elif (int(version[1]), int(version[2])) < OLDEST_NODE:
            problem, code = f"{node} is {version[0]}", "NODE_TOO_OLD"
        else:
            return _without_wrapper(os.path.abspath(node), output[version.start() :])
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


def _is_recent_binary(node: str) -> bool:
    """Whether this is Node itself, in a recent version by the C header that was installed with it.

    That spares most installations a start of Node only to ask for its version.
    """
    binary = Path(node).resolve()
    try:
        header = (binary.parent.parent / "include/node/node_version.h").read_bytes()
        with binary.open("rb") as file:
            is_script = file.read(2) == b"#!"
    except OSError:
        return False
    version = re.search(rb"NODE_MAJOR_VERSION (\d+)\s+#define NODE_MINOR_VERSION (\d+)", header)
    # A version manager's compiled wrapper is a link to a file of another name.
    if version is None or is_script or binary.name != "node":
        return False
    return (int(version[1]), int(version[2])) >= OLDEST_NODE


def _without_wrapper(node: str, output: str) -> str:
    """Returns the binary that ``node`` starts, given what ``_identify`` has printed for it.

    A wrapper that runs Node as its child dies at Ctrl-C before Node has stopped the map, and may
    close the file descriptors that we pass. A wrapper is kept only if the binary does not run
    without it, as when it sets a library path or enters a container.
    """
    binary = re.search(r"^binary: (.+)", output, re.MULTILINE)
    if binary is None or binary[1] == os.path.realpath(node):
        return node
    return binary[1] if output[: binary.end()] in _identify(binary[1]) else node


@functools.cache
def _identify(node: str) -> str:
    try:
        run = subprocess.run(
            [node, "-p", _IDENTIFY],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            env={name: one for name, one in os.environ.items() if name not in _SLOW_START},
            timeout=VERSION_TIMEOUT_S,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (run.stdout or run.stderr).strip()
