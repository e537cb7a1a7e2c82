// Stores the error of each failed call, with its stack and arguments.

import { publishBytes } from "@acme/hdf5";
import type { FailedEntry, Ownership, RunPaths, StoredRun } from "@acme/runs";
import { argumentsRecord, errorFilePath, packLimits, recordLimits } from "@acme/runs";
import { makeSubfolder } from "@acme/runtime/files";
import type { MapFailure } from "../errors/map-errors.js";
import { causeText } from "../report/error-causes.js";
import { getPythonType } from "../report/failure-text.js";
import { readJson } from "../status/records.js";

/**
 * Writes one file per failed call, `.acme/errors/<f>_<i>.json`, in the background and up to a limit. The
 * file is removed when the call later succeeds.
 */
export class ErrorFiles {
  readonly #paths: RunPaths;
  readonly #limit: number;
  readonly #owner: Ownership;
  /** Calls that have a file. */
  readonly #callsWithFile = new Set<number>();
  #pendingWrites: Promise<unknown> = Promise.resolve();

  constructor({ paths, rules }: StoredRun, names: readonly string[], owner: Ownership) {
    this.#owner = owner;
    this.#paths = paths;
    this.#limit = (rules.kind === "packed" ? packLimits : recordLimits).errorFiles;
    for (const name of names) {
      const digits = /_(\d+)\.json$/.exec(name)?.[1];
      if (digits !== undefined) this.#callsWithFile.add(Number(digits));
    }
  }

  /** Queues the write. The file is named after the call's number, which is its `taskId` or else its position. */
  writeFailure({
    index: position,
    taskId: index = position,
    error,
    args,
    ...details
  }: MapFailure): void {
    if (this.#callsWithFile.size >= this.#limit && !this.#callsWithFile.has(index)) return;
    this.#callsWithFile.add(index);
    const { name, message, stack } = error;
    const code = "code" in error ? { code: String(error.code) } : {};
    const pythonType = getPythonType(error);
    const failedAt = new Date().toISOString();
    const errorFields = { index, failed: failedAt, name, message, ...code, pythonType, stack };
    // Summarize the arguments now, since they may be large and should be freed when the call ends.
    const record = {
      ...errorFields,
      cause: causeText(error),
      ...details,
      attempt: details.attempts,
      args: argumentsRecord(args),
    };
    this.#enqueue(async () => {
      const text = `${JSON.stringify(record, null, 2)}\n`;
      makeSubfolder(this.#paths.errors);
      const options = { replace: true, syncsFile: false };
      await publishBytes(this.#path(index), [Buffer.from(text)], options);
    });
  }

  /** Rebuilds a failure from its journal entry, adding the stack and output from its error file if that exists. */
  restoreFailure({
    i,
    error: text,
    cause,
    attempt = 1,
    worker = "",
    host = "",
    job = "",
    warned,
  }: FailedEntry) {
    const [name = "Error", ...messageParts] = text.split(": ");
    const storedError = readJson<Partial<Record<string, string>>>(this.#path(i));
    const { code, pythonType, stack = text, logTail = "" } = storedError ?? {};
    const fields = { name, stack, ...(code && { code }), ...(pythonType && { pythonType }) };
    const error = Object.assign(new Error(messageParts.join(": "), cause ? { cause } : {}), fields);
    return { error, attempts: attempt, worker, host, jobId: job, logTail, warned };
  }

  remove(index: number): void {
    if (this.#callsWithFile.delete(index))
      this.#enqueue(() => this.#owner.delete(this.#path(index)));
  }

  /** Resolves when all pending writes have finished or failed. */
  async written(): Promise<void> {
    await this.#pendingWrites;
  }

  /** Queues a file operation. Its failure is ignored, since the call's error is also in the report. */
  #enqueue(operation: () => Promise<unknown>): void {
    const runIfOwner = () => (this.#owner.check() === "held" ? operation() : undefined);
    this.#pendingWrites = this.#pendingWrites.then(runIfOwner).catch(() => undefined);
  }

  #path(index: number): string {
    return errorFilePath(this.#paths, index);
  }
}
