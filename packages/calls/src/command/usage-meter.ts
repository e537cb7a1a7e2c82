// Measures the CPU time and peak memory of a program or Python process and its descendants during one call.
// Memory is sampled, and combined with the process's own figures to catch peaks between samples.

import type { CallUsage } from "@acme/runs";
import { ProcessTree, processStat } from "@acme/runtime";
import { programLimits } from "./command-errors.js";

/** Belongs to one process. Call `stop` after each of its calls, and `start` before those that are to be sampled. */
export class UsageMeter {
  readonly #tree: ProcessTree;
  #timer: NodeJS.Timeout | undefined;
  #peakBytes = 0;
  /** Total CPU time at the last `stop`. `#descendantsCpuMs` is the part used by descendants that were still running. */
  #cpuMs = 0;
  #descendantsCpuMs = 0;
  readonly #sampledPid: number | undefined;
  #sampledCpuMs: number | undefined;
  /** The tasks of `srun` are children of SLURM, so the measurements miss them. */
  #usesSrun = false;

  /** @param samplesCpu - whether to sample CPU time too, because the system will not report it on exit */
  constructor(pid: number, samplesCpu = false) {
    this.#sampledPid = samplesCpu ? pid : undefined;
    this.#tree = new ProcessTree(pid);
  }

  start(): this {
    this.#scheduleSample(programLimits.firstSampleMs);
    return this;
  }

  #scheduleSample(waitMs: number): void {
    const timer = setTimeout(async () => {
      const { treeBytes } = await this.#tree.measure(this.#peakBytes);
      const cpuMs = this.#readCpuMs();
      if (this.#timer !== timer) return;
      if (this.#tree.runs("srun")) this.#usesSrun = true;
      if (cpuMs !== undefined) this.#sampledCpuMs = Math.max(this.#sampledCpuMs ?? 0, cpuMs);
      this.#peakBytes = Math.max(this.#peakBytes, treeBytes);
      this.#scheduleSample(Math.min(2 * waitMs, programLimits.sampleMs));
    }, waitMs).unref();
    this.#timer = timer;
  }

  /** The parent is read first, so that a child that ends in between is not counted twice. */
  #readCpuMs(): number | undefined {
    const stat = this.#sampledPid === undefined ? undefined : processStat(this.#sampledPid);
    return stat && stat.cpuMs + this.#tree.descendantsCpuMs();
  }

  /**
   * Stops sampling and returns the call's usage.
   *
   * @param processUsage - the process's own figures; CPU time counts from its start, and includes children that have
   *   exited
   */
  stop(processUsage: CallUsage = {}): CallUsage {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const [sampledBytes, usesSrun] = [this.#peakBytes, this.#usesSrun];
    this.#peakBytes = 0;
    this.#usesSrun = false;
    if (usesSrun) return {};
    const peakBytes = Math.max(sampledBytes, processUsage.peakBytes ?? 0) || undefined;
    if (processUsage.cpuMs === undefined) return { cpuMs: this.#sampledCpuMs, peakBytes };
    // Include running descendants, since a process pool may outlive the call. Very short calls skip this
    // slow search.
    if (sampledBytes > 0 || this.#descendantsCpuMs > 0) {
      this.#descendantsCpuMs = this.#tree.descendantsCpuMs();
    }
    const previousCpuMs = this.#cpuMs;
    this.#cpuMs = processUsage.cpuMs + this.#descendantsCpuMs;
    return { cpuMs: Math.max(0, this.#cpuMs - previousCpuMs), peakBytes };
  }
}
