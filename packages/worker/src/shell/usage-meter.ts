// Measures the CPU and memory use of a worker and its tasks' processes, for display only. Spilling and
// pausing ignore these figures, because they cannot free another process's memory.
import { ProcessTree, processStat } from "@acme/runtime";
import { shellLimits } from "../limits.js";

export class UsageMeter {
  /** The combined CPU use since the previous measurement, with 100 per core. */
  cpuPercent = 0;
  /** The memory of the descendants, counting shared pages once. */
  childrenBytes = 0;
  readonly #tree: ProcessTree;
  readonly #ownCpuMs: () => number;
  #treeBytes = 0;
  #measuredAtMs = performance.now();
  #cpuMs: number;
  #isMeasuring = false;

  /** @param pids - if given, only these processes and their descendants count */
  constructor(pids?: ReadonlySet<number>) {
    this.#tree = new ProcessTree(pids ?? process.pid);
    this.#ownCpuMs = pids === undefined ? processCpuMs : () => 0;
    this.#cpuMs = this.#ownCpuMs();
  }

  /** Updates the figures in the background if they are stale. */
  refresh(): void {
    if (this.#isMeasuring || performance.now() - this.#measuredAtMs < shellLimits.processorMs)
      return;
    this.#isMeasuring = true;
    void this.#measure().finally(() => {
      this.#isMeasuring = false;
    });
  }

  async #measure(): Promise<void> {
    const cpuMs = this.#ownCpuMs() + this.#tree.descendantsCpuMs();
    const elapsedMs = performance.now() - this.#measuredAtMs;
    // The total can decrease, because the CPU time of a process that outlives its parent is lost.
    this.cpuPercent = Math.max(0, Math.round((100 * (cpuMs - this.#cpuMs)) / elapsedMs));
    this.#cpuMs = cpuMs;
    this.#measuredAtMs += elapsedMs;
    const exactAboveBytes = this.#treeBytes * shellLimits.exactGrowthFactor;
    const { treeBytes, ownBytes } = await this.#tree.measure(exactAboveBytes);
    // Without /proc, most measurements are skipped.
    if (treeBytes === 0) return;
    this.#treeBytes = treeBytes;
    this.childrenBytes = Math.max(0, treeBytes - ownBytes);
  }
}

/** Returns this process's CPU time. On Linux, this includes children that have exited. */
function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return processStat(process.pid)?.cpuMs ?? (user + system) / 1_000;
}
