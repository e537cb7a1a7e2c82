// The requests that a job-queue cluster sends to its scheduler: listing and retiring workers, getting the
// adaptive target, and reporting on jobs.
import { RpcPool, type RpcRequest, type Security } from "@acme/comm";
import { jobOfWorker, type OwnWorkers, pythonWorkerPrefix, type WireMap } from "@acme/protocol";
import type { JobStatus } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";
import type { Forecast, OrphanResultPolicy, WorkerView } from "../core/index.js";
import { shellLimits } from "./limits.js";

interface RetireOptions {
  readonly timeoutMs: number;
  /** What workers do if no other worker can take their results. */
  readonly orphanResults: OrphanResultPolicy;
}

/** The tasks that a job started under an earlier scheduler. */
export interface StartedTasks {
  readonly job: string;
  readonly started: readonly string[];
}

export class WorkerFeed {
  readonly #pool: RpcPool;
  readonly #address: () => string;
  /** The scheduler's version of the list cached in `#bySlot`. The scheduler does not resend an unchanged list. */
  #version: string | undefined;
  /** The workers by job name. A "slot" here is a job, as in `slotName`, and not a worker's thread. */
  #bySlot: ReadonlyMap<string, readonly WorkerView[]> = new Map();
  /** A lower bound on the duration of the waiting tasks, as of the last `fetchWorkers()`. */
  nextTaskMs = 0;

  /** @param address - returns the scheduler's current address */
  constructor(address: () => string, security: Security | undefined) {
    this.#address = address;
    this.#pool = new RpcPool({ security });
  }

  /**
   * Returns all workers, grouped by job name. Their load figures may be out of date unless `isFresh` is
   * set.
   *
   * @param isFresh - whether to fetch the full list even if its version has not changed
   */
  async fetchWorkers(isFresh = false): Promise<ReadonlyMap<string, readonly WorkerView[]>> {
    const version = isFresh ? undefined : this.#version;
    const request = { op: "worker_sights", ...(version !== undefined && { version }) };
    const reply = (await this.#call(request)) as WireMap;
    this.nextTaskMs = Number(reply.get("next_task")) * 1000;
    const rows = reply.get("workers");
    if (!Array.isArray(rows)) return this.#bySlot;
    this.#version = String(reply.get("version"));
    this.#bySlot = groupBySlot(rows as Row[]);
    return this.#bySlot;
  }

  /** Returns how many workers with `nthreads` threads would finish the current work in `targetDurationMs`. */
  async fetchTarget(
    targetDurationMs: number,
    nthreads: number,
    filter: OwnWorkers,
  ): Promise<number> {
    const request = {
      op: "adaptive_target",
      target_duration: targetDurationMs / 1000,
      key: "job",
      nthreads,
      ...filter,
    };
    return Number(await this.#call(request));
  }

  /** Returns the addresses of up to `n` workers that the scheduler can best spare, in whole jobs. */
  async workersToRetire(n: number, filter: OwnWorkers): Promise<string[]> {
    const request = { op: "workers_to_close", n, key: "job", attribute: "address", ...filter };
    return ((await this.#call(request)) as unknown[]).map(String);
  }

  /**
   * Retires workers after they have finished their tasks and handed over their results. A job's workers
   * retire together. Otherwise the job could continue with only some, or end while its Python workers are
   * still busy.
   *
   * @returns the workers that could not retire, and those that disappeared first
   */
  async retire(
    workers: readonly string[],
    { timeoutMs, orphanResults }: RetireOptions,
  ): Promise<{ readonly staying: readonly string[]; readonly lost: readonly string[] }> {
    const retireOptions = {
      close_workers: true,
      remove: true,
      drain: true,
      untaken: orphanResults,
      together: true,
    };
    const request = { op: "retire_workers", workers, ...retireOptions };
    const retired = (await this.#call(request, timeoutMs)) as WireMap;
    const unretired = workers.filter((address) => !retired.has(address));
    if (unretired.length === 0) return { staying: [], lost: [] };
    // The reply also omits workers that have disappeared in the meantime.
    const bySlot = await this.fetchWorkers();
    const connected = new Set(
      [...bySlot.values()].flatMap((all) => all.map(({ address }) => address)),
    );
    const staying = unretired.filter((address) => connected.has(address));
    return { staying, lost: unretired.filter((address) => !connected.has(address)) };
  }

  /** Sends the forecast for clients that wait for workers. Ignores errors, as Dask's scheduler rejects it. */
  async reportForecast(cluster: string, forecast: Forecast): Promise<void> {
    const request = { op: "expect_workers", cluster, ...forecast };
    await this.#call(request).catch(() => {});
  }

  /**
   * Tells the scheduler in which jobs tasks may still be running, so that it does not restart those tasks.
   *
   * @param started - tasks that one of these jobs started under an earlier scheduler
   */
  async reportRunning(jobs: readonly string[], started?: StartedTasks): Promise<void> {
    const request = { op: "running_jobs", jobs, ...started };
    await this.#call(request);
  }

  /** Sends job states for the dashboard, as an event that Dask also accepts. The next report replaces a lost one. */
  async reportJobs(cluster: string, jobs: readonly JobStatus[]): Promise<void> {
    const request = { op: "log_event", topic: "acme-jobs", msg: { cluster, jobs } };
    await this.#call(request).catch(() => {});
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #call(
    request: RpcRequest,
    timeoutMs: number = shellLimits.workerPollTimeoutMs,
  ): Promise<unknown> {
    return this.#pool.call(this.#address(), request, { timeoutMs });
  }
}

type Row = readonly [address: string, name: string, status: string, workS: number, bytes: number];

function groupBySlot(rows: readonly Row[]): Map<string, WorkerView[]> {
  const bySlot = new Map<string, WorkerView[]>();
  for (const [address, name, status, occupancyS, storedBytes] of rows) {
    const slot = jobOfWorker(name);
    const isPython = name.startsWith(pythonWorkerPrefix);
    const view = { address, status, occupancyS, storedBytes, isPython };
    addTo(bySlot, slot, view);
  }
  return bySlot;
}
