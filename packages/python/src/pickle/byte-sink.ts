// The lowest layer of write-pickle.ts. `ByteSink`, at the end, is a growing buffer for the bytes of a pickle. The
// functions before it write one number, text or byte string into it, choosing the opcode by its size.

import { opcodes as op } from "./opcodes.js";

/** A whole number becomes an int, every other number a float. */
export function writeNumber(sink: ByteSink, value: number): void {
  if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
    sink.u8(op.BINFLOAT);
    sink.f64(value);
  } else if (value >= 0 && value < 0x100) {
    sink.u8(op.BININT1);
    sink.u8(value);
  } else if (value >= 0 && value < 0x10000) {
    sink.u8(op.BININT2);
    sink.u16(value);
  } else if (value >= -0x80000000 && value < 0x80000000) {
    sink.u8(op.BININT);
    sink.i32(value);
  } else writeInteger(sink, BigInt(value));
}

/** Writes an integer in its shortest little-endian two's complement form. */
export function writeInteger(sink: ByteSink, value: bigint): void {
  const magnitude = value < 0n ? -value - 1n : value;
  const bits = magnitude === 0n ? 0 : magnitude.toString(2).length;
  const length = value === 0n ? 0 : Math.floor(bits / 8) + 1;
  if (length < 0x100) {
    sink.u8(op.LONG1);
    sink.u8(length);
  } else {
    sink.u8(op.LONG4);
    sink.u32(length);
  }
  if (length === 0) return;
  const hex = BigInt.asUintN(length * 8, value).toString(16);
  sink.bytes(Buffer.from(hex.padStart(length * 2, "0"), "hex").reverse());
}

/** Writes a string. Lone surrogates are encoded as with Python's `surrogatepass`. */
export function writeText(sink: ByteSink, text: string): void {
  const surrogateBytes = /\p{Surrogate}/u.test(text) ? encodeWithSurrogates(text) : undefined;
  const length = surrogateBytes?.length ?? Buffer.byteLength(text, "utf8");
  if (length < 0x100) {
    sink.u8(op.SHORT_BINUNICODE);
    sink.u8(length);
  } else if (length < 0x1_0000_0000) {
    sink.u8(op.BINUNICODE);
    sink.u32(length);
  } else {
    sink.u8(op.BINUNICODE8);
    sink.u64(length);
  }
  if (surrogateBytes === undefined) sink.text(text, length);
  else sink.bytes(surrogateBytes);
}

export function writeBytes(sink: ByteSink, bytes: Uint8Array): void {
  const { length } = bytes;
  if (length < 0x100) {
    sink.u8(op.SHORT_BINBYTES);
    sink.u8(length);
  } else if (length < 0x1_0000_0000) {
    sink.u8(op.BINBYTES);
    sink.u32(length);
  } else {
    sink.u8(op.BINBYTES8);
    sink.u64(length);
  }
  sink.bytes(bytes);
}

function encodeWithSurrogates(text: string): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const char of text) {
    const code = char.codePointAt(0)!;
    const isSurrogate = code >= 0xd800 && code < 0xe000;
    if (!isSurrogate) parts.push(Buffer.from(char));
    else parts.push(Uint8Array.of(0xed, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)));
  }
  return Buffer.concat(parts);
}

const initialBytes = 256;

export class ByteSink {
  #bytes: Buffer = Buffer.allocUnsafe(initialBytes);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  u8(value: number): void {
    const at = this.#advance(1);
    this.#bytes[at] = value;
  }

  u16(value: number): void {
    const at = this.#advance(2);
    this.#bytes.writeUInt16LE(value, at);
  }

  u32(value: number): void {
    const at = this.#advance(4);
    this.#bytes.writeUInt32LE(value, at);
  }

  i32(value: number): void {
    const at = this.#advance(4);
    this.#bytes.writeInt32LE(value, at);
  }

  u64(value: number): void {
    const at = this.#advance(8);
    this.#bytes.writeBigUInt64LE(BigInt(value), at);
  }

  f64(value: number): void {
    const at = this.#advance(8);
    this.#bytes.writeDoubleBE(value, at);
  }

  bytes(bytes: Uint8Array): void {
    const at = this.#advance(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Writes text whose UTF-8 length is already known. */
  text(text: string, byteLength: number): void {
    const at = this.#advance(byteLength);
    this.#bytes.write(text, at, byteLength, "utf8");
  }

  /** Returns a copy of the bytes written since the last call. */
  take(): Uint8Array {
    const output = new Uint8Array(this.#length);
    output.set(this.#bytes.subarray(0, this.#length));
    this.#length = 0;
    return output;
  }

  #advance(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.#length, 2 * this.#bytes.length));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }
}
