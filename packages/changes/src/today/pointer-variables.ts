// Finds the variables of the submitting program whose values are paths, through which a library may find its data.
// `compare/pointers.ts` decides what their change means.

import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";
import { getOrInsert } from "@acme/runtime/values";
import type { Pointers } from "../compare/pointers.js";
import { mayBeCredential } from "../exemptions/variables.js";
import { rerunLimits } from "../limits.js";
import type { ValueDependency } from "../model/dependency.js";
import { displayPath } from "./display-path.js";
import { isUsersVariable } from "./variables.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** Any word may be a relative path, so it must exist. An absolute one is not examined, since it may be an automount. */
function pathsIn(value: string, cwd: string): string[] {
  if (value === "" || value.length > rerunLimits.pathChars) return [];
  const parts = value.split(":").filter(Boolean);
  if (parts.every(isAbsolute)) return parts.map((part) => resolve(part));
  return existsSync(resolve(cwd, value)) ? [resolve(cwd, value)] : [];
}

/** @param others - the variables that count in another way */
export function pointerVariables(
  variables: Environment,
  cwd: string,
  others: readonly string[],
): { readonly entries: ValueDependency[]; readonly pointers: Pointers } {
  const byName = new Map(
    Object.entries(variables).flatMap(([name, value = ""]) => {
      const counts =
        isUsersVariable(name, variables) && !mayBeCredential(name) && !others.includes(name);
      const paths = counts ? pathsIn(value, cwd) : [];
      return paths.length === 0 ? [] : [[name, paths] as const];
    }),
  );
  const places = new Map<string, string>();
  const placeOf = (path: string) =>
    getOrInsert(places, path, () => hash("sha256", displayPath(path, cwd)).slice(0, 12));
  return {
    entries: Array.from(byName, ([name, paths]) => ["pointer", name, paths.map(placeOf).join(":")]),
    pointers: { placeOf, pathsOf: (name) => byName.get(name) ?? [] },
  };
}
