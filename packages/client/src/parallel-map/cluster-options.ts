// The options of a map that say what a call needs and which cluster is started for it, and what they
// come to for that cluster and for each task.
import { LocalCluster } from "@acme/cluster";
import { parseBytes } from "@acme/config";
import { type Reader, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { ArgumentError } from "../errors.js";
import { mapLimits } from "../limits.js";
import type { CallNeeds, JobWish, ProvideOptions } from "../provide-options.js";
import type { ClusterHandle } from "../target.js";
import type { TaskOptions } from "../task-options.js";

/**
 * What each call of a map needs, and what its jobs ask for.
 *
 * @example
 * ```ts
 * await map.compute({ cpusPerCall: 4, memPerCall: "8 GB", walltime: "2:00:00", prologue: "module load fsl" });
 * ```
 */
export interface MapClusterOptions extends JobWish {
  /** CPUs of each call: it occupies so many `slots`, and `OMP_NUM_THREADS` and its like are set to it. */
  readonly cpusPerCall?: number | undefined;
  /** Memory of each call, such as `"8 GB"`, or bytes; it sets `memoryBytes`. */
  readonly memPerCall?: string | number | undefined;
  /** Calls that are killed for memory run again in batch jobs with twice as much, up to this much. */
  readonly maxMem?: string | number | undefined;
  /** GPUs of each call, which it finds in `CUDA_VISIBLE_DEVICES`; it sets `resources.GPU`. */
  readonly gpusPerCall?: number | undefined;
  /**
   * Workers of a cluster that is started for this map; default: one per call, at most a hundred, as
   * jobs of a batch system, one per core on this machine.
   */
  readonly nWorkers?: number | undefined;
  /** true: that cluster is started on this machine, also where there is SLURM or a current client. */
  readonly local?: boolean | undefined;
  /** Where such a cluster's jobs go; `"auto"`: the smallest partition that suffices. */
  readonly partition?: string | undefined;
  /** Memory of such a cluster's workers, such as `"8 GB"`, which the calls on a worker share. */
  readonly memPerWorker?: string | number | undefined;
  /** Seconds that the first worker of a cluster may take that is started for this map. */
  readonly setupTimeout?: number | undefined;
}

/** With the other options of a map that bear on its cluster. */
export interface SizedOptions
  extends MapClusterOptions,
    Pick<TaskOptions, "slots" | "memoryBytes" | "resources"> {
  readonly parallelism?: number | undefined;
  readonly interactive?: boolean | undefined;
  readonly progress?: boolean | undefined;
  readonly advice?: Reader;
}

/** A test of an option's value, and what to give instead. */
export type Rule = readonly [isRight: (value: unknown) => boolean, wanted: string];

const isText = (value: unknown): boolean => typeof value === "string" && value !== "";
const wholeFrom = (least: number): Rule => [
  (value) => Number.isSafeInteger(value) && Number(value) >= least,
  `a whole number from ${least} on`,
];
const time: Rule = [(value) => isText(value) || Number(value) > 0, 'a time such as "2:00:00"'];
const lines: Rule = [(value) => [value].flat().every(isText), "a text, or a list of texts"];

/** For sbatch a number alone means megabytes; here it is bytes, so small ones are mistakes. */
function isMemory(value: unknown): boolean {
  try {
    return parseBytes(value as string) >= mapLimits.leastCallBytes;
  } catch {
    return false;
  }
}

export const clusterRules: Readonly<Record<keyof MapClusterOptions, Rule | true>> = {
  cpusPerCall: wholeFrom(1),
  memPerCall: [isMemory, 'a size with its unit, such as "4 GB"'],
  maxMem: [isMemory, 'a size with its unit, such as "64 GB"'],
  gpusPerCall: wholeFrom(0),
  nWorkers: true,
  local: [(value) => typeof value === "boolean", "true or false"],
  partition: true,
  memPerWorker: true,
  setupTimeout: [(value) => Number.isFinite(value) && Number(value) >= 0, "seconds from 0 on"],
  batchSystem: [isText, 'a name such as "slurm" or "sge"'],
  walltime: time,
  maxWalltime: time,
  account: [isText, "a name"],
  prologue: lines,
  jobOptions: lines,
};

/** @throws ArgumentError */
export function refuseContradictions(options: MapClusterOptions): void {
  const pairs = [
    ["memPerCall", "memPerWorker"],
    ["batchSystem", "local"],
  ] as const;
  for (const [one, other] of pairs) {
    if (!options[one] || !options[other]) continue;
    throw new ArgumentError(
      (spell) => `${spell(one)} and ${spell(other)} contradict each other: leave one out`,
    );
  }
}

/** The options of tasks that say what a call needs. */
export function taskNeeds(options: SizedOptions) {
  const { cpusPerCall, memPerCall, gpusPerCall, resources } = options;
  // A task that asks for 0 GPUs would still wait for a worker that has the resource.
  const { GPU, ...others } = resources ?? {};
  const withGpus: SizedOptions["resources"] = gpusPerCall
    ? { ...others, GPU: gpusPerCall }
    : others;
  return {
    slots: cpusPerCall ?? options.slots,
    memoryBytes: memPerCall === undefined ? options.memoryBytes : parseBytes(memPerCall),
    resources: gpusPerCall === undefined ? resources : withGpus,
  } satisfies TaskOptions;
}

/** Undefined: any worker will do. */
function callNeeds(options: SizedOptions): CallNeeds | undefined {
  const { slots, memoryBytes, resources } = taskNeeds(options);
  // Who says how large workers are has sized them for `slots` and `memoryBytes`.
  const isSized = options.memPerWorker !== undefined;
  const needs = definedOnly({
    cpus: isSized ? options.cpusPerCall : slots,
    memoryBytes: isSized || !memoryBytes ? undefined : memoryBytes + mapLimits.workerBytes,
    gpus: Math.ceil(resources?.GPU ?? 0) || undefined,
  });
  return Object.keys(needs).length === 0 ? undefined : needs;
}

/** What a cluster of its own is to be like for so many calls. */
export function clusterWish(
  options: SizedOptions,
  calls: number,
  estimateMemory: ProvideOptions["estimateMemory"],
): ProvideOptions {
  const { nWorkers: workers, partition, memPerWorker, setupTimeout, interactive } = options;
  const { batchSystem, walltime, maxWalltime, account, prologue, jobOptions } = options;
  return {
    ...{ workers, calls, partition, memPerWorker, needs: callNeeds(options), estimateMemory },
    ...{ batchSystem, walltime, maxWalltime, account, prologue, jobOptions },
    ...{ setupTimeout, interactive, isQuiet: options.progress === false },
  };
}

const ofJobs = [
  ...["batchSystem", "walltime", "account", "prologue", "jobOptions"],
  ...["maxMem", "maxWalltime"],
] as const;

/** They describe a cluster that the map starts by itself. */
export const ofOwnCluster = ["nWorkers", "partition", "memPerWorker", ...ofJobs] as const;

/**
 * What there is to say of options that do nothing on this cluster, or less than one may think.
 *
 * @param found - the cluster in words, unless it was started for the map
 */
export function clusterNotes(
  options: SizedOptions,
  cluster: ClusterHandle | undefined,
  found?: string,
): string[] {
  const spell = spellingFor(options.advice);
  const ignored = (names: readonly (keyof MapClusterOptions)[], why: string) => {
    const given = names.filter((name) => options[name] !== undefined).map((name) => spell(name));
    return given.length === 0 ? [] : [`ignored, since ${why}: ${given.join(", ")}`];
  };
  if (found !== undefined) return ignored(ofOwnCluster, `${found} has its workers already`);
  const notes = cluster instanceof LocalCluster ? ignored(ofJobs, "there are no batch jobs") : [];
  const lacking = Object.keys(options.resources ?? {}).filter((name) => name !== "GPU");
  if (lacking.length > 0) {
    notes.push(
      `the calls wait for workers with ${lacking.join(", ")}, which those that a map starts have only if ` +
        "the configuration says so: otherwise start a cluster with these resources, and give its client",
    );
  }
  const { memPerWorker = "auto", parallelism = Number.POSITIVE_INFINITY } = options;
  const fit = Math.floor((cluster?.threadsPerWorker ?? 1) / (taskNeeds(options).slots ?? 1));
  const sharing = Math.min(fit, parallelism);
  if (!memPerWorker || memPerWorker === "auto" || sharing < 2) return notes;
  return [
    ...notes,
    `${sharing} calls run at once on each worker and share its ${spell("memPerWorker")} ${memPerWorker}; ` +
      `${spell("memPerCall")} gives each call that much`,
  ];
}
