// Calls of one map may need different resources, but a batch job has one size. `sizeClasses` groups the calls into a
// few job sizes. `shareWorkers` divides a limited number of workers among those sizes, and `nextLimits` rebalances
// them while the map runs.
import { pluralize, sizeText } from "@acme/runtime/text";
import { addTo } from "@acme/runtime/values";
import {
  type CallRequest,
  type CallRequests,
  describeOrigin,
  requestAt,
} from "../../inputs/call-requests.js";
import { dispatchLimits } from "../limits.js";

const sizeOptionNames = ["gpusPerCall", "cpusPerCall", "memPerCall"] as const;

/** Calls that run in the same jobs. */
export interface SizeClass {
  /** The largest request among these calls, for each resource that differs between calls. */
  readonly request: CallRequest;
  readonly indexes: readonly number[];
}

/** The smallest request that covers all of these calls. */
export function largestRequest(requests: CallRequests, indexes: readonly number[]): CallRequest {
  const entries = sizeOptionNames.flatMap((name) => {
    const values = requests[name]?.values;
    const maxValue = values && indexes.reduce((max, at) => Math.max(max, values[at] as number), 0);
    return maxValue === undefined ? [] : [[name, maxValue] as const];
  });
  return Object.fromEntries(entries);
}

/**
 * Groups calls whose requests round up to the same power of two. Then merges the pair of classes that
 * wastes the least, until at most `jobSizes` remain. The result is deterministic and sorted smallest first.
 */
export function sizeClasses(requests: CallRequests, count: number): SizeClass[] {
  const indexesByClass = new Map<string, number[]>();
  const log2Ceil = (amount = 1) => Math.ceil(Math.log2(amount));
  for (let index = 0; index < count; index++) {
    const { gpusPerCall, cpusPerCall, memPerCall = 1e9 } = requestAt(requests, index);
    const key = `${gpusPerCall} ${log2Ceil(cpusPerCall)} ${log2Ceil(memPerCall / 1e9)}`;
    addTo(indexesByClass, key, index);
  }
  let classes: SizeClass[] = [...indexesByClass.values()].map((indexes) => {
    return { request: largestRequest(requests, indexes), indexes };
  });
  const largest = classes.map(({ request }) => request).reduce(maxRequest, {});
  while (classes.length > dispatchLimits.jobSizes) {
    const [a, b] = cheapestPair(classes, largest);
    const indexes = a.indexes.concat(b.indexes);
    const others = classes.filter((one) => one !== a && one !== b);
    classes = [...others, { request: maxRequest(a.request, b.request), indexes }];
  }
  const compareSizes = (a: SizeClass, b: SizeClass) =>
    sizeOptionNames.map((name) => (a.request[name] ?? 0) - (b.request[name] ?? 0)).find(Boolean) ??
    0;
  return classes.sort(compareSizes);
}

function maxRequest(a: CallRequest, b: CallRequest): CallRequest {
  const names = sizeOptionNames.filter((name) => b[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, Math.max(a[name] ?? 0, b[name] ?? 0)]));
}

/**
 * Returns the two classes whose merger wastes the least. Waste is a fraction of the largest request, so
 * that different resources can be summed.
 */
function cheapestPair(classes: readonly SizeClass[], largest: CallRequest): [SizeClass, SizeClass] {
  const classStats = classes.map((one) => {
    const shares = sizeOptionNames.map((name) => (one.request[name] ?? 0) / (largest[name] || 1));
    return { one, shares, calls: one.indexes.length, hasGpus: Boolean(one.request.gpusPerCall) };
  });
  let best = { pair: classes.slice(0, 2), cost: Number.POSITIVE_INFINITY };
  for (const [at, a] of classStats.entries()) {
    for (const b of classStats.slice(at + 1)) {
      // A call that needs no GPU must not occupy a GPU or wait for a GPU node.
      if (a.hasGpus !== b.hasGpus) continue;
      const cost = a.shares.reduce((sum, share, k) => {
        const shareDifference = share - (b.shares[k] as number);
        return sum + Math.max(shareDifference * b.calls, -shareDifference * a.calls);
      }, 0);
      if (cost < best.cost) best = { pair: [a.one, b.one], cost };
    }
  }
  return best.pair as [SizeClass, SizeClass];
}

