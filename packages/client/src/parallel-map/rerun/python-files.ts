// Lists the user's modules that a Python function is known to import before it runs, as found by its
// interpreter. Workers record the modules that calls actually import.

import { hash } from "node:crypto";
import { delimiter, dirname, resolve } from "node:path";
import type { Source } from "@acme/runs";
import type { PythonTarget } from "../../python/function-info.js";
import {
  getPickled,
  getPythonInfo,
  modulesByTarget,
  sourceFile,
  type UserModule,
} from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { ScriptFollower } from "./follow-scripts.js";
import { moduleFiles } from "./script-places.js";
import { isRestored } from "./stored-code.js";

/**
 * Returns the modules to store with the run. Those found through the function's folder or package, the
 * working folder or PYTHONPATH are also listed as `scripts`, and are part of the code's hash. The others
 * count once a call has imported them.
 */
export function pythonCodeFiles(target: PythonTarget) {
  const found = modulesByTarget.get(target);
  const userModules = found?.modules ?? findImportsInSource(target);
  const scripts = userModules.flatMap(({ path, isNeighbour }) => (isNeighbour ? path : []));
  // The kernel's other modules are stored in case a call imports them, but count as code only if that
  // happens.
  const kernelModules = target.type === "source" ? target.source.pickled?.modules : undefined;
  const kernelPaths = Object.values(kernelModules ?? {}).map((path) => resolve(path));
  return {
    scripts,
    modules: [...new Set([...userModules.map(({ path }) => path), ...kernelPaths])],
    parsed: found?.parsed,
    mainSource: mainSourceOf(target),
  };
}

function mainSourceOf(target: PythonTarget): Source | undefined {
  if (target.type !== "source" || target.source.pickled) return undefined;
  const bytes = Buffer.from(target.source.text);
  return {
    path: sourceFile(target) ?? target.source.filename,
    sha256: hash("sha256", bytes),
    bytes,
  };
}

/**
 * Finds imports by reading the source. Used if this machine has no Python interpreter, as may happen with
 * Dask's workers.
 */
function findImportsInSource(target: PythonTarget): UserModule[] {
  const mainFile = sourceFile(target);
  const searchPath = ["", ...(process.env.PYTHONPATH ?? "").split(delimiter)].map((one) =>
    resolve(one),
  );
  const folders = mainFile === undefined ? searchPath : [dirname(mainFile), ...searchPath];
  const files =
    target.type === "module" ? moduleFiles(target.module, folders) : [mainFile ?? []].flat();
  const follower = new ScriptFollower(process.cwd(), folders, ({ action }) => action === "imports");
  const importedPaths = [...follower.follow(files).found].filter((path) => path !== mainFile);
  return importedPaths.map((path) => ({ path, isNeighbour: true }));
}

/**
 * Whether a Python function runs with the module sources stored in its run. A pickled or `module:name` function resumes
 * so, and any map that has waited for earlier stages.
 */
export function runsStoredModules(
  map: Pick<MapDefinition, "fn" | "options" | "comparison">,
): boolean {
  const { fn, options, comparison } = map;
  const { update, plan, acceptNewCode } = options.resume ?? {};
  if (comparison === "deferred") return getPythonInfo(fn) !== undefined && isRestored(fn);
  const hasModules = getPythonInfo(fn)?.target.type === "module" || getPickled(fn) !== undefined;
  return hasModules && isRestored(fn) && !(update || plan || acceptNewCode);
}
