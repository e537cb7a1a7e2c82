// Each future has a `FutureRecord`, with its latest status and the callers waiting for it. Futures with the same
// key have separate records, so that one can be cancelled without the others. Cancellation is final.
// `FutureRecords` holds a client's records, and counts the memory that they retain to trigger garbage collection.
// `KeepAlive` keeps the process running while a result is awaited.
import { getHeapStatistics } from "node:v8";
import type { Serialized, TaskKey } from "@acme/protocol";
import {
  type FutureStatus,
  GcTrigger,
  type RemoteBytes,
  type StatusChange,
} from "../core/index.js";
import { clientLimits } from "../limits.js";

/** A result that has not been decoded yet. */
export interface DeliveredValue {
  readonly value: Serialized;
  /** Whether another consumer has the same bytes. */
  readonly isShared: boolean;
}

/** Waits for a record's result. Only one of the methods is called, once. */
export interface ValueWaiter {
  value(value: DeliveredValue): void;
  /** Called on failure. The record's `status` or `lostBecause` has the reason. */
  failed(): void;
}

/** A shared empty list. Pushing to an empty array would allocate 17 slots in every record. */
const noWaiters: readonly ValueWaiter[] = [];

export class FutureRecord {
  readonly key: TaskKey;
  /** How many tasks this record keeps alive on the scheduler, including its graph's intermediate tasks. */
  readonly tasks: number;
  /** Another record of the same key. */
  next: FutureRecord | null = null;
  /** Whether the record has dropped its reference to the key. */
  isReleased = false;
  /** The number of callers waiting for the result. */
  waits = 0;
  /** Whether the scheduler was asked to lower the task's priority because no caller is waiting. */
  isPostponed = false;
  status: FutureStatus = "pending";
  /** The size of the result on its worker, or 0 if it is small. */
  nbytes = 0;
  failure: { exception: RemoteBytes; traceback: RemoteBytes | null } | null = null;
  cancelled: { reason: string; message: string } | null = null;
  /** The error, such as a time limit, for which the client abandoned the task. Null for a plain cancel. */
  givenUp: Error | null = null;
  /** Why the last attempt to fetch the result failed, or null. */
  lostBecause: string | null = null;
  #waiters: readonly ValueWaiter[] = noWaiters;
  #watchers: Set<() => void> | null = null;

  constructor(key: TaskKey, tasks = 1) {
    this.key = key;
    this.tasks = tasks;
  }

  /** Whether the task has finished, failed or been cancelled. */
  get isSettled(): boolean {
    return this.status !== "pending" && this.status !== "lost";
  }

  /** Whether the task is unfinished or a caller is still waiting for its result. */
  get isAwaited(): boolean {
    return !this.isSettled || this.#waiters.length > 0;
  }

  get hasWaiters(): boolean {
    return this.#waiters.length > 0;
  }

  /** Returns true for the first waiter, in which case the caller must request the result. */
  addWaiter(waiter: ValueWaiter): boolean {
    const isFirst = this.#waiters === noWaiters;
    if (isFirst) this.#waiters = [waiter];
    else (this.#waiters as ValueWaiter[]).push(waiter);
    return isFirst;
  }

  removeWaiters(shouldRemove: (waiter: ValueWaiter) => boolean): void {
    const remaining = this.#waiters.filter((waiter) => !shouldRemove(waiter));
    this.#waiters = remaining.length === 0 ? noWaiters : remaining;
  }

  /** Calls `onChange` after each status change. Returns a function that unsubscribes. */
  watch(onChange: () => void): () => void {
    this.#watchers ??= new Set();
    const watchers = this.#watchers;
    watchers.add(onChange);
    return () => void watchers.delete(onChange);
  }

  settle(change: StatusChange): void {
    this.status = change.status;
    this.failure = change.status === "error" ? change : null;
    if (change.status === "cancelled") this.cancelled = change;
    if (change.status === "error" || change.status === "cancelled") this.#failWaiters();
    if (this.#watchers !== null) for (const onChange of [...this.#watchers]) onChange();
  }

  /** Passes the result to the waiters, or fails them with `message` if the value is null. */
  deliver(value: Serialized | null, message: string, isShared = false): void {
    this.lostBecause = value === null ? message : null;
    if (value === null) {
      this.#failWaiters();
      return;
    }
    const waiters = this.#takeWaiters();
    const delivered = { value, isShared: isShared || waiters.length > 1 };
    for (const waiter of waiters) waiter.value(delivered);
  }

  /** Cancels a released record, so that its waiters do not wait forever. */
  abandon(): void {
    if (this.status === "cancelled") return;
    this.settle({ key: this.key, status: "cancelled", reason: "released", message: "" });
  }

  #failWaiters(): void {
    for (const waiter of this.#takeWaiters()) waiter.failed();
  }

  #takeWaiters(): readonly ValueWaiter[] {
    const waiters = this.#waiters;
    this.#waiters = noWaiters;
    return waiters;
  }
}

const heapBytes = (): number => getHeapStatistics().used_heap_size;

/** All records of one client that are not cancelled, by key. */
export class FutureRecords {
  readonly #firstByKey = new Map<TaskKey, FutureRecord>();
  /** The number of futures whose tasks are unfinished. */
  pending = 0;
  /** The sum of `taskCount` over all unreleased records, including cancelled records. */
  #taskCount = 0;
  /** The memory that futures retain: results on workers, and finished tasks as of the last submit. */
  #valueBytes = 0;
  #taskBytes = 0;
  readonly #gcTrigger = new GcTrigger();
  readonly #onGcDue: (mayWait: boolean) => void;

