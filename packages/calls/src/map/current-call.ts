// Provides the context of the running call, and captures its output as its log. Each async chain sees its own
// context, even if a call that timed out keeps running alongside the next one. `CurrentCall` is the context that
// `getTaskContext()` returns, and `CallLog` writes its log.

import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { formatWithOptions } from "node:util";
import { captureOutput } from "@acme/mpi/capture-output";
import { type Communicator, soloCommunicator } from "@acme/mpi/communicator";
import type { HeldArrays } from "@acme/python";
import type { CallUsage } from "@acme/runs";
import { appendLog, attemptHeading, type LogPacks, restartHeading } from "@acme/runs/write";
import { makeSubfolder } from "@acme/runtime/files";
import { callStorage, runningTask } from "@acme/runtime/task";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { callLimits } from "../limits.js";
import type { ContinuedCall, ProgramContext } from "../task-context.js";
import type { CallWatch } from "../watch/call-watch.js";

/** The part of the context that all calls of a run share. */
export interface ContextRules extends LogRules {
  /** Seed of the run. */
  readonly seed: number;
  /** Folder of the results; null where there is none. */
  readonly outputDir: string | null;
  readonly gracePeriodMs?: number | undefined;
  /** For a Python function, each call's `repeat` by its number. Missing entries are 0. */
  readonly repeats?: readonly number[] | undefined;
  /** Set by the worker for a call that continues from its checkpoints. */
  readonly start?: CurrentCall["start"];
}

interface CallInfo {
  readonly index: number;
  readonly attempt: number;
  readonly timeLimitMs: number | undefined;
  /** Whether the result store accepts arrays that are still held by a Python process. */
  readonly mayHoldArrays?: boolean | undefined;
}

/** The context of one call. Expensive members are created on first use. */
export class CurrentCall implements ProgramContext {
  readonly taskId: number;
  readonly attempt: number;
  /** Undefined for most calls. */
  warnings: Set<string> | undefined;
  setUpMs = 0;
  pythonMs = 0;
  warned: ProgramContext["warned"];
  batch: ProgramContext["batch"];
  needsNewProcess = false;
  usage: CallUsage | undefined;
  files: CallWatch | undefined;
  readonly start:
    | (ContinuedCall & { run(call: CurrentCall, invoke: () => unknown): Promise<unknown> })
    | undefined;
  /** The result's arrays that Python holds until this call is closed. */
  held: HeldArrays | undefined;
  readonly holdArrays: ProgramContext["holdArrays"];
  #releaseArrays: (() => void) | undefined;
  readonly #rules: ContextRules;
  readonly #abortController: AbortController | undefined;
  #programsEnded: Promise<void> | undefined;
  #signal: AbortSignal | undefined;
  #log: CallLog | undefined;
  #externalOutput = "";
  #hasEnded = false;

  constructor(rules: ContextRules, { index, attempt, timeLimitMs, mayHoldArrays }: CallInfo) {
    this.taskId = index;
    this.attempt = attempt;
    this.#rules = rules;
    this.start = rules.start;
    const mayAbort = timeLimitMs !== undefined || rules.start !== undefined;
    this.#abortController = mayAbort ? new AbortController() : undefined;
    if (mayHoldArrays) this.holdArrays = this.#hold;
  }

  #hold(arrays: HeldArrays, release: () => void): void {
    this.held = arrays;
    this.#releaseArrays = release;
    if (this.#hasEnded) this.close();
  }

