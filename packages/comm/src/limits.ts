// The limits and timeouts of this package. For limits of the wire format, see `wireLimits` in
// @acme/protocol.

const KiB = 2 ** 10;
const MiB = 2 ** 20;
const GiB = 2 ** 30;

const defaults = {
  /** A connection with more than this queued refuses the next message and is closed. */
  queuedBytes: GiB,
  /** `drained()` resolves at or below this. */
  drainedBytes: MiB,
  /** A connection stops reading from the network when it holds this many unread messages. */
  unreadMessages: 4096,
  /** A connection also stops reading when its unread messages reach this size. */
  unreadBytes: 64 * MiB,
  /** Bytes of msgpack that a connection decodes before it yields to the event loop. */
  documentBytesPerTurn: MiB,
  /** Frames smaller than this are copied into one buffer before they are written. */
  gatherFrameBytes: 16 * KiB,
  /** The most data that a TLS socket encrypts at once. */
  tlsPieceBytes: 256 * KiB,
  connectTimeoutMs: 30_000,
  handshakeTimeoutMs: 10_000,
  /** After `close()`, the socket is destroyed if writing stalls, or the peer does not close, for this long. */
  closeTimeoutMs: 5_000,
  /** The listen backlog, as in Dask. */
  backlog: 2048,
  /** Maximum open connections per RPC pool, as in Dask. */
  poolConnections: 512,
  /** Maximum connections that a pool opens to one address at the same time. */
  poolConnecting: 4,
  /** Maximum calls waiting for a connection from the pool. */
  poolWaiting: 2 ** 20,
  /** How long a pool keeps connecting after the call has ended, so that the next call can use the connection. */
  poolLeftOverMs: 1_000,
  /** How long to wait for the reply to a withdrawn request before aborting its connection. */
  withdrawTimeoutMs: 5_000,
  /** Log entries allowed per kind and window. Further entries are only counted. */
  logEntries: 20,
  logWindowMs: 10_000,
};

/** The limits of connections, listeners and the RPC pool. */
export type CommLimits = Readonly<typeof defaults>;

export const commLimits: CommLimits = Object.freeze(defaults);
