// Implements `Future`, a handle to a task's result. It is deliberately not thenable, so that a stray `await` cannot
// fetch gigabytes by accident. Its state is in `FutureState`, which comes first. After the class come helpers that
// take lists of futures, such as `cancelFutures` and `fireAndForget`.
import type { InspectOptions } from "node:util";
import { displayAs } from "@acme/cluster";
import { checkOptions, type TaskKey, wrongArgument } from "@acme/protocol";
import type { FutureStatus } from "./core/index.js";
import { FutureUseError } from "./errors.js";
import { RemoteValue } from "./graph/references.js";
import type { AllOptions } from "./known-options.js";
import { droppedFutures, type RegistryEntry } from "./shell/dropped-futures.js";
import type { FutureRecord } from "./shell/future-record.js";
import {
  type OnAbandon,
  type WaitOptions,
  waitOptionNames,
  waitWithCleanup,
} from "./shell/limited.js";
import type { Session } from "./shell/session.js";
import type { Submission } from "./shell/submission.js";
import { awaitRecordValue, decodeResult, getFailure } from "./values.js";

/** A future's internal state. It outlives the future, so that the finalization registry can release it. */
class FutureState {
  readonly session: Session;
  readonly submission: Submission;
  readonly index: number;
  readonly ticket: RegistryEntry = { held: this };
  released = false;
  /** The number of unsent submissions that have this future as an argument. */
  borrowCount = 0;

  constructor(session: Session, submission: Submission, index: number) {
    this.session = session;
    this.submission = submission;
    this.index = index;
  }

  get record(): FutureRecord | undefined {
    return this.submission.records?.[this.index];
  }

  release(): void {
    if (this.released) return;
    this.released = true;
    this.ticket.held = null;
    this.releaseIfUnused();
  }

  /** Called after the future has been garbage-collected. */
  onDropped(wasForced: boolean): void {
    const release = (): void => {
      this.release();
      this.session.noteDropped();
    };
    // A forced collection only serves to free memory, so let the task finish: it may be saving a
    // checkpoint.
    if (wasForced) this.whenDone(() => queueMicrotask(release), false);
    else release();
  }

  /**
   * Calls `callback` once the task has settled, and returns a function that stops waiting.
   *
   * @param isAwaited - whether the program is waiting; if the program is itself a task, it then secedes
   */
  whenDone(callback: () => void, isAwaited: boolean): () => void {
    let isStopped = false;
    let unwatch: (() => void) | undefined;
    void this.submission.done.then(() => {
      if (isStopped) return;
      const { record, session } = this;
      if (record === undefined || record.isSettled) return callback();
      if (isAwaited) session.waits();
      unwatch = record.watch(() => {
        if (!record.isSettled) return;
        unwatch?.();
        callback();
      });
    });
    return () => {
      isStopped = true;
      unwatch?.();
    };
  }

  releaseIfUnused(): void {
    if (!this.released || this.borrowCount > 0) return;
    const { record } = this;
    if (record !== undefined) this.session.release(record);
    else this.submission.releasedEarly.push(this.index);
  }
}

/**
 * Keeps the futures among a submission's arguments alive until it is sent. Packing takes time, and a
 * release that reached the scheduler first would cancel the calls.
 */
export class BorrowedFutures {
  #states: Set<FutureState> | undefined;
  #hasEnded = false;

