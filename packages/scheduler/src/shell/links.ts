// Streams of registered workers and clients, by link number. Turns batches into events and
// outbox entries into messages; which messages, the core has decided.

import { connect } from "node:net";
import { type Connection, type OnLog, parseAddress, Stream } from "@acme/comm";
import {
  type Columns,
  clientToScheduler,
  computeTasks,
  isAcmeError,
  keysInMemory,
  type MessageReader,
  type PayloadHeader,
  schedulerCloseReason,
  taskKey,
  tasksFinished,
  type UnknownOp,
  type WireKey,
  type WireMap,
  workerToScheduler,
} from "@acme/protocol";
import { orElse } from "@acme/runtime/values";
import type { Link, SchedulerEvent, UpdateGraph } from "../core/events.js";
import { mayWaitMs, type OutMessage } from "../core/outbox.js";
import { shellLimits } from "./limits.js";
import { forPython } from "./python-replies.js";

interface LinksOptions {
  post: (event: SchedulerEvent) => void;
  onLog: OnLog;
  /** A graph came in, and has not been posted yet. */
  onGraph: (message: UpdateGraph) => void;
  /** An error of our own for a Python client; undefined: there is no such form of it. */
  exceptionOf: (fields: PayloadHeader) => Uint8Array | undefined;
  /** No link of this worker is open any more: calls to it are in vain. */
  onPeerGone: (address: string) => void;
}

/** Who is at the other end: a worker by the address it serves, or a client. */
export type Peer = (
  | { kind: "worker"; address: string; memoryBytes: number }
  | { kind: "client"; isPython: boolean }
) & {
  /** Dask's peers and earlier releases of ours do not. */
  readsColumns?: boolean | undefined;
};

interface OpenLink {
  peer: Peer;
  stream: Stream;
  /** The core was told of a backlog and has not been told that it is gone. */
  backlogged: boolean;
}

export class Links {
  readonly #open = new Map<Link, OpenLink>();
  /** The latest link of each worker. */
  readonly #linkOf = new Map<string, Link>();
  readonly #options: LinksOptions;
  #last = 0;

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** Number for a connection that is about to register; never used twice. */
  next(): Link {
    this.#last += 1;
    return this.#last;
  }

