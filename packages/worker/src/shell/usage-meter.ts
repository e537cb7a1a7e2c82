// Measures what a worker uses together with the processes that its tasks start, for display. Spilling
// and pausing do not go by these numbers: they cannot free the memory of another process.
import { ProcessTree, processStat } from "@acme/runtime";
import { shellLimits } from "../limits.js";

export class UsageMeter {
  /** How busy all of them were since the measurement before; 100 for one processor. */
  cpuPercent = 0;
  /** Real memory of the descendants; what they share after a fork counts once. */
  childrenBytes = 0;
  readonly #tree = new ProcessTree(process.pid);
  #treeBytes = 0;
  #atMs = performance.now();
  #cpuMs = ownCpuMs();
  #isMeasuring = false;

  /** Renews the numbers in the background, if they are old enough. */
  refresh(): void {
    if (this.#isMeasuring || performance.now() - this.#atMs < shellLimits.processorMs) return;
    this.#isMeasuring = true;
    void this.#measure().finally(() => {
      this.#isMeasuring = false;
    });
  }

  async #measure(): Promise<void> {
    const cpuMs = ownCpuMs() + (await this.#tree.descendantsCpuMs());
    const passedMs = performance.now() - this.#atMs;
    // The time of a process is lost if it ends after its parent.
    this.cpuPercent = Math.max(0, Math.round((100 * (cpuMs - this.#cpuMs)) / passedMs));
    this.#cpuMs = cpuMs;
    this.#atMs += passedMs;
    const exactAboveBytes = this.#treeBytes * shellLimits.exactGrowthFactor;
    const { treeBytes, ownBytes } = await this.#tree.measure(exactAboveBytes);
    // Without /proc, most measurements are skipped.
    if (treeBytes === 0) return;
    this.#treeBytes = treeBytes;
    this.childrenBytes = Math.max(0, treeBytes - ownBytes);
  }
}

/** On Linux with the children that have ended. */
function ownCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return processStat(process.pid)?.cpuMs ?? (user + system) / 1_000;
}
