// Validates the options of a local cluster, and computes its number of workers and their threads and
// memory. Callers pass in the machine's cores and memory.
import { parseBytes } from "@acme/config/units";
import { AcmeError, isAcmeError } from "@acme/protocol";
import { unknownOption } from "@acme/runtime/text";

/** Thrown when a local cluster cannot be started or scaled as requested. */
export class LocalClusterError extends AcmeError {
  readonly code = "LOCAL_CLUSTER";
}

/**
 * Rejects unknown options, so that a misspelt option is not silently ignored.
 *
 * @param prefix - the path of these options in error messages, such as `"python."`
 * @throws LocalClusterError
 */
export function rejectUnknownOptions(
  prefix: string,
  options: object,
  knownNames: readonly string[],
): void {
  const unknown = unknownOption(options, knownNames);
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

/** The valid keys of `PythonWorkersOptions`. */
export const pythonOptionNames = Object.keys({
  workers: true,
  executable: true,
  threadsPerWorker: true,
  memoryLimit: true,
  args: true,
  env: true,
} satisfies Record<keyof PythonWorkersOptions, true>);

export interface ClusterShape {
  readonly nWorkers: number;
  readonly threadsPerWorker: number;
}

export interface ShapeOptions {
  nWorkers?: number | undefined;
  threadsPerWorker?: number | undefined;
}

/** @throws LocalClusterError naming the option */
export function computeShape(
  { nWorkers, threadsPerWorker }: ShapeOptions,
  cores: number,
): ClusterShape {
  checkCount("nWorkers", nWorkers ?? 0, 0);
  checkCount("threadsPerWorker", threadsPerWorker ?? 1, 1);
  const workers = nWorkers ?? Math.max(1, Math.floor(cores / (threadsPerWorker ?? 1)));
  const threads = threadsPerWorker ?? Math.max(1, Math.floor(cores / Math.max(workers, 1)));
  return { nWorkers: workers, threadsPerWorker: threads };
}

/** @throws LocalClusterError */
export function checkCount(name: string, value: number, minimum: 0 | 1): void {
  if (Number.isSafeInteger(value) && value >= minimum) return;
  throw new LocalClusterError(
    (spell) => `${spell(name)} must be a whole number of at least ${minimum}, not ${value}`,
  );
}

/** Whether the user has set no limit. Calls may then use all free memory, and a worker's share is only for planning. */
export const isLimitSoft = (memoryLimit: string | number | undefined): boolean =>
  memoryLimit === undefined || memoryLimit === "auto";

/**
 * Returns the memory limit of each worker in bytes, or null for no limit.
 *
 * @throws LocalClusterError if `memoryLimit` is not a valid size
 */
export function memoryLimitBytes(
  memoryLimit: string | number | undefined,
  { nWorkers }: ClusterShape,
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
