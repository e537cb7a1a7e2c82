// `SocketTransport` is the TCP and TLS transport: length-prefixed frames, coalesced writes, and Node's own
// backpressure. Node cannot set TCP_USER_TIMEOUT as Dask does, so a vanished peer is detected only by keepalive or
// missing heartbeats.

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { type AcmeError, frameHeader } from "@acme/protocol";
import { formatAddress, type Scheme } from "../address.js";
import { ConnectionClosedError } from "../errors.js";
import { commLimits } from "../limits.js";
import type { CommOptions, Frames, Transport, TransportSink } from "../types.js";
import type { SocketReader } from "./socket-reader.js";

/** Sends small messages without delay, and starts keepalive probes after about a quarter of Dask's 30 s timeout. */
export const socketOptions = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 7_000,
} as const;

/** Base class of the TCP, TLS and WebSocket transports, which all wrap a connected socket. */
export abstract class SocketTransportBase {
  readonly peerAddress: string;
  readonly localAddress: string;
  protected readonly socket: Socket;

  constructor(socket: Socket, scheme: Scheme) {
    this.socket = socket;
    this.peerAddress = endpointAddress(scheme, socket.remoteAddress, socket.remotePort);
    this.localAddress = endpointAddress(scheme, socket.localAddress, socket.localPort);
    if (socket instanceof TLSSocket) writeInPieces(socket);
  }

  /** Uses Node's socket timeout, which sees progress within one large write, unlike the socket's counters. */
  onStall(stallMs: number, callback: () => void): () => void {
    this.socket.setTimeout(stallMs, callback);
    return () => void this.socket.setTimeout(0, callback);
  }

  keepAlive(shouldKeepAlive: boolean): void {
    if (shouldKeepAlive) this.socket.ref();
    else this.socket.unref();
  }
}

export class SocketTransport extends SocketTransportBase implements Transport {
  readonly #reader: SocketReader;
  readonly #gatherFrameBytes: number;
  #error: Error | undefined;
  #paused = false;

  constructor(socket: Socket, scheme: Scheme, reader: SocketReader, options: CommOptions) {
    super(socket, scheme);
    this.#reader = reader;
    this.#gatherFrameBytes = options.limits?.gatherFrameBytes ?? commLimits.gatherFrameBytes;
    // Attach this at once, because an error event without a listener would crash the process.
    socket.on("error", (error) => {
      this.#error = error;
    });
  }

  get writableLength(): number {
    return this.socket.writableLength;
  }

  start(sink: TransportSink): void {
    this.#reader.start(this.socket, sink);
    this.socket.on("drain", () => sink.onDrain());
    // Run before Node's own listener, which also closes the writable side.
    this.socket.prependListener("end", () => sink.onPeerEnd());
    this.socket.on("close", () => sink.onEnd(this.#endError()));
    if (this.socket.destroyed) queueMicrotask(() => sink.onEnd(this.#endError()));
  }

  write(messages: readonly Frames[]): number {
    if (!this.socket.writable) return 0;
    const chunks = coalesceFrames(messages, this.#gatherFrameBytes);
    let bytes = 0;
    if (chunks.length > 1) this.socket.cork();
    for (const chunk of chunks) {
      bytes += chunk.byteLength;
      this.socket.write(chunk);
    }
    if (chunks.length > 1) this.socket.uncork();
    return bytes;
  }

  pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#reader.pause(this.socket);
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#reader.resume(this.socket);
  }

  end(_reason: string, timeoutMs: number): void {
    const socket = this.socket;
    const destroySocket = (): void => void socket.destroy();
    // Node's socket timeout does not fire while the write queue is shrinking.
    socket.setTimeout(timeoutMs, destroySocket);
    socket.end(() => {
      const timer = setTimeout(destroySocket, timeoutMs);
      socket.once("close", () => clearTimeout(timer));
    });
  }

  destroy(): void {
    this.socket.destroy();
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

export const endpointAddress = (scheme: Scheme, host = "unknown", port = 0): string =>
  formatAddress(scheme, host, port);

// The code below splits large writes to a TLS socket into pieces. Otherwise Node copies all pending data
// into one buffer, and encrypts it all before sending any, in a single call that fails beyond 2 GiB.

type WriteCallback = (error?: Error | null) => void;

/** The documented methods through which a Node stream writes. */
interface WritableInternals {
  _write(chunk: Uint8Array, encoding: BufferEncoding, done: WriteCallback): void;
  _writev(chunks: readonly { chunk: Uint8Array }[], done: WriteCallback): void;
}

/** Patches a socket so that later writes are split into pieces of at most `tlsPieceBytes`. */
function writeInPieces(socket: TLSSocket): void {
  const internals = socket as unknown as WritableInternals;
  const { _write: write, _writev: writeMany } = internals;
  const { tlsPieceBytes } = commLimits;
  const writeAll = (buffers: readonly Uint8Array[], done: WriteCallback): void => {
    const pieces = splitIntoPieces(buffers, tlsPieceBytes);
    // Loop instead of recursing, since thousands of pieces may complete synchronously.
    const writeNext = (): void => {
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
          else if (isWaiting) writeNext();
          else isWritten = true;
        });
        isWaiting = true;
      }
    };
    writeNext();
  };
  internals._write = (chunk, encoding, done) => {
    if (chunk.byteLength <= tlsPieceBytes) write.call(socket, chunk, encoding, done);
    else writeAll([chunk], done);
  };
  internals._writev = (chunks, done) => {
    const bytes = chunks.reduce((sum, { chunk }) => sum + chunk.byteLength, 0);
    if (bytes <= tlsPieceBytes) writeMany.call(socket, chunks, done);
    else
      writeAll(
        Array.from(chunks, ({ chunk }) => chunk),
        done,
      );
  };
}

function* splitIntoPieces(
  buffers: readonly Uint8Array[],
  bytes: number,
): Generator<Uint8Array, undefined> {
  for (const buffer of buffers) {
    for (let at = 0; at < buffer.byteLength; at += bytes) yield buffer.subarray(at, at + bytes);
  }
}

// The code below combines one turn's messages into as few buffers as possible. Small frames are copied
// together with their headers, and large frames are written without copying.

/** Size limit of a combined buffer, which avoids huge allocations. */
const gatheredBytesMax = 2 ** 20;

/**
 * Returns the buffers to write for some messages, in order.
 *
 * @param gatherFrameBytes - frames smaller than this are copied
 */
function coalesceFrames(messages: readonly Frames[], gatherFrameBytes: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let smallFrames: Uint8Array[] = [];
  let smallBytes = 0;
  const flushSmallFrames = (): void => {
    if (smallFrames.length > 0)
      chunks.push(
        smallFrames.length === 1 ? smallFrames[0]! : Buffer.concat(smallFrames, smallBytes),
      );
    smallFrames = [];
    smallBytes = 0;
  };
  const add = (piece: Uint8Array): void => {
    if (piece.byteLength >= gatherFrameBytes) {
      flushSmallFrames();
      chunks.push(piece);
      return;
    }
    if (piece.byteLength === 0) return;
    smallFrames.push(piece);
    smallBytes += piece.byteLength;
    if (smallBytes >= gatheredBytesMax) flushSmallFrames();
  };
  for (const frames of messages) {
    add(frameHeader(frames));
    for (const frame of frames) add(frame);
  }
  flushSmallFrames();
  return chunks;
}
