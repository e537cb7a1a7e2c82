// Sorts calls of different sizes into a few sizes of jobs, and shares a limited number of workers among
// those. Pure: it knows neither clusters nor options.
import { getOrInsert } from "@acme/runtime/values";
import { mapLimits } from "../../limits.js";
import { type CallRequest, type CallRequests, requestAt } from "../inputs/call-requests.js";

export const sizeNames = ["gpusPerCall", "cpusPerCall", "memPerCall"] as const;

/** Calls that run in the same jobs. */
export interface SizeClass {
  /** The most that any of them needs of each resource that differs between calls. */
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
 * Calls within a factor of two share a size. Then the sizes whose union leaves least unused are merged, until
 * few are left. The same requests always give the same classes, smallest first.
 */
export function sizeClasses(requests: CallRequests, count: number): SizeClass[] {
  const alike = new Map<string, number[]>();
  const step = (amount = 1) => Math.ceil(Math.log2(amount));
  for (let index = 0; index < count; index++) {
    const { gpusPerCall, cpusPerCall, memPerCall = 1e9 } = requestAt(requests, index);
    const key = `${gpusPerCall} ${step(cpusPerCall)} ${step(memPerCall / 1e9)}`;
    getOrInsert(alike, key, () => []).push(index);
  }
  let classes: SizeClass[] = [...alike.values()].map((indexes) => {
    return { request: largestOf(requests, indexes), indexes };
  });
  const largest = classes.map(({ request }) => request).reduce(covering, {});
  while (classes.length > mapLimits.jobSizes) {
    const [a, b] = cheapestPair(classes, largest);
    const indexes = a.indexes.concat(b.indexes);
    const others = classes.filter((one) => one !== a && one !== b);
    classes = [...others, { request: covering(a.request, b.request), indexes }];
  }
  const difference = (a: SizeClass, b: SizeClass) =>
    sizeNames.map((name) => (a.request[name] ?? 0) - (b.request[name] ?? 0)).find(Boolean) ?? 0;
  return classes.sort(difference);
}

function covering(a: CallRequest, b: CallRequest): CallRequest {
  const names = sizeNames.filter((name) => b[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, Math.max(a[name] ?? 0, b[name] ?? 0)]));
}

function cheapestPair(classes: readonly SizeClass[], largest: CallRequest): [SizeClass, SizeClass] {
  const share = (request: CallRequest) =>
    sizeNames.reduce((sum, name) => sum + (request[name] ?? 0) / (largest[name] || 1), 0);
  const pairs = classes.flatMap((a, at) =>
    classes.slice(at + 1).flatMap((b) => {
      // A call without a GPU never holds one, nor waits for a node that has one.
      if (!a.request.gpusPerCall !== !b.request.gpusPerCall) return [];
      const merged = share(covering(a.request, b.request));
      const unused = (one: SizeClass) => (merged - share(one.request)) * one.indexes.length;
      return { a, b, cost: unused(a) + unused(b) };
    }),
  );
  const { a, b } = pairs.reduce((best, pair) => (pair.cost < best.cost ? pair : best));
  return [a, b];
}

/**
 * Divides workers among sizes of jobs. Each size with calls gets one first, as far as they go; the rest follow
 * the numbers of calls.
 *
 * @param calls - left in each size; an earlier size wins a tie
 */
export function shareWorkers(total: number, calls: readonly number[]): number[] {
  const shares = calls.map(() => 0);
  for (let given = 0; given < total; given++) {
    const claims = calls.map((count, at) => {
      const share = shares[at] as number;
      return share >= count ? 0 : count / share;
    });
    const highest = Math.max(0, ...claims);
    if (highest === 0) break;
    const at = claims.indexOf(highest);
    shares[at] = (shares[at] as number) + 1;
  }
  return shares;
}
