// The report in which a task returns the outcomes of its calls, either as its result or inside its error.
import { AcmeError } from "@acme/protocol";
import type { CallUsage } from "@acme/runs";
import { decodeError } from "@acme/serialize";

/** How the calls of one task ended, in their order; of those that it hands back it says nothing. */
export interface CallsReport {
  readonly where: CallLocation;
  /** Without what it takes to make results safe, which several have in common. */
  readonly durationsMs: readonly number[];
  /** Null: not measured. `found`: another attempt had stored the result. Older workers send none. */
  readonly usages?: readonly Measured[];
  /** What each call gave; null where it failed, or where `encoded` has it. */
  readonly values: readonly unknown[];
  /** Values that have to be decoded by themselves, since one that cannot be is nobody else's harm. */
  readonly encoded: readonly { readonly at: number; readonly frames: readonly Uint8Array[] }[];
  readonly failures: readonly CallFailure[];
  /** What calls wrote, if that is to be shown. */
  readonly logs: readonly { readonly at: number; readonly text: string }[];
  /** The first warning about a program; older workers tell none. */
  readonly warning?: { readonly at: number; readonly text: string } | undefined;
}

export type Measured = CallUsage | "found" | null;

/** One call that failed. */
export interface CallFailure {
  readonly at: number;
  /** The error with its stack, as `decodeError` reads it. */
  readonly error: readonly Uint8Array[];
  /** The last that the call wrote. */
  readonly logTail: string;
}

/** Where a call ran. */
export interface CallLocation {
  /** Address of the worker. */
  readonly worker: string;
  readonly host: string;
  /** Id of the batch system's job; empty without one. */
  readonly jobId: string;
}

/** Nobody but {@link reportIn} gets to see it. */
class CallsFailedError extends AcmeError {
  readonly code = "CALLS_FAILED";
  readonly report: CallsReport;

  constructor(message: string, report: CallsReport) {
    super(message);
    this.report = report;
  }
}

/**
 * The report as a task gives it.
 *
 * @param withValues - they are large: they go from worker to client as results do, not in an error
 * @throws CallsFailedError if it tells of failures; with values, if it tells of nothing else
 */
export async function reportOrThrow(
  reporting: Promise<CallsReport>,
  withValues = false,
): Promise<CallsReport> {
  const report = await reporting;
  const { failures, durationsMs } = report;
  const calls = durationsMs.length;
  const [first] = failures;
  if (first === undefined || (withValues && failures.length < calls)) return report;
  const { name, message } = decodeError(first.error);
  const share = calls > 1 ? ` (${failures.length} of ${calls} calls failed)` : "";
  throw new CallsFailedError(`${name}: ${message}${share}`, report);
}

/** The report of a task that failed because its calls did; undefined: it failed otherwise. */
export function reportIn(error: Error): CallsReport | undefined {
  const { code, report } = error as { code?: unknown; report?: CallsReport };
  return code === "CALLS_FAILED" ? report : undefined;
}
