// `BatchRunJobs` lists, submits and cancels the batch jobs of a detached run, a map that continues without the
// user's process. The package `map` uses it through the interface `RunJobs`, which documents the methods. Jobs are
// found from the records in the run's folder and from the queue, so any process can create an instance.
import { setTimeout as sleep } from "node:timers/promises";
import type { CandidateJob, KeptCluster, RunJob, RunJobs, RunProcess } from "@acme/futures";
import { definedOnly } from "@acme/runtime/values";
import { slotName } from "../core/index.js";
import type { JobRef, JobStatus } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import { JobClusterError, SubmitError } from "../errors.js";
import { limitReached } from "../jobs-of-map.js";
import { schedulerJobOptions } from "../scheduler/scheduler-command.js";
import { Commands } from "../shell/commands.js";
import { readTail } from "../shell/job-logs.js";
import { shellLimits } from "../shell/limits.js";
import { localDriver, siteDriver } from "../shell/local-driver.js";
import { QueuePoll } from "../shell/queue-poll.js";
import { launcherCommand } from "./detached-setup.js";
import { coordinatorTag, type RunRecords, toRunJob } from "./found-jobs.js";
import {
  cancelledByRun,
  hasOutcomeEvent,
  type RecordedJob,
  recordCancelled,
  recordedJobs,
  recordedOptions,
  recordJobs,
  recordOutcomeJob,
} from "./job-records.js";
import { type DetachableSystem, startFromRecord } from "./kept-cluster.js";
import { OutcomeJobs, outcomeRef } from "./outcome-jobs.js";

export class BatchRunJobs implements RunJobs {
  readonly mayCoordinate: boolean;
  readonly #system: DetachableSystem;
  readonly #run: KeptCluster;
  readonly #commands = new Commands();
  /** A cache of the job records, because their files are removed shortly before the run's last job ends. */
  readonly #recordCache = new Map<string, RecordedJob>();

  constructor(system: DetachableSystem, run: KeptCluster) {
    this.mayCoordinate = drivers[system].after !== undefined;
    this.#system = system;
    this.#run = run;
  }

  async submitCandidate(candidate: CandidateJob): Promise<string> {
    const { launcher, memoryBytes: memory, partition, walltime, account, jobOptions } = candidate;
    const { prepareJob } = await import("../prepare-job.js");
    const queue = partition === "auto" ? undefined : partition;
    const coordinatorOptions = { in: "job", jobName: "acme-coordinator", memory } as const;
    const options = schedulerJobOptions(
      definedOnly({ queue, walltime, account }),
      coordinatorOptions,
    );
    const { job } = prepareJob(this.#system, options, this.#run.name);
    const driver = siteDriver(await this.#driver(), job);
    const directives = [...job.directives, ...[jobOptions ?? []].flat()];
    const coordinatorJob = { ...job, jobMemory: null, directives, epilogue: [] };
    const tag = coordinatorTag(this.#run.name);
    const workerCommand = launcherCommand(launcher, job, driver);
    const script = driver.script(coordinatorJob, { tag, workerCommand });
    const stdout = await this.#commands
      .run(driver.submit(script, 1, coordinatorJob))
      .catch((error) => {
        throw new SubmitError((error as Error).message, script, error);
      });
    const refs = driver.parseSubmit(stdout, 1);
    recordJobs(this.#run.folder, refs, {
      tag,
      mark: { round: 0, endedCalls: 0, atMs: Date.now() },
    });
    return slotName(refs[0] as JobRef);
  }

  async replenish(name: string, jobs: number, runProcess: RunProcess): Promise<void> {
    const kept = { name, folder: this.#run.folder, runProcess };
    const options = recordedOptions(kept);
    if (options === undefined) return;
    const nWorkers = jobs * (options.processes ?? 1);
    const cluster = await startFromRecord(this.#system, kept, { ...options, nWorkers });
    await cluster.close();
  }

  async list(): Promise<RunJob[]> {
    return (await this.#queryJobs()).map(({ job }) => job);
  }

  async #queryJobs(): Promise<{ readonly job: RunJob; readonly status: JobStatus }[]> {
    const { name: run, folder } = this.#run;
    for (const job of recordedJobs(folder)) this.#recordCache.set(slotName(job.ref), job);
    const refs = [...this.#recordCache.values()].map(({ ref }) => ref);
    const driver = await this.#driver();
    const outcomeJobs = new OutcomeJobs(this.#run, driver, this.#commands);
    const poll = new QueuePoll(driver, this.#commands, (all) => outcomeJobs.onListed(all));
    const statuses = await poll.query(refs);
    const records: RunRecords = {
      run,
      jobs: this.#recordCache,
      cancelled: new Set(cancelledByRun(folder)),
    };
    return statuses.flatMap((status) => {
      const job = toRunJob(status, records);
      return job === undefined ? [] : { job, status };
    });
  }

  async cancel(shouldCancel: (job: RunJob) => boolean): Promise<void> {
    const driver = await this.#driver();
    const deadlineMs = performance.now() + shellLimits.closeMs;
    for (; ; await sleep(shellLimits.commandSpacingMs)) {
      const remainingJobs = (await this.#queryJobs()).filter(
        ({ job }) => job.state !== "ended" && shouldCancel(job),
      );
      if (remainingJobs.length === 0) return;
      if (performance.now() > deadlineMs) {
        const names = remainingJobs.map(({ job }) => job.name).join(", ");
        throw new JobClusterError(`jobs ${names} were cancelled, but are still in the queue`);
      }
      const refs = remainingJobs.map(({ status }) => status.ref);
      recordCancelled(this.#run.folder, refs);
      // Ignore errors, since the next poll shows whether the jobs were cancelled.
      for (const command of driver.cancel(refs)) await this.#commands.run(command).catch(() => {});
      if (remainingJobs.some(({ job }) => job.state === "running"))
        await sleep(shellLimits.schedulerPollMs);
    }
  }

  addOutcomeJob(job: string, { isOwn }: { readonly isOwn: boolean }): void {
    recordOutcomeJob(this.#run.folder, { ref: outcomeRef(job), isOwn });
  }

  isOutcomeJobCancelled(): boolean {
    return hasOutcomeEvent(this.#run.folder, "cancelled");
  }

  async cancelOutcomeJob(job: string): Promise<void> {
    for (const command of (await this.#driver()).cancel([outcomeRef(job)])) {
      // Ignore errors: an outcome job that was not cancelled fails as soon as it starts.
      await this.#commands.run(command).catch(() => {});
    }
  }

  async killedForMemory(name: string): Promise<string | undefined> {
    const status = (await this.#queryJobs()).find(({ job }) => job.name === name)?.status;
    const { ref, tag } = this.#recordCache.get(name) ?? {};
    const cluster = tag?.split(":")[1] ?? "";
    const options = recordedOptions({ ...this.#run, name: cluster });
    if (ref === undefined || options === undefined) return undefined;
    const { prepareJob } = await import("../prepare-job.js");
    const { job } = prepareJob(this.#system, options, cluster);
    const log = siteDriver(await this.#driver(), job).logFile(job, ref);
    const output = await readTail(log, shellLimits.tailBytes);
    const outcome = status?.outcome ?? null;
    const end = { outcome, ...(outcome === "timeout" && { isExpired: true as const }) };
    return limitReached(end, output, false) === "memory" ? cluster : undefined;
  }

  #driver() {
    return localDriver(drivers[this.#system], this.#commands);
  }
}
