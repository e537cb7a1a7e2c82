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
import type { Reconciler } from "./shell/reconciler.js";

/** SLURM calls a job that `OverMemoryKill` has ended FAILED; like LSF and PBS, it names the cause in the output. */
const endedForMemory = /exceeded (?:job )?memory limit|TERM_MEMLIMIT|job killed: v?mem/i;
const endedFromOutside: readonly JobReport["outcome"][] = ["preempted", "node-failed", "cancelled"];

/**
 * With cgroups the kernel kills one process and the job goes on. SLURM reports that when the job ends, however
 * much later and for whatever reason, so the report counts only if nothing else explains the end.
 *
 * @param hasLostCall - a call in this job was killed earlier, which accounts for such a report
 */
export function limitReached(
  { outcome, isExpired }: Pick<JobReport, "outcome" | "isExpired">,
  output: string,
  hasLostCall: boolean,
): JobEnd["limit"] | undefined {
  if (endedForMemory.test(output)) return "memory";
  if (isExpired || /CANCELLED AT \S+ DUE TO TIME LIMIT/.test(output)) return "time";
  if (hasLostCall || endedFromOutside.includes(outcome) || /CANCELLED AT/.test(output)) return;
  return outcome === "out-of-memory" || /oom.kill/i.test(output) ? "memory" : undefined;
}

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

type MapsReconciler = Pick<Reconciler, "serveMap" | "tellRunning">;

export class JobsOfMap implements BatchJobs {
  readonly memoryBytes: number | undefined;
  readonly #failedStart = deferred<string>();
  readonly failedStart = this.#failedStart.promise;
  readonly #cluster: MapsCluster;
  #bounds: AdaptOptions | undefined;
  readonly #reconciler: MapsReconciler;
  readonly #parts: Pick<ClusterParts, "driver" | "job" | "kept" | "options">;
  readonly #jobOfWorker = new Map<string, string>();
  /** When the first worker of each job connected, unless the job ran under an earlier coordinator. */
  readonly #readyMs = new Map<string, number>();
  /** Jobs that have lost a call to SIGKILL. */
  readonly #afterKill = new Set<string>();
  readonly #ends = new Map<string, Deferred<JobReport | undefined>>();

  constructor(
    cluster: MapsCluster,
    parts: Pick<ClusterParts, "driver" | "job" | "kept" | "options">,
    reconciler: MapsReconciler,
  ) {
    this.#reconciler = reconciler;
    this.#cluster = cluster;
    this.#parts = parts;
    const { memoryBytes, processes } = parts.job;
    this.memoryBytes = memoryBytes === null ? undefined : Math.floor(memoryBytes / processes);
    cluster.on("event", (event) => this.#hear(event));
  }

  get workers(): number {
    const jobs = this.#cluster
      .jobs()
      .filter(({ phase, isStandby }) => phase !== "over" && !isStandby);
    return Math.max(this.#cluster.nWorkers, jobs.length * this.#parts.job.processes);
  }

  releaseIdle(bounds: AdaptOptions = {}): void {
    const { job, kept, options } = this.#parts;
    const { processes } = job;
    // A coordinator begins with the jobs that are left, which may be fewer than the run has asked for.
    const asked = (kept && options.nWorkers) ?? this.#cluster.nWorkers;
    this.#bounds = { maximum: Math.max(asked, 1), ...this.#bounds, ...bounds };
    const { maximum: workers = 0 } = this.#bounds;
    // A job that fills a node is the least that there can be.
    const maximum = workers === 0 ? 0 : Math.max(workers, processes);
    this.#reconciler.serveMap();
    try {
      this.#cluster.adapt({ ...whileTasksAreLeft, ...this.#bounds, maximum });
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
    const { startMs, endMs, limitMs } = this.#cluster.jobs().find((job) => job.name === name) ?? {};
    if (name === undefined || !startMs || !endMs || !limitMs) return undefined;
    return { job: name, startMs, readyMs: this.#readyMs.get(name), endMs, walltimeMs: limitMs };
  }

  get withoutWorkers(): string[] {
    const { job, kept } = this.#parts;
    const isAway = ({ name, phase, workers }: JobReport) =>
      phase !== "over" && workers < job.processes && kept?.running.includes(name ?? "");
    return this.#cluster.jobs().flatMap((one) => (isAway(one) ? (one.name ?? []) : []));
  }

  reserve(job: string, started: readonly string[]): Promise<void> {
    return this.#reconciler.tellRunning({ job, started });
  }

  noteKill(worker: string): void {
    const job = this.#jobOfWorker.get(worker);
    if (job !== undefined) this.#afterKill.add(job);
  }

  #hear(event: ClusterEvent): void {
    if (event.type === "error" && this.#jobOfWorker.size === 0) {
      this.#failedStart.resolve(event.message);
    }
    if (event.type === "worker" && event.change === "added") {
      this.#jobOfWorker.set(event.address, event.job);
      const isNew = !this.#ends.has(event.job) && !this.#parts.kept?.running.includes(event.job);
      if (isNew) this.#readyMs.set(event.job, event.atMs);
      if (!this.#ends.has(event.job)) this.#ends.set(event.job, deferred());
    }
    if (event.type === "job" && event.job.phase === "over") {
      this.#ends.get(event.job.name ?? "")?.resolve(event.job);
    }
    for (const known of [this.#jobOfWorker, this.#ends, this.#readyMs, this.#afterKill]) {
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
    const { startMs, endMs } = report;
    const output = await readTail(driver.logFile(job, report.ref), shellLimits.tailBytes);
    const end = { outcome: report.outcome, ...(report.isTimedOut && { isExpired: true as const }) };
    const limit = limitReached(end, output, this.#afterKill.has(report.name ?? ""));
    // Of several workers nobody knows which took too much; each has a limit of its own that tells.
    if (limit === "memory" && job.processes === 1) return { limit };
    if (limit !== "time" || startMs === null) return undefined;
    const endedMs = endMs ?? report.sinceMs;
    const walltimeMs = report.limitMs || (job.walltimeMs ?? endedMs - startMs);
    const name = report.name ?? "";
    const readyMs = this.#readyMs.get(name);
    return { limit: "time", job: name, startMs, readyMs, endMs: endedMs, walltimeMs };
  }
}
