// Gives a worker's unused memory back to the system: V8 has to collect it, and malloc has to return it.
// Left to itself glibc keeps freed memory, and a worker that has spilled looks as full as before. Told to
// keep none, it takes new pages for every block of 128 KiB or more, which is slow. So a worker starts with
// the second; where that turns out to cost, it lets malloc keep memory, and trims it now and then.
import { createRequire } from "node:module";
import { totalmem } from "node:os";
import { GarbageWatch, residentBytes } from "../exec/garbage.js";
import { mallocLimits } from "../limits.js";

/** Says which variables are ours, not the user's: the threshold, or both that and the tunables. */
const ourMark = "ACME_MALLOC_DEFAULT";

/**
 * Has glibc 2.35 and newer ask for huge pages for large blocks, as NumPy does. A new array otherwise costs
 * a page fault for every 4 kB, which takes longer than filling it.
 */
const hugePages = "glibc.malloc.hugetlb=1";

/** What a worker process gets in addition to this environment: nothing if the user has tuned malloc. */
export function mallocVariables(own: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (own.MALLOC_TRIM_THRESHOLD_ !== undefined) return {};
  const threshold = { MALLOC_TRIM_THRESHOLD_: `${mallocLimits.leastKeptBytes}` };
  if (own.GLIBC_TUNABLES !== undefined) return { ...threshold, [ourMark]: "threshold" };
  return { ...threshold, GLIBC_TUNABLES: hugePages, [ourMark]: "both" };
}

/** The control thread's {@link GarbageWatch}, which also looks after malloc for the whole process. */
export class ProcessMemory extends GarbageWatch {
  readonly #limitBytes: number;
  readonly #keptBytes: number;
  /** The thresholds of this process are not the user's. */
  readonly #mayTune: boolean;
  /** Undefined: not needed so far; null: not to be had here. */
  #malloc: Malloc | null | undefined;
  #trimmedAtMs = Number.NEGATIVE_INFINITY;
  #trimTookMs = 0;

  /**
   * To be made before any executor: malloc has read its variables by now, and the programs that tasks
   * start must not inherit them.
   *
   * @param limitBytes - memory limit of the process; null: that of the machine
   */
  constructor(limitBytes: number | null, nthreads: number) {
    super(limitBytes ?? undefined);
    const { env } = process;
    this.#limitBytes = limitBytes ?? totalmem();
    const shareBytes = (this.#limitBytes * mallocLimits.keptFraction) / (nthreads + 1);
    this.#keptBytes = Math.min(mallocLimits.keptBytes, shareBytes);
    this.#mayTune =
      env[ourMark] !== undefined &&
      env.MALLOC_MMAP_THRESHOLD_ === undefined &&
      !/malloc\.(trim|mmap)_threshold/.test(env.GLIBC_TUNABLES ?? "");
    if (env[ourMark] !== undefined) delete env.MALLOC_TRIM_THRESHOLD_;
    if (env[ourMark] === "both") delete env.GLIBC_TUNABLES;
    delete env[ourMark];
  }

  /** What {@link residentBytes} says after what is free was given back, if it is time for that. */
  measure(): number | null {
    const bytes = residentBytes();
    if (bytes === null) return null;
    const isShort = bytes > this.#limitBytes * mallocLimits.shortFraction;
    if (this.#malloc === undefined) {
      if (!isShort && process.resourceUsage().minorPageFault < mallocLimits.pageFaults)
        return bytes;
      this.#malloc = loadMalloc();
    }
    const malloc = this.#malloc;
    const nowMs = performance.now();
    const pauseMs = isShort
      ? this.#trimTookMs / mallocLimits.shortTrimShare
      : Math.max(mallocLimits.trimMs, this.#trimTookMs / mallocLimits.trimShare);
    if (malloc === null || nowMs < this.#trimmedAtMs + pauseMs) return bytes;
    if (this.#mayTune) malloc.letKeep(isShort ? mallocLimits.leastKeptBytes : this.#keptBytes);
    malloc.trim();
    this.#trimmedAtMs = nowMs;
    this.#trimTookMs = performance.now() - nowMs;
    return residentBytes();
  }
}

interface Malloc {
  /** So much may stay at the end of each thread's heap, and blocks of up to half of it come from there. */
  letKeep(bytes: number): void;
  /** Gives back all free pages but those ends. */
  trim(): void;
}

const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;

/** Null with another C library, and without the optional package. */
function loadMalloc(): Malloc | null {
  if (process.platform !== "linux") return null;
  try {
    const koffi: typeof import("koffi") = createRequire(import.meta.url)("koffi");
    const library = koffi.load(null);
    const mallopt = library.func("int mallopt(int name, int value)");
    const trim = library.func("int malloc_trim(size_t pad)");
    return {
      letKeep(bytes) {
        mallopt(M_TRIM_THRESHOLD, Math.floor(bytes));
        mallopt(M_MMAP_THRESHOLD, Math.max(Math.floor(bytes / 2), mallocLimits.leastMappedBytes));
      },
      trim: () => trim(0),
    };
  } catch {
    return null;
  }
}
