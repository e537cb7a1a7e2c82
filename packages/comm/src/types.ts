// The shapes that other packages hold on to: connection, listener, security, log entries.
// Only types; how a transport moves bytes is the business of the transports.
import type { Socket } from "node:net";
import type { AcmeError, WireLimits, WireValue } from "@acme/protocol";
import type { CommLimits } from "./limits.js";

/** Credentials for mutual TLS, as PEM text. */
export interface Security {
  /** CA certificate that must have signed the peer's certificate; several may be concatenated. */
  readonly ca?: string | undefined;
  /** Certificate of this peer. */
  readonly cert?: string | undefined;
  /** Private key of this peer. */
  readonly key?: string | undefined;
  /** Whether to refuse unencrypted `tcp://` and `ws://` addresses. */
  readonly requireEncryption?: boolean | undefined;
}

/** Gives memory for a payload frame of more than 64 KiB, exactly so long; may be shared memory. */
export type Allocate = (bytes: number) => Uint8Array;

/** One thing worth telling an operator; the caller decides where it goes. */
export interface CommLogEntry {
  readonly level: "info" | "warn" | "error";
  /** Stable name of what happened, such as `"bad-message"` or `"plaintext-on-tls"`. */
  readonly event: string;
  readonly message: string;
  readonly peerAddress: string;
  readonly error?: Error | undefined;
}

export type OnLog = (entry: CommLogEntry) => void;

/** Options that {@link connect} and {@link listen} share. */
export interface CommOptions {
  security?: Security | undefined;
  allocate?: Allocate | undefined;
  /** Floats that are whole arrive as `WholeFloat`, for who passes values on to Python. */
  keepsFloats?: boolean | undefined;
  onLog?: OnLog | undefined;
  /** Bounds of this connection; what is left out has the default of `commLimits`. */
  limits?: Partial<CommLimits> | undefined;
  /** Bounds of the wire format; what is left out has the default of `wireLimits`. */
  wireLimits?: Partial<WireLimits> | undefined;
}

export interface ConnectOptions extends CommOptions {
  /** For look-up, connecting, TLS and handshake together; default `limits.connectTimeoutMs`. */
  timeoutMs?: number | undefined;
  signal?: AbortSignal | undefined;
  /** Try again with back-off while the peer refuses, until the time is up; default false. */
  retry?: boolean | undefined;
}

export interface ListenOptions extends CommOptions {
  /** Called with each connection whose handshake is done. */
  onConnection: (connection: Connection) => void;
}

/** Something that accepts connections; made by {@link listen}. */
export interface Listener {
  /** Where to reach it: numeric IP and real port, also when it listens on a wildcard. */
  readonly address: string;
  /** All addresses that reach it; more than one for a wildcard. The first is `address`. */
  readonly addresses: readonly string[];
  /** The process may end although somebody could still connect. */
  unref(): void;
  /** Stops accepting. Connections that exist live on. */
  close(): Promise<void>;
}

/** Why a connection ended. */
export interface CloseInfo {
  /** Who ended it: this side, the peer, or an error on the way. */
  readonly by: "us" | "peer" | "error";
  readonly reason: string;
  /** Present when `by` is `"error"`. */
  readonly error?: AcmeError | undefined;
}

/** What passed through a connection so far, the handshake included. */
export interface ConnectionCounters {
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly messagesSent: number;
  readonly messagesReceived: number;
}

/**
 * One ordered message channel each way. Messages are whatever the wire codec of `@acme/protocol`
 * takes; they arrive as it decodes them (maps are `Map`s).
 */