  get seed(): number {
    return seedOf(this.#rules.seed, this.taskId);
  }

  get seed31(): number {
    return seed31Of(this.#rules.seed, this.taskId);
  }

  get repeat(): number | undefined {
    const { repeats } = this.#rules;
    return repeats && (repeats[this.taskId] ?? 0);
  }

  get outputDir(): string | undefined {
    return this.#rules.outputDir ?? undefined;
  }

  /** A communicator of size one. Members of an MPI team use a different context. */
  get comm(): Communicator {
    return soloCommunicator();
  }

  get gracePeriodMs(): number | undefined {
    return this.#rules.gracePeriodMs;
  }

  get signal(): AbortSignal {
    if (this.#signal !== undefined) return this.#signal;
    const signals = [runningTask()?.signal, this.#abortController?.signal].filter(
      (one) => one !== undefined,
    );
    this.#signal = signals.length === 1 ? (signals[0] as AbortSignal) : AbortSignal.any(signals);
    return this.#signal;
  }

  warn(text: string): void {
    this.write(`WARNING: ${text}\n`);
    this.warnings ??= new Set();
    this.warnings.add(text);
  }

  stopsWith(programEnded: Promise<unknown>): void {
    if (this.#abortController === undefined) return;
    this.#programsEnded = Promise.allSettled([this.#programsEnded, programEnded]).then(() => {});
  }

  /**
   * Aborts the call at its time limit. Resolves when its programs have stopped, so that a retry cannot
   * overlap with them.
   */
  async timeOut(): Promise<void> {
    this.#abortController?.abort(
      new DOMException("The call exceeded its time limit", "TimeoutError"),
    );
    await this.#programsEnded;
  }

  /** Stops a call that has a `start`. */
  abort(reason: Error): void {
    this.#abortController?.abort(reason);
  }

  /** Separates what follows from the output of earlier starts. */
  beginLog(heading: string): void {
    this.#log ??= new CallLog(this.#rules, this.taskId, this.attempt);
    this.#log.writeHeading(heading);
  }

  readonly log = (...values: readonly unknown[]): void => {
    this.write(`${formatWithOptions({ colors: false }, ...values)}\n`);
  };

  /** Appends output to the call's log. */
  write(data: string | Uint8Array): void {
    this.#log ??= new CallLog(this.#rules, this.taskId, this.attempt);
    this.#log.write(data);
    if (this.#hasEnded) this.#log.close();
  }

  /** Adds output from another process for display. That process has already logged it, unless logs are packed. */
  show(text: string): void {
    if (this.#rules.logPacks && text !== "") this.write(text);
    else this.#externalOutput = text;
  }

  /** The end of the call's log. */
  get logTail(): string {
    return this.#log?.tail ?? "";
  }

  /** The output to show on the user's terminal. */
  get shownLog(): string {
    return this.#externalOutput + (this.#log?.shown ?? "");
  }

  /** Runs code as part of this call. */
  run<T>(fn: () => T): T {
    captureOnce();
    return callStorage<CurrentCall>().run(this, fn);
  }

  /**
   * Closes the log and releases held arrays. Later output, as from timers, is still logged but keeps no
   * file open.
   */
  close(): void {
    this.#hasEnded = true;
    this.#log?.close();
    this.#releaseArrays?.();
    this.#releaseArrays = undefined;
  }
}

let isCaptured = false;

/** In an executor, redirects each call's output to its log. Output in the map's own thread is left alone. */
function captureOnce(): void {
  const task = isCaptured ? undefined : runningTask();
  if (task === undefined || task.slot !== undefined) return;
  isCaptured = true;
  captureOutput((data) => {
    const call = callStorage<CurrentCall>().getStore();
    call?.write(data);
    return call !== undefined;
  });
}

export interface LogRules {
  /** The function's name in file names. */
  readonly name: string;
  /** The log folder. Null if logs are not kept. */
  readonly logs: string | null;
  /** If set, logs are appended to packs (files shared by many calls) instead of one file per call. */
  readonly logPacks?: LogPacks | undefined;
  /** Whether the output is also sent back with the result. */
  readonly isShown: boolean;
}

/** The log of one attempt. It writes to a file or a pack, and keeps excerpts (`tail`, `shown`) for the report. */
class CallLog {
  tail = "";
  shown = "";
  readonly #isEchoed: boolean;
  readonly #decoder = new StringDecoder("utf8");
  readonly #path: string | undefined;
  readonly #packs: LogPacks | undefined;
  readonly #index: number;
  #fd: number | undefined;
  /** True once this attempt needs no further heading to separate it from earlier output in the file. */
  #hasHeading: boolean;
  #bytesLeft: number = callLimits.logBytes;

  constructor({ name, logs, logPacks, isShown }: LogRules, index: number, attempt: number) {
    this.#packs = logPacks;
    this.#index = index;
    this.#isEchoed = isShown;
    this.#path = logs === null ? undefined : join(logs, `${name}_${index}.log`);
    this.#hasHeading = attempt > 1;
    if (attempt > 1) this.#writeToLog(attemptHeading(attempt));
  }

  writeHeading(heading: string): void {
    this.#hasHeading = true;
    this.#writeToLog(heading);
  }

  write(data: string | Uint8Array): void {
    // A multi-byte character may be split across two chunks.
    const text = typeof data === "string" ? data : this.#decoder.write(data as Buffer);
    this.tail = (this.tail + text).slice(-callLimits.logTailChars);
    if (this.#isEchoed) this.shown = (this.shown + text).slice(0, callLimits.logShownChars);
    this.#writeToLog(data);
  }

  close(): void {
    try {
      if (this.#fd !== undefined) closeSync(this.#fd);
    } catch {
      // NFS reports an exceeded quota only on close, and a logging error must not fail the call.
    }
    this.#fd = undefined;
  }

  /** Writes to the log synchronously, so that the output survives a crash right afterwards. */
  #writeToLog(data: string | Uint8Array): void {
    if (this.#path === undefined || this.#bytesLeft <= 0) return;
    const bytes = typeof data === "string" ? Buffer.from(data) : data;
    this.#bytesLeft -= bytes.length;
    const truncationNote = `… more than ${callLimits.logBytes} bytes are not kept\n`;
    const bytesToWrite = this.#bytesLeft > 0 ? bytes : Buffer.from(truncationNote);
    try {
      if (this.#packs !== undefined) appendLog(this.#packs, this.#index, bytesToWrite);
      else {
        this.#fd ??= openLog(this.#path);
        if (!this.#hasHeading && fstatSync(this.#fd).size > 0) writeSync(this.#fd, restartHeading);
        this.#hasHeading = true;
        writeSync(this.#fd, bytesToWrite);
      }
    } catch {
      // A logging error must not fail the call. A full disk is reported when the result is written.
      this.#bytesLeft = 0;
    }
  }
}

function openLog(path: string): number {
  makeSubfolder(dirname(path));
  return openSync(path, "a");
}
