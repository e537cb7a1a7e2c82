// The coordinator, which is the current owner of a detached run. It resumes the run, and either ends it or hands it
// over to the next coordinator. It runs beside a job's worker or on the submitting machine. The entry point is
// `coordinate`.

import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { readStartedCalls, startedCallsFolder } from "@acme/calls/begun-calls";
import type { JobDemand, RunJob, RunProcess } from "@acme/futures";
import { isAcmeError } from "@acme/protocol";
import { isOwned, type Ownership, recordLimits } from "@acme/runs";
import { setTypedFolder } from "@acme/runtime";
import { timeLimitSignal } from "@acme/runtime/values";
import { endRun, pendingOutcome } from "../control/end-run.js";
import { FolderHandle } from "../control/folder-handle.js";
import { runWaitingSubmissions } from "../control/start-waiting.js";
import { detachLimits } from "../core/detach-limits.js";
import { copyInputs } from "../inputs/inputs.js";
import type { Coordinator, MemoryKill } from "../options/coordinator-info.js";
import { programState } from "../options/program-state.js";
import { MapRun } from "../run/map-run.js";
import {
  type CoordinatorState,
  type DetachRequest,
  dashboardPath,
  freeReserve,
  type RunEnd,
  readProgress,
  readRecord,
  writeJson,
  writeRecord,
} from "../status/records.js";
import { getRunJobs, lastErrorOutput } from "../status/status.js";
import { restoreSubmitted } from "../stored/restore-run.js";
import { abandonReason, hasSuccessor, isPermanent, shouldExit } from "./core/handover.js";
import { type CoordinatorOrigin, exitCodes } from "./job-place.js";
import { ProgressRecord } from "./progress-record.js";
import { commonJobSettings, countLaterStarts, print } from "./run-process.js";

/** @internal */
export const listRunJobs = async (run: DetachRequest): Promise<readonly RunJob[]> =>
  (await getRunJobs(run)?.list()) ?? [];

/** @internal Coordinates a run until it has ended. Exits the process if the run is handed over instead. */
export const coordinate = (
  run: DetachRequest,
  owner: Ownership,
  origin: CoordinatorOrigin,
): Promise<void> => new RunCoordinator(run, owner, origin).coordinate();

/**
 * Lives as long as its process. `coordinate` records the start, computes the map and ends the run. Meanwhile the
 * watchers may stop the map (on cancellation) or exit the process (to hand over, or if it was replaced).
 */
