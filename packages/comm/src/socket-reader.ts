// Bytes of one socket to messages. A socket reads straight into the payload frame being filled
// (node's `onread`); one that cannot delivers chunks, which costs a copy and memory for each.
import type { OnReadOpts, Socket } from "node:net";
import { FrameParser, isAcmeError, type WireFormatError } from "@acme/protocol";
import { TlsExpectedError } from "./errors.js";
import { commLimits } from "./limits.js";
import { isTlsAlert } from "./tls-errors.js";
import type { CommOptions, Frames, TransportSink } from "./types.js";

/** As much as node reads at once by itself. */
const scratchBytes = 64 * 2 ** 10;
/** Node counts the room that is left in 32 bits with a sign, and writes anywhere beyond 2 GiB. */
const roomBytesMax = 2 ** 30;
/** For all sockets of a thread: what was read is parsed before anything else is read. */
let commonScratch: Buffer | undefined;
/** Windows fills buffers that node has handed over while it does other things. */
const readsInBackground = process.platform === "win32";

const standInBuffer = { value: new ArrayBuffer(0) };

/**
 * What node is given to fill. Node 26.15 asks after each read whether its `buffer` is detached, in a way
 * that throws for shared memory. So that question gets another buffer; the bytes go where the view is.
 */
export function roomIn(frame: Uint8Array): Uint8Array {
  const room = frame.subarray(0, roomBytesMax);
  if (room.buffer instanceof SharedArrayBuffer)
    Object.defineProperty(room, "buffer", standInBuffer);
  return room;
}

export class SocketReader {
  /** For the options of an outgoing socket. */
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
  /** It has read enough for this turn: one poll may bring hundreds of megabytes. */
  #rests = false;
  #socket: Socket | undefined;
  /** Nothing has arrived yet. */
  #isFresh = true;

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

  /** Delivers to the sink from now on. */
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
    if (!this.#rests) socket.resume();
  }

  /** The bytes have ended; the error if they ended inside a message. */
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
    return frame === undefined ? this.#scratch() : roomIn(frame);
  }

  /** Where bytes are read while no large frame is under way. */
  #scratch(): Uint8Array {
    if (readsInBackground) return Buffer.allocUnsafeSlow(scratchBytes);
    commonScratch ??= Buffer.allocUnsafeSlow(scratchBytes);
    return commonScratch;
  }

  #onRead(bytes: number, buffer: Uint8Array): boolean {
    if (this.#readsToFrame) this.#deliver(() => this.#parser.filled(bytes), bytes);
    else this.#push(buffer.subarray(0, bytes));
    return !(this.#paused || this.#rests);
  }

  #push(chunk: Uint8Array): void {
    const expectsTls = this.#isFresh && isTlsAlert(chunk);
    this.#isFresh = false;
    if (expectsTls) this.#sink?.onBadBytes(new TlsExpectedError());
    else this.#deliver(() => this.#parser.push(chunk), chunk.byteLength);
  }

  /** What was complete before a fault is delivered; then the fault. */
  #deliver(parse: () => void, bytes: number): void {
    let fault: unknown;
    try {
      parse();
    } catch (error) {
      fault = error;
    }
    const messages = this.#messages;
    this.#messages = [];
    this.#sink?.onFrames(messages, bytes);
    for (const [document] of messages) this.#documentBytes += document?.byteLength ?? 0;
    if (this.#documentBytes > this.#bytesPerTurn) this.#rest();
    if (fault !== undefined) this.#sink?.onBadBytes(fault);
  }

  #rest(): void {
    this.#documentBytes = 0;
    const socket = this.#socket;
    if (this.#rests || this.#paused || socket === undefined) return;
    this.#rests = true;
    socket.pause();
    setImmediate(() => {
      this.#rests = false;
      if (!this.#paused) socket.resume();
    });
  }
}

// Makes an accepted socket read into buffers of ours, as node's option `onread` does for sockets
// that connect. Node offers that to nobody else, so its own fields for it are found by their
// names; where a version of node has none, the socket delivers chunks as ever.

type OnRead = OnReadOpts & { buffer: () => Uint8Array };
type Fields = Record<symbol, unknown>;

/** What node's sockets hold of `onread`: the buffer, the callback, and what gives a buffer. */
const names = ["kBuffer", "kBufferCb", "kBufferGen"] as const;

let known: readonly symbol[] | undefined;

/**
 * To be called before the socket has delivered anything.
 *
 * @returns false if this version of node or this socket cannot; nothing has changed then
 */
export function readInPlace(socket: Socket, { buffer, callback }: OnRead): boolean {
  const handle = Reflect.get(socket, "_handle") as { useUserBuffer?: unknown } | null;
  if (typeof handle?.useUserBuffer !== "function" || socket.readableLength > 0) return false;
  known ??= fieldsOf(socket);
  const [kBuffer, kBufferCb, kBufferGen] = known;
  if (kBuffer === undefined || kBufferCb === undefined || kBufferGen === undefined) return false;
  const fields = socket as unknown as Fields;
  if (fields[kBuffer] !== null) return false;
  const first = buffer();
  fields[kBuffer] = first;
  fields[kBufferCb] = callback;
  fields[kBufferGen] = buffer;
  handle.useUserBuffer(first);
  return true;
}

function fieldsOf(socket: Socket): readonly symbol[] {
  const symbols = Object.getOwnPropertySymbols(socket);
  const found = names.map((name) => symbols.find(({ description }) => description === name));
  return found.every((symbol) => symbol !== undefined) ? found : [];
}
