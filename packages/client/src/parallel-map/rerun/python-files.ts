// The user's modules that a Python function is known to import before it runs.
// Those that its calls really import are recorded by the workers.

import { basename, dirname, relative, resolve, sep } from "node:path";
import { packagePlace } from "../../python/package-place.js";
import type { PythonTarget } from "../../python/python-facts.js";
import { moduleFileOf, sourceFile } from "../../python/python-function.js";
import type { CodeFiles } from "./code-files.js";
import { importedBy, moduleFiles, pythonPath, withImports } from "./python-imports.js";

export function pythonCodeFiles(target: PythonTarget, cwd: string): CodeFiles {
  const scripts = pythonFiles(target, cwd);
  return { scripts, sourced: [], data: [], modules: scripts };
}

function pythonFiles(target: PythonTarget, cwd: string): string[] {
  const folders = pythonPath(cwd);
  if (target.type === "module") {
    const path = moduleFileOf.get(target)?.path;
    // An editable install is found by the interpreter alone.
    const all = path === undefined ? folders : [...folders, rootOf(path, target.module)];
    return withImports([...(path ? [path] : []), ...moduleFiles(target.module, all)], all);
  }
  // The text itself is in the packed function.
  const { text, filename } = target.source;
  const path = sourceFile(target) ?? resolve(cwd, filename);
  const folder = dirname(path);
  const { root, isMember } = packagePlace(path, text, cwd) ?? {};
  if (root === undefined || !isMember) {
    const all = [folder, ...folders, ...(root === undefined ? [] : [root])];
    return withImports(importedBy(text, folder, all), all);
  }
  const all = [root, ...folders, folder];
  const packages = moduleFiles(relative(root, folder).replaceAll(sep, "."), [root]);
  // Its package may import it, but an edit of the file changes only the packed function.
  const files = withImports([...packages, ...importedBy(text, folder, all)], all);
  return files.filter((file) => file !== path);
}

/** The folder from which a module's file is imported under that name. */
function rootOf(path: string, module: string): string {
  const depth = module.split(".").length + (basename(path) === "__init__.py" ? 1 : 0);
  return resolve(path, "../".repeat(depth));
}
