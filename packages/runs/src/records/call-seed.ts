// Tells which seed a call of a stored run had.

import type { ResultInfo } from "@acme/changes";
import { seed31Of, seedOf } from "@acme/runtime/values";
import type { RunFile } from "./run-file.js";

type Result = Pick<ResultInfo, "revision" | "origin">;

/** Returns the seed of the run that has computed a result. Without a result, it is the present one. */
export function runSeedOf(run: RunFile, result?: Result): number {
  const revision = result?.origin?.[0] ?? result?.revision ?? Number.POSITIVE_INFINITY;
  return (run.earlierSeeds?.find(({ until }) => revision <= until) ?? run).seed ?? 0;
}

/**
 * Returns a call's `ACME_SEED`, an integer below 2^32.
 *
 * @param result - the call's result. Without one, this is the seed that the call gets when it runs
 */
export const callSeed = (run: RunFile, id: number, result?: Result): number =>
  seedOf(runSeedOf(run, result), id);

/** Like {@link callSeed}, for `ACME_SEED31`. */
export const callSeed31 = (run: RunFile, id: number, result?: Result): number =>
  seed31Of(runSeedOf(run, result), id);
