// A map may start its own cluster of batch jobs, and controls it through `MapBatchJobs`. That class releases idle
// jobs or keeps them for the next map, and reports the jobs' times and a failure to start. When a worker is lost,
// `endOf` finds out whether its job was killed for exceeding its memory or time limit.
import type { BatchJobs, JobEnd, ProvideOptions } from "@acme/futures";
import { type Deferred, deferred } from "@acme/runtime";
import type { AdaptOptions } from "./cluster-options.js";
import type { ClusterSetup } from "./cluster-setup.js";
import type { JobReport } from "./core/index.js";
import { ClusterClosedError } from "./errors.js";
import { readWalltime } from "./options/walltime.js";
import type { ClusterEvent } from "./shell/event-queue.js";
import { readTail } from "./shell/job-logs.js";
import { shellLimits } from "./shell/limits.js";
import type { Reconciler } from "./shell/reconciler.js";
import { mapWorkerCount } from "./sites/worker-count.js";

/** Matches memory kills in the job output of SLURM, LSF and PBS. SLURM reports `OverMemoryKill` only as FAILED. */
const memoryKillPattern = /exceeded (?:job )?memory limit|TERM_MEMLIMIT|job killed: v?mem/i;
const externalOutcomes: readonly JobReport["outcome"][] = ["preempted", "node-failed", "cancelled"];

/**
 * Returns the limit that ended a job, if any. With cgroups, the OOM killer ends one process and the job
 * continues. SLURM still reports that kill whenever and however the job ends, so it counts only if nothing
 * else explains the end.
 *
 * @param hasLostCall - whether a call in this job was killed earlier, which would explain an OOM report
 */
export function limitReached(
  { outcome, isExpired }: Pick<JobReport, "outcome" | "isExpired">,
  output: string,
  hasLostCall: boolean,
): JobEnd["limit"] | undefined {
  if (memoryKillPattern.test(output)) return "memory";
  if (isExpired || /CANCELLED AT \S+ DUE TO TIME LIMIT/.test(output)) return "time";
  if (hasLostCall || externalOutcomes.includes(outcome) || /CANCELLED AT/.test(output)) return;
  return outcome === "out-of-memory" || /oom.kill/i.test(output) ? "memory" : undefined;
}

/**
 * Adaptive scaling for a map. Each task may get a job, however short it seems. Unneeded pending jobs are
 * cancelled quickly, and one job is kept for retries.
 */
const mapAdaptOptions: AdaptOptions = { minimum: 1, targetDurationMs: 1, patienceMs: 5_000 };

interface ClusterView {
  readonly nWorkers: number;
  adapt(options: AdaptOptions): unknown;
  jobs(): JobReport[];
  on(name: "event", listener: (event: ClusterEvent) => void): unknown;
}

type ReconcilerView = Pick<Reconciler, "serveMap" | "reportRunning">;

/** Each cluster creates one, which follows the cluster's events from then on. `BatchJobs` documents its members. */
export class MapBatchJobs implements BatchJobs {
  readonly memoryBytes: number | undefined;
  #failedStart = deferred<string>();
  readonly #cluster: ClusterView;
  #bounds: AdaptOptions | undefined;
  /** Why the cluster submits no more jobs. Those that it has may still finish the map. */
  #stopReason: string | undefined;
  readonly #reconciler: ReconcilerView;
  readonly #setup: Pick<ClusterSetup, "driver" | "job" | "detached" | "options">;
  readonly #jobByWorker = new Map<string, string>();
  /** When the first worker of each job connected, unless the job ran under an earlier coordinator. */
  readonly #readyMs = new Map<string, number>();
  /** Jobs that have lost a call to SIGKILL. */
  readonly #jobsWithKill = new Set<string>();
  readonly #jobEnds = new Map<string, Deferred<JobReport | undefined>>();

