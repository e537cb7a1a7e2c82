// One Python `Executor` may run several growing maps (maps whose calls are submitted one by one). `SharedCluster`
// lets them use the same workers. The first map that needs workers starts and owns them, so it must end last.
import { setTimeout as sleep } from "node:timers/promises";
import { InProcessCluster } from "@acme/cluster";
import type { Client } from "@acme/futures";
import { type Deferred, deferred } from "@acme/runtime";
import { dispatchLimits } from "./limits.js";

/** @internal Each map calls `join`. The one that becomes the owner calls `provide`, and `leave` when it ends. */
export class SharedCluster {
  readonly #onSlots: (count: number) => void;
  #owner: object | undefined;
  /** Resolves to undefined if the owner ends without workers. */
  #client: Deferred<Client | undefined> | undefined;

  /** @param onSlots - told how many calls can run at once, counting the jobs that may still be submitted */
  constructor(onSlots: (count: number) => void) {
    this.#onSlots = onSlots;
  }

  isOwner(map: object): boolean {
    return map === this.#owner;
  }

  /** Returns undefined if this map is to start the workers. */
  async join(map: object): Promise<Client | undefined> {
    if (this.#client !== undefined) return (await this.#client.promise) ?? this.join(map);
    this.#owner = map;
    this.#client = deferred();
    return undefined;
  }

  provide(map: object, client: Client): void {
    if (!this.isOwner(map)) return;
    this.#client?.resolve(client);
    void this.#watchSlots(map, client);
  }

  leave(map: object): void {
    if (!this.isOwner(map)) return;
    this.#client?.resolve(undefined);
    this.#owner = undefined;
    this.#client = undefined;
  }

  async #watchSlots(owner: object, client: Client): Promise<void> {
    const { cluster } = client.session;
    let reported = 0;
    let slots =
      cluster instanceof InProcessCluster
        ? cluster.nWorkers
        : (cluster?.batchJobs?.mostWorkers ?? 0);
    while (this.isOwner(owner)) {
      if (slots > reported) this.#onSlots(slots);
      reported = Math.max(reported, slots);
      const threads = await client.ncores().catch(() => new Map<string, number>());
      slots = [...threads.values()].reduce((sum, one) => sum + one, 0);
      if (slots <= reported) await sleep(dispatchLimits.firstSlotsMs, undefined, { ref: false });
    }
  }
}
