// `SchedulerLink` is one connection of a client to the scheduler. `open` registers the client, and messages then
// stream in both directions until `close`. After a disconnect, `Session` opens a new link. Messages for Dask's own
// scheduler are translated by `toDask`, at the end of the file.

import { isDeepStrictEqual } from "node:util";
import {
  type CloseInfo,
  type Connection,
  connect,
  releaseRefusal,
  type Security,
  Stream,
} from "@acme/comm";
import {
  acmeProtocol,
  type ClientId,
  type ClientToScheduler,
  keysInMemory,
  release,
  type SchedulerToClient,
  schedulerToClient,
  type WireMap,
} from "@acme/protocol";
import { type Deferred, deferred, Timer } from "@acme/runtime";
import { RegistrationError } from "../errors.js";
import { clientLimits } from "../limits.js";
import { daskUpdates } from "../python/dask-graph.js";

interface LinkOptions {
  readonly address: string;
  readonly client: ClientId;
  readonly security: Security | undefined;
  /** The timeout for opening the connection. */
  readonly connectMs: number;
  /** The timeout for each reply of the scheduler during registration. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Whether the client runs in a task of the same cluster. Such clients reuse their thread's connection. */
  readonly isOfTask: boolean;
  readonly onMessages: (messages: SchedulerToClient[]) => void;
  /** Receives the scheduler's warning about mismatched versions. */
  readonly onWarning: (message: string) => void;
  /** Called when a registered connection ends. `closeReason` is set if the scheduler announced its shutdown. */
  readonly onClose: (info: CloseInfo, closeReason: string | undefined) => void;
}

type Contact = Pick<LinkOptions, "address" | "security">;

export class SchedulerLink {
  /** An idle connection for this thread's next task, since connecting takes longer than a short task. */
  static #idleLink: { readonly link: SchedulerLink; readonly timer: Timer } | undefined;

  /** Whether the scheduler is Dask's own. */
  readonly isDask: boolean;
  /** The scheduler's HTTP port, or null if it has none. */
  readonly httpPort: number | null;
  /** Whether the scheduler already knew this client when it registered. */
  wasKnown = false;
  readonly #contact: Contact;
  readonly #stream: Stream;
  /** Undefined while no client is registered. */
  #client: LinkOptions | undefined;
  /** The registration that is waiting for a reply. */
  #pendingRegistration:
    | { readonly options: LinkOptions; readonly registered: Deferred }
    | undefined;
  /** Called after the client has unregistered, with whether the stream stays open. */
  #onUnregistered: ((isKept: boolean) => void) | undefined;
  #closeReason: string | undefined;

