// Deletes the pickles of functions and arguments that the accepted plan of a run no longer needs.
// What is in them is known to Python only.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { namesIn, type RunPaths } from "../records/run-paths.js";

/** @param needed - names of the files that stay @returns how many were deleted */
export async function dropObjects(
  { objects }: RunPaths,
  needed: readonly string[],
): Promise<number> {
  const kept = new Set(needed);
  const unused = (await namesIn(objects)).filter((name) => !kept.has(name));
  for (const name of unused) await rm(join(objects, name), { force: true });
  return unused.length;
}
