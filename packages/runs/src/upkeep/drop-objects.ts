// Deletes the pickles of functions and arguments that a run's accepted plan no longer needs.

import { join } from "node:path";
import { cleanUp, namesIn } from "@acme/runtime/files";
import type { RunPaths } from "../records/run-paths.js";

/** Deletes all pickles except those named in `needed`. Returns the number of deleted files. */
export async function dropObjects(
  { objects }: RunPaths,
  needed: readonly string[],
): Promise<number> {
  const kept = new Set(needed);
  const unused = (await namesIn(objects)).filter((name) => !kept.has(name));
  for (const name of unused) await cleanUp(join(objects, name));
  return unused.length;
}
