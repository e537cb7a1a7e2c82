// The cluster in this process that a local map of a Python function or a program starts for itself. It can start
// while the map's folder is opened, and in `acme serve` it stays for the next Python map with the same worker
// options.
import { setTimeout as sleep } from "node:timers/promises";
import { anyCode, type SpareSpec, startSparePython } from "@acme/calls";
import { InProcessCluster } from "@acme/cluster";
import type { ProvideOptions } from "@acme/futures";
import { Client, localOptions } from "@acme/futures";
import { statCached } from "@acme/runtime/files";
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

  /**
   * Reuses the kept workers if their options match, or starts a new cluster. Starts at most one worker per call.
   *
   * @param spare - the Python process that each new worker starts at once
   */
  static async acquire(
    clusterRequest: ProvideOptions,
    spare: SpareSpec | undefined,
    signal: AbortSignal | undefined,
  ): Promise<LocalWorkers> {
    const options = localOptions(clusterRequest);
    const { calls = Number.POSITIVE_INFINITY, firstCalls = calls } = clusterRequest;
    // Include the folder's identity, since a folder that was deleted and recreated is a different working
    // directory.
    const { ino, birthtimeMs } = statCached(".") ?? {};
    const key = JSON.stringify([options, process.cwd(), ino, birthtimeMs]);
    const prepareSlot = (worker: number) => {
      if (spare !== undefined && worker < firstCalls) startSparePython(spare);
    };
    const keptWorkers = idleWorkers;
    idleWorkers = undefined;
    if (keptWorkers !== undefined && keptWorkers.#key === key && keptWorkers.client.isOpen) {
      keptWorkers.#clearTimers();
      keptWorkers.cluster.setStandby(false);
      await keptWorkers.cluster.grow(calls, prepareSlot);
      return keptWorkers;
    }
    await keptWorkers?.close();
    const cluster = new InProcessCluster(options);
    try {
      await cluster.grow(calls, prepareSlot);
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
   *   if this map ran no call
   */
  async release(spare?: SpareSpec): Promise<void> {
    const mayStay = spare?.like.reuse !== undefined;
    const needsSpare = spare !== undefined && spare.like.reuse !== anyCode;
    const isReusable = shouldKeepWarm && (!needsSpare || (await this.#endProcesses(mayStay)));
    if (!isReusable || idleWorkers !== undefined) return this.close();
    idleWorkers = this;
    this.cluster.setStandby(true);
    this.#timers = [setTimeout(() => void this.close(), dispatchLimits.warmMs)];
    if (!needsSpare) return;
    const startSpares = () => this.cluster.runInWorkers(() => startSparePython(spare));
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

  /** @returns false if they have not ended in time */
  #endProcesses(mayStay: boolean): Promise<boolean> {
    const timeout = sleep(dispatchLimits.renewMs, false, { ref: false });
    return Promise.race([this.cluster.endKeptProcesses(mayStay).then(() => true), timeout]);
  }
}
