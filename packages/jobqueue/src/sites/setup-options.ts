// The options of the setup functions, such as `slurmClusterSetup`. `readSetup` turns the user's `SetupOptions` into
// a `Setup`: it validates them, applies a site's defaults, and separates out those that are passed to the cluster.

import { existsSync } from "node:fs";
import { parseDurationMs } from "@acme/config";
import type { ProvideOptions } from "@acme/futures";
import { unknownOption } from "@acme/runtime/text";
import { clusterOptionNames, type JobQueueOptions } from "../cluster-options.js";
import { JobOptionError } from "../errors.js";
import { extractOutput, type OutputChoice } from "../options/output-directive.js";
import { jobSettings, setupOptionAliases } from "../options/resolve-job.js";
import { parseOption } from "../options/settings.js";
import { type CallMemory, mib, parseMemory } from "./memory-request.js";
import type { Demand } from "./partitions/whole-nodes.js";
import { genericSite, type Site } from "./site.js";

/** Options of the setup functions, in addition to those of a job-queue cluster. */
export interface SetupOptions
  extends Omit<JobQueueOptions, "cores" | "memory" | "processes" | "queue"> {
  /** Number of workers to start. */
  nWorkers?: number | undefined;
  /** Partition to submit to; `"auto"` picks the smallest that fits. Default: SLURM or the site chooses. */
  partition?: string | undefined;
  /** Memory per worker, such as `"8 GB"`; `"auto"` derives it from the partition. */
  memPerWorker?: string | number | undefined;
  /** Measured memory use of a task, used only to choose a partition. */
  memoryEstimate?: string | number | undefined;
  /** Number of cores per worker, which is also the number of tasks it runs at once. */
  coresPerWorker?: number | undefined;
  /** Number of worker processes per job; default 1. */
  processesPerWorker?: number | undefined;
  /** Number of workers to wait for before returning; default 1. */
  nWorkersStartup?: number | undefined;
  /** How long to wait for the first workers, in seconds or such as `"2 min"`. */
  timeout?: number | string | undefined;
  /** Whether to prompt when workers are late; default: true on a terminal. */
  interactive?: boolean | undefined;
  /** How long a prompt waits before taking its default answer, in seconds or such as `"2 min"`. */
  interactiveWait?: number | string | undefined;
  /** Extra sbatch options, each starting with `-`. Of `--output=FOLDER/FILE`, only the (existing) folder is used. */
  jobExtra?: readonly string[] | undefined;
  /** Safety margin below a partition's memory limit, such as `"100 MiB"`. */
  memCushion?: string | number | undefined;
}

/** The validated options of a setup function. */
export interface Setup {
  readonly nWorkers: number;
  readonly partition: string | null;
  readonly memPerWorker: string | number;
  readonly estimateMib: number | null;
  readonly coresPerWorker: number | null;
  /** Whether the cores and memory are the needs of a single call. */
  readonly isForOneCall?: boolean;
  /** The part of that memory which the user has requested for the call. */
  readonly call?: CallMemory | undefined;
  /** Memory to request besides the workers', for the coordinator of a detached run. */
  readonly coordinatorMib?: number;
  /** Whether to start the cluster without submitting any jobs yet. */
  readonly startsEmpty?: boolean;
  /** Set for a map, whose jobs may be enlarged to fill whole nodes. The jobs of a setup function never are. */
  readonly demand?: Demand;
  readonly script?: ProvideOptions["script"];
  readonly ranks?: number | undefined;
  readonly processes: number;
  /** The number of workers to wait for (`nWorkersStartup`). */
  readonly atLeast: number;
  readonly timeoutMs: number;
  readonly interactive: boolean | null;
  /** How long a prompt waits for an answer (`interactiveWait`). */
  readonly answerMs: number;
  /** The safety margin below a partition's memory limit (`memCushion`). */
  readonly marginMib: number;
  /** The options to pass to the cluster. */
  readonly cluster: JobQueueOptions;
}

