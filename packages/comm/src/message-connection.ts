// Implements `Connection` on top of any transport. It encodes outgoing messages, queues them up to a limit until
// the end of the turn, and decodes and buffers incoming messages. The methods that users call come first, and are
// documented at `Connection` in types.ts. Those from `onFrames` to `onEnd` are called by the transport.

import {
  type AcmeError,
  assert,
  decodeMessage,
  encodeMessage,
  isAcmeError,
  LimitError,
  type WireValue,
} from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import { type Flushable, flushAfterTurn } from "./end-of-turn.js";
import { ConnectionClosedError } from "./errors.js";
import { Inbox } from "./inbox.js";
import { type CommLimits, commLimits } from "./limits.js";
import type {
  CloseInfo,
  CommOptions,
  Connection,
  ConnectionCounters,
  Frames,
  OnLog,
  Transport,
  TransportSink,
} from "./types.js";

export class MessageConnection implements Connection, TransportSink, Flushable {
  readonly peerAddress: string;
  readonly localAddress: string;
  readonly #closedDeferred = deferred<CloseInfo>();
  readonly closed = this.#closedDeferred.promise;
  peerRelease: string | undefined;
  readonly #transport: Transport;
  #limits: CommLimits;
  readonly #onLog: OnLog | undefined;
  readonly #keepsFloats: boolean;
  readonly #counters = { bytesSent: 0, bytesReceived: 0, messagesSent: 0, messagesReceived: 0 };
  readonly #inbox: Inbox;
  #outgoing: Frames[] = [];
  #outgoingBytes = 0;
  #callback: ((messages: WireValue[]) => void) | undefined;
  #pendingRead: Deferred<WireValue> | undefined;
  #drainWaiter: Deferred | undefined;
  #state: "open" | "closing" | "closed" = "open";
  #pausedByOwner = false;
  /** Bytes received since the last complete message. */
  #partialBytes = 0;
  #closeReason = "closed";
  #closeInfo: CloseInfo | undefined;

  constructor(transport: Transport, options: CommOptions = {}) {
    this.#transport = transport;
    this.#limits = { ...commLimits, ...options.limits };
    this.#onLog = options.onLog;
    this.#keepsFloats = options.keepsFloats ?? false;
    this.#inbox = new Inbox(this.#limits);
    this.peerAddress = transport.peerAddress;
    this.localAddress = transport.localAddress;
    transport.start(this);
  }

