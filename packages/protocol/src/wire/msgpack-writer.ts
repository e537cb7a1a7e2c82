// `packDocument` encodes the msgpack types that Dask's peers read: nil, booleans, numbers, strings, bytes, arrays
// and maps. One pass validates and writes. Other values are rejected with their path, unless the caller supplies a
// placeholder, as it does for payloads. The hexadecimal constants are the type bytes of the msgpack specification.
import { LimitError, WireFormatError } from "../errors.js";
import { scratchBytesMax, wireLimits } from "../limits.js";
import { LongValue, type PackedPart, WholeFloat } from "./special-values.js";

/** Returns a placeholder for an object that msgpack cannot represent, or undefined to reject it. */
type Placeholder = (value: object) => Readonly<Record<string, unknown>> | undefined;

/** Thrown internally for an unsupported value, so that its path is only computed on failure. */
class UnsupportedValue extends Error {
  readonly culprit: unknown;
  constructor(reason: string, culprit: unknown) {
    super(reason);
    this.culprit = culprit;
  }
}

// The idle writer, reused for its buffer. Undefined while in use, because a `Placeholder` callback may encode
// another document and then needs its own writer.
let idleWriter: Writer | undefined;

/**
 * Encodes a value as one msgpack document, in a new buffer.
 *
 * @param value - must not contain undefined, functions, dates or unsupported class instances
 * @param placeholder - returns placeholders for instances of other classes
 * @throws WireFormatError with the path of the value that cannot be encoded
 * @throws LimitError if the document is larger than a peer accepts
 */
export function packDocument(value: unknown, placeholder?: Placeholder): Uint8Array {
  return write(value, (writer) => writer.document(value, placeholder));
}

/**
 * Packs values that become a part of a later document, without a header of their own.
 *
 * @throws as {@link packDocument}
 */
export function packPart(values: readonly unknown[]): PackedPart {
  return write(values, (writer) => writer.part(values));
}

function write<T>(value: unknown, action: (writer: Writer) => T): T {
  const writer = idleWriter ?? new Writer();
  idleWriter = undefined;
  try {
    return action(writer);
  } catch (error) {
    if (!(error instanceof UnsupportedValue)) throw error;
    const path = findPath(error.culprit, value);
    throw new WireFormatError(`${path} cannot be sent: ${error.message}`, { path });
  } finally {
    idleWriter = writer;
  }
}

const scratchBytes = scratchBytesMax / 16;
/** Text up to this length is written character by character as long as it is ASCII. */
const shortTextMax = 64;
/** Longer strings are encoded separately, since encoding in place reserves 3 bytes per character. */
const inlineStringMax = 4096;
const encoder = new TextEncoder();

// Available in every engine since 2023, but missing from the TypeScript `lib` that this project uses.
const { isWellFormed } = String.prototype as unknown as { isWellFormed(this: string): boolean };

class Writer {
  #bytes = new Uint8Array(scratchBytes);
  #view = new DataView(this.#bytes.buffer);
  #at = 0;
  #placeholder: Placeholder | undefined;
  /** A lower bound on the document's size, checked before memory is allocated. */
  #minBytes = 0;
  #containerCount = 0;

  document(value: unknown, placeholder: Placeholder | undefined): Uint8Array {
    this.#begin(placeholder);
    this.#value(value, 0);
    return this.#finish();
  }

  part(values: readonly unknown[]): PackedPart {
    this.#begin(undefined);
    for (const value of values) this.#value(value, 0);
    return { bytes: this.#finish(), containers: this.#containerCount };
  }

  #begin(placeholder: Placeholder | undefined): void {
    if (this.#bytes.length > scratchBytesMax) this.#setBuffer(new Uint8Array(scratchBytes));
    this.#at = 0;
    this.#minBytes = 0;
    this.#containerCount = 0;
    this.#placeholder = placeholder;
  }

  #finish(): Uint8Array {
    const length = this.#at;
    if (length > wireLimits.documentBytes) {
      throw new LimitError("documentBytes", length, wireLimits.documentBytes);
    }
    return this.#bytes.slice(0, length);
  }