export interface Connection {
  /** `scheme://ip:port` of the other end of the socket (for an accepted one: a passing port). */
  readonly peerAddress: string;
  readonly localAddress: string;
  /** The peer said in its handshake that it is one of ours; dask's peers are not. */
  readonly isAcmePeer: boolean;
  readonly isOpen: boolean;
  readonly closed: Promise<CloseInfo>;
  readonly counters: ConnectionCounters;
  /** Bytes that were sent but not yet handed to the operating system. */
  readonly writableLength: number;
  /** Messages that arrived and were neither read nor given to a callback. */
  readonly unreadCount: number;
  /** Encodes once and queues; everything queued in one event-loop turn leaves together.
   * @throws WireFormatError before anything is queued, ConnectionClosedError, LimitError */
  send(message: WireValue | object): void;
  /** Queues an encoded message (frame 0 is the document); frames must not change afterwards. */
  sendEncoded(frames: readonly Uint8Array[]): void;
  /** The same, but it leaves at once, after what was queued before: for the end of a turn. */
  writeEncoded(frames: readonly Uint8Array[]): void;
  /** Raises `limits.queuedBytes` by so much, once it is known that this peer is sent more at a time. */
  allowQueued(bytes: number): void;
  /** Resolves when at most `limits.drainedBytes` are queued, or the connection has ended. */
  drained(): Promise<void>;
  /**
   * From now on every batch (all messages of one chunk from the network) goes to the callback,
   * beginning with what has already arrived. At most one callback; it replaces an earlier one.
   */
  onMessages(callback: (messages: WireValue[]) => void): void;
  /** The next message, for conversations one at a time. Not together with `onMessages`.
   * @throws ConnectionClosedError when it has ended and nothing is left to read */
  read(): Promise<WireValue>;
  /** Stops taking bytes from the network until {@link resume}; the peer's writes will stall. */
  pause(): void;
  resume(): void;
  /** The process may end although the connection is open, as with node's own sockets. */
  unref(): void;
  /** Undoes {@link unref}. */
  ref(): void;
  /** Sends what is queued, then ends. Resolves when it has ended; safe to call again. */
  close(options?: { reason?: string | undefined }): Promise<CloseInfo>;
  /** Ends at once; what is queued is lost. */
  abort(reason?: string): void;
  /** Calls back when no byte has come or gone for so long. Returns what ends the watch; one at a time. */
  onStall(stallMs: number, callback: () => void): () => void;
}

/** The frames of one encoded message; frame 0 is its document. */
export type Frames = readonly Uint8Array[];

/** What a transport tells its connection. */
export interface TransportSink {
  /** All messages completed by one chunk from the network, and the chunk's size. */
  onFrames(messages: Frames[], bytes: number): void;
  /** Queued bytes have left; look at `writableLength` again. */
  onDrain(): void;
  /** The bytes cannot be messages (WireFormatError or LimitError). The sink ends the transport. */
  onBadBytes(error: unknown): void;
  /** The peer sends no more; what is queued must be written now or never. */
  onEnding(): void;
  /** It is over, told once and last; with an error unless the peer ended it properly. */
  onEnd(error?: AcmeError): void;
}

/** Moves encoded messages over one link, in order. */
export interface Transport {
  readonly peerAddress: string;
  readonly localAddress: string;
  /** Bytes taken by `write` that have not left yet. */
  readonly writableLength: number;
  /** Begins to deliver to the sink; called once. */
  start(sink: TransportSink): void;
  /** Takes the messages of one turn and returns the bytes that they are on the wire. */
  write(messages: readonly Frames[]): number;
  pause(): void;
  resume(): void;
  /** Whether the process stays alive for it; at first it does. */
  keepAlive(yes: boolean): void;
  /** See {@link Connection.onStall}. */
  onStall(stallMs: number, callback: () => void): () => void;
  /**
   * Ends after what was written has left. A long queue may take its time; a peer that takes
   * nothing, or does not end in turn, is cut after the time limit.
   */
  end(reason: string, timeoutMs: number): void;
  /** Ends at once. */
  destroy(): void;
}

/** What a listener does with each connection. */
export type Accept = (transport: Transport) => void;

/** What a listener does with each socket. */
export type Take = (socket: Socket) => void;
