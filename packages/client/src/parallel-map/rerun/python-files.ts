// The user's modules that a Python function is known to import before it runs, as its interpreter has found
// them. Those that its calls really import are recorded by the workers.

import { delimiter, dirname, resolve } from "node:path";
import type { PythonTarget } from "../../python/python-facts.js";
import {
  modulesOf,
  pickledOf,
  pythonFacts,
  sourceFile,
  type UsersModule,
} from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { ScriptFollower } from "./follow-scripts.js";
import { moduleFiles } from "./script-places.js";
import { isRestored } from "./stored-code.js";

/** An edit of a neighbour has always stopped a plain resume; that of any other module only warns. */
export function pythonCodeFiles(target: PythonTarget): Record<"scripts" | "modules", string[]> {
  const found = modulesOf.get(target) ?? neighboursByText(target);
  const scripts = found.flatMap(({ path, isNeighbour }) => (isNeighbour ? path : []));
  // A kernel's other modules are stored in case a call imports them, and count only if one does.
  const loaded = target.type === "source" ? target.source.pickled?.modules : undefined;
  const others = Object.values(loaded ?? {}).map((path) => resolve(path));
  return { scripts, modules: [...new Set([...found.map(({ path }) => path), ...others])] };
}

/** Where this machine has no Python to ask, as with Dask's workers, the text is followed as a program's is. */
function neighboursByText(target: PythonTarget): UsersModule[] {
  const own = sourceFile(target);
  const searched = ["", ...(process.env.PYTHONPATH ?? "").split(delimiter)].map((one) =>
    resolve(one),
  );
  const folders = own === undefined ? searched : [dirname(own), ...searched];
  const files = target.type === "module" ? moduleFiles(target.module, folders) : [own ?? []].flat();
  const follower = new ScriptFollower(process.cwd(), folders, ({ does }) => does === "imports");
  const others = [...follower.follow(files).found].filter((path) => path !== own);
  return others.map((path) => ({ path, isNeighbour: true }));
}

/** Whether a function that is pickled, or named by its module, is resumed from the texts that its run has stored. */
export function runsStoredModules({ fn, options }: Pick<MapDefinition, "fn" | "options">): boolean {
  const { update, plan, acceptNewCode } = options.resume ?? {};
  const takesFiles = update || plan || acceptNewCode;
  const hasModules = pythonFacts(fn)?.target.type === "module" || pickledOf(fn) !== undefined;
  return hasModules && isRestored(fn) && !takesFiles;
}
