// A cluster of jobs as the map sees it that has started it: gives back idle jobs, and tells whether the job
// of a lost worker was killed for memory or at its time limit.
import type { BatchJobs, JobEnd } from "@acme/client";
import { type Deferred, deferred } from "@acme/runtime";
import type { AdaptOptions } from "./cluster-options.js";
import type { ClusterParts } from "./cluster-parts.js";
import type { JobReport } from "./core/index.js";
import { ClusterClosedError } from "./errors.js";
import { readWalltime } from "./options/walltime.js";
import type { ClusterEvent } from "./shell/event-queue.js";
import { readTail } from "./shell/job-logs.js";
import { shellLimits } from "./shell/limits.js";

/** SLURM calls a job that `OverMemoryKill` has ended FAILED; like LSF and PBS, it names the cause in the output. */
const outOfMemory = /exceeded (?:job )?memory limit|oom.kill|TERM_MEMLIMIT|job killed: v?mem/i;

/**
 * However short the tasks seem, each may have a job. Jobs that nothing is left for soon leave the queue, and
 * one stays for calls that are tried again.
 */
const whileTasksAreLeft: AdaptOptions = { minimum: 1, targetDurationMs: 1, patienceMs: 5_000 };

interface MapsCluster {
  readonly nWorkers: number;
  adapt(options: AdaptOptions): unknown;
  jobs(): JobReport[];
  on(name: "event", listener: (event: ClusterEvent) => void): unknown;
}

export class JobsOfMap implements BatchJobs {
  readonly memoryBytes: number | undefined;
  readonly #cluster: MapsCluster;
  #bounds: AdaptOptions | undefined;
  /** The queue's default limit. The longest that was seen, since preemption moves a job's end forward. */
  #defaultMs = 0;
  readonly #parts: Pick<ClusterParts, "driver" | "job">;
  readonly #jobOfWorker = new Map<string, string>();
  readonly #ends = new Map<string, Deferred<JobReport | undefined>>();

  constructor(cluster: MapsCluster, parts: Pick<ClusterParts, "driver" | "job">) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.memoryBytes = parts.job.memoryBytes ?? undefined;
    cluster.on("event", (event) => this.#hear(event));
  }

  releaseIdle(bounds: AdaptOptions = {}): void {
    const maximum = Math.max(this.#cluster.nWorkers, this.#parts.job.processes);
    this.#bounds = { maximum, ...this.#bounds, ...bounds };
    try {
      this.#cluster.adapt({ ...whileTasksAreLeft, ...this.#bounds });
    } catch (error) {
      if (!(error instanceof ClusterClosedError)) throw error;
    }
  }

  /** @throws JobOptionError */
  walltimeMs(value: string | number): number {
    const { timeForm } = this.#parts.driver;
    return readWalltime({ name: "maxWalltime", value }, timeForm).walltimeMs ?? Infinity;
  }

  timeOf(worker: string): ReturnType<BatchJobs["timeOf"]> {
    const name = this.#jobOfWorker.get(worker);
    const { startMs, endMs } = this.#cluster.jobs().find((job) => job.name === name) ?? {};
    if (!startMs || !endMs) return undefined;
    this.#defaultMs = Math.max(this.#defaultMs, endMs - startMs);
    return { startMs, walltimeMs: this.#parts.job.walltimeMs ?? this.#defaultMs };
  }

  #hear(event: ClusterEvent): void {
    if (event.type === "worker" && event.change === "added") {
      this.#jobOfWorker.set(event.address, event.job);
      if (!this.#ends.has(event.job)) this.#ends.set(event.job, deferred());
    }
    if (event.type === "job" && event.job.phase === "over") {
      this.#ends.get(event.job.name ?? "")?.resolve(event.job);
    }
    for (const known of [this.#jobOfWorker, this.#ends]) {
      if (known.size > shellLimits.workersKept) known.delete(known.keys().next().value as string);
    }
  }

  /** Undefined if the job ends for another reason, or does not end soon. */
  async endOf(worker: string): Promise<JobEnd | undefined> {
    const ended = this.#ends.get(this.#jobOfWorker.get(worker) ?? "")?.promise;
    const late = new Promise<undefined>((resolve) => {
      setTimeout(() => resolve(undefined), shellLimits.jobEndMs).unref();
    });
    const report = ended && (await Promise.race([ended, late]));
    if (!report?.ref) return undefined;
    const { driver, job } = this.#parts;
    const { outcome, startMs, endMs, isExpired } = report;
    const output = await readTail(driver.logFile(job, report.ref), shellLimits.tailBytes);
    if (outcome === "out-of-memory" || outOfMemory.test(output)) return { limit: "memory" };
    if (!isExpired || startMs === null) return undefined;
    // Of a job that had the queue's own limit, and was warned shortly before it.
    const ranMs = Math.round(((endMs ?? report.sinceMs) - startMs) / 60_000) * 60_000;
    return { limit: "time", startMs, walltimeMs: job.walltimeMs ?? ranMs };
  }
}
