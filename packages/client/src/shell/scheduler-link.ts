// One connection to the scheduler: registration, then a stream both ways. Knows how to speak, not
// what is said.
import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";
import { type CloseInfo, type Connection, connect, type Security, Stream } from "@acme/comm";
import {
  acmeProtocol,
  type ClientId,
  type ClientToScheduler,
  keysInMemory,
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
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The client of a task on that task's own cluster. The next one in its thread gets its connection. */
  readonly isOfTask: boolean;
  readonly onMessages: (messages: SchedulerToClient[]) => void;
  /** What the scheduler has to say about versions that differ. */
  readonly onWarning: (message: string) => void;
  /** The connection ended; `farewell`: what the scheduler said if it did. Not called before `open`. */
  readonly onClose: (info: CloseInfo, farewell: string | undefined) => void;
}

type Contact = Pick<LinkOptions, "address" | "security">;

export class SchedulerLink {
  /** Waits for the client of the next task of this thread: a new connection costs more than a short task. */
  static #kept: { readonly link: SchedulerLink; readonly timer: Timer } | undefined;

  /** The scheduler is one of dask's own, in Python. */
  readonly isDask: boolean;
  /** Port of its HTTP server; null: none. */
  readonly httpPort: number | null;
  /** The scheduler has heard before what this client wants. */
  isKnown = false;
  readonly #contact: Contact;
  readonly #stream: Stream;
  /** Undefined while no client is registered. */
  #client: LinkOptions | undefined;
  /** Whose registration is not answered yet. */
  #newcomer: { readonly options: LinkOptions; readonly registered: Deferred } | undefined;
  /** Hears whether the stream stays open after its client has left. */
  #onLeft: ((isKept: boolean) => void) | undefined;
  #farewell: string | undefined;

  private constructor(contact: Contact, connection: Connection, identity: Identity) {
    this.#contact = contact;
    this.isDask = identity.isDask;
    this.httpPort = identity.httpPort;
    this.#stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(batch),
      onClose: (info) => {
        const why = `the connection ended: ${info.reason}`;
        this.#newcomer?.registered.reject(new RegistrationError(contact.address, why));
        this.#onLeft?.(false);
        this.#client?.onClose(info, this.#farewell);
      },
    });
  }

  /** @throws ConnectError, HandshakeError, RegistrationError */
  static async open(options: LinkOptions): Promise<SchedulerLink> {
    const { address, security, timeoutMs, signal } = options;
    const kept = await SchedulerLink.#takeKept(options);
    if (kept !== undefined) return kept;
    const limits = { queuedBytes: clientLimits.queuedBytes };
    const connection = await connect(address, { security, limits, timeoutMs, signal, retry: true });
    const identity = await askIdentity(connection, options);
    const link = new SchedulerLink({ address, security }, connection, identity);
    const own = identity.isDask ? { versions: {} } : { ...ownRegistration(), columns: true };
    await link.#register(options, timeoutMs, () =>
      connection.send({ op: "register-client", client: options.client, reply: false, ...own }),
    );
    return link;
  }

  /** Undefined also if it has ended unnoticed: a new connection tells what the matter is. */
  static async #takeKept(options: LinkOptions): Promise<SchedulerLink | undefined> {
    const { address, security, client } = options;
    const kept = SchedulerLink.#kept;
    if (kept === undefined || !options.isOfTask || options.signal?.aborted) return undefined;
    const { link, timer } = kept;
    if (!isDeepStrictEqual(link.#contact, { address, security })) return undefined;
    SchedulerLink.#kept = undefined;
    timer.clear();
    if (!link.#stream.isOpen) return undefined;
    link.#stream.connection.ref();
    const timeoutMs = Math.min(options.timeoutMs, clientLimits.reconnectTryMs);
    const ask = () => link.#stream.send([{ op: "register-client", client, ...ownRegistration() }]);
    return link.#register(options, timeoutMs, ask).then(
      () => link,
      () => undefined,
    );
  }

  async #register(options: LinkOptions, timeoutMs: number, ask: () => void): Promise<void> {
    const registered = deferred();
    this.#newcomer = { options, registered };
    const timer = new Timer(() => this.abort("registration took too long"), timeoutMs);
    try {
      ask();
      await registered.promise;
    } catch (error) {
      this.#client = undefined;
      this.abort("registration failed");
      throw error;
    } finally {
      timer.clear();
    }
  }

  /** In several documents if there are many keys: a scheduler reads one without pause. */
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
    let keys = 0;
    messages.forEach((message, i) => {
      const more = keyCount(message);
      if (i > start && keys + more > clientLimits.keysPerMessage) {
        this.#stream.pushAll(messages.slice(start, i));
        start = i;
        keys = 0;
      }
      keys += more;
    });
    this.#stream.send(start === 0 ? messages : messages.slice(start));
  }

  /** The process may end although it is open. */
  unref(): void {
    this.#stream.connection.unref();
  }

  /** Says goodbye; resolves when the connection has ended, or is free for the next client. */
  async close(): Promise<void> {
    if (!this.#stream.isOpen) return;
    const keep = this.#client?.isOfTask === true && !this.isDask;
    this.#stream.push({ op: "close-client", ...(keep ? { keep } : {}) });
    const timer = new Timer(
      () => this.abort("the scheduler did not say goodbye"),
      clientLimits.closeMs,
    );
    if (keep && (await this.#left())) this.#keep();
    else await this.#stream.close({ reason: "the client is closed" });
    timer.clear();
  }

  #left(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#onLeft = resolve;
    });
  }

  /** In the place of the one that was kept before. */
  #keep(): void {
    this.#client = undefined;
    this.#farewell = undefined;
    this.unref();
    SchedulerLink.#endKept();
    const timer = new Timer(SchedulerLink.#endKept, clientLimits.keptConnectionMs).unref();
    SchedulerLink.#kept = { link: this, timer };
  }

  static #endKept(): void {
    const kept = SchedulerLink.#kept;
    if (kept === undefined) return;
    SchedulerLink.#kept = undefined;
    kept.timer.clear();
    void kept.link.#stream.close({ reason: "no further client came" });
  }

  abort(reason: string): void {
    this.#stream.connection.abort(reason);
  }

  /** The first message is the reply to the registration; returns what came right after it. */
  #takeReply(batch: WireMap[]): WireMap[] {
    if (this.#newcomer === undefined) return batch;
    const { options, registered } = this.#newcomer;
    const { address } = options;
    const [reply, ...rest] = batch;
    this.#newcomer = undefined;
    this.isKnown = reply?.get("known") === true;
    const warning = reply?.get("warning");
    // Dask's scheduler misses packages of Python in us.
    if (typeof warning === "string" && !this.isDask) options.onWarning(warning);
    const error = reply?.get("error") || (reply?.get("status") === "error" && reply.get("message"));
    if (error || reply?.get("op") !== "stream-start") {
      const why = error ? String(error) : "its answer is not stream-start";
      registered.reject(new RegistrationError(address, why));
    } else {
      this.#client = options;
      registered.resolve();
    }
    return rest;
  }

  #receive(batch: WireMap[]): void {
    const messages: SchedulerToClient[] = [];
    for (const each of this.#takeReply(batch)) {
      if (each.get("op") === keysInMemory.op) {
        keysInMemory.unfold(each, messages);
        continue;
      }
      const message = schedulerToClient.read(each);
      // A scheduler of a later version may say more than this client knows.
      if (message.op === null) continue;
      if (message.op === "close") this.#farewell = farewell;
      if (message.op === "stream-closed") {
        this.#farewell = farewellFor(message.reason);
        this.#onLeft?.(message.kept === true);
      }
      messages.push(message);
    }
    if (messages.length > 0) this.#client?.onMessages(messages);
  }
}