  /** Borrows a future. Returns false if it was released before this submission first borrowed it. */
  borrow(state: FutureState): boolean {
    if (this.#states?.has(state)) return true;
    if (state.released) return false;
    // One part of a graph has failed, and others are still being packed.
    if (this.#hasEnded) return true;
    this.#states ??= new Set();
    this.#states.add(state);
    state.borrowCount += 1;
    return true;
  }

  /** Ends all loans, after the calls have been sent or have failed. */
  end(): void {
    for (const state of this.#states ?? []) {
      state.borrowCount -= 1;
      state.releaseIfUnused();
    }
    this.#states = undefined;
    this.#hasEnded = true;
  }
}

/**
 * A handle to the result of a task. Pass it as an argument to other tasks, or fetch its value with
 * {@link Future.result}. Releasing or dropping it lets the cluster free the value.
 *
 * A task without a live future may be dropped before it runs: keep its future, or pass it to `fireAndForget`.
 *
 * @example
 * ```ts
 * const total = client.submit((a: number, b: number) => a + b, [1, 2]);
 * const twice = client.submit((x: number) => 2 * x, [total]);
 * await twice.result(); // 6
 * ```
 */
export class Future<T = unknown> extends RemoteValue {
  readonly #state: FutureState;
  declare private readonly resultType: T;

  /** @internal Futures are made by clients. */
  constructor(session: Session, submission: Submission, index: number) {
    super();
    this.#state = new FutureState(session, submission, index);
    droppedFutures.register(this, this.#state.ticket, session);
  }

  /**
   * Key of the task. With `pure: true` it is a hash of function and arguments, known a moment after
   * the call: see {@link Future.submitted}.
   *
   * @throws FutureUseError while it is not known
   */
  get key(): string {
    const key = this.#key;
    if (key !== undefined) return key;
    throw new FutureUseError(
      "this call has no key yet: it is being serialized; `await future.submitted()`, or give `key`",
    );
  }

  /** The task's state: `pending`, `finished`, `error`, `cancelled`, or `lost` while it is being recomputed. */
  get status(): FutureStatus {
    const { record, submission } = this.#state;
    if (submission.hasFailed || (record?.givenUp ?? null) !== null) return "error";
    return record?.status ?? "pending";
  }

  /** Whether the task has finished, failed or been cancelled. */
  get isDone(): boolean {
    return this.#state.submission.hasFailed || this.#state.record?.isSettled === true;
  }

  /** Whether {@link Future.release} has been called. */
  get isReleased(): boolean {
    return this.#state.released;
  }

  /**
   * Resolves with the key once the call is serialized. Do not modify large array arguments before then.
   *
   * @throws FunctionShipError if function or arguments cannot be sent
   */
  async submitted(): Promise<string> {
    await this.#state.submission.named;
    return this.key;
  }

  /** @internal Resolves once the call has been queued for sending or has failed. This is later than `submitted`. */
  async whenQueued(): Promise<void> {
    await this.#state.submission.done;
  }

  /**
   * Waits for the task and fetches its value. Each call returns a separate copy.
   *
   * @throws the function's error, with its remote stack. Built-in errors keep their class; others become a
   *   RemoteError, so check `error.name` or `error.code` instead of `instanceof`. Also CancelledError, KilledWorker,
   *   CallTimeoutError, LostDataError, FunctionShipError; WaitTimeoutError or the signal's reason, in which case the
   *   task continues at lower priority
   */
  result(options: WaitOptions = {}): Promise<T> {
    const describeWait = () => `the result of ${this.describe()}`;
    return waitWithCleanup((onAbandon) => this.#result(options, onAbandon), describeWait, options);
  }

  /**
   * Waits for the task and returns its error, or undefined if it succeeded.
   *
   * @throws CancelledError; WaitTimeoutError or the signal's reason
   */
  exception(options: WaitOptions = {}): Promise<Error | undefined> {
    const describeWait = () => `the end of ${this.describe()}`;
    return waitWithCleanup(
      (onAbandon) => this.#exception(options, onAbandon),
      describeWait,
      options,
    );
  }

  /** Waits until the task is done, without fetching its value or throwing its error. */
  wait(options: WaitOptions = {}): Promise<void> {
    const describeWait = () => `the end of ${this.describe()}`;
    return waitWithCleanup(
      (onAbandon) => this.#waitUntilSettled(options, onAbandon),
      describeWait,
      options,
    );
  }

  /** Cancels the task, unless others still need it. @param options - `force`: cancel it even then */
  async cancel(options: CancelOptions = {}): Promise<void> {
    checkOptions(cancelOptionNames, options);
    await this.#state.submission.done;
    if (this.#state.submission.hasFailed || this.#state.released) return;
    await cancelFutures(this.#state.session, [this], options.force ?? false);
  }

  /** Reruns the task if it failed. */
  async retry(): Promise<void> {
    const key = await this.submitted();
    await this.#state.session.call({ op: "retry", keys: [key], client: this.#state.session.id });
  }

  /** @internal See `fireAndForget`. */
  fire(): void {
    const { session, submission, index, released } = this.#state;
    if (released)
      throw new FutureUseError(
        `${this.describe()} was released: call fireAndForget() before release()`,
      );
    session.fired.add(submission, index);
  }

  /**
   * Releases this handle. The cluster frees the value once all its handles are released and its dependents are done. A
   * `ParallelMap` submits its calls gradually, so keep futures that it uses until it has finished.
   */
  release(): void {
    this.#state.release();
  }

  /** Releases the future at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.release();
  }

  [Symbol.for("nodejs.util.inspect.custom")](_depth: number, options: InspectOptions): string {
    const colour = { finished: 32, error: 31, cancelled: 33, lost: 33, pending: 36 }[this.status];
    const status = options.colors ? `\u001b[${colour}m${this.status}\u001b[39m` : this.status;
    return `Future <${status}, ${this.#key ?? "being packed"}>`;
  }

  /** @internal Advice for the error shown when a task returns a future. */
  get [Symbol.for("acme.advice")]() {
    return "return its value: await future.result()";
  }

  /** Returns a short description for messages. */
  describe(): string {
    return this.#key ?? "a future that is being serialized";
  }

  /** @internal Returns the key to use in an argument, or a promise that resolves once the key is usable. */
  override keyFor(session: Session, loans?: BorrowedFutures): string | Promise<void> {
    const { submission, released } = this.#state;
    if (this.#state.session !== session) {
      throw new FutureUseError(`${this.describe()} belongs to another client: gather it first`);
    }
    const isUsable = loans?.borrow(this.#state) ?? !released;
    if (!isUsable) throw new FutureUseError(`${this.describe()} was released and cannot be used`);
    if (submission.hasFailed) throw submission.failure;
    return this.#key !== undefined && submission.isNamed ? this.#key : submission.named;
  }

  /** @internal */
  get session(): Session {
    return this.#state.session;
  }

  /** @internal */
  get record(): FutureRecord | undefined {
    return this.#state.record;
  }

  /** @internal Returns the future's record once it exists. @throws the error that prevented packing */
  async whenRecorded(): Promise<FutureRecord> {
    const { submission, released } = this.#state;
    if (released) throw new FutureUseError(`${this.describe()} was released`);
    await submission.done;
    if (submission.hasFailed) throw submission.failure;
    return this.#state.record as FutureRecord;
  }

  get #key(): TaskKey | undefined {
    return this.#state.submission.keys?.[this.#state.index];
  }

  async #result(options: WaitOptions, onAbandon: OnAbandon): Promise<T> {
    checkOptions(waitOptionNames, options);
    const record = this.record ?? (await this.whenRecorded());
    if (this.isReleased) throw new FutureUseError(`${record.key} was released`);
    const { session } = this.#state;
    session.awaited(record, true);
    onAbandon(() => {
      if (!record.isSettled) session.awaited(record, false);
    });
    return (await decodeResult(await awaitRecordValue(session, record, onAbandon))) as T;
  }

  async #exception(options: WaitOptions, onAbandon: OnAbandon): Promise<Error | undefined> {
    await this.#waitUntilSettled(options, onAbandon);
    const { failure, hasFailed } = this.#state.submission;
    if (hasFailed) return failure as Error;
    const { record } = this.#state;
    if (record?.status === "finished") return undefined;
    const error = getFailure(record as FutureRecord);
    if (this.status === "error") return error;
    throw error;
  }

  async #waitUntilSettled(options: WaitOptions, onAbandon: OnAbandon): Promise<void> {
    checkOptions(waitOptionNames, options);
    await new Promise<void>((resolve) => onAbandon(this.whenDone(resolve)));
  }

  /**
   * @internal Calls `callback` once, asynchronously, when the task has settled. Unlike a promise handler, the
   * callback can be removed, so abandoned waits do not leak.
   *
   * @returns a function that removes the callback
   */
  whenDone(callback: () => void): () => void {
    return this.#state.whenDone(callback, true);
  }
}

/**
 * Converts a future or an iterable of futures to an array.
 *
 * @param call - the caller's name for error messages, such as `"wait()"`
 * @throws ArgumentError
 */
export function toFutureList<F extends Future>(call: string, input: F | Iterable<F>): F[] {
  return toHandleList(call, input, (each) => each instanceof Future);
}

/** Like {@link toFutureList}, but also accepts keys. @throws ArgumentError */
export function toKeyLikeList(call: string, input: KeyLike | Iterable<KeyLike>): KeyLike[] {
  return toHandleList(call, input, (each) => each instanceof Future || typeof each === "string");
}

function toHandleList<T>(
  call: string,
  input: T | Iterable<T>,
  isValid: (one: unknown) => boolean,
): T[] {
  if (isValid(input)) return [input as T];
  const isList = typeof input === "object" && input !== null && Symbol.iterator in input;
  const items = isList ? [...(input as Iterable<T>)] : [];
  const invalidIndex = isList ? items.findIndex((one) => !isValid(one)) : 0;
  if (isList && invalidIndex < 0) return items;
  const label = isList
    ? `entry ${invalidIndex} of the futures of ${call}`
    : `what ${call} is given`;
  throw wrongArgument(
    label,
    isList ? items[invalidIndex] : input,
    "futures, as client.submit() returns them",
  );
}

displayAs(Future, (future) => ({
  name: "Future",
  summary: `${future.status}, ${future.describe()}`,
}));

/** Cancels futures. Waits for their graphs to be sent, since an earlier cancellation would have no effect. */
export async function cancelFutures(
  session: Session,
  futures: readonly Future[],
  force: boolean,
): Promise<void> {
  await Promise.all(futures.map((future) => future.whenQueued()));
  const records = futures.flatMap(({ record }) => record ?? []);
  if (!force) session.giveUp(records);
  else
    session.cancel(
      records.map(({ key }) => key),
      true,
    );
}

/** Options of {@link Client.cancel} and {@link Future.cancel}. */
export interface CancelOptions {
  /** Whether to cancel tasks even if other clients still need them. */
  readonly force?: boolean | undefined;
}

export const cancelOptionNames = Object.keys({ force: true } satisfies AllOptions<CancelOptions>);

/** A future or a task key. */
export type KeyLike = Future | string;

/**
 * Lets tasks run to completion even if their futures are dropped or the client is closed. Use it for tasks with side
 * effects, such as writing files. Their errors are logged as warnings (`onLog`) while the client is open. If the
 * cluster shuts down with the client, wait for the tasks first.
 *
 * @throws FutureUseError for a released future
 * @example
 * ```ts
 * for (const subject of subjects) fireAndForget(client.submit(saveFigure, [subject]));
 * ```
 */
export function fireAndForget(futures: Future | Iterable<Future>): void {
  for (const future of toFutureList("fireAndForget()", futures)) future.fire();
}
