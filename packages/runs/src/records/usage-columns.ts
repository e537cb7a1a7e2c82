// The duration, CPU time and peak memory of a run's calls, as recorded in the journal and the container.
import { storageLimits } from "../limits.js";

/** The resource usage of a call. A figure is missing if it could not be measured. */
export interface CallUsage {
  readonly cpuMs?: number | undefined;
  readonly peakBytes?: number | undefined;
  /** Set for a JavaScript function, whose figures are its thread's CPU time and the whole worker's peak memory. */
  readonly inThread?: true | undefined;
  /** Digests of the states from which the call has advanced its copies of random generators, by name. */
  readonly copiedStates?: Readonly<Record<string, string>> | undefined;
  /** What a stored run may have instead, also of generators that calls now get streams of. */
  readonly randomStates?: Readonly<Record<string, string>> | undefined;
}

export interface MeasuredCall extends CallUsage {
  readonly ms?: number | undefined;
  /** The batch job that ran the call. */
  readonly job?: string | undefined;
}

/** Usage by call number, in plain arrays because there may be a million calls. NaN or a hole means unknown. */
export class UsageColumns {
  readonly ms: number[] = [];
  readonly cpuMs: number[] = [];
  readonly peakBytes: number[] = [];
  inThread = false;

  set(id: number, { ms, cpuMs, peakBytes, inThread }: MeasuredCall = {}): void {
    // For an endless stream, record only the first calls.
    if (id > storageLimits.callsOnDisk) return;
    this.ms[id] = ms ?? Number.NaN;
    this.cpuMs[id] = cpuMs ?? Number.NaN;
    this.peakBytes[id] = peakBytes ?? Number.NaN;
    this.inThread ||= inThread === true;
  }
}
