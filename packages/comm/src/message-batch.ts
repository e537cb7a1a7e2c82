// A `Stream` encodes each message when it is pushed, but sends one array per turn. `StreamBatch` joins the encoded
// messages into that array, by putting a msgpack array header in front. An encoded message is a msgpack "document"
// followed by payload frames, to which it refers by index. Joining two lists of frames would shift the indexes, so
// only one message or array in a batch may have payloads.
import { assert } from "@acme/protocol";

/** A new batch is started when the current one would exceed this size. */
const batchBytesMax = 8 * 2 ** 20;

export class StreamBatch {
  #documents: Uint8Array[] = [];
  #payload: readonly Uint8Array[] = [];
  #count = 0;
  #bytes = 0;
  /** The original frames if the batch consists of a single array message, which can be sent unchanged. */
  #originalFrames: readonly Uint8Array[] | undefined;

  /** Messages in the batch. */
  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds one encoded message. Returns false if it does not fit, in which case the batch must be sent first. */
  add(frames: readonly Uint8Array[]): boolean {
    return this.#append(frames, frames[0]!, 1);
  }

  /** Adds the elements of an encoded array message. Returns false if the batch must be sent first. */
  addArray(frames: readonly Uint8Array[], count: number): boolean {
    const document = frames[0]!;
    const wasEmpty = this.#count === 0;
    const didFit = this.#append(frames, document.subarray(arrayHeaderBytes(document)), count);
    if (wasEmpty) this.#originalFrames = frames;
    return didFit;
  }

  /** Returns the frames of the array message, and empties the batch. */
  takeFrames(): readonly Uint8Array[] {
    assert(this.#count > 0, "frames of an empty batch");
    const frames = this.#originalFrames ?? [this.#joinDocuments(), ...this.#payload];
    this.#documents = [];
    this.#payload = [];
    this.#count = 0;
    this.#bytes = 0;
    this.#originalFrames = undefined;
    return frames;
  }

  #append(frames: readonly Uint8Array[], document: Uint8Array, count: number): boolean {
    if (this.#count > 0) {
      if (frames.length > 1 && this.#payload.length > 0) return false;
      if (this.#bytes + document.byteLength > batchBytesMax) return false;
    }
    this.#originalFrames = undefined;
    this.#documents.push(document);
    if (frames.length > 1) this.#payload = frames.slice(1);
    this.#count += count;
    for (const frame of frames) this.#bytes += frame.byteLength;
    return true;
  }

  #joinDocuments(): Uint8Array {
    return Buffer.concat([arrayHeader(this.#count), ...this.#documents]);
  }
}

/** Encodes a msgpack array header: fixarray (0x90), array 16 (0xdc) or array 32 (0xdd). */
function arrayHeader(count: number): Uint8Array {
  if (count < 16) return Uint8Array.of(0x90 | count);
  if (count < 2 ** 16) return Uint8Array.of(0xdc, count >> 8, count & 0xff);
  const header = new Uint8Array(5);
  header[0] = 0xdd;
  new DataView(header.buffer).setUint32(1, count);
  return header;
}

function arrayHeaderBytes(document: Uint8Array): number {
  const firstByte = document[0]!;
  if (firstByte >> 4 === 0x9) return 1;
  if (firstByte === 0xdc) return 3;
  assert(firstByte === 0xdd, "the encoded message is not an array");
  return 5;
}
