// Default size limits of the wire protocol, which a connection may override. Exceeding a limit throws
// LimitError before any memory is allocated.

const KiB = 2 ** 10;
const MiB = 2 ** 20;
const GiB = 2 ** 30;

/** Bounds on what a peer may send; the units are in the names. */
export interface WireLimits {
  /** Frames in one message, the msgpack document included. */
  readonly framesPerMessage: number;
  /** Bytes in one frame. Dask splits payloads at 64 MiB, but other frames may be larger. */
  readonly frameBytes: number;
  /** Bytes of all frames of one message. */
  readonly messageBytes: number;
  /** Bytes of the msgpack document (frame 0) and of each payload header. */
  readonly documentBytes: number;
  /** Nested arrays and maps in a document. */
  readonly nestingDepth: number;
  /** UTF-8 bytes of one string in a document. */
  readonly stringBytes: number;
  /** Arrays and maps in one document. An empty map takes 1 byte on the wire, but 200 in memory. */
  readonly containersPerDocument: number;
}

/**
 * The default limits. V8 holds strings of about 2^29 characters, so strings stop well before;
 * Python's msgpack writes 511 levels at most.
 */
export const wireLimits: WireLimits = Object.freeze({
  framesPerMessage: 2 ** 20,
  frameBytes: 4 * GiB,
  messageBytes: 64 * GiB,
  documentBytes: 256 * MiB,
  nestingDepth: 512,
  stringBytes: 256 * MiB,
  containersPerDocument: 2 ** 22,
});

/** Limits on individual message fields. A request that exceeds one is rejected. */
export const fieldLimits = Object.freeze({
  /** Characters in a canonical task key. Generous, because keys may contain paths, queries or text. */
  keyLength: MiB,
  /** Characters of an address, an id, a topic or the like. */
  nameLength: MiB,
  /** Nesting depth of an untyped field. Kept low, because the value is forwarded inside other messages. */
  looseDepth: 64,
  /** Slots of one worker or task, and the number of replicas requested. */
  slots: 2 ** 16,
  /** Bytes in one value: 16 TiB. The sum of hundreds of such sizes is still an exact integer. */
  valueBytes: 2 ** 44,
  /** The longest measured or requested time, in seconds: 100 years. */
  seconds: 3_155_760_000,
});

/** Nested tuples in one task key. */
export const keyDepthMax = 32;

/** Frames up to this size are gathered into one compact buffer per message. */
export const smallFrameBytes = 64 * KiB;

/** Arguments and results up to this size are copied into columnar messages (see messages/columns.ts). */
export const columnValueBytes = KiB;

/**
 * The most messages that a batch of columnar messages may expand to. This bounds memory use, because a few
 * bytes on the wire become several objects.
 */
export const expandedMessagesMax = 2 ** 20;

/** The largest size to which a broadcast NumPy array may expand. Such an array may be sent as a single element. */
export const broadcastBytesMax = GiB;

/** The largest scratch buffer that the encoder keeps between messages. */
export const scratchBytesMax = MiB;
