// Spark's settings for an application whose tasks are our workers: each task has an executor of its own,
// and there are as many executors as workers are wanted.
// Must not know how they get to Spark.
import { parseBytes } from "@acme/config";
import type { ResolvedJob } from "../options/job-options.js";
import type { SparkOptions } from "./spark-options.js";

/** By Spark's names. */
export type SparkSettings = Readonly<Record<string, string>>;

const MiB = 1024 ** 2;
/** For the executor's own Java, which has nothing to do; Spark accepts no less than 450. */
const javaMib = 512;
/** On top of it where a container is ended that takes more: Python, and Java outside of its heap. */
const besideMib = 512;
/** Of an executor that nobody has said anything about. */
const sparkDefault = "1g";

/**
 * Java has little to do here, and starts in half the time without its second compiler. No word of its
 * memory: sites have options of their own for that, and Java refuses some together.
 */
export const javaOptions = "-XX:TieredStopAtLevel=1";

/** They count the memory of an executor's other processes by a setting of its own. */
const hasContainers = (master: string): boolean => /^(yarn|k8s:)/.test(master);

/**
 * What the program says counts more than `given`, which is what `spark-submit` and the site's files say;
 * that counts more than what usually fits.
 */
export function sparkSettings(
  job: ResolvedJob,
  options: SparkOptions,
  given: SparkSettings,
): SparkSettings {
  const { conf = {}, master = given["spark.master"] ?? "" } = options;
  const executors = nWorkers(options, given);
  const usual = Object.entries(usualSettings(master)).filter(([name]) => !(name in given));
  const asked = Object.entries(conf).map(([name, value]) => [name, String(value)] as const);
  return {
    ...Object.fromEntries(usual),
    ...(options.master === undefined ? {} : { "spark.master": options.master }),
    // To begin with, or for good where they do not follow what is wanted.
    ...(executors === 0 ? {} : { "spark.executor.instances": String(executors) }),
    "spark.executor.cores": String(job.cores),
    "spark.task.cpus": String(job.cores),
    ...(typeof options.memory === "undefined" ? {} : memorySettings(job, master)),
    ...(master.startsWith("yarn") ? virtualMemorySettings(job, options, given) : {}),
    ...(job.gpus === 0 ? {} : gpuSettings(job.gpus)),
    // A lost worker is replaced by who knows whether it is still wanted.
    "spark.task.maxFailures": "1",
    // Spark refuses a single attempt where failing executors are excluded; version 4 has three switches.
    "spark.excludeOnFailure.enabled": "false",
    "spark.excludeOnFailure.application.enabled": "false",
    "spark.excludeOnFailure.taskAndStage.enabled": "false",
    // There is to be no second copy of a task that takes longer than others.
    "spark.speculation": "false",
    // Nothing is shuffled, and a site's service for it may know no encryption.
    "spark.shuffle.service.enabled": "false",
    ...Object.fromEntries(asked),
  };
}

function usualSettings(master: string): SparkSettings {
  return {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.shuffleTracking.enabled": "true",
    "spark.dynamicAllocation.executorIdleTimeout": "15s",
    "spark.executor.extraJavaOptions": javaOptions,
    "spark.ui.showConsoleProgress": "false",
    // A worker's certificate travels with its task. Elsewhere the site has to choose a secret first.
    ...(hasContainers(master)
      ? { "spark.authenticate": "true", "spark.network.crypto.enabled": "true" }
      : {}),
  };
}

function memorySettings({ memoryBytes }: ResolvedJob, master: string): SparkSettings {
  if (memoryBytes === null) return {};
  const mib = Math.ceil(memoryBytes / MiB);
  if (!hasContainers(master)) return { "spark.executor.memory": `${mib + javaMib}m` };
  return {
    "spark.executor.memory": `${javaMib}m`,
    "spark.executor.memoryOverhead": `${mib + besideMib}m`,
  };
}

/** Address space that processes reserve beside their data, whether they use it or not. */
const reservedMib = { java: 2_300, python: 600, nannyAndWorker: 2_000, thread: 600 };
/** Spark's least overhead, and its share of the heap beyond that. */
const usualOverheadMib = (heapMib: number): number => Math.max(384, Math.floor(heapMib / 10));

/**
 * By default YARN kills a container whose virtual memory exceeds 2.1 times its size, which Java and node
 * do before they compute anything. Containers are made large enough, unless their overhead was given.
 */
function virtualMemorySettings(job: ResolvedJob, options: SparkOptions, given: SparkSettings) {
  const {
    "yarn.nodemanager.vmem-check-enabled": isChecked = "true",
    "yarn.nodemanager.vmem-pmem-ratio": ratio = "2.1",
    "yarn.scheduler.maximum-allocation-mb": largestMib = "8192",
  } = given;
  if (isChecked.trim().toLowerCase() === "false") return {};
  const own = options.memory === undefined ? {} : memorySettings(job, "yarn");
  const all: Record<string, unknown> = { ...given, ...own, ...options.conf };
  const overhead = (role: string, usualHeap: string, otherMib: number): SparkSettings => {
    const name = `spark.${role}.memoryOverhead`;
    if (!(name in own) && (name in all || `${name}Factor` in all)) return {};
    const heapMib = mibOf(String(all[`spark.${role}.memory`] ?? usualHeap));
    const neededMib = (heapMib + reservedMib.java + otherMib) / Number(ratio);
    const mib = Math.ceil(Math.min(neededMib, Number(largestMib)) - heapMib);
    const beforeMib = name in all ? mibOf(String(all[name])) : usualOverheadMib(heapMib);
    return mib > beforeMib ? { [name]: `${mib}m` } : {};
  };
  const { python, nannyAndWorker, thread } = reservedMib;
  const reserved = python + job.processes * nannyAndWorker + job.cores * thread;
  return {
    ...overhead("executor", sparkDefault, reserved + (job.memoryBytes ?? 0) / MiB),
    ...overhead("yarn.am", "512m", 0),
  };
}

/** Spark's letters count in powers of two; a number alone is MiB. */
function mibOf(memory: string): number {
  const [, number = "1024", unit = "m"] = /^(\d+)\s*([kmgtp]?)b?$/i.exec(memory.trim()) ?? [];
  return parseBytes(`${number} ${(unit || "m").toUpperCase()}iB`) / MiB;
}

const gpuSettings = (gpus: number): SparkSettings => ({
  "spark.executor.resource.gpu.amount": String(gpus),
  "spark.task.resource.gpu.amount": String(gpus),
});

/** As many as executors were asked for, unless the program says it. */
export const nWorkers = (options: SparkOptions, given: SparkSettings): number =>
  options.nWorkers ?? Number(given["spark.executor.instances"] ?? 0);

/** What a worker may have of an executor whose size the program leaves to others. */
export function sizeFrom(given: SparkSettings) {
  const { "spark.executor.memory": memory = sparkDefault } = given;
  const bytes = mibOf(memory) * MiB;
  return {
    cores: Number(given["spark.executor.cores"] ?? 1),
    memory: Math.max(bytes - javaMib * MiB, bytes / 2),
    gpus: Number(given["spark.task.resource.gpu.amount"] ?? 0),
  };
}
