// Builds the command and the job options for a scheduler that runs in a batch job. The command contains no
// secrets, since those are in the cluster directory.
import { shellQuote } from "@acme/runtime/text";
import type { JobQueueOptions } from "../cluster-options.js";
import type { BatchDriver } from "../drivers/driver.js";
import type { JobOptions, ResolvedJob } from "../options/job-options.js";
import type { SchedulerInJob } from "./scheduler-option.js";

interface SchedulerLaunch {
  /** Absolute path of the scheduler's entry script. */
  readonly entry: string;
  readonly clusterFolder: string;
  /** A machine that must be able to reach the scheduler. */
  readonly reachableFrom: string;
  readonly driver: BatchDriver;
}

export function schedulerCommand(
  job: ResolvedJob,
  launch: SchedulerLaunch,
  { schedulerInterface, schedulerPort = 0, security, scheduler, logLevel }: JobQueueOptions,
): string {
  const { entry, clusterFolder, reachableFrom, driver } = launch;
  const { idleTimeout } = scheduler as SchedulerInJob;
  const locationText =
    schedulerInterface === undefined
      ? `--towards ${shellQuote(reachableFrom)}`
      : `--interface ${shellQuote(schedulerInterface)}`;
  return [
    shellQuote(job.nodePath),
    shellQuote(entry),
    `--name ${shellQuote(clusterFolder)}`,
    // Replace any previous scheduler, whose job is near its time limit.
    "--take-over",
    locationText,
    `--port ${schedulerPort}`,
    "--dashboard-address 127.0.0.1:0",
    `--job "${driver.slotExpression}"`,
    `--job-restarts "${driver.restartsExpression}"`,
    // Log verbosely, since the output goes to the job's log, which is read only when needed.
    `--log-level ${logLevel === "error" ? "error" : "info"}`,
    ...(idleTimeout === undefined ? [] : [`--idle-timeout ${shellQuote(idleTimeout)}`]),
    ...(security === false ? ["--insecure"] : []),
  ].join(" ");
}

/** Returns the options for a small job in the workers' queue. Options given for the scheduler take precedence. */
export function schedulerJobOptions(
  workerOptions: JobOptions,
  schedulerOption: SchedulerInJob,
): JobOptions {
  const { in: _in, name: _name, idleTimeout: _idle, ...jobOptions } = schedulerOption;
  return {
    ...workerOptions,
    cores: 1,
    jobCpu: 1,
    memory: "2 GB",
    gpus: 0,
    processes: 1,
    jobName: "acme-scheduler",
    requeue: false,
    ...jobOptions,
  };
}

/** Removes the time limit and `jobMemory` inherited from the workers. The scheduler must outlive their jobs. */
export function withoutWorkerLimits(
  job: ResolvedJob,
  schedulerOption: SchedulerInJob,
): ResolvedJob {
  const limit = schedulerOption.walltime === undefined ? { walltime: null, walltimeMs: null } : {};
  return { ...job, ...limit, jobMemory: schedulerOption.jobMemory ?? null };
}
