// `SocketReader` parses the bytes of a socket into messages. Where possible, the socket reads directly into the
// current payload frame, using Node's `onread`. Otherwise it delivers chunks, each of which costs an allocation and
// a copy.
import type { OnReadOpts, Socket } from "node:net";
import { FrameParser, isAcmeError, type WireFormatError } from "@acme/protocol";
import { TlsExpectedError } from "../errors.js";
import { commLimits } from "../limits.js";
import type { CommOptions, Frames, TransportSink } from "../types.js";
import { isTlsAlert } from "./tls-errors.js";

/** Node's default read size. */
const scratchBytes = 64 * 2 ** 10;
/** Node keeps the remaining buffer size in a signed 32-bit integer, and corrupts memory beyond 2 GiB. */
const readBytesMax = 2 ** 30;
/** Shared by all sockets of a thread. This is safe because each read is parsed before the next one starts. */
let commonScratch: Buffer | undefined;
/** On Windows, buffers are filled asynchronously, so sockets cannot share one. */
const readsInBackground = process.platform === "win32";

const placeholderBuffer = { value: new ArrayBuffer(0) };

/**
 * Returns the view of a frame that Node should read into. After each read, Node 26.15 checks whether the
 * view's `buffer` is detached, and that check throws for shared memory. So a view of shared memory gets a
 * dummy `buffer` property, which does not affect where the bytes are written.
 */
export function readTarget(frame: Uint8Array): Uint8Array {
  const view = frame.subarray(0, readBytesMax);
  if (view.buffer instanceof SharedArrayBuffer)
    Object.defineProperty(view, "buffer", placeholderBuffer);
  return view;
}

export class SocketReader {
  /** The `onread` option for an outgoing socket. */
  readonly onread: {
    readonly buffer: () => Uint8Array;
    readonly callback: (bytes: number, buffer: Uint8Array) => boolean;
  };
  readonly #parser: FrameParser;
  readonly #bytesPerTurn: number;
  #messages: Frames[] = [];
  #sink: TransportSink | undefined;
  #usesOnread = false;
  #readsToFrame = false;
  #paused = false;
  #documentBytes = 0;
  /** Whether reading is paused to yield to the event loop. One poll could otherwise read hundreds of megabytes. */
  #isYielding = false;
  #socket: Socket | undefined;
  /** True until the first bytes arrive. */
  #isFirstChunk = true;

  constructor(options: CommOptions) {
    const { allocate, wireLimits: limits } = options;
    this.#bytesPerTurn = options.limits?.documentBytesPerTurn ?? commLimits.documentBytesPerTurn;
    const onMessage = (frames: Frames): void => void this.#messages.push(frames);
    this.#parser = new FrameParser({ onMessage, allocate, limits });
    this.onread = {
      buffer: () => this.#nextBuffer(),
      callback: (bytes, buffer) => this.#onRead(bytes, buffer),
    };
  }

