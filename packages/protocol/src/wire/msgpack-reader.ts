// Decodes untrusted msgpack in one pass. `unpackDocument` reads a whole document, and `scanForInteger` a single
// field. Declared lengths are checked against the actual bytes, so memory use is proportional to the input. Callers
// supply the interpretation of tagged maps. The hexadecimal "tokens" are the type bytes of the msgpack
// specification.
import { LimitError, WireFormatError } from "../errors.js";
import { wireLimits } from "../limits.js";
import { WholeFloat } from "./special-values.js";

/** Converts a tagged map: one with a key that begins with two underscores, as Dask's tags do. */
type OnTagged = (map: Map<unknown, unknown>) => unknown;

/**
 * Decodes one msgpack document with the types that Dask uses. Maps become Map, and integers beyond 2^53
 * become bigint.
 *
 * @param document - the complete document; the result shares no memory with it
 * @param onTagged - converts tagged maps; without it they stay maps
 * @param keepsFloats - if true, whole floats become {@link WholeFloat}
 * @throws WireFormatError if the document is truncated, or has invalid UTF-8 or trailing bytes
 * @throws LimitError if it exceeds a limit
 */
export function unpackDocument(
  document: Uint8Array,
  onTagged?: OnTagged,
  keepsFloats = false,
): unknown {
  if (document.length > wireLimits.documentBytes) {
    throw new LimitError("documentBytes", document.length, wireLimits.documentBytes);
  }
  const reader = new Reader(copyIfShared(document), keepsFloats);
  const value = reader.value(0);
  reader.end();
  return reader.sawTag && onTagged !== undefined ? resolveTagged(value, onTagged) : value;
}

// Copies shared memory, because another thread could change it during decoding, and TextDecoder rejects it.
function copyIfShared(document: Uint8Array): Uint8Array {
  const { buffer } = document;
  const isShared = typeof SharedArrayBuffer !== "undefined" && buffer instanceof SharedArrayBuffer;
  return isShared ? new Uint8Array(document) : document;
}

/**
 * Reads a non-negative integer from a top-level field of a msgpack map, without decoding the rest. This is
 * enough to forward a payload.
 *
 * @param document - a msgpack document whose root is a map with string keys
 * @param field - the field's name, in fewer than 32 bytes
 * @returns undefined if the field is missing or has another type
 * @throws WireFormatError if the document is truncated or not a map; LimitError if it is too deep
 */
