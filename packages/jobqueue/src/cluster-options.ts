// The options of a cluster of jobs beside those of its jobs.
// Must not know how they are used.
import type { Security } from "@acme/comm";
import { parseBytes } from "@acme/config";
import { isAcmeError } from "@acme/protocol";
import { unknownOption } from "@acme/runtime/text";
import { type AdaptRules, adaptDefaults } from "./core/index.js";
import { JobClusterError } from "./errors.js";
import type { JobOptions, ResolvedJob } from "./options/job-options.js";
import type { SchedulerOption } from "./scheduler/scheduler-option.js";

/** Options that are not for the jobs. */
type ClusterOnly = Exclude<keyof JobQueueOptions, keyof JobOptions>;

/** Their names, each once. */
export const clusterOnly = {
  nWorkers: true,
  host: true,
  scheduler: true,
  schedulerInterface: true,
  schedulerPort: true,
  security: true,
  startTimeoutMs: true,
  drainTimeoutMs: true,
  logLevel: true,
} as const satisfies Record<ClusterOnly, true>;

/** How to start a cluster whose workers are jobs; options of the jobs are among them. */
export interface JobQueueOptions extends JobOptions {
  /** Workers to ask for at once; default 0, see {@link JobQueueCluster.scale}. */
  nWorkers?: number | undefined;
  /** Name or address of this machine, as nodes know it. */
  host?: string | undefined;
  /** Where the scheduler lives; default: in this process. */
  scheduler?: SchedulerOption | undefined;
  /** Network interface that the scheduler listens on; default: the one towards the nodes. */
  schedulerInterface?: string | undefined;
  /** Port that the scheduler listens on; default: a free one. */
  schedulerPort?: number | undefined;
  /**
   * true (default): connections are encrypted, with certificates made for this cluster alone. Or
   * certificates of your own. false: plaintext, so that everybody who reaches this machine can run
   * code as you.
   */
  security?: boolean | Security | undefined;
  /** Milliseconds until a job that runs must have its workers registered; default 120 000. */
  startTimeoutMs?: number | undefined;
  /** Milliseconds for the tasks of workers that leave, and for moving results; default 600 000. */
  drainTimeoutMs?: number | undefined;
  /** What is printed on standard error; default `"warn"`. */
  logLevel?: "info" | "warn" | "error" | "silent" | undefined;
}

/** Within which bounds a cluster follows its work; of several bounds the strictest counts. */
export interface AdaptOptions {
  /** Workers that are always there; default 0. */
  readonly minimum?: number | undefined;
  /** Workers at most; default: no bound. */
  readonly maximum?: number | undefined;
  readonly minimumJobs?: number | undefined;
  readonly maximumJobs?: number | undefined;
  readonly minimumCores?: number | undefined;
  readonly maximumCores?: number | undefined;
  /** In all, such as `"1 TB"`, or bytes. */
  readonly minimumMemory?: string | number | undefined;
  readonly maximumMemory?: string | number | undefined;
  /** Milliseconds between two looks at the work; default 1 000. */
  readonly intervalMs?: number | undefined;
  /** So many looks in a row must call for fewer jobs before any leave; default 3. */
  readonly waitCount?: number | undefined;
  /** Milliseconds in which the work at hand should be done; default 5 000. */
  readonly targetDurationMs?: number | undefined;
  /** Milliseconds after growing in which nothing that runs leaves; default 10 000. */
  readonly cooldownMs?: number | undefined;
  /**
   * Milliseconds that jobs may wait in the queue before no more are submitted behind them, and that
   * they are left there after they seem to be needed no more; default 60 000.
   */
  readonly patienceMs?: number | undefined;
}

/** How a cluster follows its work: see `JobQueueCluster.adapt`. */
export interface Adaptive {
  /** Whether it still does. */
  readonly isActive: boolean;
  /** From now on the cluster keeps the size that it has. */
  stop(): void;
}

const counts = ["intervalMs", "waitCount", "targetDurationMs", "cooldownMs", "patienceMs"] as const;
const bounds = ["", "Jobs", "Cores", "Memory"].flatMap((unit) => [
  `minimum${unit}`,
  `maximum${unit}`,
]);

