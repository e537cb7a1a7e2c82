// Decides when the scheduler process of a `SLURMRunner` may exit: after the client has finished or disappeared, and
// every worker has connected. The client process reports its progress with `sendClientStatus`, and the scheduler
// process polls for it with `WorldWatch`. The "world" is the set of processes that `srun` has started.
import { setTimeout as sleep } from "node:timers/promises";
import { RpcPool, type Security } from "@acme/comm";
import type { SchedulerServer } from "@acme/scheduler/host";
import { runnerDefaults } from "./world.js";

/** The scheduler metadata key under which the client reports its progress. */
const clientStatusKey = "acme-runner";

export type ClientStatus = "begun" | "over";

/** @throws RpcError, ConnectError */
export async function sendClientStatus(
  status: ClientStatus,
  address: string,
  security: Security | undefined,
): Promise<void> {
  const pool = new RpcPool({ security });
  try {
    const request = { op: "set_metadata", keys: [clientStatusKey], value: status };
    await pool.call(address, request, { timeoutMs: runnerDefaults.timeoutMs });
  } finally {
    await pool.close();
  }
}

interface WorldStatus {
  readonly clients: number;
  readonly workers: number;
  /** The last `ClientStatus` that the client has sent, or null if there is none. */
  readonly word: unknown;
}

export interface WatchOptions {
  readonly nWorkers: number;
  /** How long to wait for the workers and the client to connect. */
  readonly timeoutMs: number;
}

/** Call `waitForEnd` once, and `stop` afterwards to close the connection. */
export class WorldWatch {
  readonly #scheduler: SchedulerServer;
  readonly #options: WatchOptions;
  readonly #pool: RpcPool;
  readonly #stopped = new AbortController();
  readonly #deadlineMs: number;
  #peakWorkers = 0;

  constructor(scheduler: SchedulerServer, security: Security, options: WatchOptions) {
    this.#scheduler = scheduler;
    this.#options = options;
    this.#pool = new RpcPool({ security });
    this.#deadlineMs = performance.now() + options.timeoutMs;
  }

  stop(): void {
    this.#stopped.abort();
    void this.#pool.close();
  }

  /** Resolves once the client has ended, and all workers have connected or the timeout has passed. */
  async waitForEnd(): Promise<"over" | "client gone"> {
    const end = await this.#waitForClientEnd();
    // A late worker would otherwise keep waiting for the scheduler until its own timeout.
    while (this.#peakWorkers < this.#options.nWorkers && performance.now() < this.#deadlineMs) {
      if (this.#stopped.signal.aborted) break;
      await this.#poll();
    }
    return end;
  }

  async #waitForClientEnd(): Promise<"over" | "client gone"> {
    let seenMs = performance.now();
    let graceMs = this.#options.timeoutMs;
    while (performance.now() - seenMs < graceMs && !this.#stopped.signal.aborted) {
      const { clients, word } = await this.#poll();
      if (word === "over") return "over";
      if (word === "begun") graceMs = runnerDefaults.clientGoneMs;
      if (clients > 0) seenMs = performance.now();
    }
    return "client gone";
  }

  async #poll(): Promise<WorldStatus> {
    const { signal } = this.#stopped;
    await sleep(runnerDefaults.watchMs, undefined, { signal, ref: false }).catch(() => {});
    if (signal.aborted) return { clients: 0, workers: 0, word: null };
    const { httpPort, httpToken, address } = this.#scheduler;
    const headers = { authorization: `Bearer ${httpToken}` };
    const response = await fetch(`http://127.0.0.1:${httpPort}/status.json`, { headers, signal });
    const status = (await response.json()) as { clients: number; workerCount: number };
    this.#peakWorkers = Math.max(this.#peakWorkers, status.workerCount);
    const request = { op: "get_metadata", keys: [clientStatusKey], default: null };
    const clientStatus = await this.#pool.call(address, request);
    return { clients: status.clients, workers: status.workerCount, word: clientStatus };
  }
}
