// Transfers data directly to and from workers, and temporarily avoids workers that do not respond. When a direct
// transfer fails, the data goes through the scheduler instead. `WorkerPeers` does single transfers, and `runGather`
// uses it to fetch a set of results.

import { RpcPool, type Security } from "@acme/comm";
import {
  isAcmeError,
  Serialized,
  type TaskKey,
  taskKey,
  type WireMap,
  wireKey,
} from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { ClientEvent, GatherRequest } from "../core/index.js";
import { clientLimits } from "../limits.js";

type Values = ReadonlyMap<TaskKey, Serialized>;

/** Asks the scheduler which of these workers it has. @throws AcmeError */
type FilterLiveWorkers = (addresses: string[]) => Promise<{ has(address: string): boolean }>;

export class WorkerPeers {
  readonly #pool: RpcPool;
  /** When each worker that did not answer may be asked again. */
  readonly #avoidUntilMs = new Map<string, number>();
  /** The number of requests in flight to each worker. */
  readonly #inFlight = new Map<string, number>();
  readonly #filterLive: FilterLiveWorkers;
  #checkTimer: NodeJS.Timeout | undefined;

  constructor(security: Security | undefined, filterLive: FilterLiveWorkers) {
    this.#filterLive = filterLive;
    this.#pool = new RpcPool({ security, connectTimeoutMs: clientLimits.workerConnectMs });
  }

