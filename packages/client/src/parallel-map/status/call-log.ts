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
import { type Request, read, readJson, requestPath } from "./records.js";
import { hasEnded, statusOf } from "./status.js";
import { submissionIn } from "./submission.js";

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
  const isInProgress = runWatch();
  let shown = "";
  for (let polls = 1; ; polls++) {
    const startMs = performance.now();
    // Read the run's state, then the call's state, then the log. In this order no output is missed if the
    // run or the call ends in between.
    const mayGoOn = await isInProgress(storedRun);
    const state = await RunState.load(storedRun);
    const [call] = (await state.callsAt([positionOfCall(storedRun, id)])) as [CallState];
    const hasCallEnded = call.result !== undefined || hasFailedForGood(state, id);
    const isLast = !follow || !mayGoOn || hasCallEnded;
    const fullLog = await logReader(storedRun)(id);
    // Hold back a multi-byte character that is only partly written.
    const text = isLast ? fullLog : fullLog.replace(/\ufffd$/, "");
    // The log may have shrunk, since tidying a packed run drops the output of earlier revisions.
    const added = text.startsWith(shown) ? text.slice(shown.length) : text;
    if (added !== "") onOutput(added);
    shown = text;
    if (isLast) return outcomeOf(storedRun, call, mayGoOn);
    if (polls === 1 && text === "") onWaiting();
    const { pollMs, pollShare } = followLimits;
    await sleep(Math.max(pollMs, (performance.now() - startMs) / pollShare));
    storedRun = await findRun(storedRun.paths.folder, { name: storedRun.paths.name });
  }
}

/**
 * Returns a function that checks whether a run is still in progress. Queries to the batch system are
 * rate-limited.
 */
function runWatch(): (storedRun: StoredRun) => Promise<boolean> {
  const startMs = performance.now();
  let askAtMs = 0;
  return async ({ paths }) => {
    const submission = submissionIn(paths);
    if (submission === undefined) return isOwned(paths.records, { mayWrite: false });
    if (read(submission, "-end") !== undefined) return false;
    const nowMs = performance.now();
    if (nowMs < askAtMs) return true;
    const { minQueryMs, queueMs } = detachLimits;
    askAtMs = nowMs + Math.min(queueMs, Math.max(minQueryMs, nowMs - startMs));
    return !hasEnded(await statusOf(submission));
  };
}

/**
 * Whether a call has failed and will not be retried. A resume retries earlier failures, but a new
 * coordinator does not.
 */
function hasFailedForGood({ journal, storedRun }: RunState, id: number): boolean {
  const setback = journal.setbacks.get(id);
  if (setback?.state !== "failed") return false;
  const submission = submissionIn(storedRun.paths);
  const request = submission && readJson<Request>(requestPath(submission.kept.folder));
  if (request !== undefined) return setback.session >= request.session;
  return journal.isOpen && setback.session === journal.sessions;
}

function outcomeOf(
  storedRun: StoredRun,
  { result, failure }: CallState,
  mayGoOn: boolean,
): CallOutcome {
  const { host, attempt } = failure ?? result?.entry ?? {};
  if (result !== undefined) return { state: "done", host, attempt };
  if (failure !== undefined)
    return { state: "failed", error: errorOf(storedRun, failure), host, attempt };
  return { state: mayGoOn ? "pending" : "missing" };
}

type StoredError = Pick<FailureRecord["error"], "name" | "message" | "stack">;

/**
 * Finds the stack of a failure, which the journal does not store. Tries the call's error file, which only
 * the first failures have, then `failures.json`, which is written when a session ends. Either may describe
 * an older failure.
 */
function errorOf({ paths }: StoredRun, { i: id, error: text }: FailedEntry): string {
  const isSame = (error?: StoredError) => `${error?.name}: ${error?.message}` === text;
  const storedError = orElse(() => readJson<StoredError>(errorFilePath(paths, id)), undefined);
  if (isSame(storedError)) return stackText(storedError as StoredError, Number.POSITIVE_INFINITY);
  const listed = orElse(() => {
    const all = readJson<{ failures: FailureRecord[] }>(paths.failures)?.failures;
    return all?.find(({ index, taskId = index }) => taskId === id)?.error;
  }, undefined);
  return listed && isSame(listed) ? listed.stack : text;
}
