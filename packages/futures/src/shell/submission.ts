// Tracks a group of calls from submission until each has a `FutureRecord` with its status. The calls are
// packed (serialized), then named (given keys), then posted to the core, the client's state machine. A
// packing error is stored here.
import type { TaskKey } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import type { FutureRecord } from "./future-record.js";

export class Submission {
  /** The task keys. If they are content hashes, this is null until the calls are packed. */
  keys: readonly TaskKey[] | null;
  /** One per call, once the calls are posted to the core. */
  records: readonly FutureRecord[] | null = null;
  /** Why the calls could not be packed. */
  failure: unknown = null;
  readonly #named = deferred();
  /** Resolves when the calls have keys and are queued. Rejects if they cannot be packed. */
  readonly named = this.#named.promise;
  readonly #done = deferred();
  /** Resolves when the calls have been posted or have failed. Never rejects. */
  readonly done = this.#done.promise;
  isNamed = false;
  /** Calls that were released before they were posted. */
  readonly releasedEarly: number[] = [];
  /** Calls that were passed to `fireAndForget` before they were posted. */
  readonly firedEarly: number[] = [];

  constructor(keys: readonly TaskKey[] | null) {
    this.keys = keys;
  }

  /** Creates a completed submission for keys that the scheduler already knows. */
  static fromRecords(records: readonly FutureRecord[]): Submission {
    const submission = new Submission(records.map((record) => record.key));
    submission.markNamed(submission.keys as readonly TaskKey[]);
    submission.markPosted(records);
    return submission;
  }

  get hasFailed(): boolean {
    return this.failure !== null;
  }

  markNamed(keys: readonly TaskKey[]): void {
    this.keys = keys;
    this.isNamed = true;
    this.#named.resolve();
  }

  markPosted(records: readonly FutureRecord[]): void {
    this.records = records;
    this.#done.resolve();
  }

  fail(failure: unknown): void {
    this.failure = failure ?? new Error("packing failed without a reason");
    this.#named.reject(this.failure);
    this.#done.resolve();
  }
}
