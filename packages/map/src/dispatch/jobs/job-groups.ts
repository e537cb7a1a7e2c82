// Decides which clusters a map needs for its remaining calls: one per job size, or a single cluster for all
// calls.

import type { ProvideOptions } from "@acme/futures";
import { commandSpec } from "../../command/command.js";
import { type CallRequest, hasPerCallSizes } from "../../inputs/call-requests.js";
import { toClusterRequest } from "../../options/cluster-options.js";
import type { MapDefinition } from "../../options/compute-options.js";
import { describeLargestCalls, largestRequest, shareWorkers, sizeClasses } from "./size-classes.js";

/** One cluster of a map. */
export interface JobGroup {
  /**
   * The suffix of the cluster's name in a detached run. Like the job size, it does not depend on which
   * calls remain.
   */
  readonly suffix: string;
  /** The cluster's options. `workers` is 0 if the group has no calls left or other groups have all the workers. */
  readonly clusterRequest: ProvideOptions;
  /** The per-call resources that the workers are sized for. Includes only resources that differ between calls. */
  readonly request: CallRequest;
  /** The positions of the group's remaining calls. Undefined if the calls do not differ in size. */
  readonly indexes: readonly number[] | undefined;
}

/** The positions of the calls that have a result. */
export type DoneCalls = Pick<ReadonlySet<number>, "has" | "size">;

/**
 * Groups the calls by job size. The first group has the suffix "". If the provider does not use batch jobs,
 * that group's cluster is sized for all calls (`singleClusterRequest`), and the other groups are unused.
 */
export function jobGroups(
  definition: MapDefinition,
  done: DoneCalls = new Set(),
  estimateMemory?: ProvideOptions["estimateMemory"],
): [JobGroup, ...JobGroup[]] {
  const { requests = {}, count, growing } = definition.inputs;
  const first = growing && { firstCalls: growing.firstCount };
  // A resumed run inherits its job options. If it has already run calls, any begin time or job dependency
  // in those options has been satisfied.
  const hasRun = definition.keepsJobOptions && done.size > 0;
  const effectiveDefinition = hasRun
    ? { ...definition, delayedStart: { hasCome: true } }
    : definition;
  const clusterRequestFor = (request: CallRequest, calls: number) => ({
    ...groupClusterRequest(effectiveDefinition, request, calls, estimateMemory),
    ...first,
  });
  if (!hasPerCallSizes(requests) || count === done.size) {
    return [
      {
        suffix: "",
        clusterRequest: clusterRequestFor({}, count - done.size),
        request: {},
        indexes: undefined,
      },
    ];
  }
  const classes = sizeClasses(requests, count);
  const remainingByGroup = classes.map((one) => one.indexes.filter((index) => !done.has(index)));
  const remainingIndexes = remainingByGroup.flat();
  const largest = largestRequest(requests, remainingIndexes);
  const combinedRequest = {
    ...clusterRequestFor(largest, remainingIndexes.length),
    neededBy: describeLargestCalls(requests, remainingIndexes),
    callsDiffer: true,
  };
  if (!allowsSeveralClusters(definition))
    return [
      { suffix: "", clusterRequest: combinedRequest, request: largest, indexes: remainingIndexes },
    ];
  const { nWorkers } = definition.options;
  const shares = initialWorkerCounts(definition, remainingByGroup);
  // These shares set the number of workers in a whole-node job, so they are based on all calls, including
  // finished ones.
  const fullRunShares = shareWorkers(
    nWorkers ?? 0,
    classes.map(({ indexes }) => indexes.length),
  );
  const groups = classes.map(({ request, indexes: members }, at): JobGroup => {
    const indexes = remainingByGroup[at] as number[];
    const groupOptions = {
      ...clusterRequestFor(request, indexes.length),
      neededBy: describeLargestCalls(requests, members),
    };
    const mostWorkers = nWorkers && Math.max(1, fullRunShares[at] as number);
    const sharedRequest = {
      ...groupOptions,
      workers: shares[at],
      mostWorkers,
      isOneOfSeveral: true,
    };
    const clusterRequest = classes.length === 1 ? groupOptions : sharedRequest;
    if (at > 0) return { suffix: `-size${at + 1}`, clusterRequest, request, indexes };
    return {
      suffix: "",
      clusterRequest: { ...clusterRequest, singleClusterRequest: combinedRequest },
      request,
      indexes,
    };
  });
  return groups as [JobGroup, ...JobGroup[]];
}

/** Returns the initial number of workers of each group. An undefined entry leaves the choice to the provider. */
function initialWorkerCounts(
  { options, coordinator }: MapDefinition,
  remainingByGroup: readonly (readonly number[])[],
) {
  const calls = remainingByGroup.map(({ length }) => length);
  if (options.nWorkers === undefined) return calls.map((count) => (count === 0 ? 0 : undefined));
  // A detached run's coordinator starts with no new workers. The jobs that it adopts already count towards
  // `nWorkers`, and may be busy.
  return coordinator ? calls.map(() => 0) : shareWorkers(options.nWorkers, calls);
}

/** Returns the options of a cluster for `calls` calls. `groupOptions` overrides the map's options. */
export function groupClusterRequest(
  { fn, options, delayedStart }: MapDefinition,
  groupOptions: MapDefinition["options"],
  calls: number,
  estimateMemory: ProvideOptions["estimateMemory"],
): ProvideOptions {
  const clusterRequest = toClusterRequest({ ...options, ...groupOptions }, calls, estimateMemory);
  const { script, ranks } = commandSpec(fn) ?? {};
  return {
    ...clusterRequest,
    script,
    ranks,
    delayedStart,
    ...(options.checkpoints && { continuesCalls: true }),
    mostWorkers: options.nWorkers,
    jobName: fn.name || "anonymous",
  };
}

/**
 * Whether the map may start several clusters. It may not if its cluster stays open, since there is only one
 * current client.
 */
function allowsSeveralClusters({ options, coordinator }: MapDefinition): boolean {
  const isLocal = coordinator ? coordinator.batchSystem === undefined : options.local;
  return !isLocal && !options.allocation && options.stopClient !== false;
}
