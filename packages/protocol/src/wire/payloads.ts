// A payload is serialized data inside a message: a header and raw frames. The two kinds, `Serialized` and
// `Pickled`, are like Dask's Serialized and ToPickle (`distributed.protocol.serialize`). They keep the received
// bytes, so forwarding needs no decoding.
//
// `openPayload` unpacks only the structure described by the header; pickles, arrays and user values are decoded
// elsewhere. The functions at the end pack an error into a payload's header.
import { totalBytes } from "@acme/runtime/values";
import { isAcmeError, UnserializableError, WireFormatError } from "../errors.js";
import { wireLimits } from "../limits.js";
import { scanForInteger, unpackDocument } from "./msgpack-reader.js";
import { packDocument } from "./msgpack-writer.js";

/** A decoded payload header, such as `{serializer: "dask", type: "bytes", …}`. */
export type PayloadHeader = ReadonlyMap<string, unknown>;

/** What a payload header can be made from. */
export type PayloadHeaderInit = PayloadHeader | Readonly<Record<string, unknown>>;

const frameCountField = "num-sub-frames";
const frameCountBytes = new TextEncoder().encode(frameCountField);

abstract class Payload {
  /** The raw frames, verbatim. */
  readonly frames: readonly Uint8Array[];
  #fields: PayloadHeaderInit | undefined;
  #header: PayloadHeader | undefined;
  #headerBytes: Uint8Array | undefined;

  /**
   * @param header - fields of the header, or its bytes as received; `num-sub-frames` is added
   * @param frames - the raw payload; not copied
   */
  constructor(header: PayloadHeaderInit | Uint8Array, frames: readonly Uint8Array[] = []) {
    this.frames = frames;
    if (header instanceof Uint8Array) this.#headerBytes = header;
    else this.#fields = header;
  }

  /**
   * The header, decoded on first access and cached. Nested maps are always Map instances.
   *
   * @throws WireFormatError if the received bytes are not a valid header
   */
  get header(): PayloadHeader {
    this.#header ??= unpackHeader(this.headerBytes);
    return this.#header;
  }

  /**
   * The header as msgpack: either the received bytes, or encoded on first access and cached.
   *
   * @throws WireFormatError if a field cannot be encoded
   */
  get headerBytes(): Uint8Array {
    this.#headerBytes ??= packHeader(this.#fields!, this.frames.length);
    return this.#headerBytes;
  }

  /** Bytes of the frames, without the header. */
  get nbytes(): number {
    const { frames } = this;
    let sum = 0;
    for (let i = 0; i < frames.length; i++) sum += frames[i]!.length;
    return sum;
  }
}

/**
 * A value serialized by one of dask's serializer families, or by acme's own, which travels
 * through schedulers undecoded.
 *
 * @example
 * ```ts
 * const value = new Serialized({ serializer: "pickle", writeable: [] }, [pickleBytes]);
 * encodeMessage({ op: "update-graph", expr_ser: value });
 * ```
 */
export class Serialized extends Payload {
  readonly type = "serialized";

  /**
   * A payload of acme's own value codec (`{serializer: "acme"}`), which only acme peers read.
   *
   * @param frames - the encoded value; not copied
   * @param fields - further fields of the header
   */
  static acme(
    frames: readonly Uint8Array[],
    fields?: Readonly<Record<string, unknown>>,
  ): Serialized {
    if (fields !== undefined) {
      return new Serialized({ serializer: "acme", ...fields }, frames);
    }
    return new Serialized(acmeHeader(frames.length), frames);
  }

  /** True if acme's own value codec made this payload. */
  get isAcme(): boolean {
    return this.loneFrame !== undefined || this.header.get("serializer") === "acme";
  }

  /** The single frame of a payload made by {@link Serialized.acme} without fields, else undefined. */
  get loneFrame(): Uint8Array | undefined {
    return this.headerBytes === acmeHeaders[1] ? this.frames[0] : undefined;
  }
}

/**
 * A pickled Python object that its receiver unpickles at once, such as a run spec. The pickle
 * itself lies in the header; the frames are its out-of-band buffers.
 */
export class Pickled extends Payload {
  readonly type = "pickled";

  /**
   * Wraps a pickle.
   *
   * @param pickle - bytes of the pickle, protocol 5 or less
   * @param buffers - out-of-band buffers; not copied
   */
  static of(pickle: Uint8Array, buffers: readonly Uint8Array[] = []): Pickled {
    const compression = buffers.map(() => null);
    return new Pickled({ "pickled-obj": pickle, compression }, buffers);
  }

  /**
   * The bytes of the pickle.
   * @throws WireFormatError if the header holds none
   */
  get pickle(): Uint8Array {
    const pickle = this.header.get("pickled-obj");
    if (pickle instanceof Uint8Array) return pickle;
    throw new WireFormatError("a pickled payload has no `pickled-obj` in its header");
  }

