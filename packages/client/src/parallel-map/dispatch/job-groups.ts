// Says which clusters a map starts for the calls that are left: one for each size of batch job, or a single
// one for all calls. It starts nothing.
import type { ProvideOptions } from "../../provide-options.js";
import { type CallRequest, differInSize } from "../inputs/call-requests.js";
import { clusterWish } from "../options/cluster-options.js";
import type { MapPlan } from "../options/compute-options.js";
import { largestOf, type SizeClass, shareWorkers, sizeClasses } from "./size-classes.js";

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
  plan: MapPlan,
  done: DoneCalls = new Set(),
  estimateMemory?: ProvideOptions["estimateMemory"],
): [JobGroup, ...JobGroup[]] {
  const { inputs, options } = plan;
  const { requests = {}, count } = inputs;
  const wishFor = (request: CallRequest, calls: number) =>
    jobWish(plan, request, calls, estimateMemory);
  if (!differInSize(requests) || count === done.size) {
    return [{ suffix: "", wish: wishFor({}, count - done.size), request: {}, indexes: undefined }];
  }
  const classes = sizeClasses(requests, count).map(({ request, indexes }): SizeClass => {
    return { request, indexes: indexes.filter((index) => !done.has(index)) };
  });
  const indexes = classes.flatMap((one) => one.indexes);
  const request = largestOf(requests, indexes);
  const forAll = { ...wishFor(request, indexes.length), callsDiffer: true };
  if (!mayHaveSeveral(plan)) return [{ suffix: "", wish: forAll, request, indexes }];
  const calls = classes.map((one) => one.indexes.length);
  const shares = options.nWorkers === undefined ? [] : shareWorkers(options.nWorkers, calls);
  const groups = classes.map(({ request, indexes }, at): JobGroup => {
    const own = wishFor(request, indexes.length);
    const workers = indexes.length === 0 ? 0 : shares[at];
    const wish = classes.length === 1 ? own : { ...own, workers, isOneOfSeveral: true };
    if (at > 0) return { suffix: `-size${at + 1}`, wish, request, indexes };
    return { suffix: "", wish: { ...wish, withoutJobs: forAll }, request, indexes };
  });
  return groups as [JobGroup, ...JobGroup[]];
}

/** The cluster for so many calls with these options in place of the map's. */
export function jobWish(
  { fn, options }: MapPlan,
  own: MapPlan["options"],
  calls: number,
  estimateMemory: ProvideOptions["estimateMemory"],
): ProvideOptions {
  const wish = clusterWish({ ...options, ...own }, calls, estimateMemory);
  return { ...wish, mostWorkers: options.nWorkers, jobName: fn.name || "anonymous" };
}

/** A cluster that stays after the map is the current client's, and there is only one of those. */
function mayHaveSeveral({ options, coordinator }: MapPlan): boolean {
  const isLocal = coordinator ? coordinator.batchSystem === undefined : options.local;
  return !isLocal && !options.allocation && options.stopClient !== false;
}