  isReachable(address: string): boolean {
    // An in-process connection does not copy bytes, so both sides would share the same memory.
    if (address.startsWith("inproc:")) return false;
    return (this.#avoidUntilMs.get(address) ?? 0) < performance.now();
  }

  /** Returns the workers that recently failed to respond. */
  unreachable(): string[] {
    return [...this.#avoidUntilMs.keys()].filter((address) => !this.isReachable(address));
  }

  /** Fetches results from a worker. Returns an empty map if the worker is busy or unreachable. */
  async take(address: string, keys: readonly TaskKey[]): Promise<Map<TaskKey, Serialized>> {
    const request = { op: "get_data", keys: keys.map(wireKey), who: null };
    const reply = await this.#call(address, request, true);
    const data: unknown = reply instanceof Map ? reply.get("data") : undefined;
    return data instanceof Map ? readValues(data) : new Map();
  }

  /** Sends values to a worker, and returns whether it confirmed them. */
  async give(address: string, values: Values): Promise<boolean> {
    const data = new Map(Array.from(values, ([key, value]) => [wireKey(key), value] as const));
    const request = { op: "update_data", data };
    const reply = await this.#call(address, request, false);
    return reply instanceof Map && reply.get("status") === "OK";
  }

  close(): Promise<void> {
    clearInterval(this.#checkTimer);
    return this.#pool.close();
  }

  async #call(address: string, request: { op: string }, acknowledge: boolean): Promise<unknown> {
    this.#inFlight.set(address, (this.#inFlight.get(address) ?? 0) + 1);
    this.#checkTimer ??= setInterval(
      () => void this.#abortRemovedPeers(),
      clientLimits.workerCheckMs,
    ).unref();
    try {
      const stallMs = clientLimits.transferMs;
      return await this.#pool.call(address, request, { stallMs, acknowledge });
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#pruneUnreachable();
      this.#avoidUntilMs.set(address, performance.now() + clientLimits.workerSilenceMs);
      return undefined;
    } finally {
      const remainingCount = (this.#inFlight.get(address) as number) - 1;
      if (remainingCount === 0) this.#inFlight.delete(address);
      else this.#inFlight.set(address, remainingCount);
    }
  }

  /** Aborts requests to workers that the scheduler has removed. A dead machine never closes its connections. */
  async #abortRemovedPeers(): Promise<void> {
    const busyAddresses = [...this.#inFlight.keys()];
    if (busyAddresses.length === 0) {
      clearInterval(this.#checkTimer);
      this.#checkTimer = undefined;
      return;
    }
    try {
      const live = await this.#filterLive(busyAddresses);
      for (const address of busyAddresses) if (!live.has(address)) this.#pool.forget(address);
    } catch (error) {
      if (!isAcmeError(error)) throw error;
    }
  }

  /** Removes expired entries, which would otherwise pile up in a long-lived client. */
  #pruneUnreachable(): void {
    for (const address of this.#avoidUntilMs.keys()) {
      if (this.isReachable(address)) this.#avoidUntilMs.delete(address);
    }
  }
}

export function totalBytes(values: Values): number {
  let bytes = 0;
  for (const { nbytes } of values.values()) bytes += nbytes;
  return bytes;
}

// A gather first fetches directly from the workers, then asks the scheduler for the rest. The scheduler
// replies with either all values or the missing keys, in which case the other keys are requested again.

/**
 * Performs one gather request. Operational errors are returned as a `gather-failed` event.
 *
 * @param peers - if undefined, everything goes through the scheduler
 */
export async function runGather(
  { gatherId, keys, holder }: GatherRequest,
  pool: RpcPool,
  address: string,
  peers: WorkerPeers | undefined,
): Promise<ClientEvent> {
  try {
    const values =
      peers === undefined
        ? new Map<TaskKey, Serialized>()
        : await gatherDirect({ keys, holder }, pool, address, peers);
    const missingKeys = values.size === keys.length ? [] : keys.filter((key) => !values.has(key));
    for (const [key, value] of await gatherViaScheduler(missingKeys, pool, address))
      values.set(key, value);
    return { type: "gathered", gatherId, values };
  } catch (error) {
    if (!isAcmeError(error) && !(error instanceof TypeError)) throw error;
    return { type: "gather-failed", gatherId, message: error.message };
  }
}

async function gatherViaScheduler(
  wanted: readonly TaskKey[],
  pool: RpcPool,
  address: string,
): Promise<ReadonlyMap<TaskKey, Serialized>> {
  const missing = new Set<TaskKey>();
  for (;;) {
    const keys = wanted.filter((key) => !missing.has(key));
    if (keys.length === 0) return new Map();
    const request = { op: "gather", keys: keys.map(wireKey) };
    const reply = (await pool.call(address, request as never)) as WireMap;
    if (reply.get("status") === "OK") return readValues(reply.get("data") as WireMap);
    const missingBefore = missing.size;
    for (const key of (reply.get("keys") ?? []) as Iterable<unknown>) missing.add(taskKey(key));
    if (missing.size === missingBefore) throw new TypeError("a gather failed without naming a key");
  }
}

function readValues(data: WireMap): Map<TaskKey, Serialized> {
  const values = new Map<TaskKey, Serialized>();
  for (const [key, value] of data) {
    if (value instanceof Serialized) values.set(taskKey(key), value);
  }
  return values;
}

// Direct fetches are not retried. Results that are missing, or whose worker is busy or unreachable, are
// left to the scheduler.

interface Batch {
  keys: TaskKey[];
  bytes: number;
}

/** Fetches as many of the results as possible directly from workers. */
async function gatherDirect(
  { keys, holder }: Pick<GatherRequest, "keys" | "holder">,
  pool: RpcPool,
  address: string,
  peers: WorkerPeers,
): Promise<Map<TaskKey, Serialized>> {
  if (holder !== null && peers.isReachable(holder)) {
    const fetched = await peers.take(holder, keys);
    if (fetched.size === keys.length) return fetched;
  }
  const values = new Map<TaskKey, Serialized>();
  const query = (op: string) => queryKeys(keys, op, pool, address);
  const holders = await query("who_has");
  const sizes = keys.length > 1 ? await query("nbytes") : new Map();
  const transfers = [...batchByWorker(holders, sizes, peers)].map(async ([peer, batches]) => {
    for (const batch of batches) {
      const fetched = await peers.take(peer, batch.keys);
      for (const [key, value] of fetched) values.set(key, value);
      if (fetched.size === 0) return;
    }
  });
  await Promise.all(transfers);
  return values;
}

/** Queries the scheduler about keys. Returns an empty map on failure; the fallback gather reports errors. */
async function queryKeys(
  keys: readonly TaskKey[],
  op: string,
  pool: RpcPool,
  address: string,
): Promise<WireMap> {
  try {
    const reply = await pool.call(address, { op, keys: keys.map(wireKey) } as never);
    return reply instanceof Map ? reply : new Map();
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return new Map();
  }
}

/** Assigns each key to its least loaded holder, and splits each worker's keys into batches by size. */
function batchByWorker(
  holders: WireMap,
  sizes: WireMap,
  peers: WorkerPeers,
): ReadonlyMap<string, Batch[]> {
  const assignedBytes = new Map<string, number>();
  const batches = new Map<string, Batch[]>();
  for (const [wire, addresses] of holders) {
    const reachable = [...(addresses as Iterable<string>)].filter((one) => peers.isReachable(one));
    const peer = reachable.reduce<string | undefined>((best, one) => {
      if (best === undefined) return one;
      return (assignedBytes.get(one) ?? 0) < (assignedBytes.get(best) ?? 0) ? one : best;
    }, undefined);
    if (peer === undefined) continue;
    const bytes = Number(sizes.get(wire) ?? 0);
    assignedBytes.set(peer, (assignedBytes.get(peer) ?? 0) + bytes);
    const peerBatches = getOrInsert(batches, peer, () => []);
    let last = peerBatches.at(-1);
    if (last === undefined || last.bytes + bytes > clientLimits.gatherBytes) {
      last = { keys: [], bytes: 0 };
      peerBatches.push(last);
    }
    last.keys.push(taskKey(wire as never));
    last.bytes += bytes;
  }
  return batches;
}
