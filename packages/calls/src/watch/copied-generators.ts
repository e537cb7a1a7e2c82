// If a JavaScript function uses a seeded random generator, each executor gets its own copy, so calls may draw the
// same numbers. `watchGenerators` detects that a call has advanced such a copy, and reports the state that it
// started from. The map compares these states: equal states mean equal numbers.
import { createHash } from "node:crypto";
import type { CallUsage } from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { type FoundGenerator, findGenerators } from "@acme/serialize";
import { callLimits } from "../limits.js";

interface Watch {
  calls: number;
  generators: readonly FoundGenerator[];
  /** One report of each copy is enough, since later calls go on from where it has got to. */
  readonly reported: WeakSet<object>;
}

/** By the job of a map, since an imported function stays the same object from map to map. */
const watches = new WeakMap<object, Watch>();

/** Returns the function to call when the call has ended, or undefined if there is nothing to watch. */
export function watchGenerators(
  job: { readonly fn: object },
  shared: readonly unknown[],
): (() => CallUsage["copiedStates"]) | undefined {
  const watch = watches.get(job) ?? { calls: 0, generators: [], reported: new WeakSet() };
  watches.set(job, watch);
  const { reported } = watch;
  if (++watch.calls > callLimits.callsWithWatchedGenerators) return undefined;
  // The second call may have other copies of the arguments, or a generator that the first has made.
  if (watch.calls <= 2) watch.generators = orElse(() => findGenerators(job.fn, shared), []);
  const unreported = watch.generators.filter(({ owner }) => !reported.has(owner));
  if (unreported.length === 0) return undefined;
  const starts = unreported.map((one) => [one, orElse(one.state, [])] as const);
  return () => {
    const states: Record<string, string> = {};
    for (const [{ name, owner, counts, state }, before] of starts) {
      if (reported.has(owner) || !hasAdvanced(before, orElse(state, []), counts)) continue;
      reported.add(owner);
      states[name] ??= createHash("sha256").update(before.join()).digest("hex").slice(0, 16);
    }
    return Object.keys(states).length === 0 ? undefined : states;
  };
}

/**
 * Whether a state has changed as a random generator's does. A cache that has grown, a counter, and a variable or
 * buffer that was blank do not count. With `counts`, a step of 1 counts too.
 */
function hasAdvanced(before: readonly number[], after: readonly number[], counts: boolean) {
  if (before.length !== after.length) return false;
  const changed = before.flatMap((one, at) =>
    Object.is(one, after[at]) ? [] : { from: one, by: (after[at] as number) - one },
  );
  // A Mersenne Twister mostly moves only the index into its table of large numbers.
  const largeCount = before.filter(
    (one) => Number.isInteger(one) && Math.abs(one) > 2 ** 20,
  ).length;
  if (largeCount >= callLimits.twisterNumbers && changed.length > 0) return true;
  if (changed.every(({ from }) => from === 0)) return false;
  return changed.some(({ by }) => counts || !Number.isInteger(by) || Math.abs(by) > 1);
}
