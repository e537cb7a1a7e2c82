// Decides which stored run a step of a block continues. A block is a sequence of maps, such as the
// `Parallel` calls of joblib, whose step `k` has the run folder `k`.
//
// Invariants:
// - The runs of the earlier steps stay where they are. A step can only copy one, to get at the results
//   that an update has removed from it or replaced.
// - No result serves two steps, so equal steps stay separate.
// - Without `update`, a step with new calls moves nothing, unless it only extends the block.
//
// Example: a search is run 0, and the user puts a baseline before it. The baseline finds its calls
// nowhere, and updates run 0, which keeps the search's results as removed calls. The search finds
// them there, and continues a copy as run 1.

/** A call that a run knows. */
export interface KnownCall {
  readonly id: number;
  readonly key: string;
  /** Whether it is among the run's inputs. */
  readonly isListed: boolean;
}

/** A folder of the block, as one step sees it. */
export interface Candidate {
  readonly name: string;
  /** Undefined for a run that was set aside. */
  readonly number: number | undefined;
  /** Copies of a run share its id. */
  readonly runId: string;
  /** The run's calls. Empty if it belongs to a function with another name. */
  readonly calls: readonly KnownCall[];
  /** Whether the run has the step's code now. */
  readonly hasSameCode: boolean;
  /** If `hasSameCode` is false, the calls for which the run still holds a result of the step's code. */
  readonly idsWithSameCode: ReadonlySet<number>;
}

export interface Step {
  readonly number: number;
  /** For each call, the keys that it may be stored under. */
  readonly keys: readonly (readonly string[])[];
  /** The folders that earlier steps of this block have set aside or updated, in that order. */
  readonly displaced: readonly string[];
}

export interface Choice {
  readonly run: Candidate;
  /** Whether the run has all calls of the step, with the same code. */
  readonly hasAllCalls: boolean;
  /** Whether an earlier step has the run. */
  readonly needsCopy: boolean;
}

/** Returns the run with most of the step's calls, or undefined if none has any. */
export function chooseRun(step: Step, runs: readonly Candidate[]): Choice | undefined {
  const isTaken = ({ number }: Candidate) => number !== undefined && number < step.number;
  const inUse = new Set(
    runs.flatMap(({ runId, calls, hasSameCode }) =>
      calls.flatMap((call) => (hasSameCode && call.isListed ? identity(runId, call) : [])),
    ),
  );
  const scores = runs.map((run) => {
    // A call's result is available if it came from the step's code, and no other step uses it.
    const isFree = (call: KnownCall) =>
      (run.hasSameCode && call.isListed ? !isTaken(run) : !inUse.has(identity(run.runId, call))) &&
      (run.hasSameCode || run.idsWithSameCode.has(call.id));
    const current = countMatches(step, run.calls.filter(isFree));
    // Results of other code are outdated, but the user may accept them.
    const outdated = isTaken(run) || current > 0 ? 0 : countMatches(step, run.calls);
    return { run, current, outdated, rank: rankOf(run, step) };
  });
  const [best] = scores.sort(
    (a, b) => b.current - a.current || b.outdated - a.outdated || a.rank - b.rank,
  );
  if (best === undefined || best.current + best.outdated === 0) return undefined;
  const { run, current } = best;
  return { run, hasAllCalls: current === step.keys.length, needsCopy: isTaken(run) };
}

const identity = (runId: string, { id, key }: KnownCall): string => `${runId} ${id} ${key}`;

/**
 * Breaks ties between runs; the lowest rank wins. Displaced runs come first, then those of this and later steps, each
 * in their order.
 */
function rankOf({ name, number }: Candidate, step: Step): number {
  const { displaced } = step;
  if (displaced.includes(name)) return displaced.indexOf(name) - displaced.length;
  return number !== undefined && number >= step.number ? number : Number.MAX_SAFE_INTEGER;
}

/** Counts the step's calls that are among `calls`. Each stored call matches at most once. */
function countMatches({ keys }: Step, calls: readonly KnownCall[]): number {
  if (calls.length === 0) return 0;
  const left = new Map<string, number>();
  for (const { key } of calls) left.set(key, (left.get(key) ?? 0) + 1);
  let count = 0;
  for (const alternatives of keys) {
    const key = alternatives.find((one) => left.get(one));
    if (key === undefined) continue;
    left.set(key, (left.get(key) as number) - 1);
    count += 1;
  }
  return count;
}
