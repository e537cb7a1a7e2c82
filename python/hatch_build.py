"""Puts the scheduler into the wheel and the source distribution, built from this clone."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class SchedulerHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="acme-wheel-")
        # A source distribution has it ready.
        modules = Path(self.root, "node_modules")
        if not Path(self.root, "PKG-INFO").exists():
            modules = Path(self._folder.name, "node_modules")
            self._build(modules)
        # An editable installation runs the scheduler of the clone, which is built by now.
        if version != "editable":
            target = "acme_dask/node_modules" if self.target_name == "wheel" else "node_modules"
            build_data["force_include"][str(modules)] = target

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._folder.cleanup()

    def _build(self, modules: Path) -> None:
        script = Path(self.root).resolve().parent / "scripts/collect-scheduler.mjs"
        if not script.exists():
            raise RuntimeError(
                f"{script} is missing: this package is built in a whole clone of acme. Install "
                "from there, or install a wheel that was built there"
            )
        node = shutil.which("node")
        if node is None:
            raise RuntimeError(
                "building acme's scheduler needs Node 20.19 or newer and npm, but there is no "
                "`node` on the PATH. Install them, or install a wheel that was built elsewhere"
            )
        subprocess.run([node, script, modules], check=True)
