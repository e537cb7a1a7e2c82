// Deletes the pickles of functions and arguments that the accepted plan of a run no longer needs.
// What is in them is known to Python only.

import { join } from "node:path";
import { cleanUp, namesIn } from "@acme/runtime/files";
import type { RunPaths } from "../records/run-paths.js";

/** @param needed - names of the files that stay @returns how many were deleted */
export async function dropObjects(
  { objects }: RunPaths,
  needed: readonly string[],
): Promise<number> {
  const kept = new Set(needed);
  const unused = (await namesIn(objects)).filter((name) => !kept.has(name));
  for (const name of unused) await cleanUp(join(objects, name));
  return unused.length;
}
