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
  const kept = new Set(needed);
  const unused = (await namesIn(objects)).filter((name) => !kept.has(name));
  for (const name of unused) await owner.delete(join(objects, name));
  return unused.length;
}
