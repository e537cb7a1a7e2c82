// Which files belong to the code of a Python function.
// They are real files; nothing is run.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, test } from "vitest";
import { python } from "../../python/python-function.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { codeFiles } from "./code-files.js";

function project(files: Record<string, string>) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const of = (fn: (...args: never[]) => unknown) =>
    codeFiles(fn, [], cwd)
      .scripts.map((path) => relative(cwd, path))
      .sort();
  return { cwd, of };
}

test("the user's own modules that Python source imports, however it says so", () => {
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
  expect(of(python("lab.filters:smooth"))).toEqual(lab);
  expect(of(python(`${cwd}/src/study.py:f`))).toEqual(imported);
});
