// The public base class of clusters whose workers are batch jobs. All decisions about jobs are made by the
// state machine in core/, which `Reconciler` drives. A detached run is a map that continues without the
// user's process; its coordinator is the process that currently drives it.

import { EventEmitter } from "node:events";
import { type Cluster, displayAs } from "@acme/cluster";
import type { Security } from "@acme/comm";
import type { BatchJobs } from "@acme/futures";
import { checkOptions, isAcmeError } from "@acme/protocol";
import { standardError, Timer } from "@acme/runtime";
import { cleanUpSync } from "@acme/runtime/files";
import {
  type Adaptive,
  type AdaptOptions,
  type ScaleTarget,
  targetJobCount,
  toAdaptRules,
} from "./cluster-options.js";
import type { ClusterSetup } from "./cluster-setup.js";
import { type AdaptRules, type JobReport, slotName, view } from "./core/index.js";
import { ClusterClosedError, JobClusterError } from "./errors.js";
import { MapBatchJobs } from "./jobs-of-map.js";
import { threadsPerWorker } from "./options/job-options.js";
import { prologueFailures, prologueFailuresPath } from "./prologue.js";
import {
  type ClusterContact,
  detachContact,
  saveCluster,
  toSavedCluster,
} from "./scheduler/detached-file.js";
import { type ClusterEvent, EventQueue } from "./shell/event-queue.js";
import { readTail } from "./shell/job-logs.js";
import { shellLimits } from "./shell/limits.js";
import { type LogEntry, Reconciler } from "./shell/reconciler.js";
import type { JobWatch } from "./shell/watchdog.js";
import { WorkerFeed } from "./shell/worker-feed.js";

/** Events emitted by a {@link JobQueueCluster}. */
export interface JobQueueEvents {
  /** Emitted for every cluster event, as yielded by `events()`. */
  event: [event: ClusterEvent];
  /** Emitted when the state of a job changes. */
  job: [report: JobReport];
  /** Emitted for each log message; see also `logLevel`. */
  log: [entry: LogEntry];
}

/** Options of {@link JobQueueCluster.waitForWorkers}. */
export interface WaitForWorkersOptions {
  /** Timeout in milliseconds; default: none. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the wait. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link JobQueueCluster.logs}. */
export interface LogsOptions {
  /** Names of the jobs whose logs to read; default: all. */
  readonly jobs?: readonly string[] | undefined;
  /** Number of bytes to read from the end of each log; default 65,536. */
  readonly tailBytes?: number | undefined;
}

/** Derives all poll intervals from one. Steady polls can be rare, since the scheduler notices lost workers first. */
const pollIntervals = (pollMs: number) => ({
  pollWaitingMs: pollMs,
  pollSteadyMs: 10 * pollMs,
  pollAfterChangeMs: pollMs,
});

/** Base class of the clusters whose workers run as batch jobs. */
export abstract class JobQueueCluster extends EventEmitter<JobQueueEvents> implements Cluster {
  /** @internal The interface through which a map manages the jobs of a cluster that it has started. */
  readonly batchJobs: BatchJobs | undefined;
  readonly #setup: ClusterSetup;
  readonly #feed: WorkerFeed;
  readonly #watchdog: JobWatch;
  readonly #reconciler: Reconciler;
  readonly #readers = new Set<EventQueue>();
  #adaptive: Adaptive | undefined;
  /** Chains `scale()` and `adapt()` calls, so that they take effect in order. */
  #resizeChain: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** Keeps the process alive, whatever the jobs and the scheduler do. */
  readonly #keepAliveTimer = setInterval(() => {}, shellLimits.keepAliveMs);
  #hasWarned = false;
  readonly #failedLines = new Set<string>();
  /** The reason that clients receive when the cluster closes. */
  #closeReason = "the cluster of jobs was closed";
  #hasEnded = false;