  #value(value: unknown, depth: number): void {
    switch (typeof value) {
      case "string":
        this.#text(value);
        return;
      case "number":
        this.#number(value);
        return;
      case "object":
        if (value === null) this.#byte(0xc0);
        else this.#object(value, depth);
        return;
      case "boolean":
        this.#byte(value ? 0xc3 : 0xc2);
        return;
      case "bigint":
        this.#bigint(value);
        return;
      default:
        throw new UnsupportedValue(`it is ${typeof value}`, value);
    }
  }

  #object(value: object, depth: number): void {
    if (depth >= wireLimits.nestingDepth) {
      throw new UnsupportedValue(
        `it is nested more than ${wireLimits.nestingDepth} deep, or circular`,
        value,
      );
    }
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Object.prototype || prototype === null) {
      this.#fields(value as Record<string, unknown>, depth + 1);
    } else if (Array.isArray(value)) this.#array(value, depth + 1);
    else if (value instanceof Uint8Array) this.#binary(value);
    else if (value instanceof Map) this.#map(value, depth + 1);
    else if (value instanceof Set) {
      this.#fields({ __Set__: true, "as-list": [...value] }, depth + 1);
    } else if (value instanceof LongValue) this.#long(value, depth + 1);
    else if (value instanceof WholeFloat) {
      this.#reserve(9);
      this.#float(value.value);
    } else {
      const replacement = this.#placeholder?.(value);
      if (replacement === undefined) {
        const name = value.constructor?.name ?? "a class";
        throw new UnsupportedValue(`instances of ${name} cannot be serialized`, value);
      }
      this.#fields(replacement, depth + 1);
    }
  }

  // for-in is faster than Object.keys, because V8 reads the fields by index. It is safe, because the caller
  // has checked the prototype. Most maps are small, so one byte is reserved for the count and filled in
  // afterwards.
  #fields(value: Readonly<Record<string, unknown>>, depth: number): void {
    this.#enterContainer(0);
    this.#byte(0x80);
    const start = this.#at;
    let count = 0;
    for (const key in value) {
      this.#text(key);
      this.#value(value[key], depth);
      count += 1;
    }
    if (count < 16) this.#bytes[start - 1] = 0x80 | count;
    else {
      const end = this.#at;
      this.#reserve(4);
      this.#at = start - 1;
      this.#bytes.copyWithin(start + (count < 2 ** 16 ? 2 : 4), start, end);
      this.#header16(0xde, count);
      this.#at += end - start;
    }
  }

  #map(value: ReadonlyMap<unknown, unknown>, depth: number): void {
    this.#enterContainer(2 * value.size);
    if (value.size < 16) this.#byte(0x80 | value.size);
    else this.#header16(0xde, value.size);
    for (const [key, item] of value) {
      this.#value(key, depth);
      this.#value(item, depth);
    }
  }

  // Use an index loop, so that holes in a sparse array are rejected as undefined.
  #array(value: readonly unknown[], depth: number): void {
    this.#enterContainer(value.length);
    if (value.length < 16) this.#byte(0x90 | value.length);
    else this.#header16(0xdc, value.length);
    for (let i = 0; i < value.length; i++) this.#value(value[i], depth);
  }

  #long(value: LongValue, depth: number): void {
    const { type, length } = value;
    this.#enterContainer(0);
    if (length < 16) this.#byte((type === "list" ? 0x90 : 0x80) | length);
    else this.#header16(type === "list" ? 0xdc : 0xde, length);
    for (const part of value.all()) {
      if ("bytes" in part) {
        this.#enterContainer(0, part.containers);
        this.#raw(part.bytes);
      } else for (const element of part) this.#value(element, depth);
    }
  }

  #binary(value: Uint8Array): void {
    const { length } = value;
    if (length < 2 ** 8) this.#header8(0xc4, length);
    else this.#header16(0xc5, length);
    this.#raw(value);
  }

  #raw(bytes: Uint8Array): void {
    const { length } = bytes;
    this.#addMinBytes(length);
    this.#reserve(length);
    this.#bytes.set(bytes, this.#at);
    this.#at += length;
  }

  #text(text: string): void {
    const { length } = text;
    this.#addMinBytes(length);
    if (length > shortTextMax) {
      this.#wideText(text);
      return;
    }
    this.#reserve(length + 2);
    const bytes = this.#bytes;
    let at = this.#at;
    if (length < 32) bytes[at++] = 0xa0 | length;
    else {
      bytes[at++] = 0xd9;
      bytes[at++] = length;
    }
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) {
        this.#wideText(text);
        return;
      }
      bytes[at++] = code;
    }
    this.#at = at;
  }

  #wideText(text: string): void {
    if (!isWellFormed.call(text)) {
      throw new UnsupportedValue("it is text with a lone surrogate, which UTF-8 cannot hold", text);
    }
    if (text.length > inlineStringMax) {
      const encoded = encoder.encode(text);
      this.#textHeader(encoded.length);
      this.#reserve(encoded.length);
      this.#bytes.set(encoded, this.#at);
      this.#at += encoded.length;
      return;
    }
    const start = this.#at;
    this.#reserve(5 + 3 * text.length);
    const { written } = encoder.encodeInto(text, this.#bytes.subarray(start + 5));
    this.#textHeader(written);
    this.#bytes.copyWithin(this.#at, start + 5, start + 5 + written);
    this.#at += written;
  }

  #textHeader(length: number): void {
    if (length < 32) this.#byte(0xa0 | length);
    else if (length < 2 ** 8) this.#header8(0xd9, length);
    else this.#header16(0xda, length);
  }

  // Whole numbers beyond 32 bits must stay integers, because Python distinguishes them from floats.
  #number(value: number): void {
    this.#reserve(9);
    if (value >>> 0 === value) this.#unsigned(value);
    else if (value >> 0 === value) this.#negative(value);
    else if (Number.isInteger(value) && Math.abs(value) <= 2 ** 53) {
      this.#bytes[this.#at] = 0xd3;
      this.#view.setInt32(this.#at + 1, Math.floor(value / 2 ** 32));
      this.#view.setUint32(this.#at + 5, value >>> 0);
      this.#at += 9;
    } else this.#float(value);
  }

  #float(value: number): void {
    this.#bytes[this.#at] = 0xcb;
    this.#view.setFloat64(this.#at + 1, value);
    this.#at += 9;
  }

  #unsigned(value: number): void {
    if (value < 0x80) this.#bytes[this.#at++] = value;
    else if (value < 2 ** 8) this.#header8(0xcc, value);
    else this.#header16(0xcd, value);
  }

  #negative(value: number): void {
    const at = this.#at;
    if (value >= -0x20) {
      this.#bytes[at] = value;
      this.#at += 1;
    } else if (value >= -0x80) {
      this.#bytes[at] = 0xd0;
      this.#bytes[at + 1] = value;
      this.#at += 2;
    } else if (value >= -0x8000) {
      this.#bytes[at] = 0xd1;
      this.#view.setInt16(at + 1, value);
      this.#at += 3;
    } else {
      this.#bytes[at] = 0xd2;
      this.#view.setInt32(at + 1, value);
      this.#at += 5;
    }
  }

  #bigint(value: bigint): void {
    if (value >= -(2n ** 53n) && value <= 2n ** 53n) {
      this.#number(Number(value));
      return;
    }
    this.#reserve(9);
    const isSigned = BigInt.asIntN(64, value) === value;
    if (!isSigned && BigInt.asUintN(64, value) !== value) {
      throw new UnsupportedValue("it is an integer of more than 64 bits", value);
    }
    this.#bytes[this.#at] = isSigned ? 0xd3 : 0xcf;
    this.#view.setBigInt64(this.#at + 1, value);
    this.#at += 9;
  }

  #byte(byte: number): void {
    this.#reserve(1);
    this.#bytes[this.#at++] = byte;
  }

  #header8(type: number, value: number): void {
    this.#reserve(2);
    this.#bytes[this.#at] = type;
    this.#bytes[this.#at + 1] = value;
    this.#at += 2;
  }

  /** Writes `type` and a 16-bit value, or `type + 1` and a 32-bit value. */
  #header16(type: number, value: number): void {
    this.#reserve(5);
    const isSmall = value < 2 ** 16;
    this.#bytes[this.#at] = isSmall ? type : type + 1;
    if (isSmall) this.#view.setUint16(this.#at + 1, value);
    else this.#view.setUint32(this.#at + 1, value);
    this.#at += isSmall ? 3 : 5;
  }

  // These limits also bound the encoding time of a small object graph with many repeated references.
  #enterContainer(values: number, containers = 1): void {
    this.#addMinBytes(values);
    this.#containerCount += containers;
    if (this.#containerCount > wireLimits.containersPerDocument) {
      const max = wireLimits.containersPerDocument;
      throw new LimitError("containersPerDocument", this.#containerCount, max);
    }
  }

  #addMinBytes(bytes: number): void {
    this.#minBytes += bytes + 1;
    if (this.#minBytes > wireLimits.documentBytes) {
      throw new LimitError("documentBytes", this.#minBytes, wireLimits.documentBytes);
    }
  }

  #reserve(bytes: number): void {
    const needed = this.#at + bytes;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, this.#at));
    this.#setBuffer(grown);
  }

  #setBuffer(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/**
 * Returns the path of a value's first occurrence in a message, such as `message.nbytes["x"]`. This is only
 * called after an error, so that encoding does not have to track paths.
 *
 * @param culprit - the value to find, compared by identity
 * @param message - may be circular
 */
function findPath(culprit: unknown, message: unknown): string {
  return search(culprit, message, "message", 0) ?? "message";
}

function search(culprit: unknown, value: unknown, path: string, depth: number): string | undefined {
  if (Object.is(value, culprit)) return path;
  if (typeof value !== "object" || value === null || depth > wireLimits.nestingDepth) return;
  for (const [name, item] of members(value)) {
    const found = search(culprit, item, path + name, depth + 1);
    if (found !== undefined) return found;
  }
  return;
}

function* members(value: object): Iterable<[string, unknown]> {
  if (ArrayBuffer.isView(value)) return;
  if (Array.isArray(value) || value instanceof Set) {
    let index = 0;
    for (const item of value) yield [`[${index++}]`, item];
  } else if (value instanceof Map) {
    for (const [key, item] of value) {
      const name = typeof key === "object" ? typeof key : String(key);
      yield [`.key(${name})`, key];
      yield [`[${JSON.stringify(name)}]`, item];
    }
  } else {
    for (const key of Object.keys(value)) {
      const name = /^[a-z_]\w*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
      yield [name, Reflect.get(value, key)];
    }
  }
}