class RunCoordinator {
  readonly #run: DetachRequest;
  readonly #owner: Ownership;
  readonly #origin: CoordinatorOrigin;
  readonly #handle: FolderHandle;
  readonly #progress: ProgressRecord;
  /** The state that the previous coordinator recorded. Empty if there was none. */
  readonly #previousState: CoordinatorState;
  #state: CoordinatorState;
  /** Aborted to stop the run, with a `RunEnd` as the reason. */
  readonly #stopController = new AbortController();
  #isHandingOver = false;
  #hasEnded = false;
  #hasFullDisk = false;
  /** Whether the worker in this coordinator's job is running. */
  #hasWorker = true;
  #isSupervised = false;
  #laterStarts = { count: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(run: DetachRequest, owner: Ownership, origin: CoordinatorOrigin) {
    this.#run = run;
    this.#owner = owner;
    this.#origin = origin;
    this.#handle = new FolderHandle(run);
    this.#progress = new ProgressRecord(run, () => this.#exitIfDisplaced());
    this.#previousState = readRecord(run, "-state") ?? {};
    this.#state = this.#previousState;
  }

  async coordinate(): Promise<void> {
    const run = this.#run;
    const { job } = this.#origin;
    setTypedFolder(undefined);
    this.#startWatchers();
    // Query the queue, so that `pendingOutcome` sees whether the user has cancelled the outcome job.
    if (run.outcomeJob !== undefined) await listRunJobs(run).catch(() => {});
    const end = pendingOutcome(run) ?? (await this.#begin()) ?? (await this.#computeToEnd());
    if (this.#isHandingOver) await new Promise(() => {});
    this.#hasEnded = true;
    await freeReserve(run).catch(() => {});
    // Record the outcome first, so that another process can finish ending the run if this job is killed.
    await this.#saveState({ ending: end }).catch(() => {});
    await this.#progress.flush();
    const release = () => this.#owner.release();
    const isSupervised = await isOwned(run.kept.folder, { mayWrite: false }).catch(() => false);
    await endRun(run, end, { job: job?.name, release, handle: this.#handle });
    // The supervisor is the better one to submit, since compute nodes may not be allowed to.
    if (!isSupervised) await runWaitingSubmissions(run);
  }

  /** Records the start of this coordinator. If coordinators keep crashing, returns the outcome `died` instead. */
  async #begin(): Promise<RunEnd | undefined> {
    const { job, cause } = this.#origin;
    const { done, failed } = readProgress(this.#run);
    const endedCount = done + failed;
    const { crashes: previousCrashes = 0, ended: endedBefore } = this.#previousState;
    // A job that ends does not count as a crash. The clusters limit how often jobs are replaced.
    const crashes = endedBefore === endedCount ? previousCrashes + Number(cause === "crashed") : 0;
    if (crashes >= detachLimits.crashes) {
      const text = `its coordinator crashed ${crashes} times without a finished call`;
      return {
        state: "died",
        cause: text + (await lastErrorOutput(this.#run, this.#previousState)),
      };
    }
    print(`coordinator started on ${hostname()}${job === undefined ? "" : ` in job ${job.name}`}`);
    this.#state = {};
    await this.#saveState({
      host: hostname(),
      pid: process.pid,
      job: job?.name,
      ended: endedCount,
      crashes,
    });
    return undefined;
  }

  async #saveState(change: CoordinatorState): Promise<void> {
    this.#exitIfDisplaced();
    this.#state = { ...this.#state, ...change };
    if (readRecord(this.#run, "")?.id === this.#run.id)
      await writeRecord(this.#run, "-state", this.#state);
  }

  /**
   * Exits if another coordinator has taken over. Does not clean up, since the jobs and files belong to the
   * new owner.
   */
  #exitIfDisplaced(): void {
    if (this.#hasEnded || this.#owner.check() !== "taken") return;
    print(`the coordinator on ${hostname()} was silent for too long, and another has taken over`);
    process.exit(exitCodes["not-owner"]);
  }

  get #isFinishing(): boolean {
    const isStopping = this.#hasFullDisk || this.#stopController.signal.aborted;
    return this.#hasEnded || isStopping || this.#progress.isComplete;
  }

  #startWatchers(): void {
    for (const signal of ["SIGTERM", "SIGINT", "SIGUSR2", "SIGXCPU"] as const) {
      // Ignore the signal while finishing, since the batch system may leave enough time to complete the
      // container.
      process.on(signal, () => this.#isFinishing || this.#exitAndHandOver(signal));
    }
    process.once(timeLimitSignal, () => void this.#handOverToLongerJob());
    const poll = async () => {
      this.#exitIfDisplaced();
      const outcome = pendingOutcome(this.#run);
      if (outcome !== undefined) this.#stopController.abort(outcome);
    };
    // Ignore errors, so that a brief file server outage does not end the run.
    setInterval(() => poll().catch(() => {}), detachLimits.pollMs);
    const { job } = this.#origin;
    if (job === undefined) return;
    const onIdle = () => {
      this.#hasWorker = false;
      void this.#exitWhenIdle(job);
    };
    if (job.hasWorker) process.stdin.on("close", onIdle).resume();
    else onIdle();
    const checkSupervisor = async () => {
      this.#isSupervised = await isOwned(this.#run.kept.folder, { mayWrite: false }).catch(
        () => false,
      );
    };
    void checkSupervisor();
    setInterval(checkSupervisor, detachLimits.heartbeatGapMs);
  }

  /** Hands the run over to a job with more time left. If there is none, keeps coordinating until this job ends. */
  async #handOverToLongerJob(): Promise<void> {
    const { job } = this.#origin;
    for (; job !== undefined && !this.#isFinishing; await sleep(detachLimits.overdueMs)) {
      const jobs = await listRunJobs(this.#run).catch(() => []);
      if (this.#isFinishing || !hasSuccessor(job.name, jobs, Date.now())) continue;
      await this.#saveState({ hasWorker: this.#hasWorker }).catch(() => {});
      return this.#exitAndHandOver("this job is near its time limit");
    }
  }

  async #exitWhenIdle({ name, hasWorker }: NonNullable<CoordinatorOrigin["job"]>): Promise<void> {
    for (let sinceMs = performance.now(); ; await sleep(detachLimits.minQueryMs)) {
      if (!hasWorker && this.#progress.hasWorkers) sinceMs = performance.now();
      const shouldQuery = hasWorker && !this.#isFinishing;
      const jobs = shouldQuery ? await listRunJobs(this.#run).catch(() => undefined) : undefined;
      const idleMs = performance.now() - sinceMs;
      if (
        shouldExit({
          job: name,
          hadWorker: hasWorker,
          idleMs,
          isFinishing: this.#isFinishing,
          isLastSubmitter: !this.#isSupervised && this.#progress.hasFullQuota,
          jobs,
        })
      ) {
        return this.#exitAndHandOver(
          hasWorker ? "the worker of this job has ended" : "no worker is running",
        );
      }
    }
  }

  /**
   * Exits without ending the run. Workers continue their calls, and the next coordinator adopts them as
   * after a crash.
   */
  async #exitAndHandOver(reason: string): Promise<void> {
    if (this.#isHandingOver) return;
    this.#isHandingOver = true;
    print(`${reason}: leaving the run to the next coordinator`);
    const journalWritten = sleep(2 * recordLimits.manifestBatchMs);
    await Promise.allSettled([this.#progress.flush(), journalWritten]);
    process.exit(exitCodes.left);
  }

  async #computeToEnd(): Promise<RunEnd> {
    try {
      return await this.#compute();
    } catch (error) {
      this.#exitIfDisplaced();
      const stopOutcome = this.#stopController.signal.reason ?? pendingOutcome(this.#run);
      if (stopOutcome !== undefined) return stopOutcome;
      const { message, stack = message } = error as Error;
      print(isAcmeError(error) ? message : stack);
      if (isAcmeError(error, "MAP_FAILED")) return { state: "failed" };
      if (isPermanent(error)) return { state: "died", cause: message };
      await this.#saveState({ error: message });
      return process.exit(1);
    }
  }

  async #compute(): Promise<RunEnd> {
    const run = this.#run;
    process.chdir(run.cwd);
    const memoryKill = this.#findMemoryKill().catch(() => undefined);
    const restored = await restoreSubmitted(run.folder, run);
    const { fn, inputs, cwd, options: storedOptions } = restored;
    const { output, outputDir, resultShape, resultDtype } = storedOptions;
    const map = new MapRun({
      fn,
      cwd,
      // A run may have no stored arguments, and those of this process are acme's.
      program: programState(restored.program ?? { args: [], names: [] }),
      inputs: copyInputs(fn, inputs),
      only: run.only,
      coordinator: this.#describeCoordinator(await memoryKill),
      options: {
        ...{ ...run.options, output, outputDir, resultShape, resultDtype },
        ...{ signal: this.#stopController.signal, handleSignals: false, progress: true },
        // Do not block this job while it waits for other jobs to start.
        ...(run.inJob && { setupTimeout: undefined }),
        onProgress: (progress) => this.#progress.count(progress),
      },
      estimateMemory: async () => run.memoryEstimate,
    });
    for await (const _ of map);
    return { state: map.report.failed > 0 ? "failed" : "done" };
  }

  async #findMemoryKill(): Promise<MemoryKill | undefined> {
    const { job } = this.#previousState;
    if (job === undefined || job === this.#origin.job?.name) return undefined;
    const taskIds = readStartedCalls(startedCallsFolder(this.#run.kept.folder, job));
    const cluster =
      taskIds.length === 0 ? undefined : await getRunJobs(this.#run)?.killedForMemory(job);
    return cluster === undefined ? undefined : { job, cluster, taskIds };
  }

  #describeCoordinator(memoryKill: MemoryKill | undefined): Coordinator {
    const run = this.#run;
    const owner = this.#owner;
    // Keep ownership until the run's jobs are gone, or another job would take the run over.
    const noop = async () => {};
    return {
      ...run,
      memoryKill,
      listJobs: () => listRunJobs(run),
      kept: { ...run.kept, runProcess: this.#asRunProcess() },
      owner: {
        hasDisplaced: owner.hasDisplaced,
        check: () => owner.check(),
        refuseUnlessHeld: owner.refuseUnlessHeld,
        delete: (path) => owner.delete(path),
        deleteToken: () => owner.deleteToken(),
        refresh: () => owner.refresh(),
        release: noop,
        abandon: noop,
      },
      onBegin: async (dashboard) => {
        if (dashboard !== null) await writeJson(dashboardPath(run), dashboard);
        if (run.batchSystem === undefined) this.#progress.startRateMeasurement();
      },
      // The job's worker is about to end, which must not hand the run over. Cancelling jobs needs a record.
      onFullDisk: async () => {
        this.#hasFullDisk = true;
        await freeReserve(run).catch(() => {});
      },
    };
  }

  #asRunProcess(): RunProcess {
    const { pid, job, hasWorker } = this.#previousState;
    return {
      ...commonJobSettings(this.#run),
      coordinates: true,
      ownJob: this.#origin.job,
      predecessor: pid === undefined ? undefined : { job, hasWorker },
      isSupervised: () => this.#isSupervised,
      endedCalls: () => this.#progress.ended + this.#countLaterStarts(),
      exitIfDisplaced: () => this.#exitIfDisplaced(),
      maySubmit: () => !this.#isHandingOver && pendingOutcome(this.#run) === undefined,
      onDemand: (cluster, demand) => this.#recordDemand(cluster, demand),
    };
  }

  /** Counts the restarts of calls with checkpoints, which count as progress. The count is cached briefly. */
  #countLaterStarts(): number {
    if (performance.now() - this.#laterStarts.atMs >= detachLimits.minQueryMs)
      this.#laterStarts = { count: countLaterStarts(this.#run), atMs: performance.now() };
    return this.#laterStarts.count;
  }

  #recordDemand(cluster: string, demand: JobDemand): void {
    const cause = abandonReason(this.#progress.recordDemand(cluster, demand));
    if (cause !== undefined) this.#stopController.abort({ state: "died", cause } satisfies RunEnd);
  }
}
