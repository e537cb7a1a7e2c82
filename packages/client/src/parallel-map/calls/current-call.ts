// The call that runs, for the function that is called: each chain of promises sees its own, also
// when a call that took too long still goes on beside the next one. What it prints becomes its log.
import { AsyncLocalStorage } from "node:async_hooks";
import { closeSync, mkdirSync, openSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { formatWithOptions } from "node:util";
import { captureOutput } from "@acme/mpi/capture-output";
import { type Communicator, soloCommunicator } from "@acme/mpi/communicator";
import { mapLimits } from "../../limits.js";
import type { TaskContext } from "../../task-context.js";

/** What all calls of a run may be told. */
export interface ContextRules extends LogRules {
  /** Seed of the run. */
  readonly seed: number;
  /** Folder of the results; null where there is none. */
  readonly outputDir: string | null;
}

interface CallFacts {
  readonly index: number;
  readonly attempt: number;
  readonly timeLimitMs: number | undefined;
}

const callKey = Symbol.for("acme.call");

const taskKey = Symbol.for("acme.task");

const shared = globalThis as {
  [callKey]?: AsyncLocalStorage<CurrentCall>;
  [taskKey]?: { readonly signal: AbortSignal };
};

/** One call; what costs something is made only when it is asked for. */
export class CurrentCall implements TaskContext {
  readonly taskId: number;
  readonly attempt: number;
  readonly #rules: ContextRules;
  readonly #timeLimitMs: number | undefined;
  readonly #startMs = performance.now();
  #signal: AbortSignal | undefined;
  #log: CallLog | undefined;
  #shown = "";
  #isOver = false;

  constructor(rules: ContextRules, { index, attempt, timeLimitMs }: CallFacts) {
    this.taskId = index;
    this.attempt = attempt;
    this.#rules = rules;
    this.#timeLimitMs = timeLimitMs;
  }

  get seed(): number {
    return seedOf(this.#rules.seed, this.taskId);
  }

  get outputDir(): string | undefined {
    return this.#rules.outputDir ?? undefined;
  }

  /** Members of a team have a context of their own. */
  get comm(): Communicator {
    return soloCommunicator();
  }

  get signal(): AbortSignal {
    if (this.#signal !== undefined) return this.#signal;
    const task = shared[taskKey]?.signal ?? new AbortController().signal;
    const leftMs = (this.#timeLimitMs ?? 0) - (performance.now() - this.#startMs);
    this.#signal =
      this.#timeLimitMs === undefined
        ? task
        : AbortSignal.any([task, AbortSignal.timeout(Math.max(0, Math.floor(leftMs)))]);
    return this.#signal;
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

  /** What another process wrote for this call, and has kept. */
  show(text: string): void {
    this.#shown = text;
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
    shared[callKey] ??= new AsyncLocalStorage<CurrentCall>();
    captureOnce(shared[callKey]);
    return shared[callKey].run(this, code);
  }

  /** What its timers print later still goes into its log, but keeps no file open. */
  close(): void {
    this.#isOver = true;
    this.#log?.close();
  }
}

/** Different for each call of a run, and spread over all 32 bits. */
export function seedOf(runSeed: number, index: number): number {
  let bits = Math.imul(runSeed ^ (runSeed >>> 15), 0x2c1b3c6d) ^ index;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

let isCaptured = false;

/** In an executor, what a call prints is its own; a process of the user's prints as it always does. */
function captureOnce(calls: AsyncLocalStorage<CurrentCall>): void {
  if (isCaptured || shared[taskKey] === undefined) return;
  isCaptured = true;
  captureOutput((data) => {
    const call = calls.getStore();
    call?.write(data);
    return call !== undefined;
  });
}

export interface LogRules {
  /** The function's name in file names. */
  readonly name: string;
  /** Folder of the logs; null: none are kept. */
  readonly logs: string | null;
  /** What is written goes back with the result, too. */
  readonly isShown: boolean;
}

class CallLog {
  tail = "";
  shown = "";
  readonly #isShown: boolean;
  readonly #decoder = new StringDecoder("utf8");
  readonly #path: string | undefined;
  #file: number | undefined;
  #room: number = mapLimits.logBytes;

  constructor({ name, logs, isShown }: LogRules, index: number, attempt: number) {
    this.#isShown = isShown;
    this.#path = logs === null ? undefined : join(logs, `${name}_${index}.log`);
    if (attempt > 1) this.#keep(`--- attempt ${attempt} ---\n`);
  }

  write(data: string | Uint8Array): void {
    // A character may come in two pieces.
    const text = typeof data === "string" ? data : this.#decoder.write(data as Buffer);
    this.tail = (this.tail + text).slice(-mapLimits.logTailChars);
    if (this.#isShown) this.shown = (this.shown + text).slice(0, mapLimits.logShownChars);
    this.#keep(data);
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  /** At once, so that it is there when the process dies in the next line. */
  #keep(data: string | Uint8Array): void {
    if (this.#path === undefined || this.#room <= 0) return;
    const bytes = typeof data === "string" ? Buffer.from(data) : data;
    this.#room -= bytes.length;
    const cut = `… more than ${mapLimits.logBytes} bytes are not kept\n`;
    try {
      this.#file ??= openLog(this.#path);
      writeSync(this.#file, this.#room > 0 ? bytes : Buffer.from(cut));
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
