// A "line" is a byte channel between a Python process that runs calls and the user's Python program. It carries the
// calls of a pool, printed output and log records. Node only relays its frames, whose format is defined here.
// `_serve/_lines.py` is the program's end, and `serving/line.py` the process's.

/** What a map asks of the lines of its processes. */
export interface LineRequest {
  /** Whether all that the process prints goes to the program. */
  readonly output: boolean;
  /** The destinations of the program's log handlers by logger. If absent, no records are sent. */
  readonly handlers?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Whether the processes are a pool's, which last as long as the map and may take their time to exit. */
  readonly isPool?: boolean | undefined;
  /** Identifies the map's `MapLines`. `acme serve` adds this and `isPool`. */
  readonly hub?: string | undefined;
}

export const lineKinds = Object.freeze({
  /** In both directions. Towards the process, the data begin with the round as a float64, or with −1. */
  message: 1,
  /** The first and the last frame from a process. `open` is echoed. A slot gets `end` if the line is lost. */
  open: 2,
  end: 3,
  stdout: 4,
  stderr: 5,
  /** A pickled log record. */
  record: 6,
  /** Echoed after all that the process had written when it could read the earlier frames. Line 0 is the hub itself. */
  sync: 7,
  /** One byte, the number of a signal for the process's group. */
  signal: 8,
  /** Tells a slot that the map has no further calls. */
  close: 9,
});

export interface LineFrame {
  readonly kind: number;
  readonly line: number;
  readonly data: Uint8Array;
}

/** The size of the data (4 bytes), the kind (1) and the line (8), little-endian. */
const headBytes = 13;
/** Larger data are not copied. */
const joinedBytes = 2 ** 14;

/** Returns the bytes of the frames, in as few pieces as is cheap. */
export function encodeLineFrames(frames: readonly LineFrame[]): Uint8Array[] {
  const isJoined = (data: Uint8Array) => data.length < joinedBytes;
  const size = frames.reduce((sum, { data }) => sum + (isJoined(data) ? data.length : 0), 0);
  const joined = new Uint8Array(size + headBytes * frames.length);
  const view = new DataView(joined.buffer);
  const pieces: Uint8Array[] = [];
  let [from, at] = [0, 0];
  for (const { kind, line, data } of frames) {
    view.setUint32(at, data.length, true);
    view.setUint8(at + 4, kind);
    view.setUint32(at + 5, line % 2 ** 32, true);
    view.setUint32(at + 9, Math.floor(line / 2 ** 32), true);
    at += headBytes;
    if (isJoined(data)) {
      joined.set(data, at);
      at += data.length;
    } else {
      pieces.push(joined.subarray(from, at), data);
      from = at;
    }
  }
  if (at > from) pieces.push(joined.subarray(from, at));
  return pieces;
}

/** Splits a byte stream into frames. Their data may be views of the chunks. */
export class LineFrameReader {
  /** The start of a head that the last chunk has cut off. */
  #rest: Uint8Array | undefined;
  #partial: { readonly frame: LineFrame; filledBytes: number } | undefined;

  push(chunk: Uint8Array): LineFrame[] {
    const frames: LineFrame[] = [];
    const bytes = this.#rest ? concat(this.#rest, chunk) : chunk;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = this.#fill(bytes, frames);
    while (at + headBytes <= bytes.length) {
      const size = view.getUint32(at, true);
      const kind = view.getUint8(at + 4);
      const line = view.getUint32(at + 5, true) + view.getUint32(at + 9, true) * 2 ** 32;
      const data = bytes.subarray(at + headBytes, at + headBytes + size);
      at += headBytes + data.length;
      if (data.length === size) frames.push({ kind, line, data });
      else {
        this.#partial = { frame: { kind, line, data: new Uint8Array(size) }, filledBytes: 0 };
        this.#fill(data, frames);
      }
    }
    this.#rest = at < bytes.length ? bytes.subarray(at) : undefined;
    return frames;
  }

  /** Continues the partial frame, if there is one. Returns how many bytes it has taken. */
  #fill(bytes: Uint8Array, frames: LineFrame[]): number {
    if (this.#partial === undefined) return 0;
    const { frame, filledBytes } = this.#partial;
    const taken = bytes.subarray(0, frame.data.length - filledBytes);
    frame.data.set(taken, filledBytes);
    this.#partial.filledBytes += taken.length;
    if (this.#partial.filledBytes === frame.data.length) {
      frames.push(frame);
      this.#partial = undefined;
    }
    return taken.length;
  }
}

function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}

/** A message on a connection through the scheduler: the next bytes of a line's frames, or null after the last. */
export type RelayedBytes = readonly [line: number, bytes: Uint8Array | null];

/** Long frames are cut, so that other lines need not wait for them. */
const relayedBytes = 2 ** 20;

/** Returns the messages that carry frames of one line. */
export function toRelayed(frames: readonly LineFrame[]): RelayedBytes[] {
  const messages: RelayedBytes[] = [];
  for (const piece of encodeLineFrames(frames)) {
    for (let at = 0; at < piece.length; at += relayedBytes)
      messages.push([(frames[0] as LineFrame).line, piece.subarray(at, at + relayedBytes)]);
  }
  return messages;
}

/** Skips messages of any other form. */
export const readRelayed = (messages: readonly unknown[]): RelayedBytes[] =>
  messages.filter(
    (one): one is RelayedBytes =>
      Array.isArray(one) &&
      typeof one[0] === "number" &&
      (one[1] === null || one[1] instanceof Uint8Array),
  );
