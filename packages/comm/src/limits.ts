// Every bound of this package by name. Limits of the wire format itself are `wireLimits` in
// @acme/protocol.

const KiB = 2 ** 10;
const MiB = 2 ** 20;
const GiB = 2 ** 30;

const defaults = {
  /** A connection with more than this queued refuses the next message and is closed. */
  queuedBytes: GiB,
  /** `drained()` resolves at or below this. */
  drainedBytes: MiB,
  /** Unread messages after which a connection stops taking bytes from the network. */
  unreadMessages: 4096,
  /** The same in bytes. */
  unreadBytes: 64 * MiB,
  /** Documents of messages, which take time to read, after which others have their turn. */
  documentBytesPerTurn: MiB,
  /** Frames below this are gathered into one buffer for the operating system. */
  gatherFrameBytes: 16 * KiB,
  /** What a TLS socket encrypts at once. */
  tlsPieceBytes: 256 * KiB,
  connectTimeoutMs: 30_000,
  handshakeTimeoutMs: 10_000,
  /** After `close()`: a link is cut when nothing moves, or the peer does not end, for that long. */
  closeTimeoutMs: 5_000,
  /** Waiting connections of a listener that the operating system holds (dask's 2048). */
  backlog: 2048,
  /** Open connections of one rpc pool (dask's 512). */
  poolConnections: 512,
  /** Connections that a pool is making to one address at a time. */
  poolConnecting: 4,
  /** Calls that wait for a connection of the pool. */
  poolWaiting: 2 ** 20,
  /** For a connection that a pool was making when its call ended; the next call may have it. */
  poolLeftOverMs: 1_000,
  /** For the reply to a request that was withdrawn; then its connection is cut. */
  withdrawTimeoutMs: 5_000,
  /** Log entries of one kind that pass in one window; the others are counted. */
  logEntries: 20,
  logWindowMs: 10_000,
};

/** Bounds of connections, listeners and the rpc pool; the units are in the names. */
export type CommLimits = Readonly<typeof defaults>;

export const commLimits: CommLimits = Object.freeze(defaults);
