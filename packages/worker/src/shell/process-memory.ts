// Returns a worker's unused memory to the system, by garbage collection and by trimming malloc.
//
// By default glibc keeps freed memory, so spilling would not shrink the worker. If it keeps none, every
// block of 128 KiB or more needs fresh pages, which is slow. A worker therefore starts by keeping almost
// none. After many page faults, it lets malloc keep memory and trims it periodically.
import { createRequire } from "node:module";
import { totalmem } from "node:os";
import { GarbageWatch, residentBytes } from "../exec/garbage.js";
import { mallocLimits } from "../limits.js";

/**
 * A variable that records which malloc settings came from acme rather than the user: `threshold` for the
 * trim threshold alone, or `both` for that and GLIBC_TUNABLES.
 */
const markerVariable = "ACME_MALLOC_DEFAULT";

/**
 * Makes glibc 2.35 and later use huge pages for large blocks, as NumPy does. Otherwise a new array causes a
 * page fault every 4 kB, which takes longer than filling it.
 */
const hugePagesTunable = "glibc.malloc.hugetlb=1";

/** Returns the malloc variables to add to a worker's environment. Empty if the user has tuned malloc. */
export function mallocVariables(extraEnv: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (extraEnv.MALLOC_TRIM_THRESHOLD_ !== undefined) return {};
  const threshold = { MALLOC_TRIM_THRESHOLD_: `${mallocLimits.minTrimThresholdBytes}` };
  if (extraEnv.GLIBC_TUNABLES !== undefined) return { ...threshold, [markerVariable]: "threshold" };
  return { ...threshold, GLIBC_TUNABLES: hugePagesTunable, [markerVariable]: "both" };
}

/** The control thread's {@link GarbageWatch}, which also looks after malloc for the whole process. */
export class ProcessMemory extends GarbageWatch {
  readonly #limitBytes: number;
  readonly #trimThresholdBytes: number;
  /** Whether malloc's thresholds may be changed, because the user has not set them. */
  readonly #mayTune: boolean;
  /** Undefined until first needed, and null if unavailable. */
  #malloc: Malloc | null | undefined;
  #trimmedAtMs = Number.NEGATIVE_INFINITY;
  #lastTrimMs = 0;

  /**
   * Must be called before any executor starts. It removes acme's malloc variables, which malloc has already
   * read, so that programs started by tasks do not inherit them.
   *
   * @param limitBytes - the process's memory limit, or null to use the machine's memory
   */
  constructor(limitBytes: number | null, nthreads: number) {
    super(limitBytes ?? undefined);
    const { env } = process;
    this.#limitBytes = limitBytes ?? totalmem();
    const shareBytes = (this.#limitBytes * mallocLimits.trimThresholdFraction) / (nthreads + 1);
    this.#trimThresholdBytes = Math.min(mallocLimits.trimThresholdBytes, shareBytes);
    this.#mayTune =
      env[markerVariable] !== undefined &&
      env.MALLOC_MMAP_THRESHOLD_ === undefined &&
      !/malloc\.(trim|mmap)_threshold/.test(env.GLIBC_TUNABLES ?? "");
    if (env[markerVariable] !== undefined) delete env.MALLOC_TRIM_THRESHOLD_;
    if (env[markerVariable] === "both") delete env.GLIBC_TUNABLES;
    delete env[markerVariable];
  }

  /** Trims free memory if that is due, and returns {@link residentBytes}. */
  measure(): number | null {
    const bytes = residentBytes();
    if (bytes === null) return null;
    const isMemoryLow = bytes > this.#limitBytes * mallocLimits.shortFraction;
    if (this.#malloc === undefined) {
      if (!isMemoryLow && process.resourceUsage().minorPageFault < mallocLimits.pageFaults)
        return bytes;
      this.#malloc = loadMalloc();
    }
    const malloc = this.#malloc;
    const nowMs = performance.now();
    const pauseMs = isMemoryLow
      ? this.#lastTrimMs / mallocLimits.shortTrimShare
      : Math.max(mallocLimits.trimMs, this.#lastTrimMs / mallocLimits.trimShare);
    if (malloc === null || nowMs < this.#trimmedAtMs + pauseMs) return bytes;
    if (this.#mayTune)
      malloc.setTrimThreshold(
        isMemoryLow ? mallocLimits.minTrimThresholdBytes : this.#trimThresholdBytes,
      );
    malloc.trim();
    this.#trimmedAtMs = nowMs;
    this.#lastTrimMs = performance.now() - nowMs;
    return residentBytes();
  }
}

interface Malloc {
  /** Sets the trim threshold of each thread's heap to `bytes`, and the mmap threshold to half of that. */
  setTrimThreshold(bytes: number): void;
  /** Returns free pages to the system, except those at the top of each thread's heap. */
  trim(): void;
}

const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;

/** Returns null without glibc or the optional package `koffi`. */
function loadMalloc(): Malloc | null {
  if (process.platform !== "linux") return null;
  try {
    const koffi: typeof import("koffi") = createRequire(import.meta.url)("koffi");
    const library = koffi.load(null);
    const mallopt = library.func("int mallopt(int name, int value)");
    const trim = library.func("int malloc_trim(size_t pad)");
    return {
      setTrimThreshold(bytes) {
        mallopt(M_TRIM_THRESHOLD, Math.floor(bytes));
        mallopt(M_MMAP_THRESHOLD, Math.max(Math.floor(bytes / 2), mallocLimits.leastMappedBytes));
      },
      trim: () => trim(0),
    };
  } catch {
    return null;
  }
}
