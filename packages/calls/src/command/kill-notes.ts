// When a batch script's call is killed for memory or time, its log should say so, as a SLURM job's log does. The
// worker calls `recordScriptLog` before each attempt, and the coordinator calls `noteScriptKill` after a kill.
//
// If SLURM kills the whole job, the worker dies too, and only the run's coordinator learns why. It cannot
// expand the log's name, which may contain the job's id or node. So each attempt records its log in the
// run's private folder, and the records of a call are removed when its script succeeds.
import { appendFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { cleanUpSync, makeSubfolder, readTextNow, statNow } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";
import { startedCallsVariable } from "../begun-calls.js";

export const killMessages = {
  time: "acme: error: *** SCRIPT CANCELLED DUE TO TIME LIMIT ***\n",
  memory: "acme: error: OOM: a process of this script was killed for using too much memory\n",
} as const;

interface LogRecord {
  /** The worker's address and its job's name. The coordinator knows one of them. */
  readonly places: readonly string[];
  /** The log is the first of these that exists, since the next attempt may have renamed it. */
  readonly paths: readonly string[];
}

const recordsPath = (privateFolder: string, taskId: number): string =>
  join(privateFolder, "script-logs", `${taskId}`);

const addRecord = (path: string, record: LogRecord): void =>
  appendFileSync(path, `${JSON.stringify(record)}\n`);

/** Records the log of the attempt that starts on this worker. Returns a function that removes the call's records. */
export function recordScriptLog(taskId: number, paths: readonly string[]): () => void {
  const notesFolder = process.env[startedCallsVariable];
  if (notesFolder === undefined) return () => {};
  const path = recordsPath(dirname(dirname(notesFolder)), taskId);
  try {
    makeSubfolder(dirname(path));
    addRecord(path, { places: [runningTask()?.workerAddress ?? "", basename(notesFolder)], paths });
  } catch {
    // A full disk must not fail the call.
  }
  return () => void cleanUpSync(path);
}

/**
 * @internal Appends the note to the log of a call that was killed with its worker, once. Does nothing for the
 * calls of other maps.
 *
 * @param location - the worker's address or its job's name
 */
export function noteScriptKill(
  privateFolder: string,
  taskId: number,
  location: string,
  limit: keyof typeof killMessages,
): void {
  const path = recordsPath(privateFolder, taskId);
  try {
    const record = (readTextNow(path) ?? "")
      .split("\n")
      .map((line) => orElse(() => JSON.parse(line) as LogRecord, undefined))
      .findLast((one) => one?.places.includes(location));
    const log = record?.paths.find((one) => statNow(one)?.isFile());
    if (record === undefined || log === undefined) return;
    appendFileSync(log, killMessages[limit]);
    addRecord(path, { ...record, paths: [] });
  } catch {
    // The call's error reports the kill in any case.
  }
}
