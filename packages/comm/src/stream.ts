// Dask's batched stream: after registration, both sides of a connection send messages that get no reply, in one
// array per event-loop turn. A message is encoded when it is pushed, so that the sender gets any encoding error.
// `push` and `pushAll` send at the end of the turn, `send` at once, and `pushLate` within a given time.

import { encodeMessage, isAcmeError, type WireMap, type WireValue } from "@acme/protocol";
import { type Flushable, flushAfterTurn } from "./end-of-turn.js";
import { StreamBatch } from "./message-batch.js";
import type { CloseInfo, Connection, OnLog } from "./types.js";

export interface StreamOptions {
  /**
   * Receives the messages completed by one network read, in order. The batch is never empty. A
   * `close-stream` message is always last, and ends the stream.
   */
  onBatch: (messages: WireMap[]) => void;
  /** Called once after the last batch, when the peer has sent `close-stream` or the connection has closed. */
  onClose?: ((info: CloseInfo) => void) | undefined;
  onLog?: OnLog | undefined;
}

/**
 * A batched message stream over a connection that has completed its registration.
 *
 * @example
 * ```ts
 * const stream = new Stream(connection, { onBatch: (messages) => core.received(messages) });
 * stream.push({ op: "keep-alive" });
 * await stream.close();
 * ```
 */
export class Stream implements Flushable {
  readonly connection: Connection;
  readonly #options: StreamOptions;
  #pending = new StreamBatch();
  /** Set when the peer ended the stream with `close-stream`, before its connection ends. */
  #peerCloseInfo: CloseInfo | undefined;
  #ended = false;
  /** Whether a flush is scheduled for the end of this turn. */
  #isFlushScheduled = false;
  #flushTimer: NodeJS.Timeout | undefined;
  #flushAtMs = 0;

