// One connection to the scheduler: registration, then a stream both ways. Knows how to speak, not
// what is said.
import { createRequire } from "node:module";
import { type CloseInfo, type Connection, connect, type Security, Stream, Timer } from "@acme/comm";
import {
  acmeProtocol,
  type ClientId,
  type ClientToScheduler,
  keysInMemory,
  type SchedulerToClient,
  schedulerToClient,
  type WireMap,
} from "@acme/protocol";
import { RegistrationError } from "../errors.js";
import { clientLimits } from "../limits.js";
import { daskUpdates } from "../python/dask-graph.js";

interface LinkOptions {
  readonly address: string;
  readonly client: ClientId;
  readonly security: Security | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly onMessages: (messages: SchedulerToClient[]) => void;
  /** What the scheduler has to say about versions that differ. */
  readonly onWarning: (message: string) => void;
  /** The connection ended; `farewell`: what the scheduler said if it did. Not called before `open`. */
  readonly onClose: (info: CloseInfo, farewell: string | undefined) => void;
}

export class SchedulerLink {
  /** The scheduler is one of dask's own, in Python. */
  readonly isDask: boolean;
  /** Port of its HTTP server; null: none. */
  readonly httpPort: number | null;
  /** The scheduler has heard before what this client wants. */
  isKnown = false;
  readonly #stream: Stream;
  readonly #onMessages: LinkOptions["onMessages"];
  #farewell: string | undefined;

  private constructor(stream: Stream, identity: Identity, options: LinkOptions) {
    this.#stream = stream;
    this.isDask = identity.isDask;
    this.httpPort = identity.httpPort;
    this.#onMessages = options.onMessages;
  }

  /** @throws ConnectError, HandshakeError, RegistrationError */
  static async open(options: LinkOptions): Promise<SchedulerLink> {
    const { address, client, security, timeoutMs, signal } = options;
    const connection = await connect(address, { security, timeoutMs, signal, retry: true });
    const identity = await askIdentity(connection, options);
    const { isDask } = identity;
    const registered = deferred();
    let open = false;
    const stream = new Stream(connection, {
      onBatch: (batch) => {
        // Dask's scheduler misses packages of Python in us.
        const told = isDask ? { ...options, onWarning: () => {} } : options;
        if (!open) link.isKnown = batch[0]?.get("known") === true;
        const messages = open ? batch : takeReply(told, batch, registered);
        open = true;
        if (messages.length > 0) link.#receive(messages, options);
      },
      onClose: (info) => {
        registered.reject(new RegistrationError(address, `the connection ended: ${info.reason}`));
        if (open) options.onClose(info, link.#farewell);
      },
    });
    const link = new SchedulerLink(stream, identity, options);
    const timer = new Timer(() => connection.abort("registration took too long"), timeoutMs);
    try {
      connection.send({
        op: "register-client",
        client,
        reply: false,
        versions: isDask ? {} : hostVersions(),
        ...(isDask ? {} : { acme: acmeProtocol, columns: true }),
      });
      await registered.promise;
      return link;
    } catch (error) {
      open = false;
      connection.abort("registration failed");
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
    if (replies.length > 0) setImmediate(() => this.#onMessages(replies));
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

  /** Says goodbye and ends; resolves when it has ended. */
  async close(): Promise<void> {
    if (!this.#stream.isOpen) return;
    this.#stream.push({ op: "close-client" });
    const timer = new Timer(
      () => this.abort("the scheduler did not say goodbye"),
      clientLimits.closeMs,
    );
    await this.#stream.close({ reason: "the client is closed" });
    timer.clear();
  }

  abort(reason: string): void {
    this.#stream.connection.abort(reason);
  }

  #receive(batch: readonly WireMap[], options: LinkOptions): void {
    const messages: SchedulerToClient[] = [];
    for (const each of batch) {
      if (each.get("op") === keysInMemory.op) {
        keysInMemory.unfold(each, messages);
        continue;
      }
      const message = schedulerToClient.read(each);
      // A scheduler of a later version may say more than this client knows.
      if (message.op === null) continue;
      if (message.op === "close") this.#farewell = farewell;
      if (message.op === "stream-closed") this.#farewell = farewellFor(message.reason);
      messages.push(message);
    }
    options.onMessages(messages);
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
  const timer = new Timer(() => connection.abort("it did not say who it is"), options.timeoutMs);
  try {
    connection.send({ op: "identity", n_workers: 0 });
    const identity = await connection.read();
    if (identity instanceof Map && identity.get("type") === "Scheduler") {
      const services = identity.get("services");
      const port = services instanceof Map ? Number(services.get("dashboard") ?? 0) : 0;
      return { isDask: identity.get("acme") === undefined, httpPort: port || null };
    }
    throw new RegistrationError(options.address, "it is no scheduler; give the address of one");
  } catch (error) {
    connection.abort("it is no scheduler");
    throw error;
  } finally {
    timer.clear();
  }
}

/** The first message is the reply to the registration; returns what came right after it. */
function takeReply(options: LinkOptions, batch: WireMap[], registered: Deferred): WireMap[] {
  const { address, onWarning } = options;
  const [reply, ...rest] = batch;
  const warning = reply?.get("warning");
  if (typeof warning === "string") onWarning(warning);
  const error = reply?.get("error") || (reply?.get("status") === "error" && reply.get("message"));
  if (error) registered.reject(new RegistrationError(address, String(error)));
  else if (reply?.get("op") === "stream-start") registered.resolve();
  else registered.reject(new RegistrationError(address, "its answer is no stream-start"));
  return rest;
}

interface Deferred {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

function deferred(): Deferred {
  let resolve = (): void => {};
  let reject = (_error: Error): void => {};
  const promise = new Promise<void>((res, rej) => {
    resolve = res;
    reject = rej;
  });
  promise.catch(() => {});
  return { promise, resolve, reject };
}

// What a client of ours says to a scheduler of dask's own: the same messages without what only our
// schedulers know. It also answers for that scheduler where it would not.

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

// What runs here. Whether versions fit is the scheduler's decision.

const require = createRequire(import.meta.url);
const { version } = require("@acme/client/package.json") as { version: string };

/** dask's shape of the versions of one process. */
export const hostVersions = (): object => ({
  host: { node: process.versions.node, OS: process.platform, machine: process.arch },
  packages: { acme: version },
});
