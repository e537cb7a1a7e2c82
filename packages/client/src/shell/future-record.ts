// What the shell knows of the futures of this client: the status of each as the core last told it,
// and who waits. Futures of one key have a record each, so that one of them can be given up while
// others go on. A cancelled record is final.
import { getHeapStatistics } from "node:v8";
import type { Serialized, TaskKey } from "@acme/protocol";
import { type FutureStatus, GcTrigger, type RemoteBytes, type Settled } from "../core/index.js";
import { clientLimits } from "../limits.js";

/** A value as it came. */
export interface DeliveredValue {
  readonly value: Serialized;
  /** Others were given the same bytes. */
  readonly isShared: boolean;
}

/** Waits for the value of a record; told once. */
export interface ValueWaiter {
  value(value: DeliveredValue): void;
  /** The record's status or `lostBecause` tells why. */
  failed(): void;
}

/** An empty list that gets its first item takes room for seventeen, in each record of a map. */
const nobody: readonly ValueWaiter[] = [];

export class FutureRecord {
  readonly key: TaskKey;
  /** How many it keeps at the scheduler: its own, and those of its graph that have no future. */
  readonly tasks: number;
  /** Another record of the same key. */
  next: FutureRecord | null = null;
  /** It stands for nothing any more: neither here nor at the scheduler. */
  isReleased = false;
  /** How many wait for its value. */
  waits = 0;
  /** The scheduler was told that nobody waits for it now. */
  isPostponed = false;
  status: FutureStatus = "pending";
  /** Of its value on a worker; 0 for a small one. */
  nbytes = 0;
  failure: { exception: RemoteBytes; traceback: RemoteBytes | null } | null = null;
  cancelled: { reason: string; message: string } | null = null;
  /** Why this client gave it up, if it was not asked to cancel it. */
  givenUp: Error | null = null;
  /** Why its value could not be brought, when that was the last thing that happened. */
  lostBecause: string | null = null;
  #waiters: readonly ValueWaiter[] = nobody;
  #watchers: Set<() => void> | null = null;

  constructor(key: TaskKey, tasks = 1) {
    this.key = key;
    this.tasks = tasks;
  }

  /** True when nothing more will happen unless somebody asks for it. */
  get isSettled(): boolean {
    return this.status !== "pending" && this.status !== "lost";
  }

  /** True while something is to come: its end, or a value that somebody has asked for. */
  get isAwaited(): boolean {
    return !this.isSettled || this.#waiters.length > 0;
  }

  get hasWaiters(): boolean {
    return this.#waiters.length > 0;
  }

  /** @returns true if it is the first, so that the value must be asked for */
  addWaiter(waiter: ValueWaiter): boolean {
    const isFirst = this.#waiters === nobody;
    if (isFirst) this.#waiters = [waiter];
    else (this.#waiters as ValueWaiter[]).push(waiter);
    return isFirst;
  }

  removeWaiters(isGone: (waiter: ValueWaiter) => boolean): void {
    const left = this.#waiters.filter((waiter) => !isGone(waiter));
    this.#waiters = left.length === 0 ? nobody : left;
  }

  /** Calls back after each change of status; returns how to stop it. */
  watch(changed: () => void): () => void {
    this.#watchers ??= new Set();
    const watchers = this.#watchers;
    watchers.add(changed);
    return () => void watchers.delete(changed);
  }

  settle(settled: Settled): void {
    this.status = settled.status;
    this.failure = settled.status === "error" ? settled : null;
    if (settled.status === "cancelled") this.cancelled = settled;
    if (settled.status === "error" || settled.status === "cancelled") this.#failWaiters();
    if (this.#watchers !== null) for (const changed of [...this.#watchers]) changed();
  }

  /** @param isShared - the bytes are somebody else's as well */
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

  /** Its future was released: whoever still waits would wait for ever. */
  abandon(): void {
    if (this.status === "cancelled") return;
    this.settle({ key: this.key, status: "cancelled", reason: "released", message: "" });
  }

  #failWaiters(): void {
    for (const waiter of this.#takeWaiters()) waiter.failed();
  }

  #takeWaiters(): readonly ValueWaiter[] {
    const waiters = this.#waiters;
    this.#waiters = nobody;
    return waiters;
  }
}

const heapBytes = (): number => getHeapStatistics().used_heap_size;

/** All records of one client that are not cancelled, by key. */
export class FutureRecords {
  readonly #first = new Map<TaskKey, FutureRecord>();
  /** Futures whose tasks have not ended. */
  pending = 0;
  /** Of all records that are not released, cancelled ones too. */
  #tasks = 0;
  /** What futures retain: their values on workers, and their finished tasks at the last submit. */
  #valueBytes = 0;
  #taskBytes = 0;
  readonly #gcTrigger = new GcTrigger();
  readonly #onGcDue: (mayWait: boolean) => void;

