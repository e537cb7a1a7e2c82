// Dask's message framing, as in `distributed.comm.tcp` and `distributed.comm.ws`. A message is a list of frames. On
// byte streams, `frameHeader` is for sending and `FrameParser` for receiving; on WebSockets, `wsFrameCount` and
// `WsFrameAssembler`. A stream header consists of 8-byte "words": the size of Dask's first read, the number of
// frames, and the length of each.
//
// The stream parser accepts chunks of any size. Its frames never share memory with a chunk, so receive buffers may
// be reused.
import { assert, LimitError, WireFormatError } from "../errors.js";
import { smallFrameBytes, type WireLimits, wireLimits } from "../limits.js";

const wordBytes = 8;
const runBytesMax = 2 ** 20;

/**
 * Returns the header that precedes a message's frames over TCP and TLS. Write the header, then each frame
 * unchanged; no payload is copied.
 *
 * @example
 * ```ts
 * const frames = encodeMessage("OK");
 * socket.cork();
 * for (const part of [frameHeader(frames), ...frames]) socket.write(part);
 * socket.uncork();
 * ```
 */
export function frameHeader(frames: readonly Uint8Array[]): Uint8Array {
  const header = new Uint8Array(wordBytes * (frames.length + 2));
  // Dask reads the first `firstReadBytes` bytes into one buffer. Stop before the first large payload, so that it
  // gets its own buffer, which is aligned for arrays and can be freed separately.
  let firstReadBytes = wordBytes * (frames.length + 1);
  let isInFirstRead = true;
  for (let i = 0; i < frames.length; i++) {
    const length = frames[i]!.byteLength;
    isInFirstRead &&= i === 0 || length <= smallFrameBytes;
    if (isInFirstRead) firstReadBytes += length;
    setWord(header, wordBytes * (i + 2), length);
  }
  setWord(header, 0, firstReadBytes);
  setWord(header, wordBytes, frames.length);
  return header;
}

// `bytes` must be zero-filled. Using a DataView would make V8 move a small header off its heap first.
function setWord(bytes: Uint8Array, start: number, value: number): void {
  for (let at = start, rest = value; rest > 0; rest = Math.floor(rest / 256))
    bytes[at++] = rest % 256;
}

/** Options of a {@link FrameParser}. */
export interface FrameParserOptions {
  /** Called with the frames of each message, in order, while bytes are pushed. */
  readonly onMessage: (frames: Uint8Array[]) => void;
  /**
   * Allocates exactly `byteLength` bytes for a payload frame larger than 64 KiB. Defaults to a plain
   * Uint8Array. Never used for the message's document (frame 0).
   */
  readonly allocate?: ((byteLength: number) => Uint8Array) | undefined;
  /** Limits that differ from `wireLimits`. */
  readonly limits?: Partial<WireLimits> | undefined;
}

/**
 * Splits a byte stream into messages.
 * Consecutive small frames share one buffer, and each frame larger than 64 KiB is filled in place. While a
 * large frame is being received, {@link want} returns its unfilled part, so that a socket can read directly
 * into it.
 *
 * @example
 * ```ts
 * const parser = new FrameParser({ onMessage: (frames) => handle(decodeMessage(frames)) });
 * socket.on("data", (chunk) => parser.push(chunk));
 * socket.on("end", () => parser.end());
 * ```
 */
export class FrameParser {
  readonly #onMessage: (frames: Uint8Array[]) => void;
  readonly #allocate: (byteLength: number) => Uint8Array;
  readonly #limits: WireLimits;
  readonly #word = new Uint8Array(wordBytes);
  #wordFilled = 0;
  #wordsRead = 0;
  #frameCount = 0;
  #messageBytes = 0;
  #lengths: number[] = [];
  #frames: Uint8Array[] = [];
  /** The buffer being filled, for one large frame or several small ones. Undefined while reading a header. */
  #run: Uint8Array | undefined;
  #runFilled = 0;
  #runFrameCount = 0;
  #failed = false;

  constructor(options: FrameParserOptions) {
    this.#onMessage = options.onMessage;
    this.#allocate = options.allocate ?? ((byteLength) => new Uint8Array(byteLength));
    this.#limits = { ...wireLimits, ...options.limits };
  }

