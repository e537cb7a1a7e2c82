// `sparkSettings` computes the Spark settings for an application whose tasks are our workers. Each task gets its
// own executor, and the number of executors follows the number of workers. In the other direction,
// `initialWorkerCount` and `defaultWorkerSize` derive our defaults from the site's Spark settings.
import { parseBytes } from "@acme/config";
import type { ResolvedJob } from "../options/job-options.js";
import type { SparkOptions } from "./spark-options.js";

/** Spark properties by name. */
export type SparkSettings = Readonly<Record<string, string>>;

const MiB = 1024 ** 2;
/** Heap size of the executor's JVM, which is mostly idle. Spark requires at least 450 MiB. */
const javaMib = 512;
/** Extra memory for Python and the JVM's off-heap use, where containers are killed for exceeding their size. */
const overheadMib = 512;
/** Spark's default memory for an executor. */
const defaultExecutorMemory = "1g";

/**
 * Disables the JVM's optimizing compiler, which halves its startup time; it has little to do here anyway.
 * Memory options are left out, because the JVM rejects some combinations with those that sites set.
 */
export const javaOptions = "-XX:TieredStopAtLevel=1";

/** Whether executors run in containers, whose non-JVM memory is set separately by `memoryOverhead`. */
const hasContainers = (master: string): boolean => /^(yarn|k8s:)/.test(master);

/**
 * Returns the settings to apply. The program's options take precedence over `siteSettings`, which comes from
 * `spark-submit` and the site's files, and that takes precedence over our defaults.
 */
export function sparkSettings(
  job: ResolvedJob,
  options: SparkOptions,
  siteSettings: SparkSettings,
): SparkSettings {
  const { conf = {}, master = siteSettings["spark.master"] ?? "" } = options;
  const executors = initialWorkerCount(options, siteSettings);
  const defaults = Object.entries(defaultSettings(master)).filter(
    ([name]) => !(name in siteSettings),
  );
  const requested = Object.entries(conf).map(([name, value]) => [name, String(value)] as const);
  return {
    ...Object.fromEntries(defaults),
    ...(options.master === undefined ? {} : { "spark.master": options.master }),
    // This is the initial number with dynamic allocation, and otherwise the fixed number.
    ...(executors === 0 ? {} : { "spark.executor.instances": String(executors) }),
    "spark.executor.cores": String(job.cores),
    "spark.task.cpus": String(job.cores),
    ...(typeof options.memory === "undefined" ? {} : memorySettings(job, master)),
    ...(master.startsWith("yarn") ? virtualMemorySettings(job, options, siteSettings) : {}),
    ...(job.gpus === 0 ? {} : gpuSettings(job.gpus)),
    // Spark must not retry tasks, since only acme knows whether a lost worker is still needed.
    "spark.task.maxFailures": "1",
    // Spark rejects `maxFailures` 1 if failing executors are excluded. Spark 4 has three switches for that.
    "spark.excludeOnFailure.enabled": "false",
    "spark.excludeOnFailure.application.enabled": "false",
    "spark.excludeOnFailure.taskAndStage.enabled": "false",
    // Speculation would start a duplicate of a long-running worker.
    "spark.speculation": "false",
    // We shuffle nothing, and a site's shuffle service may not support encryption.
    "spark.shuffle.service.enabled": "false",
    ...Object.fromEntries(requested),
  };
}

function defaultSettings(master: string): SparkSettings {
  return {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.shuffleTracking.enabled": "true",
    "spark.dynamicAllocation.executorIdleTimeout": "15s",
    "spark.executor.extraJavaOptions": javaOptions,
    "spark.ui.showConsoleProgress": "false",
    // Encrypt traffic, since tasks carry the workers' credentials. Other masters need a secret from the
    // site.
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
    "spark.executor.memoryOverhead": `${mib + overheadMib}m`,
  };
}

/** Address space that processes reserve beside their data, whether they use it or not. */
const reservedMib = { java: 2_300, python: 600, nannyAndWorker: 2_000, thread: 600 };
/** Returns Spark's default overhead: 10% of the heap, and at least 384 MiB. */
const defaultOverheadMib = (heapMib: number): number => Math.max(384, Math.floor(heapMib / 10));

/**
 * Enlarges YARN containers, unless their memory overhead was set explicitly. By default YARN kills a
 * container whose virtual memory exceeds 2.1 times its size, and Java and Node reserve that much just by
 * starting.
 */
function virtualMemorySettings(
  job: ResolvedJob,
  options: SparkOptions,
  siteSettings: SparkSettings,
) {
  const {
    "yarn.nodemanager.vmem-check-enabled": isChecked = "true",
    "yarn.nodemanager.vmem-pmem-ratio": ratio = "2.1",
    "yarn.scheduler.maximum-allocation-mb": largestMib = "8192",
  } = siteSettings;
  if (isChecked.trim().toLowerCase() === "false") return {};
  const memoryConf = options.memory === undefined ? {} : memorySettings(job, "yarn");
  const merged: Record<string, unknown> = { ...siteSettings, ...memoryConf, ...options.conf };
  const overhead = (role: string, defaultHeap: string, otherMib: number): SparkSettings => {
    const name = `spark.${role}.memoryOverhead`;
    if (!(name in memoryConf) && (name in merged || `${name}Factor` in merged)) return {};
    const heapMib = parseMib(String(merged[`spark.${role}.memory`] ?? defaultHeap));
    const neededMib = (heapMib + reservedMib.java + otherMib) / Number(ratio);
    const mib = Math.ceil(Math.min(neededMib, Number(largestMib)) - heapMib);
    const currentMib =
      name in merged ? parseMib(String(merged[name])) : defaultOverheadMib(heapMib);
    return mib > currentMib ? { [name]: `${mib}m` } : {};
  };
  const { python, nannyAndWorker, thread } = reservedMib;
  const reserved = python + job.processes * nannyAndWorker + job.cores * thread;
  return {
    ...overhead("executor", defaultExecutorMemory, reserved + (job.memoryBytes ?? 0) / MiB),
    ...overhead("yarn.am", "512m", 0),
  };
}

/** Parses a Spark memory size. Its units are binary, and a bare number means MiB. */
function parseMib(memory: string): number {
  const [, number = "1024", unit = "m"] = /^(\d+)\s*([kmgtp]?)b?$/i.exec(memory.trim()) ?? [];
  return parseBytes(`${number} ${(unit || "m").toUpperCase()}iB`) / MiB;
}

const gpuSettings = (gpus: number): SparkSettings => ({
  "spark.executor.resource.gpu.amount": String(gpus),
  "spark.task.resource.gpu.amount": String(gpus),
});

/** Returns the initial number of workers, which defaults to the configured number of executors. */
export const initialWorkerCount = (options: SparkOptions, siteSettings: SparkSettings): number =>
  options.nWorkers ?? Number(siteSettings["spark.executor.instances"] ?? 0);

/** Derives a worker's default size from the configured executor size. */
export function defaultWorkerSize(siteSettings: SparkSettings) {
  const { "spark.executor.memory": memory = defaultExecutorMemory } = siteSettings;
  const bytes = parseMib(memory) * MiB;
  return {
    cores: Number(siteSettings["spark.executor.cores"] ?? 1),
    memory: Math.max(bytes - javaMib * MiB, bytes / 2),
    gpus: Number(siteSettings["spark.task.resource.gpu.amount"] ?? 0),
  };
}
