// Manages the streams ("links") of registered workers and clients. Converts incoming batches to events for
// the scheduler's state machine (the "core"), and sends the messages that the core produces.
//
// `Links` does this. `unreachableReason`, at the end, probes a worker that has stopped responding.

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
import { allowedDelayMs, type OutMessage } from "../core/outbox.js";
import { SlotNumbers } from "../core/slot-numbers.js";
import { shellLimits } from "./limits.js";
import { withPickledException } from "./requests/python-replies.js";

interface LinksOptions {
  post: (event: SchedulerEvent) => void;
  onLog: OnLog;
  /** Called for each incoming graph before it is posted to the core. */
  onGraph: (message: UpdateGraph) => void;
  /** Pickles a scheduler error for a Python client, or returns undefined if that is not possible. */
  pickleException: (fields: PayloadHeader) => Uint8Array | undefined;
  /** Called when a worker's last link has closed, so that calls to it can be abandoned. */
  onPeerGone: (address: string) => void;
}

/** The worker or client at the other end of a link. */
export type Peer = (
  | { kind: "worker"; address: string; memoryBytes: number; slotCount: number }
  | { kind: "client"; isPython: boolean }
) & {
  /** True if the peer accepts columnar messages. Dask's peers do not. */
  readsColumns?: boolean | undefined;
};

interface OpenLink {
  peer: Peer;
  stream: Stream;
  /** True from when a backlog is reported to the core until it has drained. */
  backlogged: boolean;
}

/** All open links. A peer that registers gets a number from `next`, and its stream from `open` once it is accepted. */
export class Links {
  readonly #openLinks = new Map<Link, OpenLink>();
  /** The latest link of each worker. */
  readonly #linkByWorker = new Map<string, Link>();
  readonly #options: LinksOptions;
  readonly #slotNumbers = new SlotNumbers<Link>();
  #lastLink = 0;

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** Returns a unique link number for a connection that is about to register. */
  next(): Link {
    this.#lastLink += 1;
    return this.#lastLink;
  }

  /** Returns a number for each slot of a worker, which is free again once its link has closed. */
  numberSlots(link: Link, count: number): readonly number[] {
    return this.#slotNumbers.take(link, count);
  }

