// The process that owns a detached run for a while: it resumes the run, and either ends it or leaves it to the
// next one. It runs beside the worker of a job, or on the submitting machine.

import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { begunCalls, begunCallsFolder } from "@acme/calls/begun-calls";
import { isAcmeError } from "@acme/protocol";
import { isOwned, type Ownership, recordLimits } from "@acme/runs";
import { forgetTypedFolder } from "@acme/runtime";
import { timeLimitWarning } from "@acme/runtime/values";
import type { JobDemand, JobKeeper, RunJob } from "../../kept-cluster.js";
import { dueEnd, endRun } from "../control/end-run.js";
import { FolderHandle } from "../control/folder-handle.js";
import { detachLimits } from "../core/detach-limits.js";
import { takeInputs } from "../inputs/inputs.js";
import type { Coordinator, MemoryKill } from "../options/coordinator-facts.js";
import { restoreSubmitted } from "../rerun/restore-run.js";
import { MapRun } from "../run/map-run.js";
import {
  type CoordinatorState,
  dashboardPath,
  freeReserve,
  progressOf,
  type Request,
  type RunEnd,
  read,
  write,
  writeJson,
} from "../status/records.js";
import { jobsOf, lastWords } from "../status/status.js";
import { causeOfGivingUp, hasSuccessor, shouldLeave } from "./core/handover.js";
import { exitCodes, type JobPlace } from "./job-place.js";
import { jobFacts, say } from "./keepers.js";
import { ProgressRecord } from "./progress-record.js";

/** @internal */
export const listRunJobs = async (run: Request): Promise<readonly RunJob[]> =>
  (await jobsOf(run)?.list()) ?? [];

/** @internal Returns when the run has ended; exits if it leaves the run to another process. */
export const coordinate = (run: Request, owner: Ownership, place: JobPlace): Promise<void> =>
  new RunCoordinator(run, owner, place).coordinate();

class RunCoordinator {
  readonly #run: Request;
  readonly #owner: Ownership;
  readonly #place: JobPlace;
  readonly #handle: FolderHandle;
  readonly #progress: ProgressRecord;
  /** What the coordinator before has left; empty for the first. */
  readonly #before: CoordinatorState;
  #state: CoordinatorState;
  /** Aborted with the end of the run. */
  readonly #stop = new AbortController();
  #isLeaving = false;
  #hasEnded = false;
  /** The worker of its job is running. */
  #hasWorker = true;
  #isSupervised = false;

  constructor(run: Request, owner: Ownership, place: JobPlace) {
    this.#run = run;
    this.#owner = owner;
    this.#place = place;
    this.#handle = new FolderHandle(run);
    this.#progress = new ProgressRecord(run, () => this.#exitIfDisplaced());
    this.#before = read(run, "-state") ?? {};
    this.#state = this.#before;
  }

