// Builds the report of one task, call by call.
import { hostname } from "node:os";
import { copyArrayData } from "@acme/runs/write";
import { runningTask } from "@acme/runtime/task";
import { encodeError, encodeValue } from "@acme/serialize";
import type { CallLocation, CallsReport, Measured } from "./calls-report.js";
import type { CurrentCall } from "./current-call.js";

/** A mutable version of a report. */
type Mutable<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : T[K] };

const host = hostname();

function callLocation(): CallLocation {
  const { SLURM_JOB_ID, PBS_JOBID, JOB_ID } = process.env;
  const worker = runningTask()?.workerAddress ?? "";
  return { worker, host, jobId: SLURM_JOB_ID ?? PBS_JOBID ?? JOB_ID ?? "" };
}

/** `encode` and `addFailure` concern the current call, and `addCall` ends it. */
export class TaskReport {
  readonly content: Mutable<CallsReport> = {
    where: callLocation(),
    durationsMs: [],
    usages: [],
    values: [],
    encoded: [],
    failures: [],
    logs: [],
  };
  /** The total size of the frames and strings in the report. */
  bytes = 0;

  /** The number of calls that have ended, which is also the position of the current one. */
  get length(): number {
    return this.content.values.length;
  }

  /** Encodes a result separately. Resolves to its entry in `values`. */
  async encode(value: unknown): Promise<null> {
    const { frames } = await encodeValue(value, { isResult: true });
    this.content.encoded.push({ at: this.length, frames: this.#copyFrames(frames) });
    return null;
  }

  addFailure(error: unknown, logTail: string, at = this.length): void {
    // A program's error already includes the end of its output, so do not repeat it.
    const { errorTail } = (error ?? {}) as { errorTail?: string };
    this.content.failures.push({
      at,
      error: this.#copyFrames(encodeError(error).frames),
      logTail: errorTail && logTail.trimEnd().endsWith(errorTail) ? "" : logTail,
    });
  }

  addCall(call: CurrentCall, value: unknown, durationMs: number, usage: Measured): void {
    const { content, length: at } = this;
    const { shownLog, warnings, warned } = call;
    if (shownLog !== "") content.logs.push({ at, text: shownLog });
    for (const text of warnings ?? []) {
      content.warnings ??= [];
      if (!content.warnings.some((one) => one.text === text)) content.warnings.push({ at, text });
    }
    if (warned !== undefined) {
      content.warned ??= [];
      content.warned.push({ at, categories: warned });
    }
    content.values.push(value);
    content.durationsMs.push(durationMs);
    content.usages.push(usage);
    this.bytes += shownLog.length + (typeof value === "string" ? value.length : 0);
  }

  #copyFrames(frames: readonly Uint8Array[]): Uint8Array[] {
    for (const frame of frames) this.bytes += frame.byteLength;
    return frames.map(copyArrayData);
  }
}
