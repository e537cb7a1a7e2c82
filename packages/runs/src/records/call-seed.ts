// Tells which seeds a call of a stored run had.
import { seed31Of, seedOf } from "@acme/runtime/values";
import type { RunFile } from "./run-file.js";

type Result = { readonly revision: number } | undefined;

function runSeed(run: RunFile, result: Result): number {
  const earlier = result && run.earlierSeeds?.find(({ until }) => result.revision <= until);
  return (earlier ?? run).seed ?? 0;
}

/**
 * Returns a call's `ACME_SEED`, an integer below 2^32.
 *
 * @param result - the call's result. Without one, this is the seed that the call gets when it runs
 */
export const callSeed = (run: RunFile, id: number, result?: Result): number =>
  seedOf(runSeed(run, result), id);

/** Like {@link callSeed}, for `ACME_SEED31`. */
export const callSeed31 = (run: RunFile, id: number, result?: Result): number =>
  seed31Of(runSeed(run, result), id);