  private constructor(contact: Contact, connection: Connection, identity: Identity) {
    this.#contact = contact;
    this.isDask = identity.isDask;
    this.httpPort = identity.httpPort;
    this.#stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(batch),
      onClose: (info) => {
        const reason = `the connection ended: ${info.reason}`;
        this.#pendingRegistration?.registered.reject(
          new RegistrationError(contact.address, reason),
        );
        this.#onUnregistered?.(false);
        this.#client?.onClose(info, this.#closeReason);
      },
    });
  }

  /** @throws ConnectError, HandshakeError, RegistrationError */
  static async open(options: LinkOptions): Promise<SchedulerLink> {
    const { address, security, connectMs, timeoutMs, signal } = options;
    const idleLink = await SchedulerLink.#reuseIdle(options);
    if (idleLink !== undefined) return idleLink;
    const limits = { queuedBytes: clientLimits.queuedBytes };
    const connectOptions = { security, limits, timeoutMs: connectMs, signal, retry: true };
    const connection = await connect(address, connectOptions);
    const refusal = releaseRefusal(connection, "client");
    if (refusal !== undefined) {
      connection.abort("another release");
      throw new RegistrationError(address, refusal);
    }
    const identity = await queryIdentity(connection, options);
    const link = new SchedulerLink({ address, security }, connection, identity);
    const extraFields = identity.isDask ? { versions: {} } : acmeRegistration();
    await link.#register(options, timeoutMs, () =>
      connection.send({
        op: "register-client",
        client: options.client,
        reply: false,
        ...extraFields,
      }),
    );
    return link;
  }

  /** Reuses the idle connection. Returns undefined on any failure, leaving a new connection to report it. */
  static async #reuseIdle(options: LinkOptions): Promise<SchedulerLink | undefined> {
    const { address, security, client } = options;
    const idleLink = SchedulerLink.#idleLink;
    if (idleLink === undefined || !options.isOfTask || options.signal?.aborted) return undefined;
    const { link, timer } = idleLink;
    if (!isDeepStrictEqual(link.#contact, { address, security })) return undefined;
    SchedulerLink.#idleLink = undefined;
    timer.clear();
    if (!link.#stream.isOpen) return undefined;
    link.#stream.connection.ref();
    const timeoutMs = Math.min(options.timeoutMs, clientLimits.reconnectTryMs);
    const sendRequest = () =>
      link.#stream.send([{ op: "register-client", client, ...acmeRegistration() }]);
    return link.#register(options, timeoutMs, sendRequest).then(
      () => link,
      () => undefined,
    );
  }

  async #register(options: LinkOptions, timeoutMs: number, sendRequest: () => void): Promise<void> {
    const registered = deferred();
    this.#pendingRegistration = { options, registered };
    const timer = new Timer(() => this.abort("registration took too long"), timeoutMs);
    try {
      sendRequest();
      await registered.promise;
    } catch (error) {
      this.#client = undefined;
      this.abort("registration failed");
      throw error;
    } finally {
      timer.clear();
    }
  }

  /** Sends messages. Large batches are split, because the scheduler blocks while it reads each one. */
  send(messages: readonly ClientToScheduler[]): void {
    if (this.isDask) this.#sendToDask(messages);
    else this.#sendInParts(messages);
  }

  #sendToDask(messages: readonly ClientToScheduler[]): void {
    const { messages: translated, replies } = toDask(messages);
    if (translated.length > 0) this.#stream.send(translated as never);
    if (replies.length > 0) setImmediate(() => this.#client?.onMessages(replies));
  }

  #sendInParts(messages: readonly ClientToScheduler[]): void {
    let start = 0;
    let batchKeyCount = 0;
    messages.forEach((message, i) => {
      const messageKeyCount = keyCount(message);
      if (i > start && batchKeyCount + messageKeyCount > clientLimits.keysPerMessage) {
        this.#stream.pushAll(messages.slice(start, i));
        start = i;
        batchKeyCount = 0;
      }
      batchKeyCount += messageKeyCount;
    });
    this.#stream.send(start === 0 ? messages : messages.slice(start));
  }

  /** Lets the process exit while the connection is open. */
  unref(): void {
    this.#stream.connection.unref();
  }

  /** Unregisters the client. Resolves when the connection has closed or is free for reuse. */
  async close(): Promise<void> {
    if (!this.#stream.isOpen) return;
    const keep = this.#client?.isOfTask === true && !this.isDask;
    this.#stream.push({ op: "close-client", ...(keep ? { keep } : {}) });
    const timer = new Timer(
      () => this.abort("the scheduler did not confirm the close"),
      clientLimits.closeMs,
    );
    if (keep && (await this.#unregister())) this.#parkForReuse();
    else await this.#stream.close({ reason: "the client is closed" });
    timer.clear();
  }

  #unregister(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#onUnregistered = resolve;
    });
  }

  /** Keeps this connection for reuse, closing any that was kept before. */
  #parkForReuse(): void {
    this.#client = undefined;
    this.#closeReason = undefined;
    this.unref();
    SchedulerLink.#closeIdle();
    const timer = new Timer(SchedulerLink.#closeIdle, clientLimits.keptConnectionMs).unref();
    SchedulerLink.#idleLink = { link: this, timer };
  }

  static #closeIdle(): void {
    const idleLink = SchedulerLink.#idleLink;
    if (idleLink === undefined) return;
    SchedulerLink.#idleLink = undefined;
    idleLink.timer.clear();
    void idleLink.link.#stream.close({ reason: "the idle connection expired" });
  }

  abort(reason: string): void {
    this.#stream.connection.abort(reason);
  }

  /** Consumes the registration reply, which is the first message, and returns the rest of the batch. */
  #takeReply(batch: WireMap[]): WireMap[] {
    if (this.#pendingRegistration === undefined) return batch;
    const { options, registered } = this.#pendingRegistration;
    const { address } = options;
    const [reply, ...rest] = batch;
    this.#pendingRegistration = undefined;
    this.wasKnown = reply?.get("known") === true;
    const warning = reply?.get("warning");
    // Ignore Dask's warning, which only says that this client lacks Python packages.
    if (typeof warning === "string" && !this.isDask) options.onWarning(warning);
    const error = reply?.get("error") || (reply?.get("status") === "error" && reply.get("message"));
    if (error || reply?.get("op") !== "stream-start") {
      const reason = error ? String(error) : "its answer is not stream-start";
      registered.reject(new RegistrationError(address, reason));
    } else {
      this.#client = options;
      registered.resolve();
    }
    return rest;
  }

  #receive(batch: WireMap[]): void {
    const messages: SchedulerToClient[] = [];
    for (const rawMessage of this.#takeReply(batch)) {
      if (rawMessage.get("op") === keysInMemory.op) {
        keysInMemory.unpack(rawMessage, messages);
        continue;
      }
      const message = schedulerToClient.read(rawMessage);
      // Skip unknown messages, which may come from a newer scheduler.
      if (message.op === null) continue;
      if (message.op === "close") this.#closeReason = defaultCloseReason;
      if (message.op === "stream-closed") {
        this.#closeReason = closeMessage(message.reason);
        this.#onUnregistered?.(message.kept === true);
      }
      messages.push(message);
    }
    if (messages.length > 0) this.#client?.onMessages(messages);
  }
}

