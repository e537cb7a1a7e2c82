// Measures the CPU time and peak memory of a program or Python process, with all that it starts, during
// one call. Memory is sampled, so the process's own figures cover what happens between two samples.

import type { CallUsage } from "@acme/runs";
import { ProcessTree } from "@acme/runtime";
import { programLimits } from "./command-errors.js";

export class UsageMeter {
  readonly #tree: ProcessTree;
  #timer: NodeJS.Timeout | undefined;
  #peakBytes = 0;
  /** CPU time until the last `stop`, and the part of it that living descendants had. */
  #cpuMs = 0;
  #descendantsMs = 0;

  constructor(pid: number) {
    this.#tree = new ProcessTree(pid);
  }

  start(): this {
    this.#peakBytes = 0;
    this.#sampleIn(programLimits.firstSampleMs);
    return this;
  }

  #sampleIn(waitMs: number): void {
    const timer = setTimeout(async () => {
      const { treeBytes } = await this.#tree.measure(this.#peakBytes);
      if (this.#timer !== timer) return;
      this.#peakBytes = Math.max(this.#peakBytes, treeBytes);
      this.#sampleIn(Math.min(2 * waitMs, programLimits.sampleMs));
    }, waitMs).unref();
    this.#timer = timer;
  }

  /** @param own - of the process itself: its CPU time since it started, with the children that have ended */
  async stop(own: CallUsage = {}): Promise<CallUsage> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const peakBytes = Math.max(this.#peakBytes, own.peakBytes ?? 0) || undefined;
    if (own.cpuMs === undefined) return { peakBytes };
    // A pool of processes may outlive the call. Calls too short for a sample are not slowed by a search.
    if (this.#peakBytes > 0 || this.#descendantsMs > 0) {
      this.#descendantsMs = await this.#tree.descendantsCpuMs();
    }
    const before = this.#cpuMs;
    this.#cpuMs = own.cpuMs + this.#descendantsMs;
    return { cpuMs: Math.max(0, this.#cpuMs - before), peakBytes };
  }
}