const farewell = "the scheduler was closed";

const farewellFor = (reason = farewell): string =>
  reason === farewell ? farewell : `${farewell}: ${reason}`;

function keyCount(message: ClientToScheduler): number {
  if (message.op === "update-graph") return message.graph?.keys.length ?? 0;
  return "keys" in message ? message.keys.length : 0;
}

type Identity = Pick<SchedulerLink, "isDask" | "httpPort">;

/** Asked before registering: a scheduler in Python takes ours for a mistake. */
async function askIdentity(connection: Connection, options: LinkOptions): Promise<Identity> {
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

/** A message as it goes out. */
type Outgoing = Readonly<Record<string, unknown>> & { readonly op: string };

interface Translated {
  readonly messages: Outgoing[];
  /** What a scheduler of ours would have said at once. */
  readonly replies: SchedulerToClient[];
}

/** Translates what a client has to say. */
function toDask(messages: readonly ClientToScheduler[]): Translated {
  const translated: Translated = { messages: [], replies: [] };
  for (const message of messages) translate(message, translated);
  return translated;
}

function translate(message: ClientToScheduler, { messages, replies }: Translated): void {
  switch (message.op) {
    case "update-graph": {
      if (message.graph === undefined) return;
      messages.push(...daskUpdates(message.graph));
      // Its reports follow in order, so that the next word about a key is about this graph.
      replies.push({ op: "graph-received", sequence: message.sequence ?? 0 });
      return;
    }
    case "client-desires-keys": {
      const { op, keys, client } = message;
      const inWhoseName = client === undefined ? {} : { client };
      if (keys.length > 0) messages.push({ op, keys, ...inWhoseName });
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

const require = createRequire(import.meta.url);
const { version } = require("@acme/client/package.json") as { version: string };

/** dask's shape of the versions of one process. */
export const hostVersions = (): object => ({
  host: { node: process.versions.node, OS: process.platform, machine: process.arch },
  packages: { acme: version },
});

const ownRegistration = () => ({ versions: hostVersions(), acme: acmeProtocol });