  /** Starts delivering messages to the sink. */
  start(socket: Socket, sink: TransportSink): void {
    this.#sink = sink;
    this.#socket = socket;
    if (this.#usesOnread || readInPlace(socket, this.onread)) return;
    socket.on("data", (chunk: Buffer) => this.#push(chunk));
  }

  pause(socket: Socket): void {
    this.#paused = true;
    socket.pause();
  }

  resume(socket: Socket): void {
    this.#paused = false;
    if (!this.#isYielding) socket.resume();
  }

  /** Marks the end of the input. Returns an error if it ended in the middle of a message. */
  end(): WireFormatError | undefined {
    try {
      this.#parser.end();
    } catch (error) {
      if (isAcmeError(error, "WIRE_FORMAT")) return error as WireFormatError;
      throw error;
    }
    return undefined;
  }

  #nextBuffer(): Uint8Array {
    this.#usesOnread = true;
    const frame = this.#parser.want();
    this.#readsToFrame = frame !== undefined;
    return frame === undefined ? this.#scratch() : readTarget(frame);
  }

  /** Returns the buffer to read into when no large frame is being received. */
  #scratch(): Uint8Array {
    if (readsInBackground) return Buffer.allocUnsafeSlow(scratchBytes);
    commonScratch ??= Buffer.allocUnsafeSlow(scratchBytes);
    return commonScratch;
  }

  #onRead(bytes: number, buffer: Uint8Array): boolean {
    if (this.#readsToFrame) this.#deliver(() => this.#parser.filled(bytes), bytes);
    else this.#push(buffer.subarray(0, bytes));
    return !(this.#paused || this.#isYielding);
  }

  #push(chunk: Uint8Array): void {
    const expectsTls = this.#isFirstChunk && isTlsAlert(chunk);
    this.#isFirstChunk = false;
    if (expectsTls) this.#sink?.onInvalidData(new TlsExpectedError());
    else this.#deliver(() => this.#parser.push(chunk), chunk.byteLength);
  }

  /** Parses and delivers messages. Complete messages are delivered before a parse error is reported. */
  #deliver(parse: () => void, bytes: number): void {
    let parseError: unknown;
    try {
      parse();
    } catch (error) {
      parseError = error;
    }
    const messages = this.#messages;
    this.#messages = [];
    this.#sink?.onFrames(messages, bytes);
    for (const [document] of messages) this.#documentBytes += document?.byteLength ?? 0;
    if (this.#documentBytes > this.#bytesPerTurn) this.#yieldToLoop();
    if (parseError !== undefined) this.#sink?.onInvalidData(parseError);
  }

  #yieldToLoop(): void {
    this.#documentBytes = 0;
    const socket = this.#socket;
    if (this.#isYielding || this.#paused || socket === undefined) return;
    this.#isYielding = true;
    socket.pause();
    setImmediate(() => {
      this.#isYielding = false;
      if (!this.#paused) socket.resume();
    });
  }
}

// The code below makes an accepted socket read into our buffers. Node offers `onread` only for outgoing
// sockets, so we set its internal fields, which we find by their symbols' names. If a Node version lacks
// them, the socket delivers ordinary chunks.

type OnRead = OnReadOpts & { buffer: () => Uint8Array };
type SocketInternals = Record<symbol, unknown>;

/** Node's internal `onread` fields: the buffer, the callback, and the function that returns the next buffer. */
const onreadFieldNames = ["kBuffer", "kBufferCb", "kBufferGen"] as const;

let cachedSymbols: readonly symbol[] | undefined;

/**
 * Enables `onread` on an accepted socket. Must be called before the socket has delivered any data.
 *
 * @returns false, leaving the socket unchanged, if this Node version or socket does not support it
 */
export function readInPlace(socket: Socket, { buffer, callback }: OnRead): boolean {
  const handle = Reflect.get(socket, "_handle") as { useUserBuffer?: unknown } | null;
  if (typeof handle?.useUserBuffer !== "function" || socket.readableLength > 0) return false;
  cachedSymbols ??= findOnreadSymbols(socket);
  const [kBuffer, kBufferCb, kBufferGen] = cachedSymbols;
  if (kBuffer === undefined || kBufferCb === undefined || kBufferGen === undefined) return false;
  const fields = socket as unknown as SocketInternals;
  if (fields[kBuffer] !== null) return false;
  const firstBuffer = buffer();
  fields[kBuffer] = firstBuffer;
  fields[kBufferCb] = callback;
  fields[kBufferGen] = buffer;
  handle.useUserBuffer(firstBuffer);
  return true;
}

function findOnreadSymbols(socket: Socket): readonly symbol[] {
  const symbols = Object.getOwnPropertySymbols(socket);
  const fieldSymbols = onreadFieldNames.map((name) =>
    symbols.find(({ description }) => description === name),
  );
  return fieldSymbols.every((symbol) => symbol !== undefined) ? fieldSymbols : [];
}