/** Describes the calls that need the most of each resource, as in `row 4 (64 GB) and row 2 (8 CPUs)`. */
export function describeLargestCalls(requests: CallRequests, indexes: readonly number[]): string {
  const largest = largestRequest(requests, indexes);
  const amounts = new Map<string, string[]>();
  // Prefer the resources in which calls differ.
  const differing = sizeOptionNames.filter((name) =>
    requests[name]?.values.some((value) => value < (largest[name] as number)),
  );
  for (const name of differing.length > 0 ? differing : sizeOptionNames) {
    const [request, maxValue] = [requests[name], largest[name]];
    if (request === undefined || !maxValue) continue;
    const origin = describeOrigin(
      request,
      indexes.find((at) => request.values[at] === maxValue) as number,
    );
    const unit = name === "cpusPerCall" ? "CPU" : "GPU";
    addTo(amounts, origin, name === "memPerCall" ? sizeText(maxValue) : pluralize(maxValue, unit));
  }
  const texts = [...amounts].map(([origin, all]) => `${origin} (${all.join(", ")})`);
  return texts.join(" and ") || "the calls without GPUs";
}

/**
 * Divides workers among job sizes. Each size with calls first gets one worker, if there are enough. The
 * rest are divided in proportion to the calls.
 *
 * @param calls - the remaining calls of each size; an earlier size wins a tie
 * @param currentWorkers - the current workers of each size. Since a new job would have to queue, a size keeps the
 *   workers that it has calls for, unless that leaves another size with none.
 */
export function shareWorkers(
  total: number,
  calls: readonly number[],
  currentWorkers: readonly number[] = [],
): number[] {
  const shares = calls.map((count, at) => Math.min(count, currentWorkers[at] ?? 0));
  const add = (at: number, change: number) => shares.splice(at, 1, (shares[at] as number) + change);
  const sizesWithoutWorker = calls.filter((count, at) => count > 0 && shares[at] === 0).length;
  while (
    sumOf(shares) > total ||
    (sumOf(shares) + sizesWithoutWorker > total && Math.max(...shares) > 1)
  ) {
    add(shares.lastIndexOf(Math.max(...shares)), -1);
  }
  while (sumOf(shares) < total) {
    const priorities = calls.map((count, at) => {
      const share = shares[at] as number;
      return share >= count ? 0 : count / share;
    });
    const highest = Math.max(0, ...priorities);
    if (highest === 0) break;
    add(priorities.indexOf(highest), 1);
  }
  return shares;
}

/** The current load of the cluster for one job size. */
export interface PoolLoad {
  readonly calls: number;
  /** The number of workers that are queued, running or shutting down. */
  readonly workers: number;
  /** The cluster's current worker limit. */
  readonly limit: number;
}

/** Returns the new worker limit of each cluster. A limit grows only after other clusters have freed those workers. */
export function nextLimits(total: number, loads: readonly PoolLoad[]): number[] {
  const calls = loads.map((one) => one.calls);
  const currentWorkers = loads.map((one) => one.workers);
  const shares = shareWorkers(total, calls, currentWorkers);
  const limits = loads.map(({ limit }) => limit);
  const needsMoreWorkers = shares.some((share, at) => share > (limits[at] as number));
  if (!needsMoreWorkers && sumOf(limits) <= total) return limits;
  const next = shares.map((share, at) => Math.min(share, limits[at] as number));
  for (const [at, share] of shares.entries()) {
    const usedByOthers = next.map((limit, k) =>
      k === at ? 0 : Math.max(limit, currentWorkers[k] as number),
    );
    next[at] = Math.max(next[at] as number, Math.min(share, total - sumOf(usedByOthers)));
  }
  return next;
}

const sumOf = (counts: readonly number[]): number => counts.reduce((sum, one) => sum + one, 0);
