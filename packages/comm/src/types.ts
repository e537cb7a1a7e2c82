// The types of connections, listeners, transports, credentials and log entries.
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

/** Allocates a buffer of exactly `bytes` for a payload frame larger than 64 KiB. It may be shared memory. */
export type Allocate = (bytes: number) => Uint8Array;

/** A log entry about a connection. */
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
  /** Whether to decode floats with integer values as `WholeFloat`, so that they stay floats if sent on to Python. */
  keepsFloats?: boolean | undefined;
  onLog?: OnLog | undefined;
  /** Overrides of `commLimits` for this connection. */
  limits?: Partial<CommLimits> | undefined;
  /** Overrides of `wireLimits` for this connection. */
  wireLimits?: Partial<WireLimits> | undefined;
}

export interface ConnectOptions extends CommOptions {
  /** Total timeout for the DNS lookup, connection, TLS and handshake; default `limits.connectTimeoutMs`. */
  timeoutMs?: number | undefined;
  signal?: AbortSignal | undefined;
  /** Whether to retry a refused connection with backoff until the timeout; default false. */
  retry?: boolean | undefined;
}

export interface ListenOptions extends CommOptions {
  /** Called with each connection whose handshake is done. */
  onConnection: (connection: Connection) => void;
  /** Takes the place of `security`. It is called when the first peer connects to an encrypted port. */
  getSecurity?: (() => Promise<Security>) | undefined;
}

/** A server that accepts connections; created by {@link listen}. */
export interface Listener {
  /** The address to connect to. It has a real IP address and port, even for a wildcard listener. */
  readonly address: string;
  /** All addresses of the listener, starting with `address`. A wildcard listener has several. */
  readonly addresses: readonly string[];
  /** Lets the process exit while the listener is open. */
  unref(): void;
  /** Stops accepting connections. Existing connections stay open. */
  close(): Promise<void>;
}

/** Why a connection ended. */
export interface CloseInfo {
  /** Whether this side, the peer or an error closed the connection. */
  readonly by: "us" | "peer" | "error";
  readonly reason: string;
  /** Present when `by` is `"error"`. */
  readonly error?: AcmeError | undefined;
}

/** The total traffic of a connection, including the handshake. */
export interface ConnectionCounters {
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly messagesSent: number;
  readonly messagesReceived: number;
}

/**
 * An ordered, bidirectional message channel. Messages are encoded with the wire codec of `@acme/protocol`,
 * so maps arrive as `Map`s.
 */
export interface Connection {
  /** The peer's `scheme://ip:port`. For an accepted connection, the port is ephemeral. */
  readonly peerAddress: string;
  readonly localAddress: string;
  /** Whether the peer announced acme's protocol in its handshake. False for Dask's peers. */
  readonly isAcmePeer: boolean;
  /** The peer's release of acme. Undefined for Dask's peers. */
  readonly peerRelease: string | undefined;
  readonly isOpen: boolean;
  readonly closed: Promise<CloseInfo>;
  readonly counters: ConnectionCounters;
  /** Bytes that were sent but not yet handed to the operating system. */
  readonly writableLength: number;
  /** Messages that arrived and were neither read nor given to a callback. */
  readonly unreadCount: number;
  /**
   * Encodes and queues a message. All messages queued in one event-loop turn are sent together.
   *
   * @throws WireFormatError before anything is queued, ConnectionClosedError, LimitError
   */
  send(message: WireValue | object): void;
  /** Queues an encoded message (frame 0 is its msgpack body). The frames must not change afterwards. */
  sendEncoded(frames: readonly Uint8Array[]): void;
  /** Like `sendEncoded`, but flushes the queue immediately. Meant for use at the end of a turn. */
  writeEncoded(frames: readonly Uint8Array[]): void;
  /** Raises `limits.queuedBytes` by `bytes`, for a peer that is expected to receive large bursts. */
  allowQueued(bytes: number): void;
  /** Resolves when at most `limits.drainedBytes` are queued, or the connection has ended. */
  drained(): Promise<void>;
  /**
   * Delivers messages to a callback, in one batch per network read, starting with those that have already
   * arrived. Replaces any previous callback.
   */
  onMessages(callback: (messages: WireValue[]) => void): void;
  /**
   * Reads the next message. Cannot be combined with `onMessages`.
   *
   * @throws ConnectionClosedError if the connection has closed and no messages remain
   */
  read(): Promise<WireValue>;
  /** Stops taking bytes from the network until {@link resume}; the peer's writes will stall. */
  pause(): void;
  resume(): void;
  /** Lets the process exit while the connection is open. */
  unref(): void;
  /** Undoes {@link unref}. */
  ref(): void;
  /** Sends the queued messages and closes the connection. Safe to call twice. */
  close(options?: { reason?: string | undefined }): Promise<CloseInfo>;
  /** Closes the connection immediately, discarding queued messages. */
  abort(reason?: string): void;
  /**
   * Calls back after `stallMs` without any bytes sent or received. Returns a function that cancels the
   * watch. Only one watch may be active at a time.
   */
  onStall(stallMs: number, callback: () => void): () => void;
}

/** The frames of one encoded message. Frame 0 is the msgpack body, and the rest are payloads. */
export type Frames = readonly Uint8Array[];

/** The callbacks through which a transport notifies its connection. */
export interface TransportSink {
  /** All messages completed by one chunk from the network, and the chunk's size. */
  onFrames(messages: Frames[], bytes: number): void;
  /** Called when queued bytes have been sent, so that `writableLength` may have dropped. */
  onDrain(): void;
  /** Called with a WireFormatError or LimitError for invalid data. The sink must close the transport. */
  onInvalidData(error: unknown): void;
  /** Called when the peer has finished sending. This is the last chance to write queued messages. */
  onPeerEnd(): void;
  /** Called once, last of all, when the transport has closed. There is no error if it closed cleanly. */
  onEnd(error?: AcmeError): void;
}

/** Moves encoded messages over one link, in order. */
export interface Transport {
  readonly peerAddress: string;
  readonly localAddress: string;
  /** Bytes passed to `write` that have not been sent yet. */
  readonly writableLength: number;
  /** Begins to deliver to the sink; called once. */
  start(sink: TransportSink): void;
  /** Writes the messages of one turn, and returns their size on the wire. */
  write(messages: readonly Frames[]): number;
  pause(): void;
  resume(): void;
  /** Sets whether the transport keeps the process alive, which it does initially. */
  keepAlive(shouldKeepAlive: boolean): void;
  /** See {@link Connection.onStall}. */
  onStall(stallMs: number, callback: () => void): () => void;
  /**
   * Closes the transport after all written data has been sent, however long that takes. Destroys it if the
   * peer stops reading, or does not close its side, for `timeoutMs`.
   */
  end(reason: string, timeoutMs: number): void;
  /** Closes the transport immediately. */
  destroy(): void;
}

/** A listener's callback for each new transport. */
export type Accept = (transport: Transport) => void;

/** A listener's callback for each accepted socket. */
export type OnSocket = (socket: Socket) => void;