  /**
   * Parses the next bytes of the stream. The chunk may be reused afterwards.
   *
   * @throws WireFormatError or LimitError if the stream is malformed, in which case the connection must be
   *   closed. Earlier messages have already been delivered.
   */
  push(chunk: Uint8Array): void {
    this.#guard(() => {
      let at = 0;
      while (at < chunk.length) {
        at = this.#run === undefined ? this.#readWord(chunk, at) : this.#fill(chunk, at);
      }
    });
  }

  /** Returns the unfilled part of the large frame being received, if any, to read into directly. */
  want(): Uint8Array | undefined {
    if (this.#run === undefined || this.#run.length <= smallFrameBytes) return undefined;
    return this.#runFrameCount === 1 ? this.#run.subarray(this.#runFilled) : undefined;
  }

  /**
   * Records that bytes were read into the buffer returned by {@link want}.
   *
   * @param byteLength - the number of bytes written, from the start of that buffer
   */
  filled(byteLength: number): void {
    const run = this.#run;
    assert(run !== undefined && this.#runFilled + byteLength <= run.length, "more than wanted");
    this.#guard(() => {
      this.#runFilled += byteLength;
      if (this.#runFilled === run.length) this.#endRun(run);
    });
  }

  /**
   * Signals the end of the stream.
   *
   * @throws WireFormatError if it ended inside a message
   */
  end(): void {
    if (this.#failed || (this.#wordsRead === 0 && this.#wordFilled === 0)) return;
    throw new WireFormatError("the connection ended inside a message");
  }

  /** Runs `work`. If it throws, the parser stays marked as failed and accepts no more bytes. */
  #guard(work: () => void): void {
    assert(!this.#failed, "bytes pushed after the stream was found broken");
    this.#failed = true;
    work();
    this.#failed = false;
  }

  #readWord(chunk: Uint8Array, at: number): number {
    const word = this.#word;
    let from = at;
    let filled = this.#wordFilled;
    while (filled < wordBytes && from < chunk.length) word[filled++] = chunk[from++]!;
    this.#wordFilled = filled;
    if (filled === wordBytes) {
      this.#wordFilled = 0;
      this.#onWord(readWord(word));
    }
    return from;
  }

  #onWord(value: number): void {
    const index = this.#wordsRead++;
    // Word 0 is the size of Dask's first read. The frame lengths make it redundant here.
    if (index === 0) return;
    if (index === 1) {
      if (value === 0) throw new WireFormatError("a message on the stream has no frames");
      checkLimit("framesPerMessage", value, this.#limits);
      this.#frameCount = value;
      return;
    }
    checkLimit("frameBytes", value, this.#limits);
    if (index === 2) checkLimit("documentBytes", value, this.#limits);
    this.#messageBytes += value;
    checkLimit("messageBytes", this.#messageBytes, this.#limits);
    this.#lengths.push(value);
    if (this.#lengths.length === this.#frameCount) this.#startRun();
  }

  // A run is one large frame, or consecutive small frames that share a buffer. Runs are allocated one at a
  // time, so a header with false lengths wastes at most one buffer.
  #startRun(): void {
    for (;;) {
      const first = this.#frames.length;
      if (first === this.#frameCount) {
        this.#endMessage();
        return;
      }
      let size = this.#lengths[first]!;
      let next = first + 1;
      if (size <= smallFrameBytes) {
        while (next < this.#frameCount && this.#lengths[next]! <= smallFrameBytes) {
          if (size + this.#lengths[next]! > runBytesMax) break;
          size += this.#lengths[next++]!;
        }
      }
      this.#runFrameCount = next - first;
      this.#runFilled = 0;
      if (size > 0) {
        this.#run = this.#allocateRun(first, size);
        return;
      }
      this.#splitRun(new Uint8Array(0));
    }
  }

  #allocateRun(frame: number, size: number): Uint8Array {
    if (frame === 0 || this.#lengths[frame]! <= smallFrameBytes) return new Uint8Array(size);
    const memory = this.#allocate(size);
    assert(memory.length === size, "the allocator gave memory of another size");
    return memory;
  }

  #fill(chunk: Uint8Array, at: number): number {
    const run = this.#run!;
    const count = Math.min(run.length - this.#runFilled, chunk.length - at);
    const isWholeChunk = count === chunk.length;
    run.set(isWholeChunk ? chunk : chunk.subarray(at, at + count), this.#runFilled);
    this.#runFilled += count;
    if (this.#runFilled === run.length) this.#endRun(run);
    return at + count;
  }

  #endRun(run: Uint8Array): void {
    this.#run = undefined;
    this.#splitRun(run);
    this.#startRun();
  }

  #splitRun(run: Uint8Array): void {
    if (this.#runFrameCount === 1) {
      this.#frames.push(run);
      return;
    }
    let at = 0;
    for (let remainingFrames = this.#runFrameCount; remainingFrames > 0; remainingFrames--) {
      const length = this.#lengths[this.#frames.length]!;
      this.#frames.push(run.subarray(at, at + length));
      at += length;
    }
  }

  #endMessage(): void {
    const frames = this.#frames;
    this.#frames = [];
    this.#lengths = [];
    this.#wordsRead = 0;
    this.#messageBytes = 0;
    this.#onMessage(frames);
  }
}

function readWord(word: Uint8Array): number {
  let value = 0;
  for (let i = wordBytes - 1; i >= 0; i--) value = value * 256 + word[i]!;
  return value;
}

function checkLimit(limit: keyof WireLimits, value: number, limits: WireLimits): void {
  if (value > limits[limit]) throw new LimitError(limit, value, limits[limit]);
}

const countBytes = 8;

/**
 * Returns the WebSocket message that precedes a message's frames. Dask sends the frame count as one binary
 * message, followed by one message per frame.
 */
export function wsFrameCount(frames: readonly Uint8Array[]): Uint8Array {
  const count = new Uint8Array(countBytes);
  new DataView(count.buffer).setUint32(0, frames.length, true);
  return count;
}

/**
 * Assembles the WebSocket messages of one connection into protocol messages.
 *
 * @example
 * ```ts
 * const assembler = new WsFrameAssembler();
 * socket.on("message", (data) => {
 *   const frames = assembler.push(data);
 *   if (frames !== undefined) handle(decodeMessage(frames));
 * });
 * ```
 */
export class WsFrameAssembler {
  readonly #limits: WireLimits;
  #expectedFrameCount = 0;
  #messageBytes = 0;
  #frames: Uint8Array[] = [];

  /** @param limits - limits that differ from `wireLimits` */
  constructor(limits: Partial<WireLimits> = {}) {
    this.#limits = { ...wireLimits, ...limits };
  }

  /**
   * Adds one binary WebSocket message.
   *
   * @param data - kept by reference, unless it is a small part of a larger buffer
   * @returns the frames of a protocol message, once the last frame has arrived
   * @throws WireFormatError or LimitError if the framing is invalid; the connection must then be closed
   */
  push(data: Uint8Array): Uint8Array[] | undefined {
    if (this.#expectedFrameCount === 0) {
      this.#expectedFrameCount = this.#readCount(data);
      return undefined;
    }
    this.#checkLimit("frameBytes", data.byteLength);
    this.#messageBytes += data.byteLength;
    this.#checkLimit("messageBytes", this.#messageBytes);
    this.#frames.push(data.byteLength * 2 < data.buffer.byteLength ? new Uint8Array(data) : data);
    if (this.#frames.length < this.#expectedFrameCount) return undefined;
    const frames = this.#frames;
    this.#frames = [];
    this.#expectedFrameCount = 0;
    this.#messageBytes = 0;
    return frames;
  }

  /**
   * Signals the end of the connection.
   *
   * @throws WireFormatError if it ended inside a message
   */
  end(): void {
    if (this.#expectedFrameCount > 0)
      throw new WireFormatError("the connection ended inside a message");
  }

  #readCount(data: Uint8Array): number {
    if (data.byteLength !== countBytes) {
      throw new WireFormatError(
        `a frame count of ${data.byteLength} bytes; expected ${countBytes}`,
      );
    }
    const view = new DataView(data.buffer, data.byteOffset, countBytes);
    const count = view.getUint32(0, true) + view.getUint32(4, true) * 2 ** 32;
    if (count === 0) throw new WireFormatError("a message on the websocket has no frames");
    this.#checkLimit("framesPerMessage", count);
    return count;
  }

  #checkLimit(limit: keyof WireLimits, value: number): void {
    if (value > this.#limits[limit]) throw new LimitError(limit, value, this.#limits[limit]);
  }
}
