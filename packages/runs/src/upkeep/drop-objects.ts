// Deletes the pickles of functions and arguments that a run's accepted plan no longer needs.

import { join } from "node:path";
import { namesIn } from "@acme/runtime/files";
import type { Ownership } from "../records/run-owner.js";
import type { RunPaths } from "../records/run-paths.js";

/** Deletes all pickles except those named in `needed`. Returns the number of deleted files. */
export async function dropObjects(
  owner: Ownership,
  { objects }: RunPaths,
  needed: readonly string[],
): Promise<number> {
  const neededNames = new Set(needed);
  const unusedNames = (await namesIn(objects)).filter((name) => !neededNames.has(name));
  for (const name of unusedNames) await owner.delete(join(objects, name));
  return unusedNames.length;
}