  /** Bytes of the header, which holds the pickle, and of the buffers. */
  override get nbytes(): number {
    return this.headerBytes.byteLength + super.nbytes;
  }
}

/**
 * Reads how many frames follow a header without decoding the rest.
 * @internal
 */
export function readFrameCount(headerBytes: Uint8Array): number {
  const count = scanForInteger(headerBytes, frameCountBytes);
  if (count === undefined) {
    throw new WireFormatError(`a payload header has no valid ${frameCountField}`);
  }
  return count;
}

/** Cached headers of plain acme values, indexed by frame count, because every task needs one. */
const acmeHeaders: Uint8Array[] = [];
const acmeHeadersMax = 16;

function acmeHeader(frameCount: number): Uint8Array {
  const cachedHeader = acmeHeaders[frameCount];
  if (cachedHeader !== undefined) return cachedHeader;
  const header = packHeader({ serializer: "acme" }, frameCount);
  if (frameCount < acmeHeadersMax) acmeHeaders[frameCount] = header;
  return header;
}

function packHeader(fields: PayloadHeaderInit, frameCount: number): Uint8Array {
  const entries = fields instanceof Map ? fields : Object.entries(fields);
  return packDocument(new Map<string, unknown>(entries).set(frameCountField, frameCount));
}

function unpackHeader(bytes: Uint8Array): PayloadHeader {
  const header = unpackDocument(bytes);
  if (header instanceof Map) return header;
  throw new WireFormatError("a payload header is not a map");
}

/**
 * Decompresses a frame. Must throw if the output would exceed `maxBytes`.
 *
 * @param compression - Dask's name for the algorithm, such as `"zlib"`
 */
export type Inflate = (compression: string, bytes: Uint8Array, maxBytes: number) => Uint8Array;

/** One value of a payload, still in the form of its serializer. */
export interface ValuePart {
  readonly type: "value";
  /** The serializer family: `"pickle"`, `"dask"`, `"acme"`, … */
  readonly serializer: string;
  readonly header: PayloadHeader;
  readonly frames: readonly Uint8Array[];
}

/** A value that dask sent as msgpack, decoded. */
export interface MsgpackPart {
  readonly type: "msgpack";
  readonly value: unknown;
}

/** A Python collection whose members were serialized one by one. */
export interface CollectionPart {
  readonly type: "collection";
  readonly collection: "tuple" | "list" | "set" | "dict";
  readonly items: readonly PayloadPart[];
  /** Keys of the items of a dict, in order; otherwise empty. */
  readonly keys: readonly unknown[];
}

/** What a payload holds. */
export type PayloadPart = ValuePart | MsgpackPart | CollectionPart;

const nestingMax = 64;

/**
 * Returns a payload's frames, decompressed and rejoined where the sender split them. Other frames are
 * returned without copying.
 *
 * @param inflate - the decompressor; without it, compressed frames are rejected
 * @throws WireFormatError if the header does not match the frames
 */
export function logicalFrames(
  payload: Serialized | Pickled,
  inflate?: Inflate,
): readonly Uint8Array[] {
  const { header, frames } = payload;
  return mergeSplitFrames(header, decompress(header, frames, inflate));
}

/**
 * Unpacks a payload into its values and collections.
 *
 * @param inflate - the decompressor; without it, compressed frames are rejected
 * @throws WireFormatError if the header does not match the frames
 * @throws UnserializableError if the sender reports that it could not serialize the value
 * @example
 * ```ts
 * const part = openPayload(reply.get("data"));
 * if (part.type === "value" && part.serializer === "pickle") unpickle(part.frames);
 * ```
 */
export function openPayload(payload: Serialized | Pickled, inflate?: Inflate): PayloadPart {
  return openPart(payload.header, logicalFrames(payload, inflate), 0);
}

function decompress(
  header: PayloadHeader,
  frames: readonly Uint8Array[],
  inflate: Inflate | undefined,
): readonly Uint8Array[] {
  const names = header.get("compression") ?? [];
  if (!Array.isArray(names)) throw new WireFormatError("payload `compression` is not a list");
  if (!names.some((name) => name !== null)) return frames;
  return frames.map((frame, i) => {
    const name: unknown = names[i] ?? null;
    if (name === null) return frame;
    if (typeof name === "string" && inflate) return inflate(name, frame, wireLimits.frameBytes);
    throw new WireFormatError(`a payload is compressed with ${String(name)}; set it to none there`);
  });
}

