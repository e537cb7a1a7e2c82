// Moves values between clients and workers through the scheduler, without decoding them.
//
// `gather` fetches values from the workers that hold them, and reports missing replicas so that the scheduler can
// update its state. `ScatterBuffer`, at the end, serves the other direction.

import { setTimeout as sleep } from "node:timers/promises";
import type { RpcPool } from "@acme/comm";
import {
  isAcmeError,
  Pickled,
  Serialized,
  type TaskKey,
  taskKey,
  type WorkerAddress,
  wireKey,
} from "@acme/protocol";
import { getOrInsert, groupBy } from "@acme/runtime/values";
import type { RequestId, SchedulerEvent } from "../../core/events.js";
import type { Transfer } from "../../core/outbox.js";
import { shellLimits } from "../limits.js";

type GatherLimits = Record<
  Extract<keyof typeof shellLimits, `gather${string}` | "transferStallMs">,
  number
>;

interface GatherOptions {
  pool: Pick<RpcPool, "call">;
  holders: (key: TaskKey) => readonly WorkerAddress[];
  /** Returns a value's size if known. Used to keep each reply within the worker's memory. */
  nbytes: (key: TaskKey) => number;
  /** Called when a worker lacks these keys, or does not respond. */
  onMissing: (address: WorkerAddress, keys: readonly TaskKey[]) => void;
  /** The serializers that the recipient can read, passed to `get_data`. If absent, any are allowed. */
  serializers?: unknown;
  /** Aborted when the values are no longer needed. */
  signal?: AbortSignal | undefined;
  limits?: Partial<GatherLimits> | undefined;
}

interface GatherResult {
  values: Map<TaskKey, Serialized | Pickled>;
  missing: TaskKey[];
}

/** Fetches each key, trying its holders in turn. Peers are asked concurrently, one batch at a time. */
export function gather(keys: readonly TaskKey[], options: GatherOptions): Promise<GatherResult> {
  return new GatherOperation(options).run(keys);
}

interface Batch {
  peer: WorkerAddress;
  keys: TaskKey[];
  bytes: number;
}

type FetchOutcome = "answered" | "busy" | "failed";

/** One `gather`. It works in rounds: assign the pending keys to holders, fetch them, and retry those still missing. */
class GatherOperation {
  readonly #options: GatherOptions;
  readonly #limits: GatherLimits;
  readonly #values: GatherResult["values"] = new Map();
  /** The holders that turned out to lack each key. Busy holders are not included. */
  readonly #lackingHolders = new Map<TaskKey, Set<WorkerAddress>>();

  constructor(options: GatherOptions) {
    this.#options = options;
    this.#limits = { ...shellLimits, ...options.limits };
  }

  async run(keys: readonly TaskKey[]): Promise<GatherResult> {
    const missing: TaskKey[] = [];
    let busy = new Set<WorkerAddress>();
    let busySinceMs = performance.now();
    let pendingKeys = [...new Set(keys)];
    while (pendingKeys.length > 0 && !this.#options.signal?.aborted) {
      const { batches, holderless } = this.#plan(pendingKeys, busy);
      for (const key of holderless) missing.push(key);
      const busyPeers = new Set<WorkerAddress>();
      let hasProgress = false;
      const byPeer = [...groupBy(batches, ({ peer }) => peer).values()];
      await forEachConcurrently(byPeer, this.#limits.gatherPeers, async (peerBatches) => {
        for (const batch of peerBatches) {
          const answer = await this.#fetchBatch(batch);
          if (answer !== "busy") hasProgress = true;
          else {
            busyPeers.add(batch.peer);
            return;
          }
        }
      });
      pendingKeys = batches.flatMap((batch) => batch.keys).filter((key) => !this.#values.has(key));
      if (hasProgress || busyPeers.size === 0) busySinceMs = performance.now();
      else if (performance.now() - busySinceMs > this.#limits.gatherBusyMaxMs) {
        return { values: this.#values, missing: [...missing, ...pendingKeys] };
      } else await this.#pause();
      busy = busyPeers;
    }
    return { values: this.#values, missing };
  }

  /** Assigns each key to a holder, preferring those that were not busy and have the fewest keys. */
  #plan(pendingKeys: readonly TaskKey[], busy: ReadonlySet<WorkerAddress>) {
    const currentBatches = new Map<WorkerAddress, Batch>();
    const batches: Batch[] = [];
    const holderless: TaskKey[] = [];
    const load = (peer: WorkerAddress) =>
      (currentBatches.get(peer)?.keys.length ?? 0) +
      (busy.has(peer) ? Number.MAX_SAFE_INTEGER / 2 : 0);
    for (const key of pendingKeys) {
      const peer = this.#remainingHolders(key).reduce<WorkerAddress | undefined>(
        (best, one) => (best === undefined || load(one) < load(best) ? one : best),
        undefined,
      );
      if (peer === undefined) {
        holderless.push(key);
        continue;
      }
      let batch = currentBatches.get(peer);
      const bytes = this.#options.nbytes(key);
      if (batch === undefined || this.#isFull(batch, bytes)) {
        batch = { peer, keys: [], bytes: 0 };
        currentBatches.set(peer, batch);
        batches.push(batch);
      }
      batch.keys.push(key);
      batch.bytes += bytes;
    }
    return { batches, holderless };
  }

