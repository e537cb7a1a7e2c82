// How executors start: where their programs lie, with which options of node, how much heap, and
// which GPUs they see. Threads and processes always run compiled files, also when this package runs
// from its sources.
import { Worker, type WorkerOptions } from "node:worker_threads";
import { tsxIn } from "@acme/runtime/text";

/** The compiled programs of executors. */
export const entryFiles = Object.freeze({
  thread: compiled(new URL("./thread-main.js", import.meta.url)),
  process: compiled(new URL("./process-main.js", import.meta.url)),
  translator: compiled(new URL("./translator-main.js", import.meta.url)),
});

function compiled(file: URL): URL {
  file.pathname = file.pathname.replace(/\/src\/exec\/([^/]+)$/, "/dist/bundle/$1");
  return file;
}

/** What makes node do something else than run a file, or concerns one process alone. */
const ofProgram =
  /^(-(e|p|pe|i|c)$|--(eval|print|input-type|interactive|check|inspect|watch|test|max-old-space-size)\b)/;
/** Resolves this repository's packages to their sources, which executors cannot run. */
const sourceCondition = "@acme/source";

/** Options of this process that child processes should have too: loaders, no debugger port. */
export function inheritedExecArgv(execArgv: readonly string[] = process.execArgv): string[] {
  // Node takes no value that begins with a dash. One that stayed alone would be run as the program.
  const options: string[][] = [];
  for (const word of execArgv) {
    if (word.startsWith("-")) options.push([word]);
    else options.at(-1)?.push(word);
  }
  const isKept = ([name = "", value = name]: readonly string[]) =>
    !ofProgram.test(name.replaceAll("_", "-")) && !value.endsWith(sourceCondition);
  return options.filter(isKept).flat();
}

/** Options for threads; undefined where they inherit them all by themselves, which suits best. */
export function threadExecArgv(execArgv: readonly string[] = process.execArgv) {
  const runsSources = execArgv.some((option) => option.endsWith(sourceCondition));
  // The worker's own thread may have been started without tsx; see `spawnWorker`.
  return runsSources || tsxIn(execArgv) === "alone" ? inheritedExecArgv(execArgv) : undefined;
}

const bytesPerMiB = 2 ** 20;

/** The heap limit of an executor; undefined: node's own. */
export const heapMiB = (limitBytes: number | undefined): number | undefined =>
  limitBytes === undefined ? undefined : Math.max(16, Math.floor(limitBytes / bytesPerMiB));

/** @param limitBytes - memory limit of the worker, which becomes that of the heap */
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

/** All devices, in runs of equal length; those of whom there are more take turns. */
export function dealDevices(devices: readonly string[], hands: number): string[][] {
  const count = devices.length;
  return Array.from({ length: hands }, (_, hand) => {
    if (count <= hands) return devices.slice(hand % Math.max(1, count)).slice(0, 1);
    const first = Math.ceil((hand * count) / hands);
    return devices.slice(first, Math.ceil(((hand + 1) * count) / hands));
  });
}

/** Variables of an executor; undefined: those of this process. */
export type SlotEnvironment = Readonly<Record<string, string>> | undefined;

/**
 * Which GPUs the executor of each slot sees. A thread sees them in its own `process.env` alone, as
 * native code reads the variables of the whole process; a child process sees them everywhere.
 *
 * @param devices - of the worker; undefined: nothing is said about any
 */
export function slotEnvironments(
  devices: readonly string[] | undefined,
  slots: number,
): SlotEnvironment[] {
  if (devices === undefined || slots === 1) return new Array<SlotEnvironment>(slots);
  return dealDevices(devices, slots).map((own) => ({
    CUDA_VISIBLE_DEVICES: own.join(","),
    ACME_WORKER_GPUS: devices.join(","),
  }));
}