export function scanForInteger(document: Uint8Array, field: Uint8Array): number | undefined {
  return new Reader(document, false).readIntegerField(field);
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** Strings up to this length are decoded in JavaScript. A native call only pays off for longer ones. */
const shortTextMax = 16;
/** A cache of short strings by hash, which avoids allocating the same field names repeatedly. */
const stringCache = new Array<string>(1024).fill("");
const fromCodes = String.fromCharCode;
/** The sizes of float32, float64, uint8 to uint64, and int8 to int64. */
const numberBytes = [4, 8, 1, 2, 4, 8, 1, 2, 4, 8];
/** Strings up to this length are checked for being ASCII, so that `latin1Slice` can decode them. */
const asciiLoopMax = 256;

declare const Buffer: { readonly prototype: LatinSlicer } | undefined;
interface LatinSlicer {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
}
/** Node's `latin1Slice` is faster than a TextDecoder. Undefined in browsers. */
const slicer = typeof Buffer === "undefined" ? undefined : Buffer.prototype;

class Reader {
  /** Keeps an instance alive, because V8 discards a class's optimized code when GC finds none. */
  static readonly keepAliveInstance: object = new Reader(new Uint8Array(1), false);
  readonly #bytes: Uint8Array;
  readonly #keepsFloats: boolean;
  #view: DataView | undefined;
  #at = 0;
  #valuesLeft: number;
  #containersLeft = wireLimits.containersPerDocument;
  /** Whether any string began with two underscores (0x5f). If none did, there are no tagged maps to look for. */
  sawTag = false;

  constructor(bytes: Uint8Array, keepsFloats: boolean) {
    this.#bytes = bytes;
    this.#keepsFloats = keepsFloats;
    this.#valuesLeft = bytes.length;
  }

  end(): void {
    const rest = this.#bytes.length - this.#at;
    if (rest > 0) throw this.#formatError(`${rest} bytes after the end of the document`);
  }

  value(depth: number): unknown {
    const token = this.#bytes[this.#at++];
    if (token === undefined) throw this.#truncatedError();
    if (token < 0x80) return token;
    if (token >= 0xe0) return token - 0x100;
    if (token >= 0xc0) return this.#readExtended(token, depth);
    if (token >= 0xa0) return this.#text(token & 0x1f);
    return token < 0x90 ? this.#map(token & 0x0f, depth) : this.#array(token & 0x0f, depth);
  }

  #readExtended(token: number, depth: number): unknown {
    if (token >= 0xde) return this.#map(this.#readCount(token), depth);
    if (token >= 0xdc) return this.#array(this.#readCount(token), depth);
    if (token >= 0xd9) return this.#text(this.#unsigned(1 << (token - 0xd9)));
    if (token >= 0xca && token <= 0xd3) return this.#number(token);
    if (token >= 0xc4 && token <= 0xc6) return this.#binary(this.#unsigned(1 << (token - 0xc4)));
    if (token === 0xc0) return null;
    if (token === 0xc2 || token === 0xc3) return token === 0xc3;
    throw this.#reservedTokenError(token);
  }

  #number(token: number): number | bigint | WholeFloat {
    if (token >= 0xcc && token <= 0xce) return this.#unsigned(1 << (token - 0xcc));
    const at = this.#advance(numberBytes[token - 0xca]!);
    const { buffer, byteOffset, length } = this.#bytes;
    this.#view ??= new DataView(buffer, byteOffset, length);
    const view = this.#view;
    if (token === 0xcb) {
      const value = view.getFloat64(at);
      return this.#keepsFloats && Number.isSafeInteger(value) ? new WholeFloat(value) : value;
    }
    if (token === 0xca) return view.getFloat32(at);
    if (token === 0xd0) return view.getInt8(at);
    if (token === 0xd1) return view.getInt16(at);
    if (token === 0xd2) return view.getInt32(at);
    const high = token === 0xcf ? view.getUint32(at) : view.getInt32(at);
    const low = view.getUint32(at + 4);
    const isExact = high >= -(2 ** 21) && (high < 2 ** 21 || (high === 2 ** 21 && low === 0));
    if (isExact) return high * 2 ** 32 + low;
    return token === 0xcf ? view.getBigUint64(at) : view.getBigInt64(at);
  }

  #array(count: number, depth: number): unknown[] {
    this.#enterContainer(count, depth);
    const items: unknown[] = [];
    for (let i = 0; i < count; i++) items.push(this.value(depth + 1));
    return items;
  }

  #map(count: number, depth: number): Map<unknown, unknown> {
    this.#enterContainer(2 * count, depth);
    const map = new Map<unknown, unknown>();
    for (let i = 0; i < count; i++) {
      const key = this.value(depth + 1);
      map.set(key, this.value(depth + 1));
    }
    return map;
  }

  // Every value takes at least one byte, so the counts in a valid document sum to less than its length.
  #enterContainer(values: number, depth: number): void {
    this.#valuesLeft -= values;
    if (this.#valuesLeft < 0) throw this.#formatError("a count is larger than the document");
    if (depth >= wireLimits.nestingDepth) {
      throw new LimitError("nestingDepth", depth + 1, wireLimits.nestingDepth);
    }
    if (--this.#containersLeft < 0) {
      const max = wireLimits.containersPerDocument;
      throw new LimitError("containersPerDocument", max + 1, max);
    }
  }

  #binary(length: number): Uint8Array {
    const start = this.#advance(length);
    // Avoid `slice`, which returns a view instead of a copy for a Buffer.
    return new Uint8Array(this.#bytes.subarray(start, start + length));
  }

  #text(length: number): string {
    const start = this.#advance(length);
    const bytes = this.#bytes;
    if (length > 1 && bytes[start] === 0x5f && bytes[start + 1] === 0x5f) this.sawTag = true;
    if (length > shortTextMax) return this.#longText(start, length);
    let combinedBits = 0;
    let hash = length;
    for (let i = start; i < start + length; i++) {
      const byte = bytes[i]!;
      combinedBits |= byte;
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    if (combinedBits > 0x7f) return this.#longText(start, length);
    const slot = hash & (stringCache.length - 1);
    const cachedText = stringCache[slot]!;
    if (matchesBytes(cachedText, bytes, start, length)) return cachedText;
    const text = shortAscii(bytes, start, length);
    stringCache[slot] = text;
    return text;
  }

  #longText(start: number, length: number): string {
    if (slicer !== undefined && length <= asciiLoopMax) {
      const bytes = this.#bytes;
      let combinedBits = 0;
      for (let i = start; i < start + length; i++) combinedBits |= bytes[i]!;
      if (combinedBits < 0x80) return slicer.latin1Slice.call(bytes, start, start + length);
    }
    if (length > wireLimits.stringBytes) {
      throw new LimitError("stringBytes", length, wireLimits.stringBytes);
    }
    try {
      return decoder.decode(this.#bytes.subarray(start, start + length));
    } catch (cause) {
      throw this.#formatError("text is not UTF-8", cause);
    }
  }

  /** Skips `count` bytes, and returns the offset of the first. */
  #advance(count: number): number {
    const start = this.#at;
    this.#at += count;
    if (this.#at > this.#bytes.length) throw this.#truncatedError();
    return start;
  }

  #unsigned(width: number): number {
    const start = this.#advance(width);
    let value = 0;
    for (let i = start; i < start + width; i++) value = value * 256 + this.#bytes[i]!;
    return value;
  }

  /** Reads one integer field of a map, and skips the others. */
  readIntegerField(field: Uint8Array): number | undefined {
    const token = this.#bytes[this.#at++] ?? 0;
    const isMap = token >> 4 === 8 || token >= 0xde;
    if (!isMap || token >= 0xe0) throw this.#formatError("a payload header is not a map");
    let found: unknown;
    for (let remaining = this.#readCount(token); remaining > 0; remaining--) {
      const isField = this.#isAtText(field);
      this.#skip(1, 1);
      if (isField) found = this.value(1);
      else this.#skip(1, 1);
    }
    return Number.isSafeInteger(found) && Number(found) >= 0 ? Number(found) : undefined;
  }

  #isAtText(text: Uint8Array): boolean {
    const bytes = this.#bytes;
    if (bytes[this.#at] !== (0xa0 | text.length)) return false;
    for (let i = 0; i < text.length; i++) {
      if (bytes[this.#at + 1 + i] !== text[i]) return false;
    }
    return true;
  }

  #skip(values: number, depth: number): void {
    for (let remaining = values; remaining > 0; remaining--) {
      const token = this.#bytes[this.#at++];
      if (token === undefined) throw this.#truncatedError();
      if (token < 0x80 || token >= 0xe0) continue;
      if (token >= 0xa0 && token < 0xc0) this.#advance(token & 0x1f);
      else this.#skipWide(token, depth);
    }
  }

  #skipWide(token: number, depth: number): void {
    if (token < 0xa0 || token >= 0xdc) {
      const count = this.#readCount(token);
      const valueCount = token < 0x90 || token >= 0xde ? 2 * count : count;
      this.#enterContainer(valueCount, depth);
      this.#skip(valueCount, depth + 1);
    } else if (token >= 0xd9) this.#advance(this.#unsigned(1 << (token - 0xd9)));
    else if (token >= 0xca && token <= 0xd3) this.#advance(numberBytes[token - 0xca]!);
    else if (token >= 0xc4 && token <= 0xc6) this.#advance(this.#unsigned(1 << (token - 0xc4)));
    else if (token === 0xc1 || token > 0xc3) throw this.#reservedTokenError(token);
  }

  /** Reads the item count of an array or map, given its type byte. */
  #readCount(token: number): number {
    return token < 0xa0 ? token & 0x0f : this.#unsigned(token % 2 === 0 ? 2 : 4);
  }

  #reservedTokenError(token: number): WireFormatError {
    return this.#formatError(`it holds type byte 0x${token.toString(16)}, which dask does not use`);
  }

  #truncatedError(): WireFormatError {
    return this.#formatError("the document is cut off");
  }

  #formatError(reason: string, cause?: unknown): WireFormatError {
    const offset = Math.min(this.#at, this.#bytes.length);
    return new WireFormatError(`invalid Dask msgpack: ${reason} (at byte ${offset})`, {
      offset,
      cause,
    });
  }
}

