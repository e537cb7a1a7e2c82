// Monitors a scheduler in another process. Brief outages are tolerated, and `ended` resolves once the
// scheduler is considered lost.
import { setTimeout as sleep } from "node:timers/promises";
import { RpcPool, type Security } from "@acme/comm";
import { isAcmeError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { shellLimits } from "../shell/limits.js";

export class SchedulerWatch {
  readonly #end = deferred<{ readonly reason: string }>();
  readonly ended = this.#end.promise;
  readonly #pool: RpcPool;
  readonly #address: string;
  readonly #stopped = new AbortController();

  constructor(address: string, security: Security | undefined) {
    this.#address = address;
    this.#pool = new RpcPool({ security });
  }

  /**
   * Starts monitoring.
   *
   * @param getEndReason - called while the scheduler is silent. Returns why it has ended, or null if it may come
   *   back.
   */
  start(getEndReason: () => Promise<string | null> = async () => null): void {
    void this.#watch(getEndReason);
  }

  async answers(): Promise<boolean> {
    return (await this.#probeError()) === null;
  }

  /** Asks the scheduler to shut down with its workers. Ignores errors, since the caller checks the queue. */
  async terminate(): Promise<void> {
    const options = { timeoutMs: shellLimits.workerPollTimeoutMs };
    await this.#pool.call(this.#address, { op: "terminate" }, options).catch(() => {});
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#pool.close();
  }

  async #watch(getEndReason: () => Promise<string | null>): Promise<void> {
    const { signal } = this.#stopped;
    const { schedulerCheckMs, schedulerLostMs } = shellLimits;
    let answeredMs = performance.now();
    while (!signal.aborted) {
      await sleep(schedulerCheckMs, undefined, { signal, ref: false }).catch(() => {});
      const problem = signal.aborted ? null : await this.#probeError();
      if (problem === null) {
        answeredMs = performance.now();
        continue;
      }
      const isLost = performance.now() - answeredMs >= schedulerLostMs;
      const reason = isLost ? `it does not answer any more: ${problem}` : await getEndReason();
      if (reason === null) continue;
      this.#end.resolve({ reason });
      return;
    }
  }

  async #probeError(): Promise<string | null> {
    const request = { op: "identity", n_workers: 0 };
    const options = { timeoutMs: shellLimits.workerPollTimeoutMs };
    try {
      await this.#pool.call(this.#address, request, options);
      return null;
    } catch (error) {
      if (isAcmeError(error)) return error.message;
      throw error;
    }
  }
}