  /** Turns the connection into the stream of this link. */
  open(link: Link, peer: Peer, connection: Connection): void {
    const stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(link, peer.kind, batch),
      onClose: ({ reason }) => this.#onClosed(link, peer, reason),
      onLog: this.#options.onLog,
    });
    if (peer.kind === "worker") {
      this.#linkByWorker.set(peer.address, link);
      // Allow a large send queue, since the arguments for all of a worker's slots are sent at once. This
      // costs no extra memory, because the queue only references buffers that the tasks already hold.
      connection.allowQueued(peer.memoryBytes);
    }
    this.#openLinks.set(link, { peer, stream, backlogged: false });
  }

  /** Sends the messages of one step, to workers first and then to clients. */
  sendAll(links: ReadonlyMap<Link, readonly OutMessage[]>): void {
    for (const kind of ["worker", "client"]) {
      for (const [link, messages] of links) {
        if (this.#openLinks.get(link)?.peer.kind === kind) this.#send(link, messages);
      }
    }
  }

  // Sends messages in order, or drops them if the link has closed.
  #send(link: Link, messages: readonly OutMessage[]): void {
    const openLink = this.#openLinks.get(link);
    if (openLink === undefined) return;
    if (openLink.peer.kind === "client" && openLink.peer.isPython) {
      const { pickleException } = this.#options;
      const toPythonMessage = (one: OutMessage) =>
        one.op === "task-erred" ? withPickledException(one, pickleException) : one;
      openLink.stream.send(messages.map(toPythonMessage));
    } else {
      const delayMs = allowedDelayMs(messages);
      const columns = openLink.peer.kind === "worker" ? computeTasks : keysInMemory;
      const outgoing = openLink.peer.readsColumns ? columns.pack(messages) : messages;
      if (delayMs > 0) openLink.stream.pushLate(outgoing, delayMs);
      else openLink.stream.send(outgoing);
    }
    if (!openLink.backlogged && openLink.stream.writableLength > shellLimits.backlogBytes) {
      void this.#reportBacklog(link, openLink);
    }
  }

  /** Closes a link at the core's request, after its pending messages are sent. */
  close(link: Link, reason: string): void {
    void this.#openLinks.get(link)?.stream.connection.close({ reason });
  }

  /**
   * Tells all workers to shut down, and acme clients not to reconnect unless the scheduler may return.
   * Python clients are not told, because they would treat it as their own close, and neither cancel their
   * futures nor reconnect.
   */
  disconnectAll(reason: string, mayReturn: boolean): void {
    for (const { peer, stream } of this.#openLinks.values()) {
      if (peer.kind === "client" && (peer.isPython || mayReturn)) continue;
      if (peer.kind === "client") stream.push({ op: "stream-closed", reason });
      else stream.push({ op: "close", reason: `${schedulerCloseReason}: ${reason}` });
      stream.flush();
    }
  }

  #onClosed(link: Link, peer: Peer, reason: string): void {
    if (!this.#openLinks.delete(link)) return;
    this.#slotNumbers.release(link);
    if (peer.kind === "client") this.#options.post({ type: "client-gone", link, reason });
    else {
      this.#options.post({ type: "worker-gone", link, reason });
      // A reconnecting worker may open its new link before the old one closes.
      if (this.#linkByWorker.get(peer.address) !== link) return;
      this.#linkByWorker.delete(peer.address);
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
      const connection = this.#openLinks.get(link)?.stream.connection;
      const peerAddress = connection?.peerAddress ?? "";
      const message = `closed the ${kind} stream with ${peerAddress}: ${error.message}`;
      this.#options.onLog({ level: "warn", event: "bad-message", message, peerAddress, error });
      connection?.abort(error.message);
    }
  }

  /** Parses a batch. A columnar message, which packs many messages of one op, is expanded into them. */
  #read<M>(reader: MessageReader<M>, batch: WireMap[], link: Link, columns?: Columns<M>): M[] {
    const messages: M[] = [];
    for (const map of batch) {
      if (columns !== undefined && map.get("op") === columns.op) {
        columns.unpack(map, messages);
        continue;
      }
      const message = this.#readOne(reader, map, link);
      if (message === null) continue;
      if ((message as UnknownOp).op !== null) messages.push(message as M);
      else this.#logUnknown(link, (message as UnknownOp).name);
    }
    return messages;
  }

  /**
   * Reads one message. Invalid user input does not close the stream: an invalid graph is returned as
   * refused, so that its client gets an error, and other invalid messages yield null.
   */
  #readOne<M>(reader: MessageReader<M>, map: WireMap, link: Link): M | UnknownOp | null {
    try {
      return reader.read(map);
    } catch (error) {
      const op = map instanceof Map ? String(map.get("op")) : "";
      const isUserInput = op === "log-event" || (reader as unknown) === clientToScheduler;
      if (!isAcmeError(error) || !isUserInput || !reader.ops.includes(op)) throw error;
      const peerAddress = this.#openLinks.get(link)?.stream.connection.peerAddress ?? "";
      const message = `refused ${op} from ${peerAddress}: ${error.message}`;
      this.#options.onLog({ level: "warn", event: "bad-message", message, peerAddress, error });
      return op === "update-graph" ? (refusedGraph(map, error.message) as M) : null;
    }
  }

  #logUnknown(link: Link, op: string): void {
    const peerAddress = this.#openLinks.get(link)?.stream.connection.peerAddress ?? "";
    const message = `ignored unknown op ${JSON.stringify(op.slice(0, 100))} from ${peerAddress}`;
    this.#options.onLog({ level: "warn", event: "unknown-op", message, peerAddress });
  }

  async #reportBacklog(link: Link, openLink: OpenLink): Promise<void> {
    openLink.backlogged = true;
    this.#options.post({ type: "link-backlog", link, bytes: openLink.stream.writableLength });
    await openLink.stream.drained();
    openLink.backlogged = false;
    if (this.#openLinks.has(link)) this.#options.post({ type: "link-backlog", link, bytes: 0 });
  }
}

/** Builds a placeholder for an invalid graph, so that the core reports the error for its keys. */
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

// Probing an unresponsive worker only opens a TCP connection, and sends nothing. The operating system
// accepts it even while the worker is busy or suspended.

/** Error codes which show that the machine is unreachable, or that nothing listens on the port. */
const conclusiveErrors = new Set([
  "ECONNREFUSED",
  "ECONNRESET",
  "EHOSTDOWN",
  "EHOSTUNREACH",
  "ENETDOWN",
  "ENETUNREACH",
  "ETIMEDOUT",
]);

/** Returns why an address is unreachable, or null if it was reached or the probe was inconclusive. */
export function unreachableReason(address: string): Promise<string | null> {
  const { scheme, host, port } = parseAddress(address);
  if (scheme === "inproc") return Promise.resolve(null);
  const timeoutMs = shellLimits.reachMs;
  const socket = connect({ host, port, timeout: timeoutMs });
  return new Promise<string | null>((resolve) => {
    socket.once("connect", () => resolve(null));
    socket.once("timeout", () => resolve(`no answer within ${timeoutMs / 1000} s`));
    socket.on("error", ({ code = "", message }: NodeJS.ErrnoException) => {
      resolve(conclusiveErrors.has(code) ? message : null);
    });
  }).finally(() => socket.destroy());
}