/** @throws JobClusterError */
export function rulesFor(options: AdaptOptions, job: ResolvedJob): AdaptRules {
  refuseUnknown(options, [...bounds, ...counts]);
  const rules = { ...adaptDefaults, ...boundsFor(options, job), ...countsFor(options) };
  const { minimumJobs, maximumJobs } = rules;
  if (minimumJobs <= maximumJobs) return rules;
  throw new JobClusterError(
    `adapt() cannot keep at least ${minimumJobs} and at most ${maximumJobs} jobs`,
  );
}

function boundsFor(options: AdaptOptions, job: ResolvedJob) {
  const { minimum, minimumJobs, minimumCores, minimumMemory } = options;
  const least = { workers: minimum, jobs: minimumJobs, cores: minimumCores, memory: minimumMemory };
  const { maximumJobs, maximumCores, maximumMemory } = options;
  // To have no bound is the default; some programs say so.
  const maximum = options.maximum === Number.POSITIVE_INFINITY ? undefined : options.maximum;
  const most = { workers: maximum, jobs: maximumJobs, cores: maximumCores, memory: maximumMemory };
  const shares = sharesOf(most, job);
  const share = Math.min(Number.POSITIVE_INFINITY, ...shares);
  if (share > 0 && share < 1) {
    throw new JobClusterError("the maximum of adapt() is less than one job");
  }
  return {
    minimumJobs: Math.ceil(Math.max(0, ...sharesOf(least, job))),
    maximumJobs: Math.floor(share),
  };
}

function countsFor(options: AdaptOptions): Partial<AdaptRules> {
  const given = counts.flatMap((name) => {
    const value = options[name];
    if (value === undefined) return [];
    const least = name === "cooldownMs" || name === "patienceMs" ? 0 : 1;
    if (Number.isSafeInteger(value) && value >= least) return [[name, value] as const];
    throw new JobClusterError(`${name} must be a whole number of at least ${least}, not ${value}`);
  });
  return Object.fromEntries(given);
}

/** How large a cluster is to be; of several wishes the largest counts. */
export interface ScaleTarget {
  readonly workers?: number | undefined;
  readonly jobs?: number | undefined;
  readonly cores?: number | undefined;
  /** In all, such as `"1 TB"`, or bytes. */
  readonly memory?: string | number | undefined;
}

/** @throws JobClusterError */
export function jobsFor(target: number | ScaleTarget, job: ResolvedJob): number {
  const wish = typeof target === "object" ? target : { workers: target };
  refuseUnknown(wish, ["workers", "jobs", "cores", "memory"]);
  const shares = sharesOf(wish, job);
  if (shares.length > 0) return Math.ceil(Math.max(...shares));
  throw new JobClusterError("say how many workers, jobs or cores, or how much memory");
}

/** Each wish in jobs, not rounded. @throws JobClusterError */
function sharesOf(wish: ScaleTarget, job: ResolvedJob): number[] {
  const { workers, jobs, cores, memory } = wish;
  return [
    ...shareOf("workers", workers, job.processes),
    ...shareOf("jobs", jobs, 1),
    ...shareOf("cores", cores, job.cores),
    ...(memory === undefined ? [] : [bytesOf(memory) / memoryOf(job)]),
  ];
}

function shareOf(name: string, value: number | undefined, ofOneJob: number): number[] {
  if (value === undefined) return [];
  if (Number.isSafeInteger(value) && value >= 0) return [value / ofOneJob];
  throw new JobClusterError(
    `${name} must be a whole number of at least 0, not ${JSON.stringify(value)}`,
  );
}

function memoryOf({ memoryBytes }: ResolvedJob): number {
  if (memoryBytes !== null) return memoryBytes;
  throw new JobClusterError("only jobs whose memory is given can be counted by memory");
}

function bytesOf(memory: string | number): number {
  try {
    return parseBytes(memory);
  } catch (cause) {
    if (!isAcmeError(cause)) throw cause;
    throw new JobClusterError(`memory: ${cause.message}`, { cause });
  }
}

/** A name that was mistyped must not pass for a wish for nothing. */
function refuseUnknown(options: object, known: readonly string[]): void {
  const unknown = unknownOption(options, known);
  if (unknown !== undefined) throw new JobClusterError(`${unknown.name}: ${unknown.why}`);
}