  get isAcmePeer(): boolean {
    return this.peerRelease !== undefined;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  get counters(): ConnectionCounters {
    return this.#counters;
  }

  get writableLength(): number {
    return this.#outgoingBytes + this.#transport.writableLength;
  }

  get unreadCount(): number {
    return this.#inbox.count;
  }

  send(message: WireValue | object): void {
    this.#assertOpen();
    this.sendEncoded(encodeMessage(message));
  }

  sendEncoded(frames: Frames): void {
    this.#enqueue(frames);
    if (this.#outgoing.length === 1) flushAfterTurn(this);
  }

  writeEncoded(frames: Frames): void {
    this.#enqueue(frames);
    this.flush();
  }

  flush(): void {
    if (this.#outgoing.length === 0 || this.#state === "closed") return;
    const messages = this.#outgoing;
    this.#outgoing = [];
    this.#outgoingBytes = 0;
    this.#counters.messagesSent += messages.length;
    this.#counters.bytesSent += this.#transport.write(messages);
    this.onDrain();
  }

  allowQueued(bytes: number): void {
    this.#limits = { ...this.#limits, queuedBytes: this.#limits.queuedBytes + bytes };
  }

  drained(): Promise<void> {
    if (this.#isDrained()) return Promise.resolve();
    this.#drainWaiter ??= deferred();
    return this.#drainWaiter.promise;
  }

  onMessages(callback: (messages: WireValue[]) => void): void {
    assert(this.#pendingRead === undefined, "onMessages while a read() is waiting");
    this.#callback = callback;
    // Deliver later, because the caller may still be constructing objects that the callback uses.
    if (this.#inbox.count > 0) queueMicrotask(() => this.#deliverUnread());
  }

  read(): Promise<WireValue> {
    assert(this.#callback === undefined, "read() on a connection that delivers to a callback");
    assert(this.#pendingRead === undefined, "read() while another read() is waiting");
    if (this.#inbox.count > 0) {
      const message = this.#inbox.take();
      this.#applyPause();
      return Promise.resolve(message);
    }
    if (this.#closeInfo !== undefined) return Promise.reject(this.#closedError());
    this.#pendingRead = deferred();
    return this.#pendingRead.promise;
  }

  pause(): void {
    this.#pausedByOwner = true;
    this.#applyPause();
  }

  resume(): void {
    this.#pausedByOwner = false;
    this.#applyPause();
  }

  onStall(stallMs: number, callback: () => void): () => void {
    return this.#transport.onStall(stallMs, callback);
  }

  unref(): void {
    this.#transport.keepAlive(false);
  }

  ref(): void {
    this.#transport.keepAlive(true);
  }

  close(options: { reason?: string | undefined } = {}): Promise<CloseInfo> {
    if (this.#state !== "open") return this.closed;
    // Keep the process alive until the connection has closed.
    this.ref();
    this.flush();
    this.#state = "closing";
    this.#closeReason = options.reason ?? "closed";
    // A paused socket would never notice that the peer has closed.
    this.#transport.resume();
    this.#transport.end(this.#closeReason, this.#limits.closeTimeoutMs);
    return this.closed;
  }

  abort(reason?: string): void {
    if (this.#state === "closed") return;
    this.#finish({ by: "us", reason: reason ?? this.#closeReason });
    this.#transport.destroy();
  }

  onFrames(messages: Frames[], bytes: number): void {
    this.#counters.bytesReceived += bytes;
    // After close(), discard incoming data. It is read only to detect when the peer closes.
    if (this.#state !== "open") return;
    this.#partialBytes += bytes;
    if (messages.length === 0) return;
    this.#counters.messagesReceived += messages.length;
    const batch: WireValue[] = [];
    let error: unknown;
    try {
      for (const frames of messages) batch.push(decodeMessage(frames, this.#keepsFloats));
    } catch (caught) {
      error = caught;
    }
    const batchBytes = this.#partialBytes;
    this.#partialBytes = 0;
    if (batch.length > 0) this.#deliver(batch, batchBytes);
    if (error !== undefined) this.onInvalidData(error);
  }

  onDrain(): void {
    if (this.#drainWaiter !== undefined && this.#isDrained()) this.#resolveDrained();
  }

  onInvalidData(error: unknown): void {
    if (!isAcmeError(error)) throw error;
    this.#fail(error, "bad-message", "sent an invalid message");
  }

  onPeerEnd(): void {
    this.flush();
  }

  onEnd(error?: AcmeError): void {
    if (this.#state === "closing") this.#finish({ by: "us", reason: this.#closeReason });
    else if (error === undefined) this.#finish({ by: "peer", reason: "closed by the peer" });
    else this.#finish({ by: "error", reason: error.message, error });
  }

  #enqueue(frames: Frames): void {
    this.#assertOpen();
    const queuedByteCount = this.writableLength;
    if (queuedByteCount > this.#limits.queuedBytes) {
      const error = new LimitError("queuedBytes", queuedByteCount, this.#limits.queuedBytes);
      this.#fail(error, "queue-full", "does not read what is sent to it");
      throw error;
    }
    for (const frame of frames) this.#outgoingBytes += frame.byteLength;
    this.#outgoing.push(frames);
  }

  #deliver(batch: WireValue[], bytes: number): void {
    if (this.#callback !== undefined && this.#inbox.count === 0) {
      this.#callback(batch);
      return;
    }
    let rest = batch;
    if (this.#pendingRead !== undefined) {
      const reader = this.#pendingRead;
      this.#pendingRead = undefined;
      reader.resolve(batch[0]!);
      rest = batch.slice(1);
    }
    if (rest.length === 0) return;
    this.#inbox.add(rest, bytes);
    this.#applyPause();
  }

  #deliverUnread(): void {
    const messages = this.#inbox.takeAll();
    this.#applyPause();
    if (messages.length > 0) this.#callback?.(messages);
  }

  #applyPause(): void {
    if (this.#state !== "open") return;
    if (this.#pausedByOwner || this.#inbox.isFull) this.#transport.pause();
    else this.#transport.resume();
  }

  #isDrained(): boolean {
    return this.#state === "closed" || this.writableLength <= this.#limits.drainedBytes;
  }

  #resolveDrained(): void {
    this.#drainWaiter?.resolve();
    this.#drainWaiter = undefined;
  }

  #fail(error: AcmeError, event: string, problem: string): void {
    if (this.#state === "closed") return;
    const { peerAddress } = this;
    const message = `closed the connection with ${peerAddress}, which ${problem}: ${error.message}`;
    this.#finish({ by: "error", reason: error.message, error });
    this.#transport.destroy();
    this.#onLog?.({ level: "warn", event, message, peerAddress, error });
  }

  #finish(info: CloseInfo): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#closeInfo = info;
    this.#outgoing = [];
    this.#outgoingBytes = 0;
    this.#closedDeferred.resolve(info);
    this.#resolveDrained();
    this.#pendingRead?.reject(this.#closedError());
    this.#pendingRead = undefined;
  }

  #assertOpen(): void {
    if (this.#state !== "open") throw this.#closedError();
  }

  #closedError(): ConnectionClosedError {
    const info = this.#closeInfo;
    const reason = info?.reason ?? this.#closeReason;
    return new ConnectionClosedError(this.peerAddress, reason, { cause: info?.error });
  }
}
