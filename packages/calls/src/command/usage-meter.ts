// Measures the CPU time and peak memory of a program or Python process, with all that it starts, during
// one call. Memory is sampled, so the process's own figures cover what happens between two samples.

import type { CallUsage } from "@acme/runs";
import { ProcessTree, processStat } from "@acme/runtime";
import { programLimits } from "./command-errors.js";

export class UsageMeter {
  readonly #tree: ProcessTree;
  #timer: NodeJS.Timeout | undefined;
  #peakBytes = 0;
  /** CPU time until the last `stop`, and the part of it that living descendants had. */
  #cpuMs = 0;
  #descendantsMs = 0;
  readonly #sampledPid: number | undefined;
  #sampledMs: number | undefined;

  /** @param samplesCpu - the system will not tell the CPU time when the process ends */
  constructor(pid: number, samplesCpu = false) {
    this.#sampledPid = samplesCpu ? pid : undefined;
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
      const cpuMs = await this.#cpuSoFarMs();
      if (this.#timer !== timer) return;
      if (cpuMs !== undefined) this.#sampledMs = Math.max(this.#sampledMs ?? 0, cpuMs);
      this.#peakBytes = Math.max(this.#peakBytes, treeBytes);
      this.#sampleIn(Math.min(2 * waitMs, programLimits.sampleMs));
    }, waitMs).unref();
    this.#timer = timer;
  }

  /** The parent is read first, so that a child that ends in between is not counted twice. */
  async #cpuSoFarMs(): Promise<number | undefined> {
    const own = this.#sampledPid === undefined ? undefined : processStat(this.#sampledPid);
    return own && own.cpuMs + (await this.#tree.descendantsCpuMs());
  }

  /** @param own - of the process itself: its CPU time since it started, with the children that have ended */
  async stop(own: CallUsage = {}): Promise<CallUsage> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const peakBytes = Math.max(this.#peakBytes, own.peakBytes ?? 0) || undefined;
    if (own.cpuMs === undefined) return { cpuMs: this.#sampledMs, peakBytes };
    // A pool of processes may outlive the call. Calls too short for a sample are not slowed by a search.
    if (this.#peakBytes > 0 || this.#descendantsMs > 0) {
      this.#descendantsMs = await this.#tree.descendantsCpuMs();
    }
    const before = this.#cpuMs;
    this.#cpuMs = own.cpuMs + this.#descendantsMs;
    return { cpuMs: Math.max(0, this.#cpuMs - before), peakBytes };
  }
}