/** @throws JobOptionError naming the option */
export function readSetup(options: SetupOptions, partialSite: Site): Setup {
  rejectUnknownOptions(options);
  const site = withSiteDefaults(partialSite);
  const {
    nWorkers = site.nWorkers,
    partition,
    memPerWorker = site.memPerWorker,
    memoryEstimate,
    // If the user specifies memory but not cores, derive the cores from the memory.
    coresPerWorker = options.memPerWorker === undefined ? site.coresPerWorker : null,
    processesPerWorker = 1,
    nWorkersStartup = 1,
    timeout = site.timeoutS,
    interactive,
    interactiveWait = site.interactiveWaitS,
    jobExtra = [],
    memCushion = site.memCushion,
    ...cluster
  } = options;
  const output = extractOutput("jobExtra", checkDirectives(jobExtra));
  const { jobExtraDirectives = site.options?.jobExtraDirectives ?? [] } = cluster;
  return {
    nWorkers: checkCount("nWorkers", nWorkers, 1),
    partition: partition ?? null,
    memPerWorker,
    estimateMib: memoryEstimate === undefined ? null : parseMemory(memoryEstimate),
    coresPerWorker:
      coresPerWorker === null ? null : checkCount("coresPerWorker", coresPerWorker, 1),
    processes: checkCount("processesPerWorker", processesPerWorker, 1),
    atLeast: Math.min(checkCount("nWorkersStartup", nWorkersStartup, 0), nWorkers),
    timeoutMs: parseDurationOption("timeout", timeout),
    interactive: interactive ?? null,
    answerMs: parseDurationOption("interactiveWait", interactiveWait),
    marginMib: memCushion === 0 ? 0 : (parseMemory(memCushion) ?? 0),
    cluster: {
      ...site.options,
      ...cluster,
      ...logFolderOptions(output.folder),
      jobExtraDirectives: [...jobExtraDirectives, ...output.rest],
    },
  };
}

const withSiteDefaults = (site: Site) => ({
  nWorkers: site.nWorkers ?? genericSite.nWorkers,
  memPerWorker: site.memPerWorker ?? genericSite.memPerWorker,
  // Do not use `??` here, because null is a meaningful value.
  coresPerWorker:
    site.coresPerWorker === undefined ? genericSite.coresPerWorker : site.coresPerWorker,
  timeoutS: site.timeoutS ?? genericSite.timeoutS,
  interactiveWaitS: site.interactiveWaitS ?? genericSite.interactiveWaitS,
  memCushion: site.memCushion ?? genericSite.memCushion,
  options: site.options,
});

function checkCount(name: string, value: number, min: number): number {
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new JobOptionError(name, `${value} is not a whole number of at least ${min}`);
}

const parseDurationOption = (name: string, value: number | string): number =>
  parseOption(name, () => parseDurationMs(value));

function checkDirectives(lines: readonly string[]): readonly string[] {
  const invalidLine = lines.find((line) => typeof line !== "string" || !/^-[^\r\n]+$/.test(line));
  if (invalidLine === undefined) return lines;
  throw new JobOptionError("jobExtra", `${JSON.stringify(invalidLine)} is not an sbatch option`);
}

/** @throws JobOptionError */
function logFolderOptions(folder: OutputChoice["folder"]): JobQueueOptions {
  if (folder === null) return {};
  if (folder === false || existsSync(folder)) return { logDirectory: folder };
  throw new JobOptionError("jobExtra", `--output: there is no folder ${folder}`);
}

/** Returns the memory options. sbatch gets an exact size in MiB, which would otherwise be rounded up to GiB. */
export function memoryOptions(memoryMib: number | null, jobMib = memoryMib): JobQueueOptions {
  const memory = memoryMib === null ? false : memoryMib * mib;
  return jobMib === null ? { memory } : { memory, jobMemory: `${jobMib}M` };
}

/** The options that setup functions have and clusters do not. */
const setupOptionNames = [
  "partition",
  "memPerWorker",
  "memoryEstimate",
  "coresPerWorker",
  "processesPerWorker",
  "nWorkersStartup",
  "timeout",
  "interactive",
  "interactiveWait",
  "jobExtra",
  "memCushion",
] as const satisfies readonly (keyof SetupOptions)[];

const replacementNames: ReadonlyMap<string, string> = new Map(
  Array.from(setupOptionAliases, ([setupName, clusterName]) => [clusterName, setupName]),
);

const allOptionNames = [
  ...setupOptionNames,
  ...Object.keys(clusterOptionNames),
  ...Object.keys(jobSettings),
];
const knownOptionNames = allOptionNames.filter((name) => !replacementNames.has(name));

/**
 * Rejects an unknown option. Suggests the right name if the user wrote the name that Python's ACME or the
 * cluster classes use.
 *
 * @throws JobOptionError
 */
function rejectUnknownOptions(options: object): void {
  const unknown = unknownOption(options, knownOptionNames);
  if (unknown === undefined) return;
  const { name, why } = unknown;
  const suggestion = replacementNames.get(name);
  throw new JobOptionError(
    name,
    suggestion === undefined ? why : `here it is called ${suggestion}`,
  );
}
