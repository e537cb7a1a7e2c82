// The report in which a task returns the outcomes of its calls, either as its result or inside its error.
import { AcmeError } from "@acme/protocol";
import type { CallUsage } from "@acme/runs";
import { runningTask } from "@acme/runtime/task";
import { decodeError, encodeValue } from "@acme/serialize";

/** The outcomes of one task's calls, in order. Calls that the task hands back without running them are omitted. */
export interface CallsReport {
  readonly where: CallLocation;
  /** The duration of each call, excluding the shared time for syncing results to disk. */
  readonly durationsMs: readonly number[];
  /** Each call's usage: null if not measured, or `found` if another attempt had stored the result. */
  readonly usages: readonly Measured[];
  /** Each call's result. Null if the call failed or its result is in `encoded`. */
  readonly values: readonly unknown[];
  /** Results that are encoded separately, so that one which cannot be decoded does not fail the other calls. */
  readonly encoded: readonly { readonly at: number; readonly frames: readonly Uint8Array[] }[];
  readonly failures: readonly CallFailure[];
  /** The output of the calls, if the user asked to see it. */
  readonly logs: readonly { readonly at: number; readonly text: string }[];
  /** The distinct warnings about the calls, each with the first call that had it. */
  readonly warnings?: { readonly at: number; readonly text: string }[] | undefined;
  /** The calls that showed Python warnings, with the categories of those. Omitted if there are none. */
  readonly warned?: { readonly at: number; readonly categories: readonly string[] }[];
}

export type Measured = CallUsage | "found" | null;

/** One call that failed. */
export interface CallFailure {
  readonly at: number;
  /** The error with its stack, as `decodeError` reads it. */
  readonly error: readonly Uint8Array[];
  /** The end of the call's log. */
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

/** What a task logs while a call holds up its batch. The report has the calls before that one. */
export interface HeldUpEvent {
  readonly key: string;
  readonly report: CallsReport;
}

/** The task's final report has these calls again, so it does no harm if the event is lost. */
export async function reportHeldUp(topic: string | undefined, report: CallsReport): Promise<void> {
  const task = runningTask();
  if (topic === undefined || task?.logEvent === undefined) return;
  const event: HeldUpEvent = { key: task.key, report };
  task.logEvent(topic, (await encodeValue(event, { isResult: true })).frames);
}

/** Carries the report of a task whose calls failed. {@link reportIn} unwraps it, so users never see it. */
class CallsFailedError extends AcmeError {
  readonly code = "CALLS_FAILED";
  readonly report: CallsReport;

  constructor(message: string, report: CallsReport) {
    super(message);
    this.report = report;
  }
}

/**
 * Returns the report as the task's result, or throws it inside an error if calls have failed.
 *
 * @param withValues - whether the report contains results, which may be too large to send in an error
 * @throws CallsFailedError if any call failed, or, with `withValues`, only if all calls failed
 */
export async function reportOrThrow(
  pendingReport: Promise<CallsReport>,
  withValues = false,
): Promise<CallsReport> {
  const report = await pendingReport;
  const { failures, durationsMs } = report;
  const callCount = durationsMs.length;
  const [first] = failures;
  if (first === undefined || (withValues && failures.length < callCount)) return report;
  const { name, message } = decodeError(first.error);
  const failedCountText = callCount > 1 ? ` (${failures.length} of ${callCount} calls failed)` : "";
  throw new CallsFailedError(`${name}: ${message}${failedCountText}`, report);
}

/**
 * Extracts the report from a task's error. Returns undefined if the task failed for a reason other than its
 * calls.
 */
export function reportIn(error: Error): CallsReport | undefined {
  const { code, report } = error as { code?: unknown; report?: CallsReport };
  return code === "CALLS_FAILED" ? report : undefined;
}
