// Tasks that are to run although nobody keeps their futures: the scheduler is told so, and until they
// have run they are wanted here as well.
import { type ClientToScheduler, type TaskKey, wireKey } from "@acme/protocol";
import { failureOf } from "../values.js";
import type { FutureRecord } from "./future-record.js";
import type { Submission } from "./submission.js";

/** What it needs of the session. */
interface Teller {
  say(message: ClientToScheduler): void;
  desire(keys: readonly TaskKey[]): FutureRecord[];
  release(record: FutureRecord): void;
  warnOnce(event: string, message: string): void;
}

/** Ends that the program has asked for itself. */
const wantedEnds = new Set(["cancelled", "closed", "released"]);

export class FiredTasks {
  readonly #session: Teller;
  readonly #packing = new Set<Promise<void>>();

  constructor(session: Teller) {
    this.#session = session;
  }

  /** One call of a submission, which may still be on its way. */
  add(submission: Submission, index: number): void {
    const { records, firedEarly } = submission;
    if (records !== null) this.fire([records[index] as FutureRecord]);
    else if (submission.hasFailed) this.#warn(submission.failure);
    else if (firedEarly.push(index) === 1) this.#follow(submission);
  }

  /** Must come before the same futures are released. */
  fire(records: readonly FutureRecord[]): void {
    for (const record of records) if (record.isSettled) this.#ended(record);
    const open = records.filter((record) => !record.isSettled);
    if (open.length === 0) return;
    const keys = open.map(({ key }) => wireKey(key));
    this.#session.say({ op: "client-desires-keys", keys, client: "fire-and-forget" });
    // What is said just before a connection breaks may be lost; what is wanted is told again.
    for (const record of open) this.#keep(record);
  }

  /** Undefined if all have left; else resolves when those that are still being packed have. */
  get underWay(): Promise<unknown> | undefined {
    return this.#packing.size === 0 ? undefined : Promise.all(this.#packing);
  }

  #follow(submission: Submission): void {
    const packed = submission.done.then(() => {
      this.#packing.delete(packed);
      if (submission.hasFailed) this.#warn(submission.failure);
    });
    this.#packing.add(packed);
  }

  #keep({ key }: FutureRecord): void {
    const [record] = this.#session.desire([key]) as [FutureRecord];
    const stop = record.watch(() => {
      if (!record.isSettled) return;
      stop();
      this.#ended(record);
      this.#session.release(record);
    });
  }

  #ended(record: FutureRecord): void {
    const isWanted = record.status === "finished" || wantedEnds.has(record.cancelled?.reason ?? "");
    if (!isWanted) this.#warn(failureOf(record));
  }

  /** Nobody else may hear of it. */
  #warn(failure: unknown): void {
    this.#session.warnOnce("fired-task-failed", `a task of fireAndForget() failed: ${failure}`);
  }
}
