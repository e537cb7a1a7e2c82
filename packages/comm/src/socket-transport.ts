// tcp and tls as a transport: frames with length words, gathered writes, node's own back-pressure.
// TCP_USER_TIMEOUT, which dask sets, does not exist in node: a peer that vanishes without a word is
// noticed by keepalive or by whoever expects heartbeats.
import type { OnReadOpts, Socket } from "node:net";
import { TLSSocket } from "node:tls";
import {
  type AcmeError,
  FrameParser,
  frameHeader,
  isAcmeError,
  type WireFormatError,
} from "@acme/protocol";
import { formatAddress, type Scheme } from "./address.js";
import { ConnectionClosedError, TlsExpectedError } from "./errors.js";
import { commLimits } from "./limits.js";
import { isTlsAlert } from "./security.js";
import type { CommOptions, Frames, Transport, TransportSink } from "./types.js";

/** Small messages leave at once; the first probe of an idle peer after a quarter of dask's 30 s. */
export const socketOptions = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 7_000,
} as const;

export class SocketTransport implements Transport {
  readonly peerAddress: string;
  readonly localAddress: string;
  readonly #socket: Socket;
  readonly #reader: SocketReader;
  readonly #gatherFrameBytes: number;
  #error: Error | undefined;
  #paused = false;

  constructor(socket: Socket, scheme: Scheme, reader: SocketReader, options: CommOptions) {
    this.#socket = socket;
    this.#reader = reader;
    this.#gatherFrameBytes = options.limits?.gatherFrameBytes ?? commLimits.gatherFrameBytes;
    this.peerAddress = endAddress(scheme, socket.remoteAddress, socket.remotePort);
    this.localAddress = endAddress(scheme, socket.localAddress, socket.localPort);
    if (socket instanceof TLSSocket) writeInPieces(socket);
    // Before anything else can happen to it: an error without listener would end the process.
    socket.on("error", (error) => {
      this.#error = error;
    });
  }

  get writableLength(): number {
    return this.#socket.writableLength;
  }

  start(sink: TransportSink): void {
    this.#reader.start(this.#socket, sink);
    this.#socket.on("drain", () => sink.onDrain());
    // Before node's own listener, which ends the sending side as well.
    this.#socket.prependListener("end", () => sink.onEnding());
    this.#socket.on("close", () => sink.onEnd(this.#endError()));
    if (this.#socket.destroyed) queueMicrotask(() => sink.onEnd(this.#endError()));
  }

  write(messages: readonly Frames[]): number {
    if (!this.#socket.writable) return 0;
    const chunks = gather(messages, this.#gatherFrameBytes);
    let bytes = 0;
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) {
      bytes += chunk.byteLength;
      this.#socket.write(chunk);
    }
    if (chunks.length > 1) this.#socket.uncork();
    return bytes;
  }

  pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#reader.pause(this.#socket);
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#reader.resume(this.#socket);
  }

  onStall(stallMs: number, callback: () => void): () => void {
    return watchForStall(this.#socket, stallMs, callback);
  }

  keepAlive(yes: boolean): void {
    if (yes) this.#socket.ref();
    else this.#socket.unref();
  }

  end(_reason: string, timeoutMs: number): void {
    const socket = this.#socket;
    const cut = (): void => void socket.destroy();
    // Node's own limit counts a queue that shrinks as activity.
    socket.setTimeout(timeoutMs, cut);
    socket.end(() => {
      const timer = setTimeout(cut, timeoutMs);
      socket.once("close", () => clearTimeout(timer));
    });
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #endError(): AcmeError | undefined {
    if (this.#error !== undefined) {
      return new ConnectionClosedError(this.peerAddress, this.#error.message, {
        cause: this.#error,
      });
    }
    return this.#reader.end();
  }
}

/** Node's own limit also sees one large write leave bit by bit, which no counter of a socket shows. */
export function watchForStall(socket: Socket, stallMs: number, callback: () => void): () => void {
  socket.setTimeout(stallMs, callback);
  return () => void socket.setTimeout(0, callback);
}

function endAddress(scheme: Scheme, host: string | undefined, port: number | undefined): string {
  return formatAddress(scheme, host ?? "unknown", port ?? 0);
}

// Has a TLS socket write what is large piece by piece. Node encrypts all that it is given before it
// sends any of it, in one call that fails beyond 2 GiB, and joins what waits into one copy first.

type Done = (error?: Error | null) => void;

/** What streams call to write, by names that node documents. */
interface Writes {
  _write(chunk: Uint8Array, encoding: BufferEncoding, done: Done): void;
  _writev(chunks: readonly { chunk: Uint8Array }[], done: Done): void;
}

/** Holds for whatever is written from now on. */
export function writeInPieces(socket: TLSSocket): void {
  const writes = socket as unknown as Writes;
  const { _write: write, _writev: writeMany } = writes;
  const { tlsPieceBytes } = commLimits;
  const writeAll = (all: readonly Uint8Array[], done: Done): void => {
    const pieces = piecesOf(all, tlsPieceBytes);
    // A loop, since a piece may be written at once, and there can be thousands.
    const go = (): void => {
      for (let isWritten = true; isWritten; ) {
        const { value: piece } = pieces.next();
        if (piece === undefined) {
          done();
          return;
        }
        let isWaiting = false;
        isWritten = false;
        write.call(socket, piece, "buffer" as BufferEncoding, (error) => {
          if (error) done(error);
          else if (isWaiting) go();
          else isWritten = true;
        });
        isWaiting = true;
      }
    };
    go();
  };
  writes._write = (chunk, encoding, done) => {
    if (chunk.byteLength <= tlsPieceBytes) write.call(socket, chunk, encoding, done);
    else writeAll([chunk], done);
  };
  writes._writev = (chunks, done) => {
    const bytes = chunks.reduce((sum, { chunk }) => sum + chunk.byteLength, 0);
    if (bytes <= tlsPieceBytes) writeMany.call(socket, chunks, done);
    else
      writeAll(
        Array.from(chunks, ({ chunk }) => chunk),
        done,
      );
  };
}

function* piecesOf(all: readonly Uint8Array[], bytes: number): Generator<Uint8Array, undefined> {
  for (const one of all) {
    for (let at = 0; at < one.byteLength; at += bytes) yield one.subarray(at, at + bytes);
  }
}

// Messages of one turn to the fewest buffers for the operating system: small frames are copied
// together with their headers, large ones go as they are.

/** Gathered buffers end here, so that one turn never asks for one huge allocation. */
const gatheredBytesMax = 2 ** 20;

/**
 * @param messages - frames of each message
 * @param gatherFrameBytes - frames below this are copied
 * @returns buffers to write, in order
 */
function gather(messages: readonly Frames[], gatherFrameBytes: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let run: Uint8Array[] = [];
  let runBytes = 0;
  const endRun = (): void => {
    if (run.length > 0) chunks.push(run.length === 1 ? run[0]! : Buffer.concat(run, runBytes));
    run = [];
    runBytes = 0;
  };
  const add = (piece: Uint8Array): void => {
    if (piece.byteLength >= gatherFrameBytes) {
      endRun();
      chunks.push(piece);
      return;
    }
    if (piece.byteLength === 0) return;
    run.push(piece);
    runBytes += piece.byteLength;
    if (runBytes >= gatheredBytesMax) endRun();
  };
  for (const frames of messages) {
    add(frameHeader(frames));
    for (const frame of frames) add(frame);
  }
  endRun();
  return chunks;
}

// Bytes of one socket to messages. A socket reads straight into the payload frame being filled
// (node's `onread`); one that cannot delivers chunks, which costs a copy and memory for each.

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
