// The client side of `Queue`. The scheduler holds the items, which Python clients can use too.
import { checkOptions, type WireKey, wrongArgument } from "@acme/protocol";
import type { Client } from "../client.js";
import { type ClientOption, splitClientOptions } from "../current-client.js";
import type { Future } from "../future.js";
import type { AllOptions } from "../known-options.js";
import type { WaitOptions } from "../shell/limited.js";
import type { SchedulerCall, Session } from "../shell/session.js";
import { decodeRecord, Shared, type SharedValue, toRequestFields } from "./shared-values.js";

/** Options of a {@link Queue}. */
export interface QueueOptions {
  /** Capacity, beyond which `put` waits; default 0 (unbounded). Set by the first client to open the queue. */
  readonly maxSize?: number | undefined;
}

const queueOptionNames = Object.keys({ maxSize: true } satisfies AllOptions<QueueOptions>);

/**
 * A distributed FIFO queue of plain data or futures, shared by name with all clients and with Python's
 * `distributed.Queue`. On a responsive acme scheduler, aborting a call never loses or duplicates an item.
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
   * Opens the object called `name` (default: a new name) on `client` (default: the current client).
   *
   * @throws NoClusterError if there is no client
   */
  constructor(
    name?: string,
    client?: Client | (ClientOption & QueueOptions),
    options: QueueOptions = {},
  ) {
    const parsed = splitClientOptions(client, options);
    super("Queue", name, parsed.client);
    checkOptions(queueOptionNames, parsed.options);
    const { maxSize = 0 } = parsed.options;
    if (!Number.isSafeInteger(maxSize) || maxSize < 0) {
      throw wrongArgument("maxSize of a Queue", maxSize, "a whole number of at least 0");
    }
    this.#maxSize = maxSize;
  }

  protected override settings(): readonly unknown[] {
    return [this.name, undefined, { maxSize: this.#maxSize }];
  }

  /** Appends an item, waiting while the queue is full. @throws WaitTimeoutError; WireFormatError unless plain data */
  async put(value: T, options: WaitOptions = {}): Promise<void> {
    await this.#request({ op: "queue_put", ...(await toRequestFields(value)) }, options);
  }

  /** Removes and returns the first item, waiting until there is one. @throws WaitTimeoutError */
  async get(options: WaitOptions = {}): Promise<T> {
    return this.#recordDecoder(await this.connected())(
      await this.#request({ op: "queue_get" }, options),
    );
  }

  /** Removes and returns `count` items once they are available; by default, all that are queued now. */
  async getBatch(count?: number, options: Pick<WaitOptions, "signal"> = {}): Promise<T[]> {
    if (count !== undefined && count < 1) return [];
    const records = await this.#request({ op: "queue_get", batch: count ?? true }, options);
    return (records as unknown[]).map(this.#recordDecoder(await this.connected()));
  }

  /** Returns the number of queued items. */
  async size(): Promise<number> {
    return Number(await this.#request({ op: "queue_qsize" }));
  }

  /** Closes the queue for this client. It is deleted with its items once all clients have closed it. */
  close(): void {
    if (this.forget()) this.send({ op: "queue_release", name: this.name });
  }

  #recordDecoder(session: Session): (record: unknown) => T {
    const { name } = this;
    const confirm = ({ key }: { key: WireKey }) =>
      session.say({ op: "queue-future-release", name, key });
    return (record) => decodeRecord(session, record, confirm) as T;
  }

  #request(request: SchedulerCall, options?: WaitOptions): Promise<unknown> {
    return this.ask(request, options, { op: "queue_create", maxsize: this.#maxSize });
  }
}
