// Lists the user's modules that a Python function is known to import before it runs, as found by its
// interpreter. Workers record the modules that calls actually import.

import { hash } from "node:crypto";
import { join, resolve } from "node:path";
import {
  findMentions,
  readScript,
  runtimeMarker,
  type ScriptText,
  type Source,
} from "@acme/changes";
import type { PythonTarget } from "@acme/futures";
import {
  getPickled,
  getPythonInfo,
  modulesByTarget,
  sourceFile,
  type UserModule,
} from "@acme/futures";
import type { MapDefinition } from "../options/compute-options.js";
import { isRestored } from "../stored/stored-code.js";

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
  const cwd = process.cwd();
  const script: ScriptText =
    mainFile === undefined
      ? {
          path: join(cwd, runtimeMarker),
          text: target.type === "module" ? `import ${target.module}` : "",
          language: "python",
        }
      : readScript(mainFile);
  const variables = new Map([["PYTHONPATH", process.env.PYTHONPATH ?? ""]]);
  return findMentions([script], [cwd], variables).helpers.flatMap(({ path }) =>
    path.endsWith(".py") ? { path, isNeighbour: true } : [],
  );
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
