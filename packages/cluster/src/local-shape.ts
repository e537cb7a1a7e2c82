// What a local cluster may be told, and what that makes of it: how many workers of how many threads,
// with how much memory each. Arithmetic only: what this machine has is given.
import { parseBytes } from "@acme/config/units";
import { AcmeError, isAcmeError } from "@acme/protocol";
import { unknownOption } from "@acme/runtime/text";

/** The local cluster cannot be started, or changed, as asked. */
export class LocalClusterError extends AcmeError {
  readonly code = "LOCAL_CLUSTER";
}

/**
 * A misspelt option would be ignored without a word, and the cluster be another one than was wanted.
 *
 * @param prefix - how users reach these options, such as `"python."`
 * @throws LocalClusterError
 */
export function refuseUnknown(prefix: string, options: object, known: readonly string[]): void {
  const unknown = unknownOption(options, known);
  if (unknown === undefined) return;
  throw new LocalClusterError(`${prefix}${unknown.name}: ${unknown.why}`);
}

/** Options of the Python Dask workers of a cluster. */
export interface PythonWorkersOptions {
  /** Number of worker processes. */
  readonly workers: number;
  /** Python interpreter that has `distributed` installed; default `"python3"`. */
  readonly executable?: string | undefined;
  /** Tasks that each worker runs at once; default 1. */
  readonly threadsPerWorker?: number | undefined;
  /** Memory limit per worker, as Dask's `--memory-limit`; default: Dask's. */
  readonly memoryLimit?: string | undefined;
  /** Extra arguments for `dask worker`, such as `["--resources", "GPU=1"]`. */
  readonly args?: readonly string[] | undefined;
  /** Extra environment variables, such as `PYTHONPATH`. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

/** What they may say. */
export const pythonOptions = Object.keys({
  workers: true,
  executable: true,
  threadsPerWorker: true,
  memoryLimit: true,
  args: true,
  env: true,
} satisfies Record<keyof PythonWorkersOptions, true>);

export interface Shape {
  readonly nWorkers: number;
  readonly threadsPerWorker: number;
}

export interface ShapeOptions {
  nWorkers?: number | undefined;
  threadsPerWorker?: number | undefined;
}

/** @throws LocalClusterError naming the option */
export function shapeOf({ nWorkers, threadsPerWorker }: ShapeOptions, cores: number): Shape {
  checkCount("nWorkers", nWorkers ?? 0, 0);
  checkCount("threadsPerWorker", threadsPerWorker ?? 1, 1);
  const workers = nWorkers ?? Math.max(1, Math.floor(cores / (threadsPerWorker ?? 1)));
  const threads = threadsPerWorker ?? Math.max(1, Math.floor(cores / Math.max(workers, 1)));
  return { nWorkers: workers, threadsPerWorker: threads };
}

/** @throws LocalClusterError */
export function checkCount(name: string, value: number, least: 0 | 1): void {
  if (Number.isSafeInteger(value) && value >= least) return;
  throw new LocalClusterError(
    (spell) => `${spell(name)} must be a whole number of at least ${least}, not ${value}`,
  );
}

/**
 * @returns bytes of one worker; null: no limit
 * @throws LocalClusterError if the text is no size
 */
export function memoryLimitBytes(
  memoryLimit: string | number | undefined,
  { nWorkers }: Shape,
  machineBytes: number,
): number | null {
  if (memoryLimit === undefined || memoryLimit === "auto") {
    return Math.floor(machineBytes / Math.max(nWorkers, 1));
  }
  try {
    const bytes = parseBytes(memoryLimit, { wholeBytes: machineBytes });
    return bytes === 0 ? null : Math.min(bytes, machineBytes);
  } catch (cause) {
    if (!isAcmeError(cause)) throw cause;
    throw new LocalClusterError(`memoryLimit: ${cause.message}`, { cause });
  }
}
