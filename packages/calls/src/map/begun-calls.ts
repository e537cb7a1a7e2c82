// In the jobs of a detached run, each executor notes the call that it has begun last. If that call exhausts the
// job's memory and takes the coordinator along, or the job is suspended, the notes are all that the next one has.

import { fdatasync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { threadId } from "node:worker_threads";
import { namesInSync } from "@acme/runtime/files";

/** Set by the launcher of a job, for its worker. */
export const begunCallsVariable = "ACME_BEGUN_CALLS";

export const begunCallsFolder = (privateFolder: string, job: string): string =>
  join(privateFolder, "begun", job);

/** Wide enough for any call's number, so that each note covers the one before. */
const noteChars = 16;

/** Null: notes cannot be written here. */
let descriptor: number | null | undefined;

/** Notes are sent to the file server at most this often, so that short calls cost it little. */
const flushMs = 1_000;
let flushedMs = Number.NEGATIVE_INFINITY;
let flushTimer: NodeJS.Timeout | undefined;

/** The node would write the note out by itself, but only after the next coordinator may have looked for it. */
function flushSoon(file: number): void {
  const flush = () => {
    clearTimeout(flushTimer);
    flushTimer = undefined;
    flushedMs = performance.now();
    fdatasync(file, () => {});
  };
  if (performance.now() - flushedMs >= flushMs) flush();
  else flushTimer ??= setTimeout(flush, flushMs).unref();
}

/** Does not wait for the file server. */
export function noteBegun(taskId: number): void {
  const folder = process.env[begunCallsVariable];
  if (folder === undefined || descriptor === null) return;
  try {
    if (descriptor === undefined) {
      mkdirSync(folder, { recursive: true });
      descriptor = openSync(join(folder, `${process.pid}-${threadId}`), "w");
    }
    writeSync(descriptor, String(taskId).padEnd(noteChars), 0);
    flushSoon(descriptor);
  } catch {
    // A full disk must not fail the call; it is merely tried again after such a kill.
    descriptor = null;
  }
}

/** The numbers of the calls that the executors of a job have begun last; some may have ended. */
export function begunCalls(folder: string): number[] {
  try {
    const notes = namesInSync(folder).map((name) => readFileSync(join(folder, name), "utf8"));
    return [...new Set(notes.filter((note) => note !== "").map(Number))];
  } catch {
    return [];
  }
}
