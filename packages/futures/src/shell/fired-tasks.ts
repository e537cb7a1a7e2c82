// Implements `fireAndForget`. Asks the scheduler to run the tasks regardless of their futures, and also
// keeps a local reference to each task until it ends.
import { type ClientToScheduler, type TaskKey, wireKey } from "@acme/protocol";
import { getFailure } from "../values.js";
import type { FutureRecord } from "./future-record.js";
import type { Submission } from "./submission.js";

/** The session methods that `FiredTasks` uses. */
interface SessionPort {
  say(message: ClientToScheduler): void;
  desire(keys: readonly TaskKey[]): FutureRecord[];
  release(record: FutureRecord): void;
  warnOnce(event: string, message: string): void;
}

/** Cancellation reasons that the program caused itself, which need no warning. */
const expectedCancelReasons = new Set(["cancelled", "closed", "released"]);

export class FiredTasks {
  readonly #session: SessionPort;
  readonly #packing = new Set<Promise<void>>();

  constructor(session: SessionPort) {
    this.#session = session;
  }

  /** Fires one call of a submission, which may still be being packed. */
  add(submission: Submission, index: number): void {
    const { records, firedEarly } = submission;
    if (records !== null) this.fire([records[index] as FutureRecord]);
    else if (submission.hasFailed) this.#warn(submission.failure);
    else if (firedEarly.push(index) === 1) this.#trackPacking(submission);
  }

  /** Marks tasks as fire-and-forget. Call this before releasing their futures. */
  fire(records: readonly FutureRecord[]): void {
    for (const record of records) if (record.isSettled) this.#onEnded(record);
    const unsettled = records.filter((record) => !record.isSettled);
    if (unsettled.length === 0) return;
    const keys = unsettled.map(({ key }) => wireKey(key));
    this.#session.say({ op: "client-desires-keys", keys, client: "fire-and-forget" });
    // Also hold a reference to each task. The fire-and-forget message is lost if the connection breaks,
    // whereas references are resent after reconnecting.
    for (const record of unsettled) this.#retain(record);
  }

  /** Resolves when all fired calls have been packed and posted. Undefined if they already have been. */
  get underWay(): Promise<unknown> | undefined {
    return this.#packing.size === 0 ? undefined : Promise.all(this.#packing);
  }

  #trackPacking(submission: Submission): void {
    const packing = submission.done.then(() => {
      this.#packing.delete(packing);
      if (submission.hasFailed) this.#warn(submission.failure);
    });
    this.#packing.add(packing);
  }

  #retain({ key }: FutureRecord): void {
    const [record] = this.#session.desire([key]) as [FutureRecord];
    const stop = record.watch(() => {
      if (!record.isSettled) return;
      stop();
      this.#onEnded(record);
      this.#session.release(record);
    });
  }

  #onEnded(record: FutureRecord): void {
    const isExpected =
      record.status === "finished" || expectedCancelReasons.has(record.cancelled?.reason ?? "");
    if (!isExpected) this.#warn(getFailure(record));
  }

  /** Logs a failure, since there may be no future left to report it. */
  #warn(failure: unknown): void {
    this.#session.warnOnce("fired-task-failed", `a task of fireAndForget() failed: ${failure}`);
  }
}
