// `Variable`, `Event`, and the base class of all coordination objects. Values are sent as plain data and
// futures as keys, in the same format that Python clients use.
import { randomUUID } from "node:crypto";
import {
  type ClientToScheduler,
  checkOptions,
  isAcmeError,
  isConnectionError,
  plainErrorFields,
  Serialized,
  taskKey,
  type WireKey,
  withdrawableOps,
  wrongArgument,
} from "@acme/protocol";
import { SavedValues } from "@acme/serialize";
import type { Client } from "../client.js";
import {
  type ClientOption,
  clientFromArgument,
  clientOfTask,
  currentClient,
} from "../current-client.js";
import { NoClusterError, WaitTimeoutError } from "../errors.js";
import { Future } from "../future.js";
import { isInTask } from "../in-task.js";
import {
  replyDeadline,
  type WaitOptions,
  waitOptionNames,
  withDeadline,
} from "../shell/limited.js";
import type { SchedulerCall, Session } from "../shell/session.js";
import { Submission } from "../shell/submission.js";

/** Plain data that a {@link Variable} or {@link Queue} can hold. Python sees lists, dicts, `bytes` and `None`. */
export type SharedValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly SharedValue[]
  | { readonly [key: string]: SharedValue };

/** Base class of the named coordination objects on the scheduler. They can be passed to tasks. */
export abstract class Shared {
  /** The name by which clients share this object. */
  readonly name: string;
  /** Inside a task without a client, this is undefined until the first request. */
  #session: Session | undefined;
  /** The request that registered this object, and which of the client's schedulers received it. */
  #registration: { readonly scheduler: number; readonly answer: Promise<unknown> } | undefined;
  #closeCount = 0;

  constructor(kind: string, name: string | undefined, client: Client | ClientOption | undefined) {
    const example = `new ${kind}("name", client)`;
    if (name !== undefined && typeof name !== "string") {
      throw wrongArgument(`the name of a ${kind}`, name, `a text, as in ${example}`);
    }
    const resolvedClient = clientFromArgument(client, `a ${kind}`, example) ?? currentClient();
    if (resolvedClient === undefined && !isInTask()) {
      throw new NoClusterError(`a ${kind} needs a client: give one, as in ${example}`);
    }
    this.#session = resolvedClient?.session;
    this.name = name ?? `${kind.toLowerCase()}-${randomUUID()}`;
  }

  /** @internal The constructor arguments that recreate this object on a worker. */
  [Symbol.for("acme.settings")](): readonly unknown[] {
    return this.settings();
  }

  protected settings(): readonly unknown[] {
    return [this.name];
  }

  /** @internal Returns the session. Inside a task without a client, first connects to the task's cluster. */
  protected async connected(): Promise<Session> {
    this.#session ??= ((await clientOfTask()) as Client).session;
    return this.#session;
  }

  /** @internal Sends a message that has no reply. */
  protected send(message: ClientToScheduler): void {
    if (this.#session !== undefined) this.#session.say(message);
    else void this.connected().then((session) => session.say(message));
  }

  /**
   * @internal Sends a request about this object, waiting for a reconnect if necessary.
   *
   * @param registration - a request that registers the object; sent once to each scheduler
   * @throws WaitTimeoutError if the scheduler reports a timeout, or is silent or unreachable at the
   *   deadline
   */
  protected async ask(
    request: SchedulerCall,
    options: WaitOptions = {},
    registration?: SchedulerCall,
  ): Promise<unknown> {
    checkOptions(waitOptionNames, options);
    const { signal, timeoutMs } = options;
    const session = await this.connected();
    const endMs = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
    const deadline = () => replyDeadline(endMs, signal);
    const description = `${request.op} of ${this.name}`;
    const closeCount = this.#closeCount;
    // A request that times out in the local queue is still sent, with a timeout of zero, because the
    // scheduler may be able to satisfy it immediately.
    const queueName = `${request.op} ${this.name}`;
    const mayWait = canWait(request) && (await session.lines.enter(queueName, options));
    const requestOnce = async () => {
      // A queued request must not recreate an object that was closed in the meantime.
      const shouldRegister = registration !== undefined && closeCount === this.#closeCount;
      if (shouldRegister)
        await withDeadline(this.#register(session, registration), () => description, deadline());
      const timeout = timeoutMs && Math.max(0, endMs - performance.now()) / 1000;
      const callOptions = { ...deadline(), withdraw: withdrawableOps.has(request.op) };
      return session.call({ name: this.name, timeout, ...request }, callOptions, mayWait);
    };
    try {
      // Retry after each reconnect.
      do {
        try {
          return await requestOnce();
        } catch (error) {
          signal?.throwIfAborted();
          if (timeoutMs !== undefined && isTimeout(error)) break;
          if (!session.isOpen || !canRetry(error, request)) throw error;
        }
      } while (await session.untilConnected(signal, endMs));
      throw new WaitTimeoutError(description, timeoutMs as number);
    } finally {
      if (mayWait) session.lines.leave(queueName);
    }
  }

  /** @internal Marks the object as closed. Returns whether it had been registered with a scheduler. */
  protected forget(): boolean {
    const wasRegistered = this.#registration !== undefined;
    this.#registration = undefined;
    this.#closeCount += 1;
    return wasRegistered;
  }

  #register(session: Session, registration: SchedulerCall): Promise<unknown> {
    const { schedulers: scheduler } = session;
    if (this.#registration?.scheduler !== scheduler) {
      const answer = session.call({ name: this.name, ...registration });
      this.#registration = { scheduler, answer };
      answer.catch(() => {
        this.#registration = undefined;
      });
    }
    return this.#registration?.answer as Promise<unknown>;
  }
}

/** Converts a timeout to `false`, and rethrows other errors. */
export function falseOnTimeout(error: unknown): false {
  if (error instanceof WaitTimeoutError) return false;
  throw error;
}

const blockingOps = ["variable_get", "queue_get", "queue_put", "event_wait", "semaphore_acquire"];

/** Whether a request can block. `batch: true` returns the queued items immediately. */
const canWait = ({ op, batch }: SchedulerCall): boolean =>
  blockingOps.includes(op) && batch !== true;

/** Whether a retry is safe. A queue's put or get may have taken effect before the connection closed. */
function canRetry(error: unknown, { op }: SchedulerCall): boolean {
  if (isAcmeError(error, "CONNECTION_CLOSED")) return op !== "queue_put" && op !== "queue_get";
  return isConnectionError(error);
}

/** Recognizes a timeout raised by the client, by acme's scheduler or by Dask's. */
function isTimeout(error: unknown): boolean {
  if (error instanceof WaitTimeoutError || isAcmeError(error, "RPC_TIMEOUT")) return true;
  if (!isAcmeError(error, "RPC_FAILED")) return false;
  const { exception, remoteText } = error as typeof error & {
    exception: unknown;
    remoteText: string;
  };
  const fields = exception instanceof Serialized ? plainErrorFields(exception) : undefined;
  return fields?.get("raises") === "TimeoutError" || /^(?:asyncio\.)?TimeoutError/.test(remoteText);
}

/** Returns the request fields for a value or future. Copies the value, since it may be sent much later. */
export async function toRequestFields(value: unknown): Promise<{ key?: string; data?: unknown }> {
  if (!(value instanceof Future)) return { data: new SavedValues().take(value) ?? null };
  const key = await value.submitted();
  await value.whenQueued();
  return { key };
}

/** Converts a decoded value back to plain data. Maps with only string keys become objects. */
function toPlainData(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toPlainData);
  if (!(value instanceof Map)) return value;
  const entries = [...value].map(([key, one]) => [key, toPlainData(one)] as const);
  const hasStringKeys = entries.every(([key]) => typeof key === "string");
  return hasStringKeys ? Object.fromEntries(entries) : new Map(entries);
}