function matchesBytes(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}

function shortAscii(bytes: Uint8Array, start: number, length: number): string {
  const b = bytes;
  let text = "";
  let i = start;
  const end = start + length;
  for (; i + 4 <= end; i += 4) text += fromCodes(b[i]!, b[i + 1]!, b[i + 2]!, b[i + 3]!);
  for (; i < end; i++) text += fromCodes(b[i]!);
  return text;
}

/**
 * Replaces all tagged maps in a value, in document order and innermost first. Arrays and maps are modified
 * in place.
 */
function resolveTagged(value: unknown, onTagged: OnTagged): unknown {
  if (Array.isArray(value)) return resolveItems(value, onTagged);
  return value instanceof Map ? resolveMap(value, onTagged) : value;
}

function resolveItems(items: unknown[], onTagged: OnTagged): unknown[] {
  for (let i = 0; i < items.length; i++) {
    const item = items[i];
    if (typeof item !== "object" || item === null) continue;
    const resolved = resolveTagged(item, onTagged);
    if (resolved !== item) items[i] = resolved;
  }
  return items;
}

function resolveMap(map: Map<unknown, unknown>, onTagged: OnTagged): unknown {
  let tagged = false;
  let newKeys: Map<unknown, unknown> | undefined;
  for (const [key, item] of map) {
    if (typeof key === "string") {
      tagged ||= isTag(key);
    } else {
      const resolved = resolveTagged(key, onTagged);
      if (resolved !== key && typeof key === "object") {
        newKeys ??= new Map();
        newKeys.set(key, resolved);
      }
    }
    if (typeof item !== "object" || item === null) continue;
    const resolved = resolveTagged(item, onTagged);
    if (resolved !== item) map.set(key, resolved);
  }
  const resolvedMap = newKeys === undefined ? map : withKeys(map, newKeys);
  return tagged ? onTagged(resolvedMap) : resolvedMap;
}

function isTag(key: string): boolean {
  return key.charCodeAt(0) === 0x5f && key.charCodeAt(1) === 0x5f;
}

function withKeys(
  map: ReadonlyMap<unknown, unknown>,
  newKeys: ReadonlyMap<unknown, unknown>,
): Map<unknown, unknown> {
  const renamed = new Map<unknown, unknown>();
  for (const [key, item] of map) renamed.set(newKeys.has(key) ? newKeys.get(key) : key, item);
  return renamed;
}