  constructor(connection: Connection, options: StreamOptions) {
    this.connection = connection;
    this.#options = options;
    connection.onMessages((messages) => this.#receive(messages));
    void connection.closed.then((info) => {
      this.#ended = true;
      this.#options.onClose?.(this.#peerCloseInfo ?? info);
    });
  }

  /** True while messages can be pushed. */
  get isOpen(): boolean {
    return !this.#ended && this.connection.isOpen;
  }

  /** Bytes pushed that the operating system has not taken yet. */
  get writableLength(): number {
    return this.connection.writableLength + this.#pending.bytes;
  }

  /** Resolves when the send queue is nearly empty or the stream has closed. */
  drained(): Promise<void> {
    this.flush();
    return this.connection.drained();
  }

  /**
   * Queues a message for the end of this turn. Does nothing if the stream has closed, which `onClose`
   * reports.
   *
   * @throws WireFormatError if the message cannot be encoded, in which case nothing is queued
   */
  push(message: WireValue | object): void {
    if (!this.isOpen) return;
    this.#queue(encodeMessage(message));
  }

  /** Queues several messages. If any cannot be encoded, throws and queues none. */
  pushAll(messages: readonly (WireValue | object)[]): void {
    if (!this.isOpen || messages.length === 0) return;
    this.pushEncoded(encodeMessage(messages as readonly WireValue[]), messages.length);
  }

  /** Sends messages immediately, after those already queued. If any cannot be encoded, throws and sends none. */
  send(messages: readonly (WireValue | object)[]): void {
    if (!this.isOpen || messages.length === 0) return;
    const frames = encodeMessage(messages as readonly WireValue[]);
    if (this.#pending.count === 0) this.#trySend(() => this.connection.writeEncoded(frames));
    else {
      this.#add(frames, messages.length);
      this.flush();
    }
  }

  /** Queues messages that are not urgent. They are sent with the next flush, or after `withinMs` at the latest. */
  pushLate(messages: readonly (WireValue | object)[], withinMs: number): void {
    if (!this.isOpen || messages.length === 0) return;
    this.#add(encodeMessage(messages as readonly WireValue[]), messages.length);
    const atMs = performance.now() + withinMs;
    // Keep a timer that will fire soon enough, even if the messages it was set for have already been sent.
    // A new timer would cause an extra wake-up.
    if (this.#flushTimer !== undefined && this.#flushAtMs <= atMs) return;
    clearTimeout(this.#flushTimer);
    this.#flushAtMs = atMs;
    this.#flushTimer = setTimeout(() => {
      this.#flushTimer = undefined;
      this.flush();
    }, withinMs).unref();
  }

  /**
   * Queues an array message that was encoded once for many streams.
   *
   * @param frames - the result of `encodeMessage([...])`
   * @param count - the number of messages in that array
   */
  pushEncoded(frames: readonly Uint8Array[], count: number): void {
    if (!this.isOpen || count === 0) return;
    this.#scheduleFlush();
    this.#add(frames, count);
  }

  /** Sends the queued messages now instead of at the end of the turn. */
  flush(): void {
    this.#isFlushScheduled = false;
    if (this.#pending.count === 0) return;
    const frames = this.#pending.takeFrames();
    this.#trySend(() => this.connection.writeEncoded(frames));
  }

  /** Sends the queued messages and `close-stream`, and then closes the connection. */
  close(options: { reason?: string | undefined } = {}): Promise<CloseInfo> {
    this.push({ op: "close-stream" });
    this.flush();
    return this.connection.close(options);
  }

  #add(frames: readonly Uint8Array[], count: number): void {
    if (this.#pending.addArray(frames, count)) return;
    this.#sendPending();
    this.#pending.addArray(frames, count);
  }

  #queue(frames: Uint8Array[]): void {
    this.#scheduleFlush();
    if (!this.#pending.add(frames)) {
      this.#sendPending();
      this.#pending.add(frames);
    }
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    flushAfterTurn(this);
  }

  #sendPending(): void {
    const frames = this.#pending.takeFrames();
    this.#trySend(() => this.connection.sendEncoded(frames));
  }

  #trySend(send: () => void): void {
    if (!this.connection.isOpen) return;
    try {
      send();
    } catch (error) {
      // If the queue is full, the connection has closed itself and reports this error through `closed`.
      if (!isAcmeError(error, "LIMIT_EXCEEDED")) throw error;
    }
  }

  #receive(messages: WireValue[]): void {
    const batch: WireMap[] = [];
    let end: EndReason | undefined;
    for (const message of messages) {
      end = appendToBatch(message, batch);
      if (end !== undefined) break;
    }
    if (this.#ended) return;
    if (batch.length > 0) this.#options.onBatch(batch);
    if (end === "close-stream") this.#endByPeer();
    else if (end === "odd") this.#abortOnBadMessage();
  }

  #endByPeer(): void {
    this.#ended = true;
    this.#peerCloseInfo = { by: "peer", reason: "the peer closed the stream" };
    void this.connection.close({ reason: this.#peerCloseInfo.reason });
  }

  #abortOnBadMessage(): void {
    const { peerAddress } = this.connection;
    const reason = "the stream carried something other than a map with an op";
    this.#ended = true;
    this.connection.abort(reason);
    const message = `closed the stream with ${peerAddress}: ${reason}`;
    this.#options.onLog?.({ level: "warn", event: "odd-message", message, peerAddress });
  }
}

type EndReason = "close-stream" | "odd";

/** Appends the elements of a message to `batch`. As in Dask, a bare "OK" ends the array. */
function appendToBatch(message: WireValue, batch: WireMap[]): EndReason | undefined {
  const items: readonly WireValue[] = Array.isArray(message) ? message : [message];
  for (const item of items) {
    if (item === "OK") return undefined;
    if (!(item instanceof Map)) return "odd";
    const op = item.get("op");
    if (typeof op !== "string") return "odd";
    batch.push(item);
    if (op === "close-stream") return op;
  }
  return undefined;
}
