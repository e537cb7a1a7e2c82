// The user's modules that a Python function is known to import before it runs, as its interpreter has found
// them. Those that its calls really import are recorded by the workers.

import type { PythonTarget } from "../../python/python-facts.js";
import { modulesOf, pythonFacts } from "../../python/python-function.js";
import type { MapPlan } from "../options/compute-options.js";
import { isRestored } from "./stored-code.js";

/** An edit of a neighbour has always stopped a plain resume; that of any other module only warns. */
export function pythonCodeFiles(target: PythonTarget): Record<"scripts" | "modules", string[]> {
  const found = modulesOf.get(target) ?? [];
  const scripts = found.flatMap(({ path, isNeighbour }) => (isNeighbour ? path : []));
  return { scripts, modules: found.map(({ path }) => path) };
}

/** Whether a function that is named by its module is resumed from the texts that its run has stored. */
export function runsStoredModules({ fn, options }: Pick<MapPlan, "fn" | "options">): boolean {
  const { update, plan, acceptNewCode } = options.resume ?? {};
  const takesFiles = update || plan || acceptNewCode;
  return pythonFacts(fn)?.target.type === "module" && isRestored(fn) && !takesFiles;
}
