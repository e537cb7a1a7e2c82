// Every bound of this package by name. Limits of the wire format itself are `wireLimits` in
// @acme/protocol.

const KiB = 2 ** 10;
const MiB = 2 ** 20;
const GiB = 2 ** 30;

/** Bounds of connections, listeners and the rpc pool; the units are in the names. */
export interface CommLimits {
  /** A connection with more than this queued refuses the next message and is closed. */
  readonly queuedBytes: number;
  /** `drained()` resolves at or below this. */
  readonly drainedBytes: number;
  /** Unread messages after which a connection stops taking bytes from the network. */
  readonly unreadMessages: number;
  /** The same in bytes. */
  readonly unreadBytes: number;
  /** Documents of messages, which take time to read, after which others have their turn. */
  readonly documentBytesPerTurn: number;
  /** Frames below this are gathered into one buffer for the operating system. */
  readonly gatherFrameBytes: number;
  /** What a TLS socket encrypts at once. */
  readonly tlsPieceBytes: number;
  readonly connectTimeoutMs: number;
  readonly handshakeTimeoutMs: number;
  /** After `close()`: a link is cut when nothing moves, or the peer does not end, for that long. */
  readonly closeTimeoutMs: number;
  /** Waiting connections of a listener that the operating system holds (dask's 2048). */
  readonly backlog: number;
  /** Open connections of one rpc pool (dask's 512). */
  readonly poolConnections: number;
  /** Connections that a pool is making to one address at a time. */
  readonly poolConnecting: number;
  /** Calls that wait for a connection of the pool. */
  readonly poolWaiting: number;
  /** For a connection that a pool was making when its call ended; the next call may have it. */
  readonly poolLeftOverMs: number;
  /** For the reply to a request that was withdrawn; then its connection is cut. */
  readonly withdrawTimeoutMs: number;
  /** Log entries of one kind that pass in one window; the others are counted. */
  readonly logEntries: number;
  readonly logWindowMs: number;
}

export const commLimits: CommLimits = Object.freeze({
  queuedBytes: GiB,
  drainedBytes: MiB,
  unreadMessages: 4096,
  unreadBytes: 64 * MiB,
  documentBytesPerTurn: MiB,
  gatherFrameBytes: 16 * KiB,
  tlsPieceBytes: 256 * KiB,
  connectTimeoutMs: 30_000,
  handshakeTimeoutMs: 10_000,
  closeTimeoutMs: 5_000,
  backlog: 2048,
  poolConnections: 512,
  poolConnecting: 4,
  poolWaiting: 2 ** 20,
  poolLeftOverMs: 1_000,
  withdrawTimeoutMs: 5_000,
  logEntries: 20,
  logWindowMs: 10_000,
});
