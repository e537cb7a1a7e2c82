// Calls are batched because they are expected to be short. `SlowCalls` keeps one that is not from holding back the
// others: it commits the results before that call, has the map report them, and gives up the calls behind it.
// A JavaScript function that blocks its thread prevents this until it returns.
import { callLimits } from "../limits.js";
import type { CallQueue } from "./call-queue.js";
import type { ResultCommit } from "./result-commit.js";

/** Serves one task, which waits for each call through `waitFor`, and ends with `close`. */
export class SlowCalls {
  readonly #queue: CallQueue;
  readonly #commit: ResultCommit;
  readonly #announce: () => Promise<void>;
  #timer: NodeJS.Timeout | undefined;
  /** The call that the task is waiting for. */
  #waiting: { readonly startMs: number; wasOverdue: boolean } | undefined;
  /** What is being done during that wait. It stays set if it fails. */
  #work: Promise<void> | undefined;

  /** @param announce - tells the map about the calls that have ended */
  constructor(queue: CallQueue, commit: ResultCommit, announce: () => Promise<void>) {
    this.#queue = queue;
    this.#commit = commit;
    this.#announce = announce;
  }

  /** Whether the task must end, so that `close` can throw the error. */
  get hasFailed(): boolean {
    return this.#work !== undefined;
  }

  async waitFor(pendingCall: PromiseLike<unknown>): Promise<unknown> {
    this.#timer ??= setInterval(() => this.#tick(), callLimits.flushMs);
    this.#waiting = { startMs: performance.now(), wasOverdue: false };
    try {
      return await pendingCall;
    } finally {
      this.#waiting = undefined;
      if (this.#work !== undefined) await this.#work;
      this.#work = undefined;
    }
  }

  #tick(): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    // Timers run before pipes are read, so only the next tick shows that an overdue call has not ended.
    if (waiting.wasOverdue) {
      clearInterval(this.#timer);
      this.#queue.endAfterCurrent();
      this.#add(() => this.#commit.flush().then(this.#announce));
    } else if (this.#commit.isDue) this.#add(() => this.#commit.flush());
    waiting.wasOverdue = this.#queue.isOverdue(performance.now() - waiting.startMs);
  }

  #add(work: () => Promise<void>): void {
    this.#work = this.#work?.then(work) ?? work();
    this.#work.catch(() => {});
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#work;
  }
}
