// What the scheduler knows of the workers of jobs, and the request that lets some of them leave.
// Talks to the scheduler; decides nothing.
import { RpcPool, type RpcRequest, type Security } from "@acme/comm";
import { jobOfWorker, type OwnWorkers, pythonWorkerPrefix, type WireMap } from "@acme/protocol";
import type { JobStatus } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";
import type { Forecast, Untaken, WorkerSight } from "../core/index.js";
import { shellLimits } from "./limits.js";

interface RetireOptions {
  readonly timeoutMs: number;
  /** What becomes of those whose results nobody can take. */
  readonly untaken: Untaken;
}

export interface StartedTasks {
  readonly job: string;
  readonly started: readonly string[];
}

export class WorkerFeed {
  readonly #pool: RpcPool;
  readonly #address: () => string;
  #version: string | undefined;
  #bySlot: ReadonlyMap<string, readonly WorkerSight[]> = new Map();
  /** How long the shortest of the waiting tasks takes at least, as of the last look. */
  nextTaskMs = 0;

  /** @param address - where the scheduler is now */
  constructor(address: () => string, security: Security | undefined) {
    this.#address = address;
    this.#pool = new RpcPool({ security });
  }

  /**
   * All workers, by the name of the job's slot that they belong to. What they have to do may be
   * older than what else is known of them.
   *
   * @param isFresh - ask for everything, not only whether anything has changed
   */
  async look(isFresh = false): Promise<ReadonlyMap<string, readonly WorkerSight[]>> {
    const version = isFresh ? undefined : this.#version;
    const request = { op: "worker_sights", ...(version !== undefined && { version }) };
    const reply = (await this.#call(request)) as WireMap;
    // An older scheduler does not say.
    this.nextTaskMs = Number(reply.get("next_task") ?? 0) * 1000;
    const rows = reply.get("workers");
    if (!Array.isArray(rows)) return this.#bySlot;
    this.#version = String(reply.get("version"));
    this.#bySlot = bySlotOf(rows as Row[]);
    return this.#bySlot;
  }

  /** How many workers of so many threads get the work at hand done in about this time. */
  async wish(targetDurationMs: number, nthreads: number, own: OwnWorkers): Promise<number> {
    const request = {
      op: "adaptive_target",
      target_duration: targetDurationMs / 1000,
      key: "job",
      nthreads,
      ...own,
    };
    return Number(await this.#call(request));
  }

  /** Addresses of the workers that one would miss least, whole jobs of them, `n` at most. */
  async whoGoes(n: number, own: OwnWorkers): Promise<string[]> {
    const request = { op: "workers_to_close", n, key: "job", attribute: "address", ...own };
    return ((await this.#call(request)) as unknown[]).map(String);
  }

  /**
   * Resolves when what they run has ended and what they hold is handed over. Those of a job leave
   * together: it would go on with a part of its workers, or end under those of Python.
   *
   * @returns those that could not leave, and those that were gone before they could
   */
  async retire(
    workers: readonly string[],
    { timeoutMs, untaken }: RetireOptions,
  ): Promise<{ readonly staying: readonly string[]; readonly lost: readonly string[] }> {
    const way = { close_workers: true, remove: true, drain: true, untaken, together: true };
    const request = { op: "retire_workers", workers, ...way };
    const retired = (await this.#call(request, timeoutMs)) as WireMap;
    const rest = workers.filter((address) => !retired.has(address));
    if (rest.length === 0) return { staying: [], lost: [] };
    // Those that have gone meanwhile are not in the answer either.
    const bySlot = await this.look();
    const here = new Set([...bySlot.values()].flatMap((all) => all.map(({ address }) => address)));
    const staying = rest.filter((address) => here.has(address));
    return { staying, lost: rest.filter((address) => !here.has(address)) };
  }

  /** For all who wait for workers, wherever they are connected. An older scheduler, or dask's, does not ask. */
  async tell(cluster: string, forecast: Forecast): Promise<void> {
    const request = { op: "expect_workers", cluster, ...forecast };
    await this.#call(request).catch(() => {});
  }

  /** @param started - tasks that one of these jobs started under an earlier scheduler */
  async tellRunning(jobs: readonly string[], started?: StartedTasks): Promise<void> {
    const request = { op: "running_jobs", jobs, ...started };
    await this.#call(request);
  }

  /** For the dashboard; dask's own scheduler keeps it as any event. One that is gone hears the next one. */
  async tellJobs(cluster: string, jobs: readonly JobStatus[]): Promise<void> {
    const request = { op: "log_event", topic: "acme-jobs", msg: { cluster, jobs } };
    await this.#call(request).catch(() => {});
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #call(request: RpcRequest, timeoutMs: number = shellLimits.lookTimeoutMs): Promise<unknown> {
    return this.#pool.call(this.#address(), request, { timeoutMs });
  }
}

type Row = readonly [address: string, name: string, status: string, workS: number, bytes: number];

function bySlotOf(rows: readonly Row[]): Map<string, WorkerSight[]> {
  const bySlot = new Map<string, WorkerSight[]>();
  for (const [address, name, status, occupancyS, storedBytes] of rows) {
    const slot = jobOfWorker(name);
    const isPython = name.startsWith(pythonWorkerPrefix);
    const sight = { address, status, occupancyS, storedBytes, isPython };
    addTo(bySlot, slot, sight);
  }
  return bySlot;
}
