// The in-memory transport for `inproc://` addresses, with both ends in this process: `listenInproc` registers a
// name, and `connectInproc` connects to it. Messages are encoded and decoded as on any wire, but frames are handed
// over by reference, so payloads are shared and must not be changed.
import { ConnectError, ListenError } from "../errors.js";
import type { Accept, Frames, Transport, TransportSink } from "../types.js";

const listeners = new Map<string, Accept>();
let nameCounter = 0;

/**
 * Registers an in-process listener.
 *
 * @param name - the listener's name, or "" or "0" to generate one
 * @returns the registered name
 */
export function listenInproc(name: string, accept: Accept): string {
  nameCounter += 1;
  const resolvedName = name === "" || name === "0" ? `${process.pid}-${nameCounter}` : name;
  const address = `inproc://${resolvedName}`;
  if (listeners.has(resolvedName))
    throw new ListenError(address, "this name is taken in this process");
  listeners.set(resolvedName, accept);
  return resolvedName;
}

export function stopInproc(name: string): void {
  listeners.delete(name);
}

/** Creates a pair of transports, passes one to the listener, and returns the other. */
export function connectInproc(name: string): Transport {
  const address = `inproc://${name}`;
  const accept = listeners.get(name);
  if (accept === undefined) {
    throw new ConnectError(address, "nothing in this process listens under that name");
  }
  nameCounter += 1;
  const clientEnd = new InprocTransport(`inproc://${process.pid}-${nameCounter}`, address);
  const serverEnd = new InprocTransport(address, clientEnd.localAddress);
  clientEnd.peer = serverEnd;
  serverEnd.peer = clientEnd;
  accept(serverEnd);
  return clientEnd;
}

class InprocTransport implements Transport {
  readonly localAddress: string;
  readonly peerAddress: string;
  peer: InprocTransport | undefined;
  #sink: TransportSink | undefined;
  #inbox: Frames[] = [];
  #inboxBytes = 0;
  #isPaused = false;
  #isScheduled = false;
  #isEnding = false;
  #isClosed = false;

  constructor(localAddress: string, peerAddress: string) {
    this.localAddress = localAddress;
    this.peerAddress = peerAddress;
  }

  /** Bytes that the other end has not read yet. */
  get writableLength(): number {
    return this.peer?.unreadBytes ?? 0;
  }

  get unreadBytes(): number {
    return this.#inboxBytes;
  }

  start(sink: TransportSink): void {
    this.#sink = sink;
    this.#schedule();
  }

  write(messages: readonly Frames[]): number {
    let bytes = 0;
    for (const frames of messages) for (const frame of frames) bytes += frame.byteLength;
    this.peer?.receive(messages, bytes);
    return bytes;
  }

  receive(messages: readonly Frames[], bytes: number): void {
    if (this.#isClosed) return;
    for (const frames of messages) this.#inbox.push(frames);
    this.#inboxBytes += bytes;
    this.#schedule();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#schedule();
  }

  /** Does nothing, since there is no socket that could keep the process alive. */
  keepAlive(): void {}

  // Transfers are instantaneous, so any time spent waiting counts as a stall.
  onStall(stallMs: number, callback: () => void): () => void {
    const timer = setTimeout(callback, stallMs);
    return () => clearTimeout(timer);
  }

  end(): void {
    this.peer?.endAfterInbox();
    this.#finish();
  }

  destroy(): void {
    this.end();
  }

  endAfterInbox(): void {
    this.#isEnding = true;
    this.#schedule();
  }

  /** Delivers asynchronously, so that the receiver's code never runs inside the sender's call. */
  #schedule(): void {
    if (this.#isScheduled || this.#isPaused || this.#sink === undefined || this.#isClosed) return;
    if (this.#inbox.length === 0 && !this.#isEnding) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (!this.#isPaused && !this.#isClosed) this.#deliver();
    });
  }

  #deliver(): void {
    const messages = this.#inbox;
    const bytes = this.#inboxBytes;
    this.#inbox = [];
    this.#inboxBytes = 0;
    if (messages.length > 0) {
      this.#sink?.onFrames(messages, bytes);
      this.peer?.notifyDrained();
    }
    if (this.#isEnding && this.#inbox.length === 0) this.#finish();
  }

  notifyDrained(): void {
    if (!this.#isClosed) this.#sink?.onDrain();
  }

  #finish(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#inbox = [];
    this.#inboxBytes = 0;
    setImmediate(() => this.#sink?.onEnd());
  }
}
