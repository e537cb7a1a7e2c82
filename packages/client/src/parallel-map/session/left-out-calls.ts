// Finds the calls that a session leaves out, as under `acme sbatch --only`. They stay in the run's inputs and
// its plan, so a failure remains a failure and an outdated result remains invalid. They are only not sent.
import type { MapDefinition } from "../options/compute-options.js";

type Positions = Pick<ReadonlySet<number>, "has" | "size">;

/** Returns the positions of the calls that have no result and are not computed. */
export function skippedCalls({ only, inputs }: MapDefinition, kept: Positions): Set<number> {
  const leftOut = new Set<number>();
  const wanted = new Set(only);
  for (let at = 0; only !== undefined && at < inputs.count; at++) {
    if (!wanted.has(at) && !kept.has(at)) leftOut.add(at);
  }
  return leftOut;
}

/** Returns the calls that need no worker. It follows `done` as that grows. */
export const settledCalls = (done: Positions, leftOut: ReadonlySet<number>): Positions => ({
  has: (at) => done.has(at) || leftOut.has(at),
  get size() {
    return done.size + leftOut.size;
  },
});
