"""Puts acme's JavaScript into the wheel and the source distribution, built from this clone.

With ``ACME_BUNDLE_NODE=1`` the wheel also gets the Node that runs the build, the compiled
observer library, and a platform tag.
"""

from __future__ import annotations

import json
import os
import platform
import re
import runpy
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

#: The Node for the wheel. Newer ones need libatomic, which minimal systems lack.
BUNDLED_NODE = 24
#: The libraries that every system has, and that the official archives of that Node expect.
SYSTEM_LIBRARY = re.compile(r"(linux-vdso|ld-linux.*|lib(c|dl|gcc_s|m|pthread|rt|stdc\+\+))\.so")
#: Where the licence is, above Node's `bin`: in the official archives, and in NodeSource's packages.
LICENCE_PLACES = ("LICENSE", "share/doc/nodejs/LICENSE", "share/doc/node/LICENSE")
#: Prints the path of Node's binary, and the libraries that it has loaded.
DESCRIBE_NODE = """process.report.excludeNetwork = true;
JSON.stringify([process.execPath, process.report.getReport().sharedObjects])"""
OBSERVER_FOLDER = "acme_js/node_modules/@acme/calls/native"
#: Compiles the observer library into the folder that is its argument.
COMPILE_OBSERVER = """import { compilePortableLibrary } from "@acme/calls";
const failure = compilePortableLibrary(process.argv[1]);
if (failure) console.error(failure), process.exit(1);"""


class JavaScriptHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        # pip isolates a build through these variables. They would keep a `node` or `npx` that is a
        # Python script from importing its own package.
        for name in ("PYTHONPATH", "PYTHONNOUSERSITE"):
            os.environ.pop(name, None)
        is_wheel = self.target_name == "wheel" and version != "editable"
        # This comes first, so that an unsuitable Node is refused before minutes of building.
        bundles_node = is_wheel and os.environ.get("ACME_BUNDLE_NODE") == "1"
        node = _bundle_node(self._find_node(), build_data) if bundles_node else None
        self._folder = tempfile.TemporaryDirectory(prefix="acme-wheel-")
        # A source distribution has it ready.
        modules = Path(self.root, "node_modules")
        if not Path(self.root, "PKG-INFO").exists():
            modules = Path(self._folder.name, "node_modules")
            self._build(modules)
        if node is not None:
            library = self._compile_observer(modules)
            build_data["force_include"][str(library)] = f"{OBSERVER_FOLDER}/{library.name}"
            glibc = max(_glibc_versions(node) + _glibc_versions(library))
            build_data["pure_python"] = False
            build_data["tag"] = f"py3-none-manylinux_2_{glibc}_{platform.machine()}"
        # An editable installation runs the packages of the clone, which are built by now.
        if version != "editable":
            target = "acme_js/node_modules" if self.target_name == "wheel" else "node_modules"
            build_data["force_include"][str(modules)] = target

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._folder.cleanup()

    def _build(self, modules: Path) -> None:
        script = Path(self.root).resolve().parent / "scripts/collect-packages.mjs"
        if not script.exists():
            raise RuntimeError(
                f"{script} is missing: this package is built in a whole clone of acme. Install "
                "from there, or install a wheel that was built there"
            )
        subprocess.run([self._find_node(), script, modules], check=True)

    def _compile_observer(self, modules: Path) -> Path:
        """Compiles the library for machines without a compiler, and returns its path."""
        calls = modules / "@acme/calls"
        command = [self._find_node(), "--input-type=module", "-e", COMPILE_OBSERVER]
        folder = self._folder.name
        done = subprocess.run([*command, folder], cwd=calls, capture_output=True, text=True)
        if done.returncode != 0:
            raise SystemExit(
                f"The wheel with Node needs the compiled observer library: {done.stderr.strip()}. "
                "On Debian, run: apt-get install gcc libc6-dev"
            )
        return next(Path(folder).glob("observe-*.so"))

    def _find_node(self) -> str:
        node = runpy.run_path(str(Path(self.root, "src/acme_js/_node.py")))
        try:
            return str(node["find_node"]())
        except node["NodeError"] as error:
            # Without a traceback, which would hide the message in the installer's output.
            raise SystemExit(str(error)) from None


def _glibc_versions(binary: Path) -> list[int]:
    """A binary names the version of each symbol that it takes from glibc."""
    names = re.findall(rb"\0GLIBC_2\.(\d+)(?:\.\d+)?(?=\0)", binary.read_bytes())
    return [int(minor) for minor in names]


def _bundle_node(node: str, build_data: dict[str, Any]) -> Path:
    # An empty environment keeps LD_PRELOAD from adding libraries.
    described = subprocess.run([node, "-p", DESCRIBE_NODE], capture_output=True, env={})
    if described.returncode != 0:
        raise _unsuitable(node, "does not run without its environment variables")
    path, libraries = json.loads(described.stdout)
    binary = Path(path)
    if not _glibc_versions(binary):
        raise _unsuitable(node, "is not built for Linux with glibc")
    if own := [name for one in libraries if not SYSTEM_LIBRARY.match(name := Path(one).name)]:
        raise _unsuitable(node, f"needs libraries that other machines lack, such as {own[0]}")
    places = (binary.parent.parent / one for one in LICENCE_PLACES)
    found = (one for one in places if one.is_file() and b"Node.js is licensed" in one.read_bytes())
    licence = next(found, None)
    if licence is None:
        raise _unsuitable(node, "has no LICENSE beside its folder bin, which must go with it")
    build_data["force_include"][str(binary)] = "acme_js/node/bin/node"
    build_data["force_include"][str(licence)] = "acme_js/node/LICENSE"
    return binary


def _unsuitable(node: str, why: str) -> SystemExit:
    return SystemExit(
        f"{node} cannot go into the wheel, since it {why}. On Linux, unpack an archive of Node "
        f"{BUNDLED_NODE} from https://nodejs.org/en/download, and set ACME_NODE to its bin/node"
    )
