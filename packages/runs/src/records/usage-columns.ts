// The time, CPU time and peak memory of the calls of a run, as the journal and the container have them.
// Reads and writes no files.
import { storageLimits } from "../limits.js";

/** What a call has used; a figure is missing where it could not be measured. */
export interface CallUsage {
  readonly cpuMs?: number | undefined;
  readonly peakBytes?: number | undefined;
  /** Of a JavaScript function: the CPU time of its thread, and the peak of the whole worker so far. */
  readonly inThread?: true | undefined;
  /** Of a Python function: digests of the states of generators that it drew from without seeding them. */
  readonly randomStates?: Readonly<Record<string, string>> | undefined;
}

export interface MeasuredCall extends CallUsage {
  readonly ms?: number | undefined;
  /** The batch job that made it. */
  readonly job?: string | undefined;
}

/** Lists of numbers, since there may be a million calls. By the numbers of the calls; NaN or a hole: unknown. */
export class UsageColumns {
  readonly ms: number[] = [];
  readonly cpuMs: number[] = [];
  readonly peakBytes: number[] = [];
  inThread = false;

  set(id: number, { ms, cpuMs, peakBytes, inThread }: MeasuredCall = {}): void {
    // An endless stream of calls is judged by its beginning.
    if (id > storageLimits.callsOnDisk) return;
    this.ms[id] = ms ?? Number.NaN;
    this.cpuMs[id] = cpuMs ?? Number.NaN;
    this.peakBytes[id] = peakBytes ?? Number.NaN;
    this.inThread ||= inThread === true;
  }
}
