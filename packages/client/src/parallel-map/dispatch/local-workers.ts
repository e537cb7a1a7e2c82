// The cluster in this process that a local map of a Python function or a program starts for itself. It can start
// while the map's function is checked, and in `acme serve` it stays for the next Python map with the same worker
// options.
import { randomUUID } from "node:crypto";
import { endPythonMap, type SpareSpec, startSparePython } from "@acme/calls";
import { InProcessCluster } from "@acme/cluster";
import { internalKey } from "@acme/protocol";
import { statCached } from "@acme/runtime/files";
import { Client } from "../../client.js";
import { localOptions } from "../../cluster-provider.js";
import type { ProvideOptions } from "../../provide-options.js";
import { dispatchLimits } from "./limits.js";

let shouldKeepWarm = false;
/** The workers of the last map, while no map uses them. */
let idleWorkers: LocalWorkers | undefined;

/**
 * @internal Makes later Python maps keep their idle local workers for a few minutes.
 *
 * @returns a function that closes the kept workers
 */
export function keepWorkersWarm(): () => Promise<void> {
  shouldKeepWarm = true;
  return async () => await idleWorkers?.close();
}

/** A local cluster with its client. A map gets one from `acquire`, and ends its use with `release` or `close`. */
export class LocalWorkers {
  readonly client: Client;
  readonly cluster: InProcessCluster;
  /** Equal for maps that would start the same workers. */
  readonly #key: string;
  #timers: NodeJS.Timeout[] = [];

  private constructor(client: Client, cluster: InProcessCluster, key: string) {
    this.client = client;
    this.cluster = cluster;
    this.#key = key;
  }

  /** Reuses the kept workers if their options match, or starts a new cluster. Starts at most one worker per call. */
  static async acquire(
    clusterRequest: ProvideOptions,
    signal: AbortSignal | undefined,
  ): Promise<LocalWorkers> {
    const options = localOptions(clusterRequest);
    const { calls = Number.POSITIVE_INFINITY } =
      clusterRequest.singleClusterRequest ?? clusterRequest;
    // Include the folder's identity, since a folder that was deleted and recreated is a different working
    // directory.
    const { ino, birthtimeMs } = statCached(".") ?? {};
    const key = JSON.stringify([options, process.cwd(), ino, birthtimeMs]);
    const keptWorkers = idleWorkers;
    idleWorkers = undefined;
    if (keptWorkers !== undefined && keptWorkers.#key === key && keptWorkers.client.isOpen) {
      keptWorkers.#clearTimers();
      keptWorkers.cluster.setStandby(false);
      await keptWorkers.cluster.grow(calls);
      return keptWorkers;
    }
    await keptWorkers?.close();
    const cluster = await InProcessCluster.start(options);
    try {
      await cluster.grow(calls);
      const client = await Client.connect(cluster, { signal, closesCluster: true });
      return new LocalWorkers(client, cluster, key);
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /**
   * Stops the map's Python processes, except those that can serve the next map. Keeps the workers if
   * `keepWorkersWarm` was called, and closes them otherwise.
   *
   * @param spare - the Python process that each worker should start for a next map with other code; undefined
   *   if this map ran no call, or if its processes serve any code
   */
  async release(spare?: SpareSpec): Promise<void> {
    const mayStay = spare?.like.reuse !== undefined;
    const isReusable =
      shouldKeepWarm && (spare === undefined || (await this.#onEachWorker(endPythonMap, mayStay)));
    if (!isReusable || idleWorkers !== undefined) return this.close();
    idleWorkers = this;
    this.cluster.setStandby(true);
    this.#timers = [setTimeout(() => void this.close(), dispatchLimits.warmMs)];
    if (spare === undefined) return;
    const startSpares = () => void this.#onEachWorker(startSparePython, spare);
    if (mayStay) this.#timers.push(setTimeout(startSpares, dispatchLimits.spareDelayMs));
    else startSpares();
  }

  async close(): Promise<void> {
    this.#clearTimers();
    if (idleWorkers === this) idleWorkers = undefined;
    await this.client.close();
  }

  #clearTimers(): void {
    for (const timer of this.#timers.splice(0)) clearTimeout(timer);
  }

  /** @returns false if a worker has not answered in time */
  async #onEachWorker<T>(task: (argument: T) => unknown, argument: T): Promise<boolean> {
    try {
      const { workers } = await this.client.schedulerInfo();
      const tasks = Object.keys(workers).map(async (address) => {
        const key = internalKey(`renew-${randomUUID()}`);
        const future = this.client.submit(task, [argument] as never, { workers: [address], key });
        await future.result({ timeoutMs: dispatchLimits.renewMs }).finally(() => future.release());
      });
      await Promise.all(tasks);
      return true;
    } catch {
      return false;
    }
  }
}
