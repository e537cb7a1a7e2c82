// The local cluster that a map starts for itself. It can start while the map's function is checked, and in
// `acme serve` it stays for the next Python map with the same worker options.
import { randomUUID } from "node:crypto";
import { availableParallelism } from "node:os";
import { renewPython, type SpareSpec } from "@acme/calls";
import { LocalCluster, type LocalClusterOptions } from "@acme/cluster";
import { internalKey } from "@acme/protocol";
import { statCached } from "@acme/runtime/files";
import { Client } from "../../client.js";
import { localOptions } from "../../cluster-provider.js";
import type { ProvideOptions } from "../../provide-options.js";
import { dispatchLimits } from "./limits.js";

let keepsWarm = false;
/** The workers of the last map, while no map uses them. */
let warm: LocalWorkers | undefined;

/**
 * @internal From now on, the local workers of a Python map stay for a few idle minutes.
 *
 * @returns a function that ends them
 */
export function keepWorkersWarm(): () => Promise<void> {
  keepsWarm = true;
  return async () => await warm?.close();
}

export class LocalWorkers {
  readonly client: Client;
  readonly cluster: LocalCluster;
  /** Equal for maps that would start the same workers. */
  readonly #key: string;
  #timer: NodeJS.Timeout | undefined;

  private constructor(client: Client, cluster: LocalCluster, key: string) {
    this.client = client;
    this.cluster = cluster;
    this.#key = key;
  }

  /** Takes the warm workers if they suit, or else starts others, and no more than there are calls. */
  static async take(wish: ProvideOptions, signal: AbortSignal | undefined): Promise<LocalWorkers> {
    const options = localOptions(wish);
    const { calls = Number.POSITIVE_INFINITY } = wish.withoutJobs ?? wish;
    const wanted = Math.min(options.nWorkers ?? availableParallelism(), calls);
    // A folder that was deleted and made again is another working directory.
    const { ino, birthtimeMs } = statCached(".") ?? {};
    const key = JSON.stringify([options, process.cwd(), ino, birthtimeMs]);
    const found = warm;
    warm = undefined;
    if (found !== undefined && found.#key === key && found.client.isOpen) {
      clearTimeout(found.#timer);
      found.cluster.setStandby(false);
      await found.cluster.scale(Math.max(found.cluster.nWorkers, wanted));
      return found;
    }
    await found?.close();
    return LocalWorkers.#start({ ...options, firstWorkers: wanted }, key, signal);
  }

  static async #start(options: LocalClusterOptions, key: string, signal: AbortSignal | undefined) {
    const cluster = await LocalCluster.start(options);
    try {
      const client = await Client.connect(cluster, { signal, closesCluster: true });
      return new LocalWorkers(client, cluster, key);
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /**
   * Ends the Python processes of the map, as closing would, and keeps the workers where that is wanted.
   *
   * @param spare - what each worker is to start for the next map; undefined if the map made no call
   */
  async release(spare?: SpareSpec): Promise<void> {
    const isClean = keepsWarm && (spare === undefined || (await this.#renew(spare)));
    if (!isClean || warm !== undefined) return this.close();
    warm = this;
    this.cluster.setStandby(true);
    this.#timer = setTimeout(() => void this.close(), dispatchLimits.warmMs);
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer);
    if (warm === this) warm = undefined;
    await this.client.close();
  }

  /** @returns false if a worker has not answered in time */
  async #renew(spare: SpareSpec): Promise<boolean> {
    try {
      const { workers } = await this.client.schedulerInfo();
      const answers = Object.keys(workers).map(async (address) => {
        const key = internalKey(`renew-${randomUUID()}`);
        const future = this.client.submit(renewPython, [spare], { workers: [address], key });
        await future.result({ timeoutMs: dispatchLimits.renewMs }).finally(() => future.release());
      });
      await Promise.all(answers);
      return true;
    } catch {
      return false;
    }
  }
}
