"""Puts acme's JavaScript into the wheel and the source distribution, built from this clone."""

from __future__ import annotations

import os
import runpy
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class JavaScriptHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="acme-wheel-")
        # A source distribution has it ready.
        modules = Path(self.root, "node_modules")
        if not Path(self.root, "PKG-INFO").exists():
            modules = Path(self._folder.name, "node_modules")
            self._build(modules)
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
        # pip isolates a build through these variables. They would keep a `node` or `npx` that is a
        # Python script from importing its own package.
        for name in ("PYTHONPATH", "PYTHONNOUSERSITE"):
            os.environ.pop(name, None)
        node = runpy.run_path(str(Path(self.root, "src/acme_js/_node.py")))
        try:
            subprocess.run([node["find_node"](), script, modules], check=True)
        except node["NodeError"] as error:
            # Without a traceback, which would hide the message in the installer's output.
            raise SystemExit(str(error)) from None
