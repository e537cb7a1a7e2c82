// Converts messages to frames and back, like `distributed.protocol.core`. Frame 0 is the msgpack document.
// Each payload follows as a header and raw frames, and a placeholder in the document holds its frame index.
import { isAcmeError, LimitError, WireFormatError } from "../errors.js";
import { wireLimits } from "../limits.js";
import { unpackDocument } from "./msgpack-reader.js";
import { packDocument, packPart } from "./msgpack-writer.js";
import { Pickled, readFrameCount, Serialized } from "./payloads.js";
import { LongValue, type WholeFloat, type WrittenPart } from "./special-values.js";

/**
 * A value that a message can contain. Plain objects and Map are both encoded as maps, which always decode
 * to Map ({@link WireMap}). Python's tuples and lists are both arrays.
 */
export type WireValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Serialized
  | Pickled
  | WholeFloat
  | readonly WireValue[]
  | ReadonlySet<WireValue>
  | ReadonlyMap<WireValue, WireValue>
  | { readonly [field: string]: WireValue };

/** A map of a decoded message. Keys may be arrays (tuple keys): see {@link taskKey}. */
export type WireMap = ReadonlyMap<WireValue, WireValue>;

/**
 * Encodes one message into frames. Whole numbers are written as integers of up to 64 bits.
 *
 * @param message - a {@link WireValue}. The type also allows `object`, because message interfaces have no
 *   index signature.
 * @returns the msgpack document, followed by the payloads' headers and frames, which are not copied
 * @throws WireFormatError with the path of the first value that cannot be encoded: undefined, a function, a
 *   date, a class instance, a typed array other than Uint8Array, or a circular object
 * @throws LimitError if the document would be larger than a peer accepts
 * @example
 * ```ts
 * const frames = encodeMessage({ op: "identity", reply: true });
 * decodeMessage(frames); // Map { "op" => "identity", "reply" => true }
 * ```
 */
export function encodeMessage(message: WireValue | object): Uint8Array[] {
  const frames: Uint8Array[] = [documentSlot];
  frames[0] = packDocument(message, (value) => addPayload(value, frames));
  return frames;
}

const documentSlot = new Uint8Array(0);

function addPayload(value: object, frames: Uint8Array[]): Record<string, number> | undefined {
  if (!(value instanceof Serialized || value instanceof Pickled)) return undefined;
  const frameIndex = frames.length;
  frames.push(value.headerBytes, ...value.frames);
  return value instanceof Serialized ? { __Serialized__: frameIndex } : { __Pickled__: frameIndex };
}

/**
 * Decodes one message.
 *
 * @param frames - the document, then the payload frames. Only payload frames are kept by reference.
 * @param keepsFloats - if true, whole floats become {@link WholeFloat}, for forwarding to Python
 * @returns the message, with maps as Map, tagged sets as Set, enum members as names, integers beyond 2^53
 *   as bigint, and payloads as undecoded {@link Serialized} or {@link Pickled}
 * @throws WireFormatError if the frames are malformed, LimitError if a limit is exceeded
 */
export function decodeMessage(frames: readonly Uint8Array[], keepsFloats = false): WireValue {
  const document = frames[0];
  if (document === undefined) throw new WireFormatError("a message has no frames");
  if (frames.length > wireLimits.framesPerMessage) {
    throw new LimitError("framesPerMessage", frames.length, wireLimits.framesPerMessage);
  }
  let nextFree = 1;
  const onTagged = (map: Map<unknown, unknown>): unknown => {
    if (map.has("__Serialized__")) {
      const payload = readPayload(map.get("__Serialized__"), frames, nextFree);
      nextFree = payload.end;
      return new Serialized(payload.header, payload.frames);
    }
    if (map.has("__Pickled__")) {
      const payload = readPayload(map.get("__Pickled__"), frames, nextFree);
      nextFree = payload.end;
      return new Pickled(payload.header, payload.frames);
    }
    return untag(map);
  };
  return unpackDocument(document, onTagged, keepsFloats) as WireValue;
}

function readPayload(frameIndex: unknown, frames: readonly Uint8Array[], nextFree: number) {
  const header = typeof frameIndex === "number" ? frames[frameIndex] : undefined;
  if (typeof frameIndex !== "number" || header === undefined || frameIndex < nextFree) {
    const actual = typeof frameIndex === "number" ? frameIndex : typeof frameIndex;
    throw new WireFormatError(
      `a placeholder points at frame ${actual}; expected one of ${nextFree} to ${frames.length - 1}`,
    );
  }
  const end = frameIndex + 1 + readFrameCount(header);
  if (end > frames.length) {
    throw new WireFormatError(
      `the payload at frame ${frameIndex} ends at ${end}, but the message has ${frames.length} frames`,
    );
  }
  return { header, frames: frames.slice(frameIndex + 1, end), end };
}

function untag(map: Map<unknown, unknown>): unknown {
  if (map.has("__Set__")) {
    const items = map.get("as-list");
    if (!Array.isArray(items)) throw new WireFormatError("a set on the wire has no `as-list`");
    return new Set(items);
  }
  if (map.has("__Enum__")) {
    const name = map.get("name");
    if (typeof name !== "string") throw new WireFormatError("an enum on the wire has no name");
    return name;
  }
  return map;
}

/** The number of values encoded between two yields. */
const valuesPerBatch = 64;
/** The maximum depth at which a message is searched for long values. */
const depthMax = 4;

/**
 * Encodes a message's {@link LongValue}s in advance, so that sending it is quick. A nested long value is
 * encoded with the part that contains it.
 *
 * @param message - unchanged, except that its long values store their encoded parts
 * @returns a generator that yields after each small batch. If it is not run to the end, the rest is encoded
 *   when the message is sent.
 * @example
 * ```ts
 * const reply = { squares: LongValue.list([1, 2, 3], (n) => n * n) };
 * for (const _ of packAhead(reply)) if (isLate()) await nextTurn();
 * connection.send(reply);
 * ```
 */
export function* packAhead(message: unknown): Generator<void> {
  for (const collection of findLazyCollections(message, 0)) {
    for (let items = takeBatch(collection); items.length > 0; items = takeBatch(collection)) {
      collection.keep(tryPackPart(items));
      yield;
    }
  }
}

function takeBatch(collection: LongValue): unknown[] {
  const items: unknown[] = [];
  while (items.length < valuesPerBatch) {
    const next = collection.next();
    if (next === undefined) break;
    items.push(...next);
  }
  return items;
}

/** Values with payloads stay unencoded, because their frame indices depend on the whole message. */
function tryPackPart(values: readonly unknown[]): WrittenPart {
  try {
    return packPart(values);
  } catch (error) {
    if (!isAcmeError(error, "WIRE_FORMAT")) throw error;
    return values;
  }
}

function* findLazyCollections(value: unknown, depth: number): Iterable<LongValue> {
  if (typeof value !== "object" || value === null || depth > depthMax) return;
  if (value instanceof LongValue) yield value;
  else if (Array.isArray(value) || value instanceof Map) {
    for (const item of value.values()) yield* findLazyCollections(item, depth + 1);
  } else if (Object.getPrototypeOf(value) === Object.prototype) {
    for (const name in value) yield* findLazyCollections(Reflect.get(value, name), depth + 1);
  }
}
