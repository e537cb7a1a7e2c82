// A queue that all clients of a cluster see, Python's too.
// What it means is the scheduler's; this only asks.
import { checkOptions, type WireKey, wrongArgument } from "@acme/protocol";
import type { Client } from "../client.js";
import { type ClientOption, withOptions } from "../current-client.js";
import type { Future } from "../future.js";
import type { All } from "../known-options.js";
import type { WaitOptions } from "../shell/limited.js";
import type { SchedulerCall, Session } from "../shell/session.js";
import { fieldsOf, openRecord, Shared, type SharedValue } from "./shared-values.js";

export interface QueueOptions {
  /** Items that fit in; who puts more waits. Default 0: any number. The first to open it decides. */
  readonly maxSize?: number | undefined;
}

const queueNames = Object.keys({ maxSize: true } satisfies All<QueueOptions>);

/**
 * Items in order, from many to many: plain data or futures, shared with all clients of a cluster,
 * `distributed.Queue` of Python included. On a scheduler of acme that answers, a signal loses no
 * item and doubles none: a call that was carried out before the signal was heard resolves as usual.
 *
 * @example
 * ```ts
 * const jobs = new Queue<string>("jobs", client);
 * await jobs.put("first");
 * await jobs.get({ timeoutMs: 1000 }); // "first"
 * jobs.close();
 * ```
 */
export class Queue<T extends SharedValue | Future = SharedValue | Future> extends Shared {
  readonly #maxSize: number;

  /**
   * @param name - whoever gives the same name shares the queue; default: a new one
   * @param client - default: the current client
   * @throws NoClusterError if there is none
   */
  constructor(
    name?: string,
    client?: Client | (ClientOption & QueueOptions),
    options: QueueOptions = {},
  ) {
    const given = withOptions(client, options);
    super("Queue", name, given.client);
    checkOptions(queueNames, given.options);
    const { maxSize = 0 } = given.options;
    if (!Number.isSafeInteger(maxSize) || maxSize < 0) {
      throw wrongArgument("maxSize of a Queue", maxSize, "a whole number from 0 on");
    }
    this.#maxSize = maxSize;
  }

  protected override settings(): readonly unknown[] {
    return [this.name, undefined, { maxSize: this.#maxSize }];
  }

  /** @throws WaitTimeoutError if it was full all the time, WireFormatError if it is no plain data */
  async put(value: T, options: WaitOptions = {}): Promise<void> {
    await this.#ask({ op: "queue_put", ...(await fieldsOf(value)) }, options);
  }

  /** Takes the first item; waits until there is one. @throws WaitTimeoutError */
  async get(options: WaitOptions = {}): Promise<T> {
    return this.#taker(await this.connected())(await this.#ask({ op: "queue_get" }, options));
  }

  /**
   * Takes several items.
   *
   * @param count - so many, as soon as they are there; default: all that are there now
   */
  async getBatch(count?: number, options: Pick<WaitOptions, "signal"> = {}): Promise<T[]> {
    if (count !== undefined && count < 1) return [];
    const records = await this.#ask({ op: "queue_get", batch: count ?? true }, options);
    return (records as unknown[]).map(this.#taker(await this.connected()));
  }

  /** How many items are in it. */
  async size(): Promise<number> {
    return Number(await this.#ask({ op: "queue_qsize" }));
  }

  /** This client is done with it. It goes when all are, and what is in it with it. */
  close(): void {
    if (this.forget()) this.say({ op: "queue_release", name: this.name });
  }

  #taker(session: Session): (record: unknown) => T {
    const { name } = this;
    const taken = ({ key }: { key: WireKey }) =>
      session.say({ op: "queue-future-release", name, key });
    return (record) => openRecord(session, record, taken) as T;
  }

  #ask(request: SchedulerCall, options?: WaitOptions): Promise<unknown> {
    return this.ask(request, options, { op: "queue_create", maxsize: this.#maxSize });
  }
}
