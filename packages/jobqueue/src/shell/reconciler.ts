// Performs the I/O for the core, the state machine in ../core that decides which jobs to submit and cancel.
// It turns the actions in the core's outbox into batch system commands and scheduler requests, and feeds
// their results back as events.

import { TurnLoop } from "@acme/comm";
import { ProgramError } from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import type { DetachedSetup } from "../cluster-setup.js";
import {
  type AdaptRules,
  type AdoptedJob,
  type JobReport,
  type Notification,
  newOutbox,
  newState,
  type OrphanResultPolicy,
  type ReconcileEvent,
  type ReconcileLimits,
  type ReconcileOutbox,
  type ReconcileState,
  type Submission,
  type SubmitFailure,
  slotName,
  step,
  view,
} from "../core/index.js";
import type { BatchDriver, JobRef } from "../drivers/driver.js";
import {
  ClusterClosedError,
  CommandError,
  SubmitError,
  WorkersNotStartedError,
} from "../errors.js";
import { expectedPython, type ResolvedJob, threadsPerWorker } from "../options/job-options.js";
import type { CommandRunner } from "./commands.js";
import { readTail } from "./job-logs.js";
import { JobReporter } from "./job-reporter.js";
import { shellLimits } from "./limits.js";
import { QueuePoll } from "./queue-poll.js";
import { isTooMany } from "./transient.js";
import type { JobWatch } from "./watchdog.js";
import type { StartedTasks, WorkerFeed } from "./worker-feed.js";

export interface ReconcilerOptions {
  readonly driver: BatchDriver;
  readonly job: ResolvedJob;
  /** Returns the script for the jobs that are submitted now. */
  readonly script: () => string;
  /** Name of the cluster. */
  readonly name: string;
  /** The tag that identifies our jobs in the queue. */
  readonly tag: string;
  /** Names of jobs that have the tag but are not worker jobs. */
  readonly nonWorkerJobs: readonly string[];
  readonly commands: CommandRunner;
  readonly feed: WorkerFeed;
  /** Whether the scheduler runs in this process. */
  readonly hostsScheduler: boolean;
  readonly watchdog: JobWatch;
  /** Set if the cluster belongs to a detached run. */
  readonly kept?: DetachedSetup | undefined;
  readonly limits: Partial<ReconcileLimits>;
  readonly onChanged: (report: JobReport) => void;
  readonly onNotification: (notification: Notification) => void;
  readonly onLog: (entry: LogEntry) => void;
}

export type LogEntry = ReconcileOutbox["log"][number];

type Request = Extract<ReconcileEvent, { requestId: number }>;
type WithoutId<T> = T extends unknown ? Omit<T, "requestId"> : never;

function classifyFailure(error: unknown): SubmitFailure {
  if (!(error instanceof CommandError)) return "refused";
  if (error.transient) return "busy";
  return isTooMany(error.stderr) ? "too-many" : "refused";
}

const nowMs = (): number => performance.timeOrigin + performance.now();