  async coordinate(): Promise<void> {
    const run = this.#run;
    const { job } = this.#place;
    forgetTypedFolder();
    this.#watch();
    const end = dueEnd(run) ?? (await this.#begin()) ?? (await this.#computeToEnd());
    if (this.#isLeaving) await new Promise(() => {});
    this.#hasEnded = true;
    await freeReserve(run).catch(() => {});
    // Whoever finds the run without a job from now on finishes this.
    await this.#record({ ending: end }).catch(() => {});
    await this.#progress.flush();
    const release = () => this.#owner.release();
    await endRun(run, end, { job: job?.name, release, handle: this.#handle });
  }

  /** @returns the end of the run, if its coordinators keep crashing */
  async #begin(): Promise<RunEnd | undefined> {
    const { job, cause } = this.#place;
    const { done, failed } = progressOf(this.#run);
    const ended = done + failed;
    const { crashes: before = 0, ended: endedBefore } = this.#before;
    // The end of a job is no crash; how often jobs are replaced is bounded by their clusters.
    const crashes = endedBefore === ended ? before + Number(cause === "crashed") : 0;
    if (crashes >= detachLimits.crashes) {
      const text = `its coordinator crashed ${crashes} times without a finished call`;
      return { state: "died", cause: text + (await lastWords(this.#run, this.#before)) };
    }
    say(`coordinator started on ${hostname()}${job === undefined ? "" : ` in job ${job.name}`}`);
    this.#state = {};
    await this.#record({ host: hostname(), pid: process.pid, job: job?.name, ended, crashes });
    return undefined;
  }

  async #record(change: CoordinatorState): Promise<void> {
    this.#exitIfDisplaced();
    this.#state = { ...this.#state, ...change };
    if (read(this.#run, "")?.id === this.#run.id) await write(this.#run, "-state", this.#state);
  }

  /** Nothing may be tidied up on the way out: the jobs and files are those of the new owner now. */
  #exitIfDisplaced(): void {
    if (this.#hasEnded || this.#owner.check() !== "taken") return;
    say(`the coordinator on ${hostname()} was silent for too long, and another has taken over`);
    process.exit(exitCodes["not-owner"]);
  }

  get #isFinishing(): boolean {
    return this.#hasEnded || this.#stop.signal.aborted || this.#progress.isComplete;
  }

  #watch(): void {
    for (const signal of ["SIGTERM", "SIGINT", "SIGUSR2", "SIGXCPU"] as const) {
      // The batch system may leave enough time to finish the container.
      process.on(signal, () => this.#isFinishing || this.#leave(signal));
    }
    process.once(timeLimitWarning, () => void this.#leaveToLongerJob());
    const look = async () => {
      this.#exitIfDisplaced();
      const due = dueEnd(this.#run);
      if (due !== undefined) this.#stop.abort(due);
    };
    // A file server that is away for a moment ends no run.
    setInterval(() => look().catch(() => {}), detachLimits.lookMs);
    const { job } = this.#place;
    if (job === undefined) return;
    const onIdle = () => {
      this.#hasWorker = false;
      void this.#leaveWhenIdle(job);
    };
    if (job.hasWorker) process.stdin.on("close", onIdle).resume();
    else onIdle();
    const lookForSupervisor = async () => {
      this.#isSupervised = await isOwned(this.#run.kept.folder, { mayWrite: false }).catch(
        () => false,
      );
    };
    void lookForSupervisor();
    setInterval(lookForSupervisor, detachLimits.silentMs);
  }

  /** After the warning of the time limit. Without a successor, it coordinates until its job ends. */
  async #leaveToLongerJob(): Promise<void> {
    const { job } = this.#place;
    for (; job !== undefined && !this.#isFinishing; await sleep(detachLimits.overdueMs)) {
      const jobs = await listRunJobs(this.#run).catch(() => []);
      if (this.#isFinishing || !hasSuccessor(job.name, jobs, Date.now())) continue;
      await this.#record({ hasWorker: this.#hasWorker }).catch(() => {});
      return this.#leave("this job is near its time limit");
    }
  }

  async #leaveWhenIdle({ name, hasWorker }: NonNullable<JobPlace["job"]>): Promise<void> {
    for (let sinceMs = performance.now(); ; await sleep(detachLimits.soonMs)) {
      if (!hasWorker && this.#progress.hasWorkers) sinceMs = performance.now();
      const asks = hasWorker && !this.#isFinishing;
      const jobs = asks ? await listRunJobs(this.#run).catch(() => undefined) : undefined;
      const idleMs = performance.now() - sinceMs;
      if (
        shouldLeave({
          job: name,
          hadWorker: hasWorker,
          idleMs,
          isFinishing: this.#isFinishing,
          isLastSubmitter: !this.#isSupervised && this.#progress.hasFullQuota,
          jobs,
        })
      ) {
        return this.#leave(hasWorker ? "the worker of this job has ended" : "no worker is running");
      }
    }
  }

  /** Workers go on with their calls, and the next coordinator takes them over as it does after a crash. */
  async #leave(why: string): Promise<void> {
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    say(`${why}: leaving the run to the next coordinator`);
    const journalWritten = sleep(2 * recordLimits.manifestBatchMs);
    await Promise.allSettled([this.#progress.flush(), journalWritten]);
    process.exit(exitCodes.left);
  }

  async #computeToEnd(): Promise<RunEnd> {
    try {
      return await this.#compute();
    } catch (error) {
      this.#exitIfDisplaced();
      const stopped = this.#stop.signal.reason ?? dueEnd(this.#run);
      if (stopped !== undefined) return stopped;
      const { message, stack = message } = error as Error;
      say(isAcmeError(error) ? message : stack);
      if (isAcmeError(error, "MAP_FAILED")) return { state: "failed" };
      // A network or file system may be back for the next coordinator; edited code stays edited.
      if (isAcmeError(error) && error.code !== "NO_CLUSTER")
        return { state: "died", cause: message };
      await this.#record({ error: message });
      return process.exit(1);
    }
  }

  async #compute(): Promise<RunEnd> {
    const run = this.#run;
    process.chdir(run.cwd);
    const memoryKill = this.#memoryKill().catch(() => undefined);
    const { fn, inputs, cwd, options: stored } = await restoreSubmitted(run.folder, run);
    const { output, outputDir, resultShape, resultDtype } = stored;
    const map = new MapRun({
      fn,
      cwd,
      inputs: takeInputs(fn, inputs),
      coordinator: this.#facts(await memoryKill),
      options: {
        ...{ ...run.options, output, outputDir, resultShape, resultDtype },
        ...{ signal: this.#stop.signal, handleSignals: false, progress: true },
        // A job must never wait for another.
        ...(run.inJob && { setupTimeout: undefined }),
        onProgress: (progress) => this.#progress.count(progress),
      },
      estimateMemory: async () => run.memoryEstimate,
    });
    for await (const _ of map);
    return { state: map.report.failed > 0 ? "failed" : "done" };
  }

  async #memoryKill(): Promise<MemoryKill | undefined> {
    const { job } = this.#before;
    if (job === undefined || job === this.#place.job?.name) return undefined;
    const taskIds = begunCalls(begunCallsFolder(this.#run.kept.folder, job));
    const cluster =
      taskIds.length === 0 ? undefined : await jobsOf(this.#run)?.killedForMemory(job);
    return cluster === undefined ? undefined : { job, cluster, taskIds };
  }

  #facts(memoryKill: MemoryKill | undefined): Coordinator {
    const run = this.#run;
    const owner = this.#owner;
    // The run stays in its hands until its jobs are gone, or another job would take it over.
    const keep = async () => {};
    return {
      ...run,
      memoryKill,
      listJobs: () => listRunJobs(run),
      kept: { ...run.kept, keeper: this.#keeper() },
      owner: {
        hasDisplaced: owner.hasDisplaced,
        check: () => owner.check(),
        refresh: () => owner.refresh(),
        release: keep,
        abandon: keep,
      },
      onBegin: async (dashboard) => {
        if (dashboard !== null) await writeJson(dashboardPath(run), dashboard);
        if (run.batchSystem === undefined) this.#progress.startPace();
      },
    };
  }

  #keeper(): JobKeeper {
    const { pid, job, hasWorker } = this.#before;
    return {
      ...jobFacts(this.#run),
      coordinates: true,
      ownJob: this.#place.job,
      predecessor: pid === undefined ? undefined : { job, hasWorker },
      isSupervised: () => this.#isSupervised,
      endedCalls: () => this.#progress.ended,
      exitIfDisplaced: () => this.#exitIfDisplaced(),
      maySubmit: () => !this.#isLeaving && dueEnd(this.#run) === undefined,
      onDemand: (cluster, demand) => this.#noteDemand(cluster, demand),
    };
  }

  #noteDemand(cluster: string, demand: JobDemand): void {
    const cause = causeOfGivingUp(this.#progress.noteDemand(cluster, demand));
    if (cause !== undefined) this.#stop.abort({ state: "died", cause } satisfies RunEnd);
  }
}
