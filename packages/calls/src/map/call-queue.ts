// Queues the calls of a task that have not started. A Python process takes several at once as a batch, and
// runs ahead while the task handles their answers one by one.
import { assembleArguments, type CallLayout } from "@acme/runs/write";
import { type DeclaredFiles, watchDeclaredFiles } from "../command/declared-files.js";
import { callLimits } from "../limits.js";
import type { BatchLimits, BatchSource } from "../task-context.js";
import type { TaskWatch } from "../watch/call-watch.js";
import type { CurrentCall } from "./current-call.js";

export type CallRow = readonly [index: number, ...callArgs: unknown[]];

/** What the calls of a task have in common. */
export interface QueueRules {
  readonly layout: CallLayout;
  readonly shared: readonly unknown[];
  readonly declared: (DeclaredFiles & { readonly folder: string }) | undefined;
  readonly watch: TaskWatch | undefined;
  /** Returns the result that an earlier attempt has stored, if any. It is looked up only once. */
  find(index: number): unknown;
  createContext(index: number): CurrentCall;
  /** Returns the time and the result bytes that the task has left. */
  remaining(): BatchLimits;
}

/** A call that is prepared only once: just before it runs, or earlier if it joins a batch. */
export class QueuedCall {
  readonly context: CurrentCall;
  readonly callArgs: readonly unknown[];
  inputs: readonly unknown[] = [];
  /** Throws unless the call has written its declared output files. */
  checkOutputs: (() => void) | undefined;
  readonly #rules: QueueRules;
  #storedResult: { readonly value: unknown } | undefined;
  #isPrepared = false;

  constructor(row: CallRow, rules: QueueRules) {
    this.context = rules.createContext(row[0]);
    this.callArgs = row.slice(1);
    this.#rules = rules;
  }

  find(): unknown {
    this.#storedResult ??= { value: this.#rules.find(this.context.taskId) };
    return this.#storedResult.value;
  }

  /**
   * Makes the call part of a batch. An earlier attempt ran the calls in the same order, and has no result of the
   * batch's first call. So none is looked for.
   */
  join(): void {
    this.prepare();
    this.#storedResult = { value: undefined };
    this.context.files?.join();
  }

  /** @throws DeclaredFileError if a file that the call needs is missing */
  prepare(): void {
    if (this.#isPrepared) return;
    const { layout, shared, declared, watch } = this.#rules;
    this.inputs = assembleArguments(layout, [...this.callArgs, ...shared]);
    const pathContext = { inputs: this.inputs, facts: this.context };
    this.checkOutputs =
      declared && watchDeclaredFiles(declared, { ...pathContext, folder: declared.folder });
    this.context.files = watch?.begin(this.context.taskId, pathContext, this.#namingArgs());
    this.#isPrepared = true;
  }

  /** The call's own arguments, without the references to Python's pickles, which name no file. */
  #namingArgs(): readonly unknown[] {
    const { isLabelled, arguments: sources } = this.#rules.layout;
    if (!isLabelled) return this.callArgs;
    return sources.filter(({ from }) => from === "own").map(({ at }) => this.callArgs[at]);
  }
}

/** The calls of one task. The task `select`s each in turn, and ends with `close`. Python uses `following` to batch. */
export class CallQueue implements BatchSource {
  running: BatchSource["running"];
  wasCutShort = false;
  /** The number of calls that the task is to run. */
  length: number;
  readonly #rows: readonly CallRow[];
  readonly #rules: QueueRules;
  /** The calls after the current one that have been prepared, by position. */
  readonly #preparedCalls = new Map<number, QueuedCall>();
  #position = 0;
  #batchDeadlineMs = Number.NEGATIVE_INFINITY;

  constructor(rows: readonly CallRow[], rules: QueueRules) {
    this.#rows = rows;
    this.length = rows.length;
    this.#rules = rules;
  }

  /** Makes the call at a position the current one. Taking it again starts it afresh. */
  select(position: number): QueuedCall {
    const call = this.#callAt(position);
    this.#preparedCalls.delete(position);
    this.#position = position;
    call.context.batch = this;
    return call;
  }

  /** Whether the task was sent with only one call. */
  get isSingle(): boolean {
    return this.#rows.length === 1;
  }

  /**
   * Whether the task's time is over, so that no call starts after the current one. Python decides that for a batch by
   * its own clock, so the batch's time must be over too.
   */
  isOverdue(currentCallMs: number): boolean {
    const { heldUpMs } = callLimits;
    const isBatchOver = performance.now() > this.#batchDeadlineMs + heldUpMs;
    return isBatchOver && currentCallMs > this.limits.ms + heldUpMs;
  }

  endAfterCurrent(): void {
    this.length = this.#position + 1;
  }

  get limits(): BatchLimits {
    return this.#rules.remaining();
  }

  following(maxCount: number): QueuedCall[] {
    const calls: QueuedCall[] = [];
    for (let at = this.#position + 1; at < this.length && calls.length < maxCount; at++) {
      const call = this.#callAt(at);
      this.#preparedCalls.set(at, call);
      if (!tryJoinBatch(call)) break;
      calls.push(call);
    }
    this.#rules.watch?.writeStarts();
    if (calls.length > 0) this.#batchDeadlineMs = performance.now() + this.limits.ms;
    return calls;
  }

  /** Returns the numbers of the calls after the current one. */
  followingIds(count: number): number[] {
    return this.#rows.slice(this.#position + 1, this.#position + 1 + count).map(([id]) => id);
  }

  /** Stops a batch that is still running, or else records that the remaining calls have not started. */
  async close(): Promise<void> {
    if (this.running !== undefined) await this.running.stop();
    else if (!this.wasCutShort) {
      for (const { context } of this.#preparedCalls.values()) context.files?.withdraw();
    }
  }

  #callAt(position: number): QueuedCall {
    return (
      this.#preparedCalls.get(position) ??
      new QueuedCall(this.#rows[position] as CallRow, this.#rules)
    );
  }
}

/**
 * Prepares a call for a batch, and returns false if it cannot join. An error is ignored here, because it is
 * raised again when the task reaches that call.
 */
function tryJoinBatch(call: QueuedCall): boolean {
  try {
    call.join();
    return true;
  } catch {
    return false;
  }
}