  #isFull(batch: Batch, moreBytes: number): boolean {
    const { gatherKeysPerMessage, gatherBytesPerMessage } = this.#limits;
    if (batch.keys.length >= gatherKeysPerMessage) return true;
    return batch.bytes + moreBytes > gatherBytesPerMessage;
  }

  #remainingHolders(key: TaskKey): readonly WorkerAddress[] {
    const lacking = this.#lackingHolders.get(key);
    const holders = this.#options.holders(key);
    return lacking === undefined ? holders : holders.filter((one) => !lacking.has(one));
  }

  async #fetchBatch(batch: Batch): Promise<FetchOutcome> {
    const answer = await this.#getData(batch);
    if (answer === "busy" || this.#options.signal?.aborted) return answer;
    const missingKeys = batch.keys.filter((key) => !this.#values.has(key));
    for (const key of missingKeys)
      getOrInsert(this.#lackingHolders, key, () => new Set()).add(batch.peer);
    if (missingKeys.length > 0) this.#options.onMissing(batch.peer, missingKeys);
    return answer;
  }

  async #getData({ peer, keys }: Batch): Promise<FetchOutcome> {
    const { pool, signal, serializers } = this.#options;
    const baseRequest = { op: "get_data", keys: keys.map(wireKey), who: null };
    const request = serializers === undefined ? baseRequest : { ...baseRequest, serializers };
    try {
      const stallMs = this.#limits.transferStallMs;
      const reply = await pool.call(peer, request, { stallMs, acknowledge: true, signal });
      if (!(reply instanceof Map)) return "failed";
      if (reply.get("status") === "busy") return "busy";
      const data: unknown = reply.get("data");
      if (!(data instanceof Map)) return "failed";
      for (const [wire, value] of data as Map<never, unknown>) {
        if (value instanceof Serialized || value instanceof Pickled) {
          this.#values.set(taskKey(wire), value);
        }
      }
      return "answered";
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      return "failed";
    }
  }

  async #pause(): Promise<void> {
    const { signal } = this.#options;
    await sleep(this.#limits.gatherBusyPauseMs, undefined, { signal }).catch(() => {});
  }
}

async function forEachConcurrently<T>(
  items: readonly T[],
  concurrency: number,
  action: (item: T) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  const runners = Array.from({ length: Math.min(items.length, concurrency) }, async () => {
    for (const item of queue) await action(item);
  });
  await Promise.all(runners);
}

/** Holds the values of a client's `scatter` while the scheduler's state machine chooses workers for them. */
export class ScatterBuffer {
  readonly #values = new Map<RequestId, Map<TaskKey, Serialized | Pickled>>();
  readonly #pool: RpcPool;
  readonly #post: (event: SchedulerEvent) => void;

  constructor(pool: RpcPool, post: (event: SchedulerEvent) => void) {
    this.#pool = pool;
    this.#post = post;
  }

  hold(requestId: RequestId, values: Map<TaskKey, Serialized | Pickled>): void {
    this.#values.set(requestId, values);
  }

  /** Releases the values of a scatter that has been answered. */
  drop(requestId: RequestId): void {
    this.#values.delete(requestId);
  }

  /** Sends held values to the chosen worker, and posts the outcome as a `transferred` event. */
  async execute({ transferId, worker, keys, requestId }: Transfer): Promise<void> {
    const values = this.#values.get(requestId);
    const ok = values !== undefined && (await this.#send(worker, keys, values));
    this.#post({ type: "transferred", transferId, worker, ok });
  }

  async #send(
    worker: string,
    keys: readonly TaskKey[],
    values: ReadonlyMap<TaskKey, Serialized | Pickled>,
  ): Promise<boolean> {
    const data = new Map(keys.map((key) => [wireKey(key), values.get(key)] as const));
    try {
      const request = { op: "update_data", data };
      const options = { stallMs: shellLimits.transferStallMs };
      const reply = await this.#pool.call(worker, request, options);
      return reply instanceof Map && reply.get("status") === "OK";
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      return false;
    }
  }
}
