// Which files belong to the code of a Python function.
// They are real files, which a real interpreter searches without running them.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { PythonFunctionInfo } from "@acme/futures";
import { getPythonInfo, python } from "@acme/futures";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { findModules } from "../python/interpreter.js";
import { codeFiles } from "./code-files.js";

function project(files: Record<string, string>) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const shown = (paths: readonly string[]) => paths.map((path) => relative(cwd, path)).sort();
  const of = async (where: string) => {
    const fn = python(where);
    await findModules(getPythonInfo(fn) as PythonFunctionInfo, cwd);
    const { scripts, modules } = codeFiles(fn, []);
    return { scripts: shown(scripts), modules: shown(modules) };
  };
  return { cwd, of };
}

test("finds the user's modules for every form of Python import", async () => {
  const { cwd, of } = project({
    "src/study.py": "import os, helper as h  # import unused\nfrom lab import (\n  filters,\n)\n",
    "src/helper.py": "def f():\n    import late\n",
    "src/late.py": "",
    "src/unused.py": "",
    "lab/__init__.py": "",
    "lab/filters.py": "from . import base\nfrom .deep.kernel import k\n",
    "lab/base.py": "",
    "lab/deep/kernel.py": "",
    "lab/other.py": "",
  });
  const lab = ["lab/__init__.py", "lab/base.py", "lab/deep/kernel.py", "lab/filters.py"];
  const imported = [...lab, "src/helper.py", "src/late.py"];
  expect(await of("lab.filters:smooth")).toEqual({ scripts: lab, modules: lab });
  expect(await of(`${cwd}/src/study.py:f`)).toEqual({ scripts: imported, modules: imported });
});

test("modules behind a change of sys.path are stored, and do not stop a plain resume", async () => {
  const { cwd, of } = project({
    "src/study.py": `
import importlib, os.path as osp, sys
from pathlib import Path
raise SystemExit("the file is not to run")
ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "a"))
sys.path += [osp.join(osp.dirname(__file__), "..", "b")]
sys.path.append(Path("study.py").unlink())
import one, broken
importlib.import_module("two")`,
    "a/one.py": "",
    "b/two.py": "",
    "src/broken.py": "def (",
  });
  expect(await of(`${cwd}/src/study.py:f`)).toEqual({
    scripts: ["src/broken.py"],
    modules: ["a/one.py", "b/two.py", "src/broken.py"],
  });
});