  /** @param onGcDue - called when it is time to look for futures that the program has dropped */
  constructor(onGcDue: (mayWait: boolean) => void) {
    this.#onGcDue = onGcDue;
  }

  has(key: TaskKey): boolean {
    return this.#first.has(key);
  }

  /** The program makes more futures. Tasks are counted only now, so that one large map pays nothing. */
  expectMore(): void {
    this.#countTasks();
    if (this.#isGcDue()) this.#onGcDue(false);
  }

  /** A record for one more future of a key; it knows what others of that key know. */
  add(key: TaskKey, tasks = 1): FutureRecord {
    this.#tasks += tasks;
    const record = new FutureRecord(key, tasks);
    const other = this.#first.get(key);
    if (other !== undefined) {
      record.next = other;
      record.status = other.status;
      record.failure = other.failure;
      record.lostBecause = other.lostBecause;
    }
    this.#first.set(key, record);
    if (!record.isSettled) this.pending += 1;
    return record;
  }

  /** One was released because the program had dropped it. */
  noteDropped(): void {
    this.#countTasks();
    this.#gcTrigger.shrankTo(this.#valueBytes + this.#taskBytes);
  }

  /** Whether no other future of this client wants the same task. */
  isAlone(record: FutureRecord): boolean {
    return this.#first.get(record.key) === record && record.next === null;
  }

  release(record: FutureRecord): void {
    record.isReleased = true;
    this.#tasks -= record.tasks;
    this.#delete(record);
    record.abandon();
  }

  #delete(record: FutureRecord): void {
    const first = this.#first.get(record.key);
    let before = first;
    if (first === record) {
      if (record.next === null) this.#first.delete(record.key);
      else this.#first.set(record.key, record.next);
    } else {
      while (before !== undefined && before.next !== record) before = before.next ?? undefined;
      if (before === undefined) return;
      before.next = record.next;
    }
    record.next = null;
    this.#weigh(record, 0);
    if (!record.isSettled) this.pending -= 1;
  }

  settle(settled: Settled): void {
    const records = this.#of(settled.key);
    if (settled.status === "cancelled") for (const record of records) this.#delete(record);
    const nbytes = settled.status === "finished" ? (settled.nbytes ?? 0) : 0;
    for (const record of records) this.#weigh(record, nbytes);
    for (const record of records) {
      const wasSettled = record.isSettled;
      record.settle(settled);
      if (settled.status === "cancelled" || record.isSettled === wasSettled) continue;
      this.pending += record.isSettled ? -1 : 1;
    }
  }

  /** @param isShared - the bytes are somebody else's as well */
  deliver(key: TaskKey, value: Serialized | null, message: string, isShared: boolean): void {
    const records = this.#of(key);
    const several = records.length > 1 && records.filter((record) => record.hasWaiters).length > 1;
    for (const record of records) record.deliver(value, message, isShared || several);
  }

  *values(): IterableIterator<FutureRecord> {
    for (const first of this.#first.values()) {
      for (let record: FutureRecord | null = first; record !== null; record = record.next) {
        yield record;
      }
    }
  }

  #weigh(record: FutureRecord, nbytes: number): void {
    if (nbytes === record.nbytes) return;
    this.#valueBytes += nbytes - record.nbytes;
    record.nbytes = nbytes;
    if (this.#isGcDue()) this.#onGcDue(true);
  }

  #countTasks(): void {
    this.#taskBytes = (this.#tasks - this.pending) * clientLimits.gcTaskBytes;
  }

  #isGcDue(): boolean {
    return this.#gcTrigger.isDue(this.#valueBytes + this.#taskBytes, heapBytes);
  }

  /** A list of its own, since whoever is told may release. */
  #of(key: TaskKey): FutureRecord[] {
    const first = this.#first.get(key);
    if (first === undefined) return [];
    const records = [first];
    for (let record = first.next; record !== null; record = record.next) records.push(record);
    return records;
  }
}

/** Keeps the process alive for a client that is not to, while somebody waits for one of its results. */
export class StayAwake {
  readonly #records: FutureRecords;
  #timer: NodeJS.Timeout | undefined;
  /** Where the last look ended: most of many results have come long before the last one. */
  #rest: Iterator<FutureRecord>;
  #awaited: FutureRecord | undefined;

  constructor(records: FutureRecords) {
    this.#records = records;
    this.#rest = records.values();
    this.touch();
  }

  /** Something may be waited for from now on. */
  touch(): void {
    this.#timer ??= setInterval(() => {
      if (!this.#isNeeded()) this.stop();
    }, clientLimits.awakeLookMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #isNeeded(): boolean {
    if (this.#findAwaited()) return true;
    // One that was passed may be wanted again.
    this.#rest = this.#records.values();
    return this.#findAwaited();
  }

  #findAwaited(): boolean {
    while (this.#awaited?.isAwaited !== true) {
      const next = this.#rest.next();
      this.#awaited = next.done ? undefined : next.value;
      if (next.done) return false;
    }
    return true;
  }
}