  constructor(
    cluster: ClusterView,
    setup: Pick<ClusterSetup, "driver" | "job" | "detached" | "options">,
    reconciler: ReconcilerView,
  ) {
    this.#reconciler = reconciler;
    this.#cluster = cluster;
    this.#setup = setup;
    const { memoryBytes, processes } = setup.job;
    this.memoryBytes = memoryBytes === null ? undefined : Math.floor(memoryBytes / processes);
    cluster.on("event", (event) => this.#onClusterEvent(event));
  }

  get failedStart(): Promise<string> {
    return this.#failedStart.promise;
  }

  get mostWorkers(): number | undefined {
    return this.#bounds?.maximum;
  }

  get workers(): number {
    const jobs = this.#cluster
      .jobs()
      .filter(({ phase, isStandby }) => phase !== "over" && !isStandby);
    return Math.max(this.#cluster.nWorkers, jobs.length * this.#setup.job.processes);
  }

  releaseIdle(bounds: AdaptOptions = {}): void {
    const { job, detached, options } = this.#setup;
    const { processes } = job;
    // Prefer the size that a detached run requested. A process that takes over may inherit fewer jobs.
    const requested = (detached && options.nWorkers) ?? this.#cluster.nWorkers;
    this.#bounds = { maximum: Math.max(requested, 1), ...this.#bounds, ...bounds };
    const { maximum: workers = 0 } = this.#bounds;
    // The maximum must allow at least one whole job, which may have a whole node's workers.
    const maximum = workers === 0 ? 0 : Math.max(workers, processes);
    this.#reconciler.serveMap();
    // `adapt()` resumes submissions, even if they had been given up.
    this.#stopReason = undefined;
    try {
      this.#cluster.adapt({ ...mapAdaptOptions, ...this.#bounds, maximum });
    } catch (error) {
      if (!(error instanceof ClusterClosedError)) throw error;
    }
  }

  keepIdle(request: ProvideOptions, idleMs: number): void {
    const maximum = Math.max(
      this.#bounds?.maximum ?? this.#cluster.nWorkers,
      mapWorkerCount({ ...request, firstCalls: undefined }) ?? 1,
    );
    // A failure during this map must not fail the next one.
    if (this.#stopReason !== undefined) this.#failedStart = deferred();
    this.#stopReason = undefined;
    const intervalMs = 1_000;
    const waitCount = Math.ceil(idleMs / intervalMs);
    this.#bounds = { maximum, intervalMs, waitCount, patienceMs: idleMs };
  }

  /** @throws JobOptionError */
  walltimeMs(value: string | number): number {
    const { timeForm } = this.#setup.driver;
    return readWalltime({ name: "maxWalltime", value }, timeForm).walltimeMs ?? Infinity;
  }

  timeOf(worker: string): ReturnType<BatchJobs["timeOf"]> {
    const name = this.#jobByWorker.get(worker);
    const { startMs, endMs, limitMs } = this.#cluster.jobs().find((job) => job.name === name) ?? {};
    if (name === undefined || !startMs || !endMs || !limitMs) return undefined;
    return { job: name, startMs, readyMs: this.#readyMs.get(name), endMs, walltimeMs: limitMs };
  }

  get withoutWorkers(): string[] {
    const { job, detached } = this.#setup;
    const lacksWorkers = ({ name, phase, workers }: JobReport) =>
      phase !== "over" && workers < job.processes && detached?.running.includes(name ?? "");
    return this.#cluster.jobs().flatMap((one) => (lacksWorkers(one) ? (one.name ?? []) : []));
  }

  reserve(job: string, started: readonly string[]): Promise<void> {
    return this.#reconciler.reportRunning({ job, started });
  }

  noteKill(worker: string): void {
    const job = this.#jobByWorker.get(worker);
    if (job !== undefined) this.#jobsWithKill.add(job);
  }

  #hasJobs(): boolean {
    return this.#cluster.jobs().some(({ phase }) => phase !== "over");
  }

  #onClusterEvent(event: ClusterEvent): void {
    if (event.type === "error") this.#stopReason = event.message;
    if (this.#stopReason !== undefined && (this.#jobByWorker.size === 0 || !this.#hasJobs()))
      this.#failedStart.resolve(this.#stopReason);
    if (event.type === "worker" && event.change === "added") {
      this.#jobByWorker.set(event.address, event.job);
      const isNew =
        !this.#jobEnds.has(event.job) && !this.#setup.detached?.running.includes(event.job);
      if (isNew) this.#readyMs.set(event.job, event.atMs);
      if (!this.#jobEnds.has(event.job)) this.#jobEnds.set(event.job, deferred());
    }
    if (event.type === "job" && event.job.phase === "over") {
      this.#jobEnds.get(event.job.name ?? "")?.resolve(event.job);
    }
    for (const cache of [this.#jobByWorker, this.#jobEnds, this.#readyMs, this.#jobsWithKill]) {
      if (cache.size > shellLimits.maxRememberedWorkers)
        cache.delete(cache.keys().next().value as string);
    }
  }

  /** Returns the limit that ended a worker's job. Undefined if it ends for another reason, or does not end soon. */
  async endOf(worker: string): Promise<JobEnd | undefined> {
    const ended = this.#jobEnds.get(this.#jobByWorker.get(worker) ?? "")?.promise;
    const timeout = new Promise<undefined>((resolve) => {
      setTimeout(() => resolve(undefined), shellLimits.jobEndMs).unref();
    });
    const report = ended && (await Promise.race([ended, timeout]));
    if (!report?.ref) return undefined;
    const { driver, job } = this.#setup;
    const { startMs, endMs } = report;
    const output = await readTail(driver.logFile(job, report.ref), shellLimits.tailBytes);
    const end = { outcome: report.outcome, ...(report.isTimedOut && { isExpired: true as const }) };
    const limit = limitReached(end, output, this.#jobsWithKill.has(report.name ?? ""));
    // With several workers per job, we cannot tell which used the memory, and rely on their own memory
    // limits.
    if (limit === "memory" && job.processes === 1) return { limit };
    if (limit !== "time" || startMs === null) return undefined;
    const endedMs = endMs ?? report.sinceMs;
    const walltimeMs = report.limitMs || (job.walltimeMs ?? endedMs - startMs);
    const name = report.name ?? "";
    const readyMs = this.#readyMs.get(name);
    return { limit: "time", job: name, startMs, readyMs, endMs: endedMs, walltimeMs };
  }
}
