// The startup settings of executors: entry files, Node options, heap limit and visible GPUs. Executors
// always run compiled files, even when this package runs from source.

import { Worker, type WorkerOptions } from "node:worker_threads";
import { gpuVariables } from "@acme/runtime";
import { tsxIn } from "@acme/runtime/text";

/** The compiled programs of executors. */
export const entryFiles = Object.freeze({
  thread: compiledUrl(new URL("./thread-main.js", import.meta.url)),
  process: compiledUrl(new URL("./process-main.js", import.meta.url)),
  translator: compiledUrl(new URL("./translator-main.js", import.meta.url)),
});

function compiledUrl(file: URL): URL {
  file.pathname = file.pathname.replace(/\/src\/exec\/([^/]+)$/, "/dist/bundle/$1");
  return file;
}

/** Options that are not inherited, because they change what Node runs or apply to only one process. */
const notInheritedPattern =
  /^(-(e|p|pe|i|c)$|--(eval|print|input-type|interactive|check|inspect|watch|test|max-old-space-size)\b)/;
/** Resolves this repository's packages to their sources, which executors cannot run. */
const sourceCondition = "@acme/source";

/** Returns the Node options that child processes inherit, such as loaders but not the debugger port. */
export function inheritedExecArgv(execArgv: readonly string[] = process.execArgv): string[] {
  // Group each option with its values, which never start with a dash. A leftover value would be run as the
  // script.
  const options: string[][] = [];
  for (const arg of execArgv) {
    if (arg.startsWith("-")) options.push([arg]);
    else options.at(-1)?.push(arg);
  }
  const isKept = ([name = "", value = name]: readonly string[]) =>
    !notInheritedPattern.test(name.replaceAll("_", "-")) && !value.endsWith(sourceCondition);
  return options.filter(isKept).flat();
}

/** Returns the Node options for threads, or undefined to let them inherit the options, which is preferred. */
export function threadExecArgv(execArgv: readonly string[] = process.execArgv) {
  const runsSources = execArgv.some((option) => option.endsWith(sourceCondition));
  // The worker's own thread may have been started without tsx; see `spawnWorker`.
  return runsSources || tsxIn(execArgv) === "alone" ? inheritedExecArgv(execArgv) : undefined;
}

const bytesPerMiB = 2 ** 20;

/** Returns an executor's heap limit, or undefined for Node's default. */
export const heapMiB = (limitBytes: number | undefined): number | undefined =>
  limitBytes === undefined ? undefined : Math.max(16, Math.floor(limitBytes / bytesPerMiB));

/** @param limitBytes - the worker's memory limit, used as the thread's heap limit */
export function startThread(
  file: URL,
  limitBytes: number | undefined,
  options: WorkerOptions,
): Worker {
  const execArgv = threadExecArgv();
  const maxOldGenerationSizeMb = heapMiB(limitBytes);
  return new Worker(file, {
    ...options,
    ...(execArgv === undefined ? {} : { execArgv }),
    resourceLimits: maxOldGenerationSizeMb === undefined ? {} : { maxOldGenerationSizeMb },
  });
}

/** Splits devices evenly into `groupCount` consecutive groups. If there are too few, they are shared round-robin. */
export function assignDevices(devices: readonly string[], groupCount: number): string[][] {
  const count = devices.length;
  return Array.from({ length: groupCount }, (_, groupIndex) => {
    if (count <= groupCount) return devices.slice(groupIndex % Math.max(1, count)).slice(0, 1);
    const start = Math.ceil((groupIndex * count) / groupCount);
    return devices.slice(start, Math.ceil(((groupIndex + 1) * count) / groupCount));
  });
}

/** Additional environment variables for an executor, or undefined for none. */
export type SlotEnvironment = Readonly<Record<string, string>> | undefined;

/**
 * Returns the variables that select each slot's GPUs. In a thread they affect only `process.env`, because
 * native code reads the process-wide environment. In a child process they also affect native code.
 *
 * @param devices - the worker's GPUs, or undefined to set no variables
 */
export function slotEnvironments(
  devices: readonly string[] | undefined,
  slotCount: number,
): SlotEnvironment[] {
  if (devices === undefined || slotCount === 1) return new Array<SlotEnvironment>(slotCount);
  return assignDevices(devices, slotCount).map((slotDevices) => ({
    ...gpuVariables(process.env, slotDevices),
    ACME_WORKER_GPUS: devices.join(","),
  }));
}
