// Writes a note of the call that each executor (a worker's thread or process) started last in a detached run. The
// run's coordinator may be killed along with a call that exhausts the job's memory, or be suspended with the job.
// The next coordinator then learns from the notes which calls were running. Workers call `recordCallStart`, and the
// coordinator calls `readStartedCalls`.

import { fdatasync, openSync, readFileSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { threadId } from "node:worker_threads";
import { makeSubfolder, namesInSync } from "@acme/runtime/files";

/** The variable that holds the folder for the notes. A job's launcher sets it for the worker. */
export const startedCallsVariable = "ACME_BEGUN_CALLS";

export const startedCallsFolder = (privateFolder: string, job: string): string =>
  join(privateFolder, "begun", job);

/** Wide enough for any call number, so that each note fully overwrites the previous one. */
const recordChars = 16;

/** The open note file. Null if writing has failed. */
let descriptor: number | null | undefined;

/** Notes are sent to the file server at most this often, so that short calls cost it little. */
const flushIntervalMs = 1_000;
let lastFlushMs = Number.NEGATIVE_INFINITY;
let flushTimer: NodeJS.Timeout | undefined;

/** Syncs the note. The kernel's own write-back might come after the next coordinator has read the file. */
function scheduleFlush(fd: number): void {
  const flush = () => {
    clearTimeout(flushTimer);
    flushTimer = undefined;
    lastFlushMs = performance.now();
    fdatasync(fd, () => {});
  };
  if (performance.now() - lastFlushMs >= flushIntervalMs) flush();
  else flushTimer ??= setTimeout(flush, flushIntervalMs).unref();
}

/** Records that a call is starting, without waiting for the file server. */
export function recordCallStart(taskId: number): void {
  const folder = process.env[startedCallsVariable];
  if (folder === undefined || descriptor === null) return;
  try {
    if (descriptor === undefined) {
      makeSubfolder(dirname(folder));
      makeSubfolder(folder);
      descriptor = openSync(join(folder, `${process.pid}-${threadId}`), "w");
    }
    writeSync(descriptor, String(taskId).padEnd(recordChars), 0);
    scheduleFlush(descriptor);
  } catch {
    // A full disk must not fail the call. Without a note, the call is simply retried if its job is killed.
    descriptor = null;
  }
}

/** Returns the number of the last call started by each executor of a job. Some of these calls may have finished. */
export function readStartedCalls(folder: string): number[] {
  try {
    const notes = namesInSync(folder).map((name) => readFileSync(join(folder, name), "utf8"));
    return [...new Set(notes.filter((note) => note !== "").map(Number))];
  } catch {
    return [];
  }
}
