// Groups calls with different resource needs into a few job sizes, and divides a limited number of workers
// among those sizes.
import { counted, sizeText } from "@acme/runtime/text";
import { addTo } from "@acme/runtime/values";
import {
  type CallRequest,
  type CallRequests,
  originOf,
  requestAt,
} from "../inputs/call-requests.js";
import { dispatchLimits } from "./limits.js";

const sizeNames = ["gpusPerCall", "cpusPerCall", "memPerCall"] as const;

/** Calls that run in the same jobs. */
export interface SizeClass {
  /** The largest request among these calls, for each resource that differs between calls. */
  readonly request: CallRequest;
  readonly indexes: readonly number[];
}

/** The smallest request that covers all of these calls. */
export function largestOf(requests: CallRequests, indexes: readonly number[]): CallRequest {
  const entries = sizeNames.flatMap((name) => {
    const values = requests[name]?.values;
    const most = values && indexes.reduce((max, at) => Math.max(max, values[at] as number), 0);
    return most === undefined ? [] : [[name, most] as const];
  });
  return Object.fromEntries(entries);
}

/**
 * Groups calls whose requests round up to the same power of two. Then merges the pair of classes that
 * wastes the least, until at most `jobSizes` remain. The result is deterministic and sorted smallest first.
 */
export function sizeClasses(requests: CallRequests, count: number): SizeClass[] {
  const alike = new Map<string, number[]>();
  const step = (amount = 1) => Math.ceil(Math.log2(amount));
  for (let index = 0; index < count; index++) {
    const { gpusPerCall, cpusPerCall, memPerCall = 1e9 } = requestAt(requests, index);
    const key = `${gpusPerCall} ${step(cpusPerCall)} ${step(memPerCall / 1e9)}`;
    addTo(alike, key, index);
  }
  let classes: SizeClass[] = [...alike.values()].map((indexes) => {
    return { request: largestOf(requests, indexes), indexes };
  });
  const largest = classes.map(({ request }) => request).reduce(maxRequest, {});
  while (classes.length > dispatchLimits.jobSizes) {
    const [a, b] = cheapestPair(classes, largest);
    const indexes = a.indexes.concat(b.indexes);
    const others = classes.filter((one) => one !== a && one !== b);
    classes = [...others, { request: maxRequest(a.request, b.request), indexes }];
  }
  const difference = (a: SizeClass, b: SizeClass) =>
    sizeNames.map((name) => (a.request[name] ?? 0) - (b.request[name] ?? 0)).find(Boolean) ?? 0;
  return classes.sort(difference);
}

function maxRequest(a: CallRequest, b: CallRequest): CallRequest {
  const names = sizeNames.filter((name) => b[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, Math.max(a[name] ?? 0, b[name] ?? 0)]));
}

/**
 * Returns the two classes whose merger wastes the least. Waste is a fraction of the largest request, so
 * that different resources can be summed.
 */
function cheapestPair(classes: readonly SizeClass[], largest: CallRequest): [SizeClass, SizeClass] {
  const measured = classes.map((one) => {
    const shares = sizeNames.map((name) => (one.request[name] ?? 0) / (largest[name] || 1));
    return { one, shares, calls: one.indexes.length, hasGpus: Boolean(one.request.gpusPerCall) };
  });
  let best = { pair: classes.slice(0, 2), cost: Number.POSITIVE_INFINITY };
  for (const [at, a] of measured.entries()) {
    for (const b of measured.slice(at + 1)) {
      // A call that needs no GPU must not occupy a GPU or wait for a GPU node.
      if (a.hasGpus !== b.hasGpus) continue;
      const cost = a.shares.reduce((sum, share, k) => {
        const more = share - (b.shares[k] as number);
        return sum + Math.max(more * b.calls, -more * a.calls);
      }, 0);
      if (cost < best.cost) best = { pair: [a.one, b.one], cost };
    }
  }
  return best.pair as [SizeClass, SizeClass];
}

/** Describes the calls that need the most of each resource, as in `row 4 (64 GB) and row 2 (8 CPUs)`. */
export function neededBy(requests: CallRequests, indexes: readonly number[]): string {
  const largest = largestOf(requests, indexes);
  const amounts = new Map<string, string[]>();
  // Prefer the resources in which calls differ.
  const differing = sizeNames.filter((name) =>
    requests[name]?.values.some((value) => value < (largest[name] as number)),
  );
  for (const name of differing.length > 0 ? differing : sizeNames) {
    const [given, most] = [requests[name], largest[name]];
    if (given === undefined || !most) continue;
    const origin = originOf(given, indexes.find((at) => given.values[at] === most) as number);
    const unit = name === "cpusPerCall" ? "CPU" : "GPU";
    addTo(amounts, origin, name === "memPerCall" ? sizeText(most) : counted(most, unit));
  }
  const texts = [...amounts].map(([origin, all]) => `${origin} (${all.join(", ")})`);
  return texts.join(" and ") || "the calls without GPUs";
}

/**
 * Divides workers among job sizes. Each size with calls first gets one worker, if there are enough. The
 * rest are divided in proportion to the calls.
 *
 * @param calls - the remaining calls of each size; an earlier size wins a tie
 * @param held - the current workers of each size. Since a new job would have to queue, a size keeps the
 *   workers that it has calls for, unless that leaves another size with none.
 */
export function shareWorkers(
  total: number,
  calls: readonly number[],
  held: readonly number[] = [],
): number[] {
  const shares = calls.map((count, at) => Math.min(count, held[at] ?? 0));
  const add = (at: number, change: number) => shares.splice(at, 1, (shares[at] as number) + change);
  const waiting = calls.filter((count, at) => count > 0 && shares[at] === 0).length;
  while (sumOf(shares) > total || (sumOf(shares) + waiting > total && Math.max(...shares) > 1)) {
    add(shares.lastIndexOf(Math.max(...shares)), -1);
  }
  while (sumOf(shares) < total) {
    const claims = calls.map((count, at) => {
      const share = shares[at] as number;
      return share >= count ? 0 : count / share;
    });
    const highest = Math.max(0, ...claims);
    if (highest === 0) break;
    add(claims.indexOf(highest), 1);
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
  const held = loads.map((one) => one.workers);
  const shares = shareWorkers(total, calls, held);
  const limits = loads.map(({ limit }) => limit);
  const isWanted = shares.some((share, at) => share > (limits[at] as number));
  if (!isWanted && sumOf(limits) <= total) return limits;
  const next = shares.map((share, at) => Math.min(share, limits[at] as number));
  for (const [at, share] of shares.entries()) {
    const taken = next.map((limit, k) => (k === at ? 0 : Math.max(limit, held[k] as number)));
    next[at] = Math.max(next[at] as number, Math.min(share, total - sumOf(taken)));
  }
  return next;
}

const sumOf = (counts: readonly number[]): number => counts.reduce((sum, one) => sum + one, 0);