  /** @param onGcDue - called when it is time to look for futures that the program has dropped */
  constructor(onGcDue: (mayWait: boolean) => void) {
    this.#onGcDue = onGcDue;
  }

  has(key: TaskKey): boolean {
    return this.#firstByKey.has(key);
  }

  /**
   * Called before futures are added. Memory retained by more tasks is counted only here, so the tasks of a
   * single large map do not trigger a garbage collection.
   */
  expectMore(): void {
    this.#countTasks();
    if (this.#isGcDue()) this.#onGcDue(false);
  }

  /** Creates a record, copying the status from any existing record of the same key. */
  add(key: TaskKey, tasks = 1): FutureRecord {
    this.#taskCount += tasks;
    const record = new FutureRecord(key, tasks);
    const existing = this.#firstByKey.get(key);
    if (existing !== undefined) {
      record.next = existing;
      record.status = existing.status;
      record.failure = existing.failure;
      record.lostBecause = existing.lostBecause;
    }
    this.#firstByKey.set(key, record);
    if (!record.isSettled) this.pending += 1;
    return record;
  }

  /** Updates the collection threshold after a garbage-collected future has been released. */
  recordDropped(): void {
    this.#countTasks();
    this.#gcTrigger.shrankTo(this.#valueBytes + this.#taskBytes);
  }

  /** Whether no other future of this client wants the same task. */
  isOnlyReference(record: FutureRecord): boolean {
    return this.#firstByKey.get(record.key) === record && record.next === null;
  }

  release(record: FutureRecord): void {
    record.isReleased = true;
    this.#taskCount -= record.tasks;
    this.#delete(record);
    record.abandon();
  }

  #delete(record: FutureRecord): void {
    const first = this.#firstByKey.get(record.key);
    let previous = first;
    if (first === record) {
      if (record.next === null) this.#firstByKey.delete(record.key);
      else this.#firstByKey.set(record.key, record.next);
    } else {
      while (previous !== undefined && previous.next !== record)
        previous = previous.next ?? undefined;
      if (previous === undefined) return;
      previous.next = record.next;
    }
    record.next = null;
    this.#trackBytes(record, 0);
    if (!record.isSettled) this.pending -= 1;
  }

  settle(change: StatusChange): void {
    const records = this.#recordsFor(change.key);
    if (change.status === "cancelled") for (const record of records) this.#delete(record);
    const nbytes = change.status === "finished" ? (change.nbytes ?? 0) : 0;
    for (const record of records) this.#trackBytes(record, nbytes);
    for (const record of records) {
      const wasSettled = record.isSettled;
      record.settle(change);
      if (change.status === "cancelled" || record.isSettled === wasSettled) continue;
      this.pending += record.isSettled ? -1 : 1;
    }
  }

  /** @param isShared - whether another consumer has the same bytes */
  deliver(key: TaskKey, value: Serialized | null, message: string, isShared: boolean): void {
    const records = this.#recordsFor(key);
    const hasSeveralWaiters =
      records.length > 1 && records.filter((record) => record.hasWaiters).length > 1;
    for (const record of records) record.deliver(value, message, isShared || hasSeveralWaiters);
  }

  *values(): IterableIterator<FutureRecord> {
    for (const first of this.#firstByKey.values()) {
      for (let record: FutureRecord | null = first; record !== null; record = record.next) {
        yield record;
      }
    }
  }

  #trackBytes(record: FutureRecord, nbytes: number): void {
    if (nbytes === record.nbytes) return;
    this.#valueBytes += nbytes - record.nbytes;
    record.nbytes = nbytes;
    if (this.#isGcDue()) this.#onGcDue(true);
  }

  #countTasks(): void {
    this.#taskBytes = (this.#taskCount - this.pending) * clientLimits.gcTaskBytes;
  }

  #isGcDue(): boolean {
    return this.#gcTrigger.shouldCollect(this.#valueBytes + this.#taskBytes, heapBytes);
  }

  /** Returns a key's records as a new array, since callbacks may release records during iteration. */
  #recordsFor(key: TaskKey): FutureRecord[] {
    const first = this.#firstByKey.get(key);
    if (first === undefined) return [];
    const records = [first];
    for (let record = first.next; record !== null; record = record.next) records.push(record);
    return records;
  }
}

/** Keeps the process alive while an unref'd client has results that are awaited. */
export class KeepAlive {
  readonly #records: FutureRecords;
  #timer: NodeJS.Timeout | undefined;
  /** Where the last scan stopped. Resuming there avoids rescanning records that have finished. */
  #scanCursor: Iterator<FutureRecord>;
  #awaitedRecord: FutureRecord | undefined;

  constructor(records: FutureRecords) {
    this.#records = records;
    this.#scanCursor = records.values();
    this.touch();
  }

  /** Starts keeping the process alive, until a scan finds no awaited record. */
  touch(): void {
    this.#timer ??= setInterval(() => {
      if (!this.#isNeeded()) this.stop();
    }, clientLimits.keepAliveCheckMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #isNeeded(): boolean {
    if (this.#findAwaited()) return true;
    // Rescan from the start, because an earlier record may be awaited again.
    this.#scanCursor = this.#records.values();
    return this.#findAwaited();
  }

  #findAwaited(): boolean {
    while (this.#awaitedRecord?.isAwaited !== true) {
      const next = this.#scanCursor.next();
      this.#awaitedRecord = next.done ? undefined : next.value;
      if (next.done) return false;
    }
    return true;
  }
}
