// Lists the user's modules that a Python function is known to import before it runs, as found by its
// interpreter. Workers record the modules that calls actually import.

import { delimiter, dirname, resolve } from "node:path";
import type { PythonTarget } from "../../python/function-info.js";
import {
  modulesOf,
  pickledOf,
  pythonInfoOf,
  sourceFile,
  type UsersModule,
} from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { ScriptFollower } from "./follow-scripts.js";
import { moduleFiles } from "./script-places.js";
import { isRestored } from "./stored-code.js";

/**
 * Returns the modules to store with the run. Those found through the function's folder or package, the
 * working folder or PYTHONPATH are also listed as `scripts`. After an edit to these, the run refuses to
 * resume by default; other edits only cause a warning.
 */
export function pythonCodeFiles(target: PythonTarget): Record<"scripts" | "modules", string[]> {
  const found = modulesOf.get(target) ?? neighboursByText(target);
  const scripts = found.flatMap(({ path, isNeighbour }) => (isNeighbour ? path : []));
  // The kernel's other modules are stored in case a call imports them, but count as code only if that
  // happens.
  const loaded = target.type === "source" ? target.source.pickled?.modules : undefined;
  const others = Object.values(loaded ?? {}).map((path) => resolve(path));
  return { scripts, modules: [...new Set([...found.map(({ path }) => path), ...others])] };
}

/**
 * Finds imports by reading the source. Used if this machine has no Python interpreter, as may happen with
 * Dask's workers.
 */
function neighboursByText(target: PythonTarget): UsersModule[] {
  const mainFile = sourceFile(target);
  const searched = ["", ...(process.env.PYTHONPATH ?? "").split(delimiter)].map((one) =>
    resolve(one),
  );
  const folders = mainFile === undefined ? searched : [dirname(mainFile), ...searched];
  const files =
    target.type === "module" ? moduleFiles(target.module, folders) : [mainFile ?? []].flat();
  const follower = new ScriptFollower(process.cwd(), folders, ({ action }) => action === "imports");
  const others = [...follower.follow(files).found].filter((path) => path !== mainFile);
  return others.map((path) => ({ path, isNeighbour: true }));
}

/** Whether a pickled or `module:name` function resumes with the module sources stored in its run. */
export function runsStoredModules({ fn, options }: Pick<MapDefinition, "fn" | "options">): boolean {
  const { update, plan, acceptNewCode } = options.resume ?? {};
  const takesFiles = update || plan || acceptNewCode;
  const hasModules = pythonInfoOf(fn)?.target.type === "module" || pickledOf(fn) !== undefined;
  return hasModules && isRestored(fn) && !takesFiles;
}