  /** Turns the connection into the stream of this link. */
  open(link: Link, peer: Peer, connection: Connection): void {
    const stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(link, peer.kind, batch),
      onClose: ({ reason }) => this.#closed(link, peer, reason),
      onLog: this.#options.onLog,
    });
    if (peer.kind === "worker") {
      this.#linkOf.set(peer.address, link);
      // Arguments for all its slots leave at once; the queue only points to what their tasks hold.
      connection.allowQueued(peer.memoryBytes);
    }
    this.#open.set(link, { peer, stream, backlogged: false });
  }

  /** Sends the messages of one step. What workers are to do leaves before what clients are told. */
  sendAll(links: ReadonlyMap<Link, readonly OutMessage[]>): void {
    for (const kind of ["worker", "client"]) {
      for (const [link, messages] of links) {
        if (this.#open.get(link)?.peer.kind === kind) this.#send(link, messages);
      }
    }
  }

  // In order. A link that is gone meanwhile takes none.
  #send(link: Link, messages: readonly OutMessage[]): void {
    const open = this.#open.get(link);
    if (open === undefined) return;
    if (open.peer.kind === "client" && open.peer.isPython) {
      const { exceptionOf } = this.#options;
      const readable = (one: OutMessage) =>
        one.op === "task-erred" ? forPython(one, exceptionOf) : one;
      open.stream.send(messages.map(readable));
    } else {
      const ms = mayWaitMs(messages);
      const columns = open.peer.kind === "worker" ? computeTasks : keysInMemory;
      const written = open.peer.readsColumns ? columns.fold(messages) : messages;
      if (ms > 0) open.stream.pushLate(written, ms);
      else open.stream.send(written);
    }
    if (!open.backlogged && open.stream.writableLength > shellLimits.backlogBytes) {
      void this.#reportBacklog(link, open);
    }
  }

  /** Ends a link after what was sent; the core has asked for it. */
  close(link: Link, reason: string): void {
    void this.#open.get(link)?.stream.connection.close({ reason });
  }

  /**
   * Tells all workers to end, and our clients not to seek this scheduler again, unless it may return.
   * Python's are not told: they take it for the end of their own stream, and would neither cancel nor
   * reconnect.
   */
  dismissAll(reason: string, mayReturn: boolean): void {
    for (const { peer, stream } of this.#open.values()) {
      if (peer.kind === "client" && (peer.isPython || mayReturn)) continue;
      if (peer.kind === "client") stream.push({ op: "stream-closed", reason });
      else stream.push({ op: "close", reason: `${schedulerCloseReason}: ${reason}` });
      stream.flush();
    }
  }

  #closed(link: Link, peer: Peer, reason: string): void {
    if (!this.#open.delete(link)) return;
    if (peer.kind === "client") this.#options.post({ type: "client-gone", link, reason });
    else {
      this.#options.post({ type: "worker-gone", link, reason });
      // A worker that registers anew may have its next link before its last one is closed.
      if (this.#linkOf.get(peer.address) !== link) return;
      this.#linkOf.delete(peer.address);
      this.#options.onPeerGone(peer.address);
    }
  }

  #receive(link: Link, kind: "worker" | "client", batch: WireMap[]): void {
    try {
      if (kind === "worker") {
        const messages = this.#read(workerToScheduler, batch, link, tasksFinished);
        this.#options.post({ type: "worker-messages", link, messages });
      } else {
        const messages = this.#read(clientToScheduler, batch, link);
        for (const message of messages) {
          if (message.op === "update-graph") this.#options.onGraph(message);
        }
        this.#options.post({ type: "client-messages", link, messages });
      }
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      const connection = this.#open.get(link)?.stream.connection;
      const peerAddress = connection?.peerAddress ?? "";
      const message = `closed the ${kind} stream with ${peerAddress}: ${error.message}`;
      this.#options.onLog({ level: "warn", event: "bad-message", message, peerAddress, error });
      connection?.abort(error.message);
    }
  }

  #read<M>(reader: MessageReader<M>, batch: WireMap[], link: Link, columns?: Columns<M>): M[] {
    const messages: M[] = [];
    for (const map of batch) {
      if (columns !== undefined && map.get("op") === columns.op) {
        columns.unfold(map, messages);
        continue;
      }
      const message = this.#readOne(reader, map, link);
      if (message === null) continue;
      if ((message as UnknownOp).op !== null) messages.push(message as M);
      else this.#logUnknown(link, (message as UnknownOp).name);
    }
    return messages;
  }

  /** What a user may have written too large fails alone; null: without an answer. */
  #readOne<M>(reader: MessageReader<M>, map: WireMap, link: Link): M | UnknownOp | null {
    try {
      return reader.read(map);
    } catch (error) {
      const op = map instanceof Map ? String(map.get("op")) : "";
      const isOfUser = op === "log-event" || (reader as unknown) === clientToScheduler;
      if (!isAcmeError(error) || !isOfUser || !reader.ops.includes(op)) throw error;
      const peerAddress = this.#open.get(link)?.stream.connection.peerAddress ?? "";
      const message = `refused ${op} from ${peerAddress}: ${error.message}`;
      this.#options.onLog({ level: "warn", event: "bad-message", message, peerAddress, error });
      return op === "update-graph" ? (refusedGraph(map, error.message) as M) : null;
    }
  }

  #logUnknown(link: Link, op: string): void {
    const peerAddress = this.#open.get(link)?.stream.connection.peerAddress ?? "";
    const message = `ignored unknown op ${JSON.stringify(op.slice(0, 100))} from ${peerAddress}`;
    this.#options.onLog({ level: "warn", event: "unknown-op", message, peerAddress });
  }

  async #reportBacklog(link: Link, open: OpenLink): Promise<void> {
    open.backlogged = true;
    this.#options.post({ type: "link-backlog", link, bytes: open.stream.writableLength });
    await open.stream.drained();
    open.backlogged = false;
    if (this.#open.has(link)) this.#options.post({ type: "link-backlog", link, bytes: 0 });
  }
}

/** Stands for a graph that cannot be taken: whoever wants its keys hears why. */
function refusedGraph(map: WireMap, refused: string): UpdateGraph {
  const keys = map.get("keys");
  const sequence = map.get("sequence");
  return {
    op: "update-graph",
    keys: Array.isArray(keys) || keys instanceof Set ? [...keys].filter(isKey) : [],
    ...(typeof sequence === "number" ? { sequence } : {}),
    refused,
  };
}

function isKey(value: unknown): value is WireKey {
  return orElse(() => value !== null && taskKey(value) !== undefined, false);
}

// Whether the machine of a silent worker can still be reached: its operating system accepts a
// connection even while the worker itself is busy or stopped. Says nothing to the worker.

/** What says that there is no way to the machine, or nobody on it who listens. */
const telling = new Set([
  "ECONNREFUSED",
  "ECONNRESET",
  "EHOSTDOWN",
  "EHOSTUNREACH",
  "ENETDOWN",
  "ENETUNREACH",
  "ETIMEDOUT",
]);

/** @returns null when it was reached, or when nothing can be said */
export function whyUnreachable(address: string): Promise<string | null> {
  const { scheme, host, port } = parseAddress(address);
  if (scheme === "inproc") return Promise.resolve(null);
  const timeoutMs = shellLimits.reachMs;
  const socket = connect({ host, port, timeout: timeoutMs });
  return new Promise<string | null>((resolve) => {
    socket.once("connect", () => resolve(null));
    socket.once("timeout", () => resolve(`no answer within ${timeoutMs / 1000} s`));
    socket.on("error", ({ code = "", message }: NodeJS.ErrnoException) => {
      resolve(telling.has(code) ? message : null);
    });
  }).finally(() => socket.destroy());
}