/**
 * Each cluster has one. Its public methods mostly post an event to the core, and `#applyOutbox` dispatches the
 * core's actions to the private methods that follow it. It runs from construction until `stop()`, which rejects
 * pending requests and cancels no jobs.
 */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #state: ReconcileState;
  readonly #loop: TurnLoop<ReconcileEvent, ReconcileOutbox>;
  readonly #pendingRequests = new Map<number, Deferred>();
  readonly #poll: QueuePoll;
  readonly #reporter: JobReporter;
  #nextRequestId = 0;
  #submitFailure: unknown;
  #workerPollTimer: NodeJS.Timeout | undefined;
  #stopped = false;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#poll = new QueuePoll(options.driver, options.commands, options.kept?.listed);
    const { processes, requeue: requeues, walltimeMs } = options.job;
    const { tag, nonWorkerJobs, limits, kept } = options;
    const processCounts = { processes, pythonProcesses: expectedPython(options.job)?.workers };
    const detached = kept?.detached;
    this.#state = newState({
      ...processCounts,
      requeues,
      walltimeMs,
      tag,
      nonWorkerJobs,
      limits,
      detached,
    });
    const { name: cluster, job, feed } = options;
    const jobs = () => view.jobs(this.#state);
    this.#reporter = new JobReporter(feed, { cluster, jobName: job.jobName, jobs });
    this.#loop = new TurnLoop({
      step: (events, now) => {
        const out = newOutbox();
        const endedCalls = kept?.runProcess.endedCalls();
        const isSupervised = kept?.runProcess.isSupervised?.();
        const progress =
          endedCalls === undefined ? [] : [{ type: "progress", endedCalls, isSupervised } as const];
        step(this.#state, [...progress, ...events], now, out);
        return out;
      },
      act: (out) => this.#applyOutbox(out),
      onCrash: (error) => this.#crash(error),
      // The cluster itself keeps the process alive, until `unref()` is called.
      keepsAlive: false,
    });
  }

  get state(): ReconcileState {
    return this.#state;
  }

  /** Posts a request; resolves when the core answers it. */
  request(request: WithoutId<Request>, signal?: AbortSignal | undefined): Promise<void> {
    if (this.#stopped) return Promise.reject(new ClusterClosedError("The cluster is closed"));
    if (signal?.aborted) return Promise.reject(signal.reason);
    const requestId = this.#nextRequestId;
    this.#nextRequestId += 1;
    const onAbort = () => {
      this.#pendingRequests.get(requestId)?.reject(signal?.reason);
      this.#pendingRequests.delete(requestId);
      this.#loop.post({ type: "request-gone", requestId });
    };
    signal?.addEventListener("abort", onAbort, { once: true });
    const reply = deferred();
    this.#pendingRequests.set(requestId, reply);
    this.#loop.post({ ...request, requestId } as ReconcileEvent);
    return reply.promise.finally(() => signal?.removeEventListener("abort", onAbort));
  }

  /** Refreshes the workers' load before scaling down to `jobs`, since it determines which jobs are retired. */
  async refreshLoad(jobs: number): Promise<void> {
    if (this.#stopped || jobs >= this.#state.slots.size) return;
    const { feed } = this.#options;
    const bySlot = await feed.fetchWorkers(true).catch(() => null);
    const { nextTaskMs } = feed;
    if (bySlot !== null) {
      this.#loop.post({ type: "workers", bySlot, isFresh: true, nextTaskMs });
    }
  }

  /** @param rules - null stops adaptive scaling and keeps the current size */
  adapt(rules: AdaptRules | null): void {
    if (!this.#stopped) this.#loop.post({ type: "adapt", rules });
  }

  /** Tells the core that from now on the jobs serve a single map. */
  serveMap(): void {
    if (!this.#stopped) this.#loop.post({ type: "serve-map" });
  }

  /**
   * Sends the scheduler the jobs in which tasks may be running. The scheduler does not restart those tasks
   * until a later report releases them. So nothing is sent to a scheduler that may outlive this process,
   * since that report might never come.
   */
  async reportRunning(started?: StartedTasks): Promise<void> {
    const { feed, hostsScheduler } = this.#options;
    if (this.#stopped || !hostsScheduler) return;
    await feed.reportRunning(view.runningJobs(this.#state, nowMs()), started).catch(() => {
      setTimeout(() => void this.reportRunning(), shellLimits.workerPollSteadyMs).unref();
    });
  }

  /** Takes over the jobs of another process. @param jobs - the target number; default: those found */
  adopt(found: readonly AdoptedJob[], jobs = found.filter((job) => !job.isStandby).length): void {
    this.#loop.post({ type: "adopt", jobs, found });
  }

  /** Marks a job that has our tag as not being a worker job, so that it is not adopted. */
  markNonWorker(job: JobRef): void {
    if (!this.#stopped) this.#loop.post({ type: "other-job", name: slotName(job) });
  }

  stop(): void {
    this.#stopped = true;
    this.#loop.stop();
    this.#reporter.end();
    clearTimeout(this.#workerPollTimer);
    for (const { reject } of this.#pendingRequests.values()) {
      reject(new ClusterClosedError("The cluster is closed"));
    }
    this.#pendingRequests.clear();
  }

  #applyOutbox(out: ReconcileOutbox): void {
    const { kept, name } = this.#options;
    if (out.demand !== null) kept?.runProcess.onDemand(name, out.demand);
    for (const jobs of out.submit) void this.#submit(jobs);
    if (out.cancel.length > 0) void this.#cancel(out.cancel);
    for (const policy of new Set(out.retire.map((one) => one.orphanResults))) {
      const retirements = out.retire.filter((one) => one.orphanResults === policy);
      void this.#retire(retirements, policy);
    }
    for (const { slot, ref } of out.tail) void this.#readLogTail(slot, ref);
    if (out.poll) void this.#pollQueue();
    if (out.targetRequestMs !== null) void this.#requestTarget(out.targetRequestMs);
    if (out.workersToRetire !== null) void this.#requestRetireChoice(out.workersToRetire);
    if (out.forecast !== null)
      void this.#options.feed.reportForecast(this.#options.tag, out.forecast);
    if (out.reportRunning) void this.reportRunning();
    for (const notification of out.notifications) this.#options.onNotification(notification);
    for (const entry of out.log) this.#options.onLog(entry);
    for (const report of out.changed) this.#options.onChanged(report);
    this.#reply(out.replies);
    this.#reporter.scheduleCheck();
    this.#scheduleWorkerPoll();
  }

  async #submit(jobs: Submission): Promise<void> {
    const { driver, job, commands, watchdog, kept } = this.#options;
    const { submission, count, isStandby } = jobs;
    const script = (isStandby && kept?.standbyScript) || this.#options.script();
    // Check just before the command runs. While it was queued, the run may have ended or been taken over.
    const onStart = () => {
      kept?.runProcess.exitIfDisplaced();
      if (kept?.runProcess.maySubmit() === false) throw new ClusterClosedError("the run is ending");
    };
    watchdog.submitting();
    try {
      const stdout = await commands.run({ ...driver.submit(script, count, job), onStart });
      const refs = driver.parseSubmit(stdout, count);
      watchdog.submitted(refs);
      kept?.submitted(refs, jobs);
      this.#loop.post({ type: "submitted", submission, refs });
    } catch (error) {
      const reason = classifyFailure(error);
      // After a `busy` failure the jobs may still appear, so the watchdog must keep expecting them.
      if (reason !== "busy") watchdog.submitted([]);
      if (reason === "refused") this.#submitFailure = error;
      const { message } = error as Error;
      this.#loop.post({ type: "submit-failed", submission, why: reason, message });
    }
  }

  /** Cancels jobs. Errors are only logged, since the core cancels again if a job outlasts its deadline. */
  async #cancel(refs: readonly JobRef[]): Promise<void> {
    const { driver, commands, onLog, kept } = this.#options;
    const onStart = () => {
      kept?.runProcess.exitIfDisplaced();
      kept?.cancelling(refs);
    };
    for (const command of driver.cancel(refs)) {
      try {
        await commands.run({ ...command, onStart });
      } catch (error) {
        onLog({ level: "warn", text: `jobs were not cancelled: ${(error as Error).message}` });
      }
    }
  }

  /** Retires all workers in one request, so that none hands its results to another retiring worker. */
  async #retire(
    retirements: ReconcileOutbox["retire"],
    orphanResults: OrphanResultPolicy,
  ): Promise<void> {
    const { feed, onLog } = this.#options;
    const workers = retirements.flatMap((one) => one.workers);
    const withinMs = Math.max(...retirements.map((one) => one.withinMs));
    let result: Awaited<ReturnType<WorkerFeed["retire"]>> = { staying: workers, lost: [] };
    try {
      result = await feed.retire(workers, { timeoutMs: withinMs, orphanResults });
    } catch (error) {
      // A timeout is normal for a job near its time limit, for example if the limit was extended.
      const level = orphanResults === "wait" ? "info" : "warn";
      onLog({ level, text: `workers were not retired: ${(error as Error).message}` });
    }
    for (const { slot, workers: jobWorkers } of retirements) {
      const ok = jobWorkers.every((address) => !result.staying.includes(address));
      const isLost = jobWorkers.some((address) => result.lost.includes(address));
      this.#loop.post({ type: "retired", slot, ok, isLost });
    }
  }

  async #readLogTail(slot: number, ref: JobRef): Promise<void> {
    const { driver, job } = this.#options;
    const text = await readTail(driver.logFile(job, ref), shellLimits.tailBytes);
    this.#loop.post({ type: "log-tail", slot, text });
  }

  async #pollQueue(): Promise<void> {
    const askedMs = nowMs();
    try {
      const statuses = await this.#poll.query(view.refs(this.#state));
      this.#loop.post({ type: "polled", askedMs, statuses });
    } catch (error) {
      this.#loop.post({ type: "poll-failed", message: (error as Error).message });
    }
  }

  /** Asks the scheduler how many Node and Python workers would finish the current work in `targetDurationMs`. */
  async #requestTarget(targetDurationMs: number): Promise<void> {
    const { feed, job } = this.#options;
    const jobs = view.refs(this.#state).map(slotName);
    const python = expectedPython(job);
    const pythonFilter = { lang: "py", ...(python?.areNamed && { jobs }) };
    const targets = Promise.all([
      feed.fetchTarget(targetDurationMs, threadsPerWorker(job), { lang: "js", jobs }),
      python === null
        ? 0
        : feed.fetchTarget(targetDurationMs, python.threadsPerWorker, pythonFilter),
    ]);
    // If the scheduler is too busy to answer, keep the current size.
    const [workers, pythonWorkers] = await targets.catch(() => [null, 0] as const);
    this.#loop.post({ type: "wished", workers, pythonWorkers });
  }

  /** Asks the scheduler which `n` workers it can best spare. */
  async #requestRetireChoice(n: number): Promise<void> {
    const jobs = view.refs(this.#state).map(slotName);
    const workers = await this.#options.feed
      .workersToRetire(n, { lang: "js", jobs })
      .catch(() => []);
    this.#loop.post({ type: "who-goes", workers });
  }

  #reply(replies: ReconcileOutbox["replies"]): void {
    for (const reply of replies) {
      const pending = this.#pendingRequests.get(reply.requestId);
      this.#pendingRequests.delete(reply.requestId);
      if (reply.type === "done") pending?.resolve();
      else pending?.reject(this.#toError(reply));
    }
  }

  #toError({ code, message }: Extract<ReconcileOutbox["replies"][number], { type: "failed" }>) {
    if (code === "SUBMIT_FAILED") {
      return new SubmitError(message, this.#options.script(), this.#submitFailure);
    }
    if (code === "CLOSED") return new ClusterClosedError(message);
    return new WorkersNotStartedError(message);
  }

  /** Schedules the next query for the scheduler's workers, as long as there are any jobs. */
  #scheduleWorkerPoll(): void {
    if (this.#workerPollTimer !== undefined || this.#stopped || this.#state.slots.size === 0)
      return;
    if (this.#state.detached?.coordinates === false) return;
    const { workerPollWaitingMs, workerPollSteadyMs } = shellLimits;
    const pauseMs = view.expectsWorkerChanges(this.#state)
      ? workerPollWaitingMs
      : workerPollSteadyMs;
    this.#workerPollTimer = setTimeout(() => void this.#pollWorkers(), pauseMs).unref();
  }

  async #pollWorkers(): Promise<void> {
    try {
      const { feed } = this.#options;
      // Only fresh load figures show whether a worker has finished its last tasks.
      const isFresh = view.isAnyFinishing(this.#state);
      const bySlot = await feed.fetchWorkers(isFresh);
      const { nextTaskMs } = feed;
      this.#workerPollTimer = undefined;
      this.#loop.post({ type: "workers", bySlot, isFresh, nextTaskMs });
    } catch {
      // The scheduler is busy or closing. The cluster detects its end separately.
      this.#workerPollTimer = undefined;
      this.#scheduleWorkerPoll();
    }
  }

  #crash(error: unknown): void {
    this.stop();
    // This is a bug in acme, and the state can no longer be trusted, so crash the process.
    setImmediate(() => {
      throw new ProgramError("the reconcile loop of a cluster of jobs failed", { cause: error });
    });
  }
}
