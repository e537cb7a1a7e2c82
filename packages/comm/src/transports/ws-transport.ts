// The WebSocket transport. A message is sent as one binary WebSocket message with the frame count, followed by one
// per frame. Messages that the `ws` library emits in the same tick are delivered as one batch. `connectWebSocket`,
// at the end, opens an outgoing `WsTransport`, and ws-upgrade.ts an incoming one.

import type { Socket } from "node:net";
import {
  type AcmeError,
  isAcmeError,
  WireFormatError,
  WsFrameAssembler,
  wireLimits,
  wsFrameCount,
} from "@acme/protocol";
import { type RawData, WebSocket } from "ws";
import { type Address, formatAddress, type Scheme } from "../address.js";
import { ConnectError, ConnectionClosedError } from "../errors.js";
import type { CommOptions, Frames, Transport, TransportSink } from "../types.js";
import { tlsClientOptions } from "./security.js";
import { SocketTransportBase, socketOptions } from "./socket-transport.js";

const smallFrameBytes = 64 * 2 ** 10;
const normalCloseCode = 1000;
const hourMs = 3_600_000;
const reasonBytesMax = 100;

/** Returns the `ws` options shared by clients and servers. */
export function wsOptions(options: CommOptions) {
  const maxPayload = options.wireLimits?.frameBytes ?? wireLimits.frameBytes;
  // The library's default close timeout would truncate a long queue, so `end` watches for stalls instead.
  return { perMessageDeflate: false, maxPayload, closeTimeout: hourMs } as const;
}

export class WsTransport extends SocketTransportBase implements Transport {
  readonly #ws: WebSocket;
  readonly #options: CommOptions;
  readonly #assembler: WsFrameAssembler;
  #sink: TransportSink | undefined;
  #messages: Frames[] = [];
  #bytes = 0;
  #isScheduled = false;
  #isClosed = false;
  #socketError: Error | undefined;
  #protocolError: unknown;

  /** Must be called before the WebSocket opens, since the first message may arrive with the upgrade. */
  constructor(ws: WebSocket, socket: Socket, scheme: Scheme, options: CommOptions) {
    super(socket, scheme);
    this.#ws = ws;
    this.#options = options;
    this.#assembler = new WsFrameAssembler(options.wireLimits);
    ws.on("message", (data, isBinary) => this.#onMessage(data, isBinary));
    ws.on("error", (error) => this.#onError(error));
    ws.on("close", () => this.#onClose());
  }

  get writableLength(): number {
    return this.#ws.bufferedAmount;
  }

  start(sink: TransportSink): void {
    this.#sink = sink;
    this.socket.on("drain", () => sink.onDrain());
    this.#schedule();
  }

  write(messages: readonly Frames[]): number {
    let bytes = 0;
    this.socket.cork();
    for (const frames of messages) {
      this.#ws.send(wsFrameCount(frames), sendOptions);
      // The frame count takes 8 bytes.
      bytes += 8;
      for (const frame of frames) {
        this.#ws.send(frame, sendOptions);
        bytes += frame.byteLength;
      }
    }
    this.socket.uncork();
    return bytes;
  }

  pause(): void {
    this.#ws.pause();
  }

  resume(): void {
    this.#ws.resume();
  }

  end(reason: string, timeoutMs: number): void {
    this.socket.setTimeout(timeoutMs, () => this.#ws.terminate());
    const text = Buffer.from(reason)
      .subarray(0, reasonBytesMax)
      .toString()
      .replaceAll("\ufffd", "");
    this.#ws.close(normalCloseCode, text);
  }

  destroy(): void {
    this.#ws.terminate();
  }

  #onMessage(data: RawData, isBinary: boolean): void {
    if (this.#protocolError !== undefined) return;
    try {
      if (!isBinary) throw new WireFormatError("a text message on the websocket");
      const bytes = data as Buffer;
      this.#bytes += bytes.byteLength;
      const frames = this.#assembler.push(bytes);
      if (frames === undefined) return;
      this.#messages.push(this.#copyToAllocated(frames));
    } catch (error) {
      this.#protocolError = error;
    }
    this.#schedule();
  }

  /** Copies large payload frames into memory from the `allocate` option, if that is set. */
  #copyToAllocated(frames: Uint8Array[]): Frames {
    const { allocate } = this.#options;
    if (allocate === undefined) return frames;
    return frames.map((frame, index) => {
      if (index === 0 || frame.byteLength <= smallFrameBytes) return frame;
      const memory = allocate(frame.byteLength);
      memory.set(frame);
      return memory;
    });
  }

  /** Schedules delivery for the next tick, by which time the library has emitted all messages of a chunk. */
  #schedule(): void {
    if (this.#isScheduled || this.#sink === undefined) return;
    this.#isScheduled = true;
    process.nextTick(() => {
      this.#isScheduled = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    const messages = this.#messages;
    const bytes = this.#bytes;
    this.#messages = [];
    this.#bytes = 0;
    if (messages.length > 0 || bytes > 0) this.#sink?.onFrames(messages, bytes);
    if (this.#protocolError !== undefined) this.#sink?.onInvalidData(this.#protocolError);
    if (this.#isClosed) this.#sink?.onEnd(this.#endError());
  }

  #onError(error: Error & { code?: string }): void {
    this.#socketError = error;
    if (!error.code?.startsWith("WS_ERR_")) return;
    this.#protocolError ??= new WireFormatError(error.message, { cause: error });
    this.#schedule();
  }

  #onClose(): void {
    this.#isClosed = true;
    this.#schedule();
  }

  #endError(): AcmeError | undefined {
    if (this.#socketError !== undefined) {
      return new ConnectionClosedError(this.peerAddress, this.#socketError.message, {
        cause: this.#socketError,
      });
    }
    try {
      this.#assembler.end();
    } catch (error) {
      if (isAcmeError(error)) return error;
      throw error;
    }
    return undefined;
  }
}

const sendOptions = { binary: true, compress: false } as const;

/** Makes one attempt to connect to an IP address. Rejects with Node's error or the signal's reason. */
export function connectWebSocket(
  address: Address,
  options: CommOptions,
  signal: AbortSignal,
): Promise<WsTransport> {
  const url = formatAddress(address.scheme, address.host, address.port);
  const tls = address.scheme === "wss" ? tlsClientOptions(options.security!) : {};
  const ws = new WebSocket(url, { ...wsOptions(options), ...tls, generateMask: zeroMask });
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      reject(signal.reason);
      ws.terminate();
    };
    signal.addEventListener("abort", onAbort, { once: true });
    // All attempts share the signal, so listeners would pile up on it.
    ws.once("close", () => signal.removeEventListener("abort", onAbort));
    ws.once("error", reject);
    ws.once("unexpected-response", (_request, response) => {
      reject(new ConnectError(url, `the server answered with HTTP ${response.statusCode}`));
      ws.terminate();
    });
    // Create the transport now, since the server's first message may arrive with the upgrade response.
    ws.once("upgrade", ({ socket }) => {
      socket.setKeepAlive(true, socketOptions.keepAliveInitialDelay);
      const transport = new WsTransport(ws, socket, address.scheme, options);
      ws.once("open", () => {
        signal.removeEventListener("abort", onAbort);
        resolve(transport);
      });
    });
  });
}

/**
 * Uses an all-zero mask, which is valid and avoids the 15 ns per byte that masking costs in JavaScript.
 * Masking only protects proxies from malicious web pages, and our peers are not browsers.
 */
function zeroMask(mask: Buffer): void {
  mask.fill(0);
}
