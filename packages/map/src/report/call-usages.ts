// Collects the duration, CPU time and peak memory of a run's calls, and advises what to request next time.

import { numberedCalls } from "@acme/changes";
import { CallKills, type MeasuredCall, UsageColumns } from "@acme/runs";
import { pluralize, sizeText, spellingFor } from "@acme/runtime/text";
import { type ResourceOptions, taskResources } from "../options/cluster-options.js";
import { messageLimits } from "./limits.js";
import { RepeatedDraws } from "./repeated-draws.js";

/** `set` is called for each call that has a result, and `advice` at the end. */
export class CallUsages extends UsageColumns {
  readonly draws = new RepeatedDraws();
  /** The calls that were killed at a limit, including those recorded in the run's journal. */
  kills = new CallKills();
  #inJobs = false;

  override set(id: number, call: MeasuredCall = {}): void {
    super.set(id, call);
    this.kills.done(id);
    this.draws.add(id, call.copiedStates);
    this.#inJobs ||= Boolean(call.job);
  }

  /**
   * Returns the advice text. Undefined if nothing was measured, or if the calls were short, local and
   * requested no resources.
   */
  advice(options: ResourceOptions, formatCalls = numberedCalls): string | undefined {
    const peaks = Float64Array.from(this.peakBytes.filter((bytes) => bytes > 0)).sort();
    const maxPeakBytes = peaks.at(-1);
    const { memoryBytes: requestedBytes, slots: cpus = 1 } = taskResources(options);
    const wasRequested = this.#inJobs || requestedBytes !== undefined || cpus > 1;
    if (
      maxPeakBytes === undefined ||
      !(wasRequested || this.ms.some((ms) => ms >= messageLimits.advisedMs))
    )
      return;
    const spell = spellingFor(options.advice);
    const advisedBytes = this.#adviseBytes(maxPeakBytes, requestedBytes);
    const size = advisedBytes && sizeText(advisedBytes).replace(" ", "");
    const oomCount = this.kills.lackMemory.size;
    const busyCpus = this.#busyCpus();
    // Allow a tenth of a CPU for overhead, so that 1.05 busy CPUs do not round up to 2.
    const advisedCpus = Math.max(1, Math.ceil(busyCpus - 0.1));
    return [
      `memory${this.inThread ? " (of the worker process, without its child processes)" : ""}: `,
      `median ${sizeText(peaks[(peaks.length - 1) >> 1] as number)}, `,
      `max ${sizeText(maxPeakBytes)} (${formatCalls([this.peakBytes.indexOf(maxPeakBytes)])})`,
      requestedBytes === undefined ? "" : `, requested ${sizeText(requestedBytes)}`,
      oomCount === 0 ? "" : `; not counting ${pluralize(oomCount, "call")} that ran out of memory`,
      size ? `; next time ${spell(`memPerCall: "${size}"`, `--mem-per-call ${size}`)}` : "",
      oomCount > 0 && !size ? `; next time raise ${spell("memPerCall")}` : "",
      // Do not suggest fewer CPUs after a kill: calls would take longer, and at many sites get less memory.
      this.kills.any || !(advisedCpus <= cpus / 2)
        ? ""
        : `; calls kept ${busyCpus.toFixed(1)} of ${cpus} CPUs busy` +
          (this.inThread
            ? " (counting their own thread only)"
            : `, the others sat idle: ${spell(`cpusPerCall: ${advisedCpus}`, `--cpus-per-call ${advisedCpus}`)}`),
    ].join("");
  }

  /** The memory to request next time; undefined if the request fits, or no figure can be given. */
  #adviseBytes(peakBytes: number, requestedBytes: number | undefined): number | undefined {
    const { any, grownBytes, lackMemory } = this.kills;
    const peakWithMargin = roundUp(peakBytes * messageLimits.memoryMargin);
    if (!any) {
      const fits =
        requestedBytes !== undefined &&
        requestedBytes >= peakWithMargin &&
        requestedBytes < 1.5 * peakWithMargin;
      return fits ? undefined : peakWithMargin;
    }
    // After a kill, only suggest more memory than the calls had.
    const previousBytes = Math.max(requestedBytes ?? 0, grownBytes);
    if (previousBytes === 0) return undefined;
    if (lackMemory.size > 0) return Math.max(peakWithMargin, roundUp(2 * previousBytes));
    const sufficientBytes = Math.max(peakWithMargin, roundUp(grownBytes));
    return sufficientBytes > (requestedBytes ?? 0) ? sufficientBytes : undefined;
  }

  /** Returns the average number of busy CPUs per call, or NaN if no CPU time is known. */
  #busyCpus(): number {
    const sum = (all: readonly number[]) =>
      all.reduce((total, ms, id) => ((this.cpuMs[id] as number) >= 0 ? total + ms : total), 0);
    return sum(this.cpuMs) / sum(this.ms);
  }
}

/** Rounds up to whole gigabytes, or below 1 GB to a multiple of 100 MB. */
const roundUp = (bytes: number): number => {
  const step = bytes > 1e9 ? 1e9 : 1e8;
  return Math.ceil(bytes / step) * step;
};