/**
 * Returns the value or future in a reply. For a future, calls `confirm` once this client holds its own
 * reference to the key.
 */
export function decodeRecord(
  session: Session,
  record: unknown,
  confirm: (fields: { key: WireKey; token: string }) => void,
): unknown {
  const fields = record as ReadonlyMap<string, unknown>;
  if (fields.get("type") !== "Future") return toPlainData(fields.get("value"));
  const key = fields.get("value") as WireKey;
  const submission = Submission.fromRecords(session.desire([taskKey(key)]));
  confirm({ key, token: String(fields.get("token") ?? "") });
  return new Future(session, submission, 0);
}

/**
 * A distributed variable, shared by name with all clients and with Python's `distributed.Variable`. It holds plain data
 * or a future, which it keeps alive. Scatter large data and store its future.
 *
 * @example
 * ```ts
 * const best = new Variable<number>("best loss", client);
 * await best.set(0.25);
 * await new Variable<number>("best loss", client).get(); // 0.25
 * ```
 */
export class Variable<T extends SharedValue | Future = SharedValue | Future> extends Shared {
  /**
   * Opens the object called `name` (default: a new name) on `client` (default: the current client).
   *
   * @throws NoClusterError if there is no client
   */
  constructor(name?: string, client?: Client | ClientOption) {
    super("Variable", name, client);
  }

  /**
   * Sets the value and wakes those waiting for it.
   *
   * @throws WaitTimeoutError if the scheduler does not know the future in time; WireFormatError unless plain data
   */
  async set(value: T, options: WaitOptions = {}): Promise<void> {
    await this.ask({ op: "variable_set", ...(await toRequestFields(value)) }, options);
  }

  /** Returns the value, waiting until one is set. @throws WaitTimeoutError, or the signal's reason */
  async get(options: WaitOptions = {}): Promise<T> {
    const { name } = this;
    const session = await this.connected();
    const record = await this.ask({ op: "variable_get", client: session.id }, options);
    return decodeRecord(session, record, (confirm) => {
      session.say({ op: "variable-future-received-confirm", name, ...confirm });
    }) as T;
  }

  /** Deletes the value for all clients, and releases a future stored in it. */
  delete(): void {
    this.send({ op: "variable_delete", name: this.name });
  }
}

/**
 * A distributed event flag, shared by name with all clients and with Python's `distributed.Event`.
 *
 * @example
 * ```ts
 * const ready = new Event("data are there", client);
 * setTimeout(() => void ready.set(), 10);
 * await ready.wait({ timeoutMs: 5000 }); // true
 * ```
 */
export class Event extends Shared {
  /**
   * Opens the object called `name` (default: a new name) on `client` (default: the current client).
   *
   * @throws NoClusterError if there is no client
   */
  constructor(name?: string, client?: Client | ClientOption) {
    super("Event", name, client);
  }

  /** Waits until the event is set, and returns false on timeout. @throws the signal's reason */
  async wait(options: WaitOptions = {}): Promise<boolean> {
    return (await this.ask({ op: "event_wait" }, options).catch(falseOnTimeout)) === true;
  }

  /** Sets the event and wakes all waiters. */
  async set(): Promise<void> {
    await this.ask({ op: "event_set" });
  }

  /** Clears the event. */
  async clear(): Promise<void> {
    await this.ask({ op: "event_clear" });
  }

  /** Returns whether the event is set. */
  async isSet(): Promise<boolean> {
    return (await this.ask({ op: "event_is_set" })) === true;
  }
}
