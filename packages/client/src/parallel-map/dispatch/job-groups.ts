// Says which clusters a map starts for the calls that are left: one for each size of batch job, or a single
// one for all calls. It starts nothing.
import type { ProvideOptions } from "../../provide-options.js";
import { type CallRequest, differInSize } from "../inputs/call-requests.js";
import { clusterWish } from "../options/cluster-options.js";
import type { MapDefinition } from "../options/compute-options.js";
import { largestOf, neededBy, shareWorkers, sizeClasses } from "./size-classes.js";

/** One cluster of a map. */
export interface JobGroup {
  /** Ends the name of a kept cluster. Like the size of its jobs, it does not depend on which calls are left. */
  readonly suffix: string;
  /** With `workers: 0` no job is submitted at the start: no call is left, or other groups have all workers. */
  readonly wish: ProvideOptions;
  /** What its workers are sized for, as far as calls differ in it. */
  readonly request: CallRequest;
  /** The positions of the calls that are left for it; undefined if the calls do not differ in size. */
  readonly indexes: readonly number[] | undefined;
}

/** The positions of the calls that have a result. */
export type DoneCalls = Pick<ReadonlySet<number>, "has" | "size">;

/**
 * The first group has the suffix "". If its provider turns out to have no batch jobs, its cluster is sized for all
 * calls (`withoutJobs`), and the other groups are not needed.
 */
export function jobGroups(
  definition: MapDefinition,
  done: DoneCalls = new Set(),
  estimateMemory?: ProvideOptions["estimateMemory"],
): [JobGroup, ...JobGroup[]] {
  const { requests = {}, count } = definition.inputs;
  // A begin time or a dependency that is kept from an earlier start has come if that start made calls.
  const hasRun = definition.keepsJobOptions && done.size > 0;
  const resumed = hasRun ? { ...definition, delayedStart: { hasCome: true } } : definition;
  const wishFor = (request: CallRequest, calls: number) =>
    jobWish(resumed, request, calls, estimateMemory);
  if (!differInSize(requests) || count === done.size) {
    return [{ suffix: "", wish: wishFor({}, count - done.size), request: {}, indexes: undefined }];
  }
  const classes = sizeClasses(requests, count);
  const left = classes.map((one) => one.indexes.filter((index) => !done.has(index)));
  const all = left.flat();
  const largest = largestOf(requests, all);
  const forAll = {
    ...wishFor(largest, all.length),
    neededBy: neededBy(requests, all),
    callsDiffer: true,
  };
  if (!mayHaveSeveral(definition))
    return [{ suffix: "", wish: forAll, request: largest, indexes: all }];
  const { nWorkers } = definition.options;
  const shares = firstShares(definition, left);
  // They decide how many workers a job with a whole node has, so they count all calls.
  const lasting = shareWorkers(
    nWorkers ?? 0,
    classes.map(({ indexes }) => indexes.length),
  );
  const groups = classes.map(({ request, indexes: members }, at): JobGroup => {
    const indexes = left[at] as number[];
    const own = { ...wishFor(request, indexes.length), neededBy: neededBy(requests, members) };
    const mostWorkers = nWorkers && Math.max(1, lasting[at] as number);
    const shared = { ...own, workers: shares[at], mostWorkers, isOneOfSeveral: true };
    const wish = classes.length === 1 ? own : shared;
    if (at > 0) return { suffix: `-size${at + 1}`, wish, request, indexes };
    return { suffix: "", wish: { ...wish, withoutJobs: forAll }, request, indexes };
  });
  return groups as [JobGroup, ...JobGroup[]];
}

/** The workers that each group asks for at its start; undefined: as many as its provider sees fit. */
function firstShares(
  { options, coordinator }: MapDefinition,
  left: readonly (readonly number[])[],
) {
  const calls = left.map(({ length }) => length);
  if (options.nWorkers === undefined) return calls.map((count) => (count === 0 ? 0 : undefined));
  // The jobs that a coordinator adopts have divided the workers already, and may be busy.
  return coordinator ? calls.map(() => 0) : shareWorkers(options.nWorkers, calls);
}

/** The cluster for so many calls with these options in place of the map's. */
export function jobWish(
  { fn, options, delayedStart }: MapDefinition,
  own: MapDefinition["options"],
  calls: number,
  estimateMemory: ProvideOptions["estimateMemory"],
): ProvideOptions {
  const wish = clusterWish({ ...options, ...own }, calls, estimateMemory);
  return { ...wish, delayedStart, mostWorkers: options.nWorkers, jobName: fn.name || "anonymous" };
}

/** A cluster that stays after the map is the current client's, and there is only one of those. */
function mayHaveSeveral({ options, coordinator }: MapDefinition): boolean {
  const isLocal = coordinator ? coordinator.batchSystem === undefined : options.local;
  return !isLocal && !options.allocation && options.stopClient !== false;
}
