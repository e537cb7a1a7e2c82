// The options of a job-queue cluster, `scale()` and `adapt()`, and their conversion to numbers of jobs.
// `targetJobCount` converts the argument of `scale()`, and `toAdaptRules` that of `adapt()`.
import type { Security } from "@acme/comm";
import { parseBytes } from "@acme/config";
import { isAcmeError } from "@acme/protocol";
import { unknownOption } from "@acme/runtime/text";
import { type AdaptRules, adaptDefaults } from "./core/index.js";
import { JobClusterError } from "./errors.js";
import type { JobOptions, ResolvedJob } from "./options/job-options.js";
import type { SchedulerOption } from "./scheduler/scheduler-option.js";

/** The options that apply to the cluster rather than to its jobs. */
type ClusterOptionName = Exclude<keyof JobQueueOptions, keyof JobOptions>;

/** The names of those options, for use at run time. */
export const clusterOptionNames = {
  nWorkers: true,
  host: true,
  scheduler: true,
  schedulerInterface: true,
  schedulerPort: true,
  security: true,
  startTimeoutMs: true,
  drainTimeoutMs: true,
  sharesQuota: true,
  delayedStart: true,
  continuesCalls: true,
  logLevel: true,
} as const satisfies Record<ClusterOptionName, true>;

/** Options for starting a {@link JobQueueCluster}, including those of its jobs. */
export interface JobQueueOptions extends JobOptions {
  /** Number of workers to request at startup; default 0. See {@link JobQueueCluster.scale}. */
  nWorkers?: number | undefined;
  /** Name or address under which the compute nodes reach this machine. */
  host?: string | undefined;
  /** Where the scheduler runs; default: in this process. */
  scheduler?: SchedulerOption | undefined;
  /** Network interface that the scheduler listens on; default: the one towards the nodes. */
  schedulerInterface?: string | undefined;
  /** Port that the scheduler listens on; default: a free one. */
  schedulerPort?: number | undefined;
  /**
   * TLS settings: true (default) generates certificates for this cluster, or pass your own. False disables encryption,
   * so that anyone who can reach the scheduler can run code as you.
   */
  security?: boolean | Security | undefined;
  /** Milliseconds that a running job has to register its workers; default 120,000. */
  startTimeoutMs?: number | undefined;
  /** Milliseconds that retiring workers have to finish tasks and hand over results; default 600,000. */
  drainTimeoutMs?: number | undefined;
  /** @internal Whether to wait if the user's job quota is full, since the map's other clusters may be using it. */
  sharesQuota?: boolean | undefined;
  /**
   * @internal Shared by a map's clusters: whether the begin time or dependency of its first jobs has been met.
   * Detached runs store all these options, so a renamed one would stop the runs of earlier versions.
   */
  delayedStart?: { hasCome: boolean } | undefined;
  /** @internal Whether a map's calls continue from their checkpoints, so that jobs are meant to reach their limit. */
  continuesCalls?: boolean | undefined;
  /** Minimum level of the log messages printed to stderr; default `"warn"`. */
  logLevel?: "info" | "warn" | "error" | "silent" | undefined;
}

/** Bounds and timing of adaptive scaling. If several bounds are given, the strictest applies. */
export interface AdaptOptions {
  /** Minimum number of workers; default 0. */
  readonly minimum?: number | undefined;
  /** Maximum number of workers; default: unlimited. */
  readonly maximum?: number | undefined;
  /** Minimum number of jobs. */
  readonly minimumJobs?: number | undefined;
  /** Maximum number of jobs. */
  readonly maximumJobs?: number | undefined;
  /** Minimum total number of cores. */
  readonly minimumCores?: number | undefined;
  /** Maximum total number of cores. */
  readonly maximumCores?: number | undefined;
  /** Minimum total memory, in bytes or such as `"1 TB"`. */
  readonly minimumMemory?: string | number | undefined;
  /** Maximum total memory, in bytes or such as `"1 TB"`. */
  readonly maximumMemory?: string | number | undefined;
  /** Milliseconds between load checks; default 1,000. */
  readonly intervalMs?: number | undefined;
  /** Number of consecutive checks that must suggest scaling down before jobs are retired; default 3. */
  readonly waitCount?: number | undefined;
  /** Target time for completing the current work, in milliseconds; default 5,000. */
  readonly targetDurationMs?: number | undefined;
  /** Milliseconds after scaling up during which no running job is retired; default 10,000. */
  readonly cooldownMs?: number | undefined;
  /**
   * Scaling up pauses once a job has been pending for this many milliseconds. Pending jobs that are no
   * longer needed are also kept for this long. Default 60,000.
   */
  readonly patienceMs?: number | undefined;
}

/** A handle to adaptive scaling; returned by {@link JobQueueCluster.adapt}. */
export interface Adaptive {
  /** Whether adaptive scaling is still active. */
  readonly isActive: boolean;
  /** Stops adaptive scaling; the cluster keeps its current size. */
  stop(): void;
}