function mergeSplitFrames(
  header: PayloadHeader,
  frames: readonly Uint8Array[],
): readonly Uint8Array[] {
  if (!header.has("split-num-sub-frames")) return frames;
  const counts = readCounts(header.get("split-num-sub-frames"), "split-num-sub-frames");
  const offsets = readCounts(header.get("split-offsets"), "split-offsets");
  if (offsets.length !== counts.length) {
    throw new WireFormatError("`split-offsets` and `split-num-sub-frames` differ in length");
  }
  let nextFree = 0;
  return counts.map((count, i) => {
    const from = offsets[i]!;
    // Ranges must not overlap, or a small payload could expand without bound by reusing a frame.
    if (from < nextFree || from + count > frames.length) {
      throw new WireFormatError(`frames ${from} to ${from + count} of a payload do not exist`);
    }
    nextFree = from + count;
    return count === 1 ? frames[from]! : concat(frames.slice(from, nextFree));
  });
}

/** Concatenates frames into a new buffer. */
export function concat(frames: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(totalBytes(frames));
  let at = 0;
  for (const frame of frames) {
    joined.set(frame, at);
    at += frame.byteLength;
  }
  return joined;
}

function openPart(
  header: PayloadHeader,
  frames: readonly Uint8Array[],
  depth: number,
): PayloadPart {
  if (depth > nestingMax) throw new WireFormatError("collections of a payload nest too deep");
  if (header.get("is-collection") === true) return openCollection(header, frames, depth);
  if (header.has("pickled-obj")) return { type: "value", serializer: "pickle", header, frames };
  const serializer = header.get("serializer");
  if (serializer === "msgpack") return { type: "msgpack", value: unpackDocument(concat(frames)) };
  if (serializer === "error") {
    const decoder = new TextDecoder();
    throw new UnserializableError(frames.map((frame) => decoder.decode(frame)).join("\n"));
  }
  if (typeof serializer !== "string") throw new WireFormatError("a payload names no serializer");
  return { type: "value", serializer, header, frames };
}

function openCollection(
  header: PayloadHeader,
  frames: readonly Uint8Array[],
  depth: number,
): CollectionPart {
  const collection = header.get("type-serialized");
  const headers = header.get("sub-headers");
  const counts = readCounts(header.get("frame-lengths"), "frame-lengths");
  if (!isCollection(collection) || !Array.isArray(headers) || headers.length !== counts.length) {
    throw new WireFormatError("a collection in a payload has a contradictory header");
  }
  const items: PayloadPart[] = [];
  const keys: unknown[] = [];
  let at = 0;
  for (let i = 0; i < counts.length; i++) {
    const subHeader: unknown = headers[i];
    const end = at + counts[i]!;
    if (!(subHeader instanceof Map) || end > frames.length) {
      throw new WireFormatError(`member ${i} of a collection in a payload is missing`);
    }
    items.push(openPart(subHeader, frames.slice(at, end), depth + 1));
    if (collection === "dict") keys.push(subHeader.get("key"));
    at = end;
  }
  return { type: "collection", collection, items, keys };
}

function isCollection(name: unknown): name is CollectionPart["collection"] {
  return name === "tuple" || name === "list" || name === "set" || name === "dict";
}

function readCounts(value: unknown, field: string): number[] {
  const fits = (item: unknown) => Number.isSafeInteger(item) && (item as number) >= 0;
  if (Array.isArray(value) && value.every(fits)) return value;
  throw new WireFormatError(`\`${field}\` of a payload is not a list of counts`);
}

/** The serializer for errors raised by a scheduler, worker or server. Their fields are in the header. */
const serializer = "acme-error";

/**
 * Packs an error with its name, message, code and stack, and with fields of its own.
 *
 * @param error - anything thrown
 * @param fields - further header fields, plain wire values
 * @example
 * ```ts
 * const payload = encodePlainError(new RangeError("too far"));
 * plainErrorFields(payload)?.get("message"); // "too far"
 * ```
 */
export function encodePlainError(
  error: unknown,
  fields: Readonly<Record<string, unknown>> = {},
): Serialized {
  const isError = error instanceof Error;
  return plainErrorOf({
    name: isError ? error.name : "Error",
    message: isError ? error.message : String(error),
    stack: isError ? (error.stack ?? "") : "",
    ...(isAcmeError(error) ? { code: error.code } : {}),
    ...fields,
  });
}

/**
 * Creates an error payload from fields alone, for example for a failure that the scheduler detects.
 *
 * @param fields - `message` and any other details, as plain wire values
 */
export function plainErrorOf(fields: Readonly<Record<string, unknown>>): Serialized {
  return new Serialized({ serializer, ...fields });
}

/** Returns the fields of a plain error, or undefined for any other payload. */
export function plainErrorFields(payload: Serialized | Pickled): PayloadHeader | undefined {
  if (!(payload instanceof Serialized)) return undefined;
  return payload.header.get("serializer") === serializer ? payload.header : undefined;
}