  /** Use `start()` of a batch system's own class. */
  protected constructor(setup: ClusterSetup) {
    super();
    this.#setup = setup;
    const { driver, job, commands, scheduler, options } = setup;
    this.#feed = new WorkerFeed(() => scheduler.address, setup.security);
    this.#watchdog = setup.watchdog;
    const { startTimeoutMs: startMs, drainTimeoutMs: drainMs } = options;
    this.#reconciler = new Reconciler({
      driver,
      job,
      script: () => this.jobScript(),
      name: setup.directory.name,
      tag: setup.tag,
      nonWorkerJobs: scheduler.ref === null ? [] : [slotName(scheduler.ref)],
      commands,
      feed: this.#feed,
      hostsScheduler: scheduler.place === "process",
      watchdog: this.#watchdog,
      kept: setup.detached,
      limits: {
        ...(startMs && { startMs }),
        ...(drainMs && { drainMs }),
        sharesQuota: options.sharesQuota === true,
        continuesCalls: options.continuesCalls === true,
        ...(driver.arraySize && { arraySize: driver.arraySize }),
        ...(driver.pollMs && pollIntervals(driver.pollMs)),
      },
      onChanged: (job) => {
        setup.startGate?.observe(job);
        this.emit("job", job);
        this.#emitEvent({ type: "job", job, atMs: Date.now() });
        if (job.phase === "up") void this.#warnOfFailedPrologue();
      },
      onNotification: (notification) => this.#emitEvent({ ...notification, atMs: Date.now() }),
      onLog: (entry) => this.#log(entry),
    });
    this.batchJobs = new MapBatchJobs(this, setup, this.#reconciler);
    scheduler.onSubmitted = (ref) => this.#reconciler.markNonWorker(ref);
    const adoptedJobs = setup.detached?.found ?? setup.adopted?.refs.map((ref) => ({ ref }));
    if (adoptedJobs !== undefined) this.#reconciler.adopt(adoptedJobs, setup.adopted?.wantedJobs);
    void scheduler.ended.then(({ reason, who = "the scheduler" }) => {
      if (this.#closing !== undefined) return;
      const message = `${who} ended: ${reason}`;
      this.#closeReason = message;
      this.#log({ level: "error", text: message });
      this.#emitEvent({ type: "error", code: "SCHEDULER_ENDED", message, atMs: Date.now() });
      void this.close();
    });
  }

  /** Whether the jobs also start Dask workers (the `python` option). */
  get startsPython(): boolean {
    return this.#setup.job.python !== null;
  }

  /** @internal The advice shown when a user tries to send the cluster to a task or return it from one. */
  get [Symbol.for("acme.advice")]() {
    return "await Client.connect() inside of the function connects to the cluster that runs it";
  }

  /** The scheduler's address, such as `tls://10.0.0.1:8786`. */
  get schedulerAddress(): string {
    return this.#setup.scheduler.address;
  }

  /** TLS credentials for clients and workers, including a private key; undefined without encryption. */
  get security(): Security | undefined {
    return this.#setup.security;
  }

  /** Name of the cluster, as used by `acme status`. */
  get name(): string {
    return this.#setup.directory.name;
  }

  /** URL of the dashboard, including its access token; null if the scheduler runs on another machine. */
  get dashboardLink(): string | null {
    return this.#setup.scheduler.dashboardLink;
  }

  /** Number of requested workers, including those of pending jobs. */
  get nWorkers(): number {
    return this.#reconciler.state.wantedJobs * this.#setup.job.processes;
  }

  /** Number of tasks that each worker runs at once. */
  get threadsPerWorker(): number {
    return threadsPerWorker(this.#setup.job);
  }

  /** Number of connected workers. */
  get nRegistered(): number {
    return view.countRegistered(this.#reconciler.state);
  }

  /** Tag that identifies the cluster's jobs in the queue, if the batch system supports comments. */
  get tag(): string {
    return this.#setup.tag;
  }

  /** Returns the job script exactly as it is submitted. */
  jobScript(): string {
    const { startGate, script } = this.#setup;
    return startGate?.isOpen ? startGate.laterScript : script;
  }

  /**
   * Scales the cluster to a fixed size by submitting or gracefully retiring jobs. Jobs that die are replaced.
   *
   * @param target - a number of workers, or `{ workers, jobs, cores, memory }`, rounded up to whole jobs
   * @returns once the jobs are submitted; see {@link waitForWorkers}
   * @throws SubmitError with the batch system's message and the script; JobClusterError, ClusterClosedError
   */
  async scale(target: number | ScaleTarget): Promise<void> {
    const jobs = targetJobCount(target, this.#setup.job);
    this.#adaptive = undefined;
    this.#resizeChain = this.#resizeChain.then(() => this.#reconciler.refreshLoad(jobs));
    await this.#resizeChain;
    await this.#reconciler.request({ type: "scale", jobs });
  }

  /**
   * Scales the number of jobs with the workload, until `stop()` or the next `scale()`. Scales up as soon as the work
   * exceeds `targetDurationMs`, counting pending jobs; scales down by retiring idle jobs after moving their results.
   * Stops submitting if jobs can never run or keep failing; `waitForWorkers` and an `error` event report why.
   *
   * @throws JobClusterError, ClusterClosedError
   * @example
   * ```ts
   * const adaptive = cluster.adapt({ minimum: 2, maximumJobs: 20 });
   * await map.compute({ client });
   * adaptive.stop();
   * ```
   */
  adapt(options: AdaptOptions = {}): Adaptive {
    const rules = toAdaptRules(options, this.#setup.job);
    if (this.#closing !== undefined) throw new ClusterClosedError("The cluster is closed");
    this.#setAdaptRules(rules);
    const isActive = () => this.#adaptive === adaptive && this.#closing === undefined;
    const adaptive: Adaptive = {
      get isActive() {
        return isActive();
      },
      stop: () => {
        if (!isActive()) return;
        this.#adaptive = undefined;
        this.#setAdaptRules(null);
      },
    };
    this.#adaptive = adaptive;
    return adaptive;
  }

  /**
   * Yields cluster events until the cluster closes or `signal` aborts. Slow readers get a `missed` event.
   *
   * @example
   * ```ts
   * for await (const event of cluster.events({ signal })) {
   *   if (event.type === "job") console.log(event.job.name, event.job.phase, event.job.reason);
   * }
   * ```
   */
  events(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterableIterator<ClusterEvent, undefined> {
    checkOptions(["signal"], options);
    const queue = new EventQueue((one) => this.#readers.delete(one), options.signal);
    if (this.#hasEnded) queue.end();
    else if (!options.signal?.aborted) this.#readers.add(queue);
    return queue;
  }

  /**
   * Waits until at least `count` workers are connected; by default, all requested ones.
   *
   * @throws WorkersNotStartedError on timeout, or with the batch system's reason once they cannot start
   */
  async waitForWorkers(count = this.nWorkers, options: WaitForWorkersOptions = {}): Promise<void> {
    checkOptions(["timeoutMs", "signal"], options);
    if (!Number.isSafeInteger(count) || count < 0) {
      throw new JobClusterError(`there cannot be ${count} workers to wait for`);
    }
    const { timeoutMs = null, signal } = options;
    await this.#reconciler.request({ type: "wait", workers: count, timeoutMs }, signal);
  }

  /** Returns all active jobs, followed by the most recently ended ones. */
  jobs(): JobReport[] {
    const { now, past } = view.jobs(this.#reconciler.state);
    return [...now, ...past];
  }

  /** Returns the end of each job's log, by job name. */
  async logs(options: LogsOptions = {}): Promise<Map<string, string>> {
    checkOptions(["jobs", "tailBytes"], options);
    const { jobs, tailBytes = 65_536 } = options;
    const { driver, job } = this.#setup;
    const logs = new Map<string, string>();
    for (const { name, ref } of this.jobs()) {
      if (name === null || ref === null || jobs?.includes(name) === false) continue;
      logs.set(name, await readTail(driver.logFile(job, ref), tailBytes));
    }
    return logs;
  }

  /**
   * Leaves the jobs and the scheduler running after this process exits; clients stay connected. Lost jobs are not
   * replaced until a process attaches, and all jobs are cancelled when the scheduler ends.
   *
   * @param options - `signal`: aborts, leaving the cluster attached
   * @returns plain data to pass to `attach()`, in any process of this user
   * @throws DetachError if the scheduler runs in this process, ClusterClosedError
   * @example
   * ```ts
   * const cluster = await SLURMCluster.start({ cores: 4, scheduler: { in: "job" }, nWorkers: 10 });
   * const contact = await cluster.detach();
   * const again = await SLURMCluster.attach(contact);
   * await again.close();
   * ```
   */
  async detach(options: { signal?: AbortSignal | undefined } = {}): Promise<ClusterContact> {
    checkOptions(["signal"], options);
    if (this.#closing !== undefined) throw new ClusterClosedError("The cluster is closed");
    const contact = detachContact(this.#setup);
    await this.#reconciler.request({ type: "detach" }, options.signal);
    this.#closing = Promise.resolve();
    this.#reconciler.stop();
    const { state } = this.#reconciler;
    const jobs = { wantedJobs: state.wantedJobs, refs: view.refs(state) };
    const setup = { ...this.#setup, script: this.jobScript() };
    const marker = saveCluster(toSavedCluster(setup, contact, jobs));
    const { scheduler } = this.#setup;
    this.#watchdog.detach({ marker, directory: contact.folder, scheduler: scheduler.ref });
    await Promise.all([this.#feed.close(), scheduler.release()]);
    this.#endEvents();
    return contact;
  }

  /** Lets the process exit while the cluster is running, which cancels its jobs. */
  unref(): void {
    this.#keepAliveTimer.unref();
    this.#setup.scheduler.unref();
  }

  /**
   * Shuts down workers, jobs and scheduler, and resolves once the jobs have left the queue. Safe to call twice.
   *
   * @param options - `drain`: let running tasks finish first
   */
  async close(options: { readonly drain?: boolean | undefined } = {}): Promise<void> {
    checkOptions(["drain"], options);
    this.#closing ??= this.end(options.drain ?? false);
    return this.#closing;
  }

  /** Closes the cluster at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Implements `close()`. Called only once. */
  protected async end(drain: boolean): Promise<void> {
    this.#keepAliveTimer.ref();
    const { directory, ownLogs, detached } = this.#setup;
    detached?.runProcess.exitIfDisplaced();
    if (detached?.runProcess.coordinates === false) {
      // This process only submits jobs, so leave them running for the coordinator.
      this.#reconciler.stop();
      await this.#feed.close();
      this.#endEvents();
      return;
    }
    const { closeMs, closeExtraMs } = shellLimits;
    const drainMs = this.#reconciler.state.limits.drainMs + closeExtraMs;
    const timeout = new AbortController();
    new Timer(() => timeout.abort(), drain ? drainMs : closeMs).unref();
    // Refresh the list of workers, so that newly connected ones are drained too.
    if (drain) await this.#reconciler.refreshLoad(0);
    const stopsWorkers = this.#setup.scheduler.place !== "elsewhere";
    const jobsEnded = this.#reconciler.request(
      { type: "close", drain, stopsWorkers },
      timeout.signal,
    );
    const haveJobsEnded = jobsEnded.then(
      () => true,
      () => false,
    );
    if (drain) await haveJobsEnded;
    // Closing the scheduler also stops its workers, so their jobs exit without being cancelled.
    const isSchedulerClosed = await this.#closeScheduler();
    if ((await haveJobsEnded) && isSchedulerClosed) this.#releaseWatchdog();
    else this.#delegateToWatchdog();
    this.#reconciler.stop();
    await this.#feed.close();
    await this.#warnOfFailedPrologue();
    // A detached run keeps its directory until the run ends, since another coordinator may follow.
    if (detached === undefined) directory.remove();
    this.#endEvents();
    // On NFS the folder stays if this process runs in one of the jobs; `removeOldLogs` deletes it later.
    if (ownLogs !== null && !this.#hasWarned) cleanUpSync(ownLogs);
  }

  /** Warns once about each failed prologue line. Like any warning, this causes the logs to be kept. */
  async #warnOfFailedPrologue(): Promise<void> {
    const { directory, job } = this.#setup;
    if (job.prologue.length === 0) return;
    const failureLog = await readTail(prologueFailuresPath(directory.name), shellLimits.tailBytes);
    const logHint = job.logDirectory === null ? "" : `; its output is in ${job.logDirectory}`;
    for (const failure of prologueFailures(job.prologue, failureLog)) {
      if (this.#failedLines.has(failure)) continue;
      this.#failedLines.add(failure);
      const advice =
        "The job continues without it. Correct the line, or add || true if it may fail";
      this.#log({ level: "warn", text: `${failure}\n${advice}${logHint}` });
    }
  }

  async #closeScheduler(): Promise<boolean> {
    try {
      await this.#setup.scheduler.close(this.#closeReason);
      return true;
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#log({ level: "warn", text: error.message });
      return false;
    }
  }

  /** Dismisses the watchdog, unless it must still cancel late jobs from an unanswered submission. */
  #releaseWatchdog(): void {
    if (view.mayHaveLateJobs(this.#reconciler.state, Date.now())) this.#watchdog.takeOver();
    else this.#watchdog.dismiss();
  }

  #delegateToWatchdog(): void {
    if (this.#setup.detached !== undefined) return;
    this.#watchdog.takeOver();
    const text = "the queue still has jobs of this cluster: a watchdog process will cancel them";
    this.#log({ level: "warn", text });
  }

  #endEvents(): void {
    this.#hasEnded = true;
    clearInterval(this.#keepAliveTimer);
    for (const reader of [...this.#readers]) reader.end();
  }

  #setAdaptRules(rules: AdaptRules | null): void {
    this.#resizeChain = this.#resizeChain.then(() => this.#reconciler.adapt(rules));
  }

  #emitEvent(event: ClusterEvent): void {
    this.emit("event", event);
    for (const reader of this.#readers) reader.push(event);
  }

  #log(entry: LogEntry): void {
    if (entry.level !== "info") this.#hasWarned = true;
    this.emit("log", entry);
    const levelOrder = ["info", "warn", "error", "silent"];
    const { logLevel = "warn" } = this.#setup.options;
    if (levelOrder.indexOf(entry.level) < levelOrder.indexOf(logLevel)) return;
    standardError.write(`${this.constructor.name}: ${entry.text}\n`);
  }
}

displayAs(JobQueueCluster, (cluster) => ({
  name: cluster.constructor.name,
  summary: `${cluster.schedulerAddress}, ${cluster.nRegistered} of ${cluster.nWorkers} workers`,
  rows: { name: cluster.name },
  link: cluster.dashboardLink,
}));