const timingOptionNames = [
  "intervalMs",
  "waitCount",
  "targetDurationMs",
  "cooldownMs",
  "patienceMs",
] as const;
const boundOptionNames = ["", "Jobs", "Cores", "Memory"].flatMap((unit) => [
  `minimum${unit}`,
  `maximum${unit}`,
]);

/** @throws JobClusterError */
export function toAdaptRules(options: AdaptOptions, job: ResolvedJob): AdaptRules {
  rejectUnknownOptions(options, [...boundOptionNames, ...timingOptionNames]);
  const rules = { ...adaptDefaults, ...jobBounds(options, job), ...timingRules(options) };
  const { minimumJobs, maximumJobs } = rules;
  if (minimumJobs <= maximumJobs) return rules;
  throw new JobClusterError(
    `adapt() cannot keep at least ${minimumJobs} and at most ${maximumJobs} jobs`,
  );
}

function jobBounds(options: AdaptOptions, job: ResolvedJob) {
  const { minimum, minimumJobs, minimumCores, minimumMemory } = options;
  const minimums = {
    workers: minimum,
    jobs: minimumJobs,
    cores: minimumCores,
    memory: minimumMemory,
  };
  const { maximumJobs, maximumCores, maximumMemory } = options;
  // An explicit Infinity means the same as the default.
  const maximum = options.maximum === Number.POSITIVE_INFINITY ? undefined : options.maximum;
  const maximums = {
    workers: maximum,
    jobs: maximumJobs,
    cores: maximumCores,
    memory: maximumMemory,
  };
  const jobCounts = toJobCounts(maximums, job);
  const maxJobs = Math.min(Number.POSITIVE_INFINITY, ...jobCounts);
  if (maxJobs > 0 && maxJobs < 1) {
    throw new JobClusterError("the maximum of adapt() is less than one job");
  }
  return {
    minimumJobs: Math.ceil(Math.max(0, ...toJobCounts(minimums, job))),
    maximumJobs: Math.floor(maxJobs),
  };
}

function timingRules(options: AdaptOptions): Partial<AdaptRules> {
  const entries = timingOptionNames.flatMap((name) => {
    const value = options[name];
    if (value === undefined) return [];
    const minValue = name === "cooldownMs" || name === "patienceMs" ? 0 : 1;
    if (Number.isSafeInteger(value) && value >= minValue) return [[name, value] as const];
    throw new JobClusterError(
      `${name} must be a whole number of at least ${minValue}, not ${value}`,
    );
  });
  return Object.fromEntries(entries);
}

/** Target size of a cluster. If several fields are given, the largest applies. */
export interface ScaleTarget {
  /** Number of workers. */
  readonly workers?: number | undefined;
  /** Number of jobs. */
  readonly jobs?: number | undefined;
  /** Total number of cores. */
  readonly cores?: number | undefined;
  /** Total memory, in bytes or such as `"1 TB"`. */
  readonly memory?: string | number | undefined;
}

/** @throws JobClusterError */
export function targetJobCount(target: number | ScaleTarget, job: ResolvedJob): number {
  const scaleTarget = typeof target === "object" ? target : { workers: target };
  rejectUnknownOptions(scaleTarget, ["workers", "jobs", "cores", "memory"]);
  const jobCounts = toJobCounts(scaleTarget, job);
  if (jobCounts.length > 0) return Math.ceil(Math.max(...jobCounts));
  throw new JobClusterError("specify a number of workers, jobs or cores, or an amount of memory");
}

/** Converts each given amount to a fractional number of jobs. @throws JobClusterError */
function toJobCounts(scaleTarget: ScaleTarget, job: ResolvedJob): number[] {
  const { workers, jobs, cores, memory } = scaleTarget;
  return [
    ...toJobCount("workers", workers, job.processes),
    ...toJobCount("jobs", jobs, 1),
    ...toJobCount("cores", cores, job.cores),
    ...(memory === undefined ? [] : [parseMemoryBytes(memory) / requireJobMemory(job)]),
  ];
}

function toJobCount(name: string, value: number | undefined, perJob: number): number[] {
  if (value === undefined) return [];
  if (Number.isSafeInteger(value) && value >= 0) return [value / perJob];
  throw new JobClusterError(
    `${name} must be a whole number of at least 0, not ${JSON.stringify(value)}`,
  );
}

function requireJobMemory({ memoryBytes }: ResolvedJob): number {
  if (memoryBytes !== null) return memoryBytes;
  throw new JobClusterError("only jobs whose memory is given can be counted by memory");
}

function parseMemoryBytes(memory: string | number): number {
  try {
    return parseBytes(memory);
  } catch (cause) {
    if (!isAcmeError(cause)) throw cause;
    throw new JobClusterError(`memory: ${cause.message}`, { cause });
  }
}

/** Rejects unknown options, so that a misspelt name is not silently ignored. */
function rejectUnknownOptions(options: object, knownNames: readonly string[]): void {
  const unknown = unknownOption(options, knownNames);
  if (unknown !== undefined) throw new JobClusterError(`${unknown.name}: ${unknown.why}`);
}