const defaultCloseReason = "the scheduler was closed";

const closeMessage = (reason = defaultCloseReason): string =>
  reason === defaultCloseReason ? defaultCloseReason : `${defaultCloseReason}: ${reason}`;

function keyCount(message: ClientToScheduler): number {
  if (message.op === "update-graph") return message.graph?.keys.length ?? 0;
  return "keys" in message ? message.keys.length : 0;
}

type Identity = Pick<SchedulerLink, "isDask" | "httpPort">;

/** Identifies the scheduler before registering, because Dask's would reject acme's registration. */
async function queryIdentity(connection: Connection, options: LinkOptions): Promise<Identity> {
  const timer = new Timer(() => connection.abort("it did not identify itself"), options.timeoutMs);
  try {
    connection.send({ op: "identity", n_workers: 0 });
    const identity = await connection.read();
    if (identity instanceof Map && identity.get("type") === "Scheduler") {
      const services = identity.get("services");
      const port = services instanceof Map ? Number(services.get("dashboard") ?? 0) : 0;
      return { isDask: identity.get("acme") === undefined, httpPort: port || null };
    }
    throw new RegistrationError(options.address, "it is not a scheduler; give the address of one");
  } catch (error) {
    connection.abort("it is not a scheduler");
    throw error;
  } finally {
    timer.clear();
  }
}

type OutgoingMessage = Readonly<Record<string, unknown>> & { readonly op: string };

interface Translation {
  readonly messages: OutgoingMessage[];
  /** The replies that acme's scheduler would send, simulated locally. */
  readonly replies: SchedulerToClient[];
}

/** Translates client messages for Dask's scheduler. */
function toDask(messages: readonly ClientToScheduler[]): Translation {
  const translated: Translation = { messages: [], replies: [] };
  for (const message of messages) translate(message, translated);
  return translated;
}

function translate(message: ClientToScheduler, { messages, replies }: Translation): void {
  switch (message.op) {
    case "update-graph": {
      if (message.graph === undefined) return;
      messages.push(...daskUpdates(message.graph));
      // Dask does not acknowledge graphs. Its reports are ordered, so treat later ones as being about this
      // graph.
      replies.push({ op: "graph-received", sequence: message.sequence ?? 0 });
      return;
    }
    case "client-desires-keys": {
      const { op, keys, client } = message;
      const clientField = client === undefined ? {} : { client };
      if (keys.length > 0) messages.push({ op, keys, ...clientField });
      return;
    }
    case "cancel-keys": {
      const { op, keys, force } = message;
      messages.push({ op, keys, force, reason: "cancelled", msg: "" });
      return;
    }
    default:
      messages.push(message);
  }
}

/** Returns this process's versions in Dask's format. */
export const hostVersions = (): object => ({
  host: { node: process.versions.node, OS: process.platform, machine: process.arch },
  packages: { acme: release },
});

const acmeRegistration = () => ({ versions: hostVersions(), acme: acmeProtocol });
