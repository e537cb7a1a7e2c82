// Tells which seed a call of a stored run had.
import { seedOf } from "@acme/runtime/values";
import type { RunFile } from "./run-file.js";

/**
 * Returns a call's `ACME_SEED`, an integer below 2^32.
 *
 * @param result - the call's result. Without one, this is the seed that the call gets when it runs
 */
export function callSeed(run: RunFile, id: number, result?: { readonly revision: number }): number {
  const earlier = result && run.earlierSeeds?.find(({ until }) => result.revision <= until);
  return seedOf((earlier ?? run).seed ?? 0, id);
}
