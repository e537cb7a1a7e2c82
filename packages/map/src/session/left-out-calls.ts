// Finds the calls that a session leaves out, as under `acme sbatch --only`. They stay in the run's inputs and
// its plan, so a failure remains a failure and an outdated result remains invalid. They are only not sent.
import type { MapDefinition } from "../options/compute-options.js";

type PositionSet = Pick<ReadonlySet<number>, "has" | "size">;

/** Returns the positions of the calls that have no result and are not computed. */
export function skippedCalls({ only, inputs }: MapDefinition, kept: PositionSet): Set<number> {
  const skipped = new Set<number>();
  const selected = new Set(only);
  for (let at = 0; only !== undefined && at < inputs.count; at++) {
    if (!selected.has(at) && !kept.has(at)) skipped.add(at);
  }
  return skipped;
}

/** Returns the calls that need no worker. It follows `done` as that grows. */
export const settledCalls = (done: PositionSet, skipped: ReadonlySet<number>): PositionSet => ({
  has: (at) => done.has(at) || skipped.has(at),
  get size() {
    return done.size + skipped.size;
  },
});
