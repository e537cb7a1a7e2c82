// The call that runs, for the function that is called: each chain of promises sees its own, also
// when a call that took too long still goes on beside the next one. What it prints becomes its log.

import { closeSync, fstatSync, mkdirSync, openSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { formatWithOptions } from "node:util";
import { captureOutput } from "@acme/mpi/capture-output";
import { type Communicator, soloCommunicator } from "@acme/mpi/communicator";
import type { HeldArrays } from "@acme/python";
import type { CallUsage } from "@acme/runs";
import { appendLog, attemptHeading, type LogPacks, restartHeading } from "@acme/runs/write";
import { callStorage, runningTask } from "@acme/runtime/task";
import { callLimits } from "../limits.js";
import { seed31Of, seedOf } from "../seeds.js";
import type { ProgramContext } from "../task-context.js";
import type { CallWatch } from "./call-watch.js";

/** What all calls of a run may be told. */
export interface ContextRules extends LogRules {
  /** Seed of the run. */
  readonly seed: number;
  /** Folder of the results; null where there is none. */
  readonly outputDir: string | null;
  readonly gracePeriodMs?: number | undefined;
}

interface CallFacts {
  readonly index: number;
  readonly attempt: number;
  readonly timeLimitMs: number | undefined;
  /** Its result goes to a store that takes arrays which a Python process still holds. */
  readonly mayHoldArrays?: boolean | undefined;
}

/** One call; what costs something is made only when it is asked for. */
export class CurrentCall implements ProgramContext {
  readonly taskId: number;
  readonly attempt: number;
  /** The first one; all are in its log. */
  warning: string | undefined;
  setUpMs = 0;
  pythonMs = 0;
  batch: ProgramContext["batch"];
  needsNewProcess = false;
  usage: CallUsage | undefined;
  files: CallWatch | undefined;
  /** The arrays of its result that are still in Python, until it is closed. */
  held: HeldArrays | undefined;
  readonly holdArrays: ProgramContext["holdArrays"];
  #endHolding: (() => void) | undefined;
  readonly #rules: ContextRules;
  readonly #timeUp: AbortController | undefined;
  #programs: Promise<void> | undefined;
  #signal: AbortSignal | undefined;
  #log: CallLog | undefined;
  #shown = "";
  #isOver = false;

  constructor(rules: ContextRules, { index, attempt, timeLimitMs, mayHoldArrays }: CallFacts) {
    this.taskId = index;
    this.attempt = attempt;
    this.#rules = rules;
    this.#timeUp = timeLimitMs === undefined ? undefined : new AbortController();
    if (mayHoldArrays) this.holdArrays = this.#hold;
  }

  #hold(arrays: HeldArrays, done: () => void): void {
    this.held = arrays;
    this.#endHolding = done;
    if (this.#isOver) this.close();
  }

  get seed(): number {
    return seedOf(this.#rules.seed, this.taskId);
  }

  get seed31(): number {
    return seed31Of(this.#rules.seed, this.taskId);
  }

  get outputDir(): string | undefined {
    return this.#rules.outputDir ?? undefined;
  }

  /** Members of a team have a context of their own. */
  get comm(): Communicator {
    return soloCommunicator();
  }

  get gracePeriodMs(): number | undefined {
    return this.#rules.gracePeriodMs;
  }

  get signal(): AbortSignal {
    if (this.#signal !== undefined) return this.#signal;
    const signals = [runningTask()?.signal, this.#timeUp?.signal].filter(
      (one) => one !== undefined,
    );
    this.#signal = signals.length === 1 ? (signals[0] as AbortSignal) : AbortSignal.any(signals);
    return this.#signal;
  }

  warn(text: string): void {
    this.write(`WARNING: ${text}\n`);
    this.warning ??= text;
  }

  stopsWith(programEnded: Promise<unknown>): void {
    if (this.#timeUp === undefined) return;
    this.#programs = Promise.allSettled([this.#programs, programEnded]).then(() => {});
  }

  /** Its time is over. Resolves when its programs have stopped, so that no other attempt meets them. */
  async timeOut(): Promise<void> {
    this.#timeUp?.abort(new DOMException("The call exceeded its time limit", "TimeoutError"));
    await this.#programs;
  }

  readonly log = (...values: readonly unknown[]): void => {
    this.write(`${formatWithOptions({ colors: false }, ...values)}\n`);
  };

  /** Something that it prints. */
  write(data: string | Uint8Array): void {
    this.#log ??= new CallLog(this.#rules, this.taskId, this.attempt);
    this.#log.write(data);
    if (this.#isOver) this.#log.close();
  }

  /** What another process wrote for this call, and has kept unless the logs are packed. */
  show(text: string): void {
    if (this.#rules.logPacks && text !== "") this.write(text);
    else this.#shown = text;
  }

  /** The last that was written. */
  get logTail(): string {
    return this.#log?.tail ?? "";
  }

  /** What was written, for the terminal of whoever asked for it. */
  get shownLog(): string {
    return this.#shown + (this.#log?.shown ?? "");
  }

  /** Runs code as part of this call. */
  run<T>(code: () => T): T {
    captureOnce();
    return callStorage<CurrentCall>().run(this, code);
  }

  /** What its timers print later still goes into its log, but keeps no file open. */
  close(): void {
    this.#isOver = true;
    this.#log?.close();
    this.#endHolding?.();
    this.#endHolding = undefined;
  }
}

let isCaptured = false;

/** In an executor, what a call prints is its own; a process of the user's prints as it always does. */
function captureOnce(): void {
  if (isCaptured || runningTask() === undefined) return;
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
  /** Folder of the logs; null: none are kept. */
  readonly logs: string | null;
  /** Where they go instead of a file for each call. */
  readonly logPacks?: LogPacks | undefined;
  /** What is written goes back with the result, too. */
  readonly isShown: boolean;
}

class CallLog {
  tail = "";
  shown = "";
  readonly #isShown: boolean;
  readonly #decoder = new StringDecoder("utf8");
  readonly #path: string | undefined;
  readonly #packs: LogPacks | undefined;
  readonly #index: number;
  #file: number | undefined;
  /** Its output is told apart from what the file had before. */
  #hasBegun: boolean;
  #room: number = callLimits.logBytes;

  constructor({ name, logs, logPacks, isShown }: LogRules, index: number, attempt: number) {
    this.#packs = logPacks;
    this.#index = index;
    this.#isShown = isShown;
    this.#path = logs === null ? undefined : join(logs, `${name}_${index}.log`);
    this.#hasBegun = attempt > 1;
    if (attempt > 1) this.#keep(attemptHeading(attempt));
  }

  write(data: string | Uint8Array): void {
    // A character may come in two pieces.
    const text = typeof data === "string" ? data : this.#decoder.write(data as Buffer);
    this.tail = (this.tail + text).slice(-callLimits.logTailChars);
    if (this.#isShown) this.shown = (this.shown + text).slice(0, callLimits.logShownChars);
    this.#keep(data);
  }

  close(): void {
    try {
      if (this.#file !== undefined) closeSync(this.#file);
    } catch {
      // NFS reports a full quota only now, and a log is no reason to fail.
    }
    this.#file = undefined;
  }

  /** At once, so that it is there when the process dies in the next line. */
  #keep(data: string | Uint8Array): void {
    if (this.#path === undefined || this.#room <= 0) return;
    const bytes = typeof data === "string" ? Buffer.from(data) : data;
    this.#room -= bytes.length;
    const cut = `… more than ${callLimits.logBytes} bytes are not kept\n`;
    const kept = this.#room > 0 ? bytes : Buffer.from(cut);
    try {
      if (this.#packs !== undefined) appendLog(this.#packs, this.#index, kept);
      else {
        this.#file ??= openLog(this.#path);
        if (!this.#hasBegun && fstatSync(this.#file).size > 0)
          writeSync(this.#file, restartHeading);
        this.#hasBegun = true;
        writeSync(this.#file, kept);
      }
    } catch {
      // A full disk is told by the result that cannot be written; a log is no reason to fail.
      this.#room = 0;
    }
  }
}

function openLog(path: string): number {
  mkdirSync(dirname(path), { recursive: true });
  return openSync(path, "a");
}
