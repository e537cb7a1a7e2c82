// Reads or follows the output and outcome of one call, for `acme log`. Does not modify the run or execute
// its code.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type CallState,
  errorFilePath,
  type FailedEntry,
  findRun,
  isOwned,
  logReader,
  RunState,
  type StoredRun,
  type WhichRun,
} from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { detachLimits } from "../core/detach-limits.js";
import { type FailureRecord, stackText } from "../report/failure-text.js";
import { positionOfCall } from "./find-call.js";
import { followLimits } from "./limits.js";
import { type DetachRequest, readJson, readRecord, requestPath } from "./records.js";
import { getDetachedStatus, hasEnded } from "./status.js";
import { findSubmission } from "./submission.js";

/** @internal */
export interface CallLogOptions extends WhichRun {
  /** Whether to keep reading until the call or its run has ended. */
  readonly follow?: boolean | undefined;
  /** Receives the call's output in chunks. */
  readonly onOutput: (text: string) => void;
  /** Called once if a followed call has not printed anything yet. */
  readonly onWaiting: () => void;
}

/** @internal The state of a call after its log has been read. */
export interface CallOutcome {
  /** An unfinished call is `pending` while its run is in progress, and `missing` once the run has ended. */
  readonly state: "done" | "failed" | "pending" | "missing";
  /** The error of a failed call, with its stack or traceback. */
  readonly error?: string | undefined;
  /** The host and number of the last attempt, if the call has finished. */
  readonly host?: string | undefined;
  readonly attempt?: number | undefined;
}

/** @internal @throws NoRunError; ArgumentError if the run has no such call */
export async function readCallLog(
  folder: string,
  id: number,
  { name, follow = false, onOutput, onWaiting }: CallLogOptions,
): Promise<CallOutcome> {
  let storedRun = await findRun(folder, { name });
  const isInProgress = makeRunActiveCheck();
  let shownText = "";
  for (let pollCount = 1; ; pollCount++) {
    const startMs = performance.now();
    // Read the run's state, then the call's state, then the log. In this order no output is missed if the
    // run or the call ends in between.
    const isRunActive = await isInProgress(storedRun);
    const state = await RunState.load(storedRun);
    const [call] = (await state.callsAt([positionOfCall(storedRun, id)])) as [CallState];
    const hasCallEnded = call.result !== undefined || hasFailedFinally(state, id);
    const isLast = !follow || !isRunActive || hasCallEnded;
    const fullLog = await logReader(storedRun)(id);
    // Hold back a multi-byte character that is only partly written.
    const text = isLast ? fullLog : fullLog.replace(/\ufffd$/, "");
    // The log may have shrunk, since tidying a packed run drops the output of earlier revisions.
    const newText = text.startsWith(shownText) ? text.slice(shownText.length) : text;
    if (newText !== "") onOutput(newText);
    shownText = text;
    if (isLast) return toCallOutcome(storedRun, call, isRunActive);
    if (pollCount === 1 && text === "") onWaiting();
    const { pollMs, pollShare } = followLimits;
    await sleep(Math.max(pollMs, (performance.now() - startMs) / pollShare));
    storedRun = await findRun(storedRun.paths.folder, { name: storedRun.paths.name });
  }
}

/**
 * Returns a function that checks whether a run is still in progress. Queries to the batch system are
 * rate-limited.
 */
function makeRunActiveCheck(): (storedRun: StoredRun) => Promise<boolean> {
  const startMs = performance.now();
  let nextQueryMs = 0;
  return async ({ paths }) => {
    const submission = findSubmission(paths);
    if (submission === undefined) return isOwned(paths.records, { mayWrite: false });
    if (readRecord(submission, "-end") !== undefined) return false;
    const nowMs = performance.now();
    if (nowMs < nextQueryMs) return true;
    const { minQueryMs, queueMs } = detachLimits;
    nextQueryMs = nowMs + Math.min(queueMs, Math.max(minQueryMs, nowMs - startMs));
    return !hasEnded(await getDetachedStatus(submission));
  };
}

/**
 * Whether a call has failed and will not be retried. A resume retries earlier failures, but a new
 * coordinator does not.
 */
function hasFailedFinally({ journal, storedRun }: RunState, id: number): boolean {
  const failureEntry = journal.setbacks.get(id);
  if (failureEntry?.state !== "failed") return false;
  const submission = findSubmission(storedRun.paths);
  const request = submission && readJson<DetachRequest>(requestPath(submission.kept.folder));
  if (request !== undefined) return failureEntry.session >= request.session;
  return journal.isOpen && failureEntry.session === journal.sessions;
}

function toCallOutcome(
  storedRun: StoredRun,
  { result, failure }: CallState,
  isRunActive: boolean,
): CallOutcome {
  const { host, attempt } = failure ?? result?.entry ?? {};
  if (result !== undefined) return { state: "done", host, attempt };
  if (failure !== undefined)
    return { state: "failed", error: findErrorStack(storedRun, failure), host, attempt };
  return { state: isRunActive ? "pending" : "missing" };
}

type StoredError = Pick<FailureRecord["error"], "name" | "message" | "stack">;

/**
 * Finds the stack of a failure, which the journal does not store. Tries the call's error file, which only
 * the first failures have, then `failures.json`, which is written when a session ends. Either may describe
 * an older failure.
 */
function findErrorStack({ paths }: StoredRun, { i: id, error: text }: FailedEntry): string {
  const isSame = (error?: StoredError) => `${error?.name}: ${error?.message}` === text;
  const storedError = orElse(() => readJson<StoredError>(errorFilePath(paths, id)), undefined);
  if (isSame(storedError)) return stackText(storedError as StoredError, Number.POSITIVE_INFINITY);
  const listedError = orElse(() => {
    const failureRecords = readJson<{ failures: FailureRecord[] }>(paths.failures)?.failures;
    return failureRecords?.find(({ index, taskId = index }) => taskId === id)?.error;
  }, undefined);
  return listedError && isSame(listedError) ? listedError.stack : text;
}
