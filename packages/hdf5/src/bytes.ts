// A growing little-endian byte buffer: the pen with which every HDF5 structure is written.
// It knows integers and bytes, nothing of HDF5.

/** What HDF5 stores where there is no address or no limit. */
export const UNDEFINED = 0xffff_ffff_ffff_ffffn;

export class ByteWriter {
  #bytes: Buffer;
  #length = 0;

  /** Every byte is written before it is shown, so small ones may share memory that was used. */
  constructor(capacityBytes = 64) {
    this.#bytes = Buffer.allocUnsafe(capacityBytes);
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#length = this.#bytes.writeUInt16LE(value, this.#length);
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    this.#length = this.#bytes.writeUInt32LE(value, this.#length);
    return this;
  }

  u64(value: number | bigint): this {
    this.#reserve(8);
    if (typeof value === "bigint") {
      this.#length = this.#bytes.writeBigUInt64LE(value, this.#length);
      return this;
    }
    this.#bytes.writeUInt32LE(value % 2 ** 32, this.#length);
    this.#length = this.#bytes.writeUInt32LE(Math.floor(value / 2 ** 32), this.#length + 4);
    return this;
  }

  /** An unsigned integer in `width` bytes (1 to 8). */
  uint(value: number, width: number): this {
    let rest = value;
    for (let i = 0; i < width; i++) {
      this.u8(rest % 256);
      rest = Math.floor(rest / 256);
    }
    return this;
  }

  bytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
    return this;
  }

  ascii(text: string): this {
    this.#reserve(text.length);
    this.#length += this.#bytes.write(text, this.#length, "latin1");
    return this;
  }

  /** UTF-8 text with a closing NUL. */
  cString(text: string): this {
    return this.bytes(Buffer.from(text, "utf8")).u8(0);
  }

  zeros(count: number): this {
    this.#reserve(count);
    this.#bytes.fill(0, this.#length, this.#length + count);
    this.#length += count;
    return this;
  }

  /** The bytes written so far, not copied: writing on may leave this view behind. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, needed));
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
  }
}

/** The bytes in a list of blocks. */
export function totalBytes(blocks: readonly Uint8Array[]): number {
  return blocks.reduce((sum, block) => sum + block.length, 0);
}

/** The fewest bytes that hold `value`, at least 1. */
export function minimalWidth(value: number): number {
  let width = 1;
  for (let rest = Math.floor(value / 256); rest > 0; rest = Math.floor(rest / 256)) width++;
  return width;
}

// Bob Jenkins' lookup3 hash ("hashlittle", initial value 0): the checksum of HDF5's metadata
// blocks and the hash of link names in dense groups.

const rotate = (x: number, k: number): number => (x << k) | (x >>> (32 - k));

/** Four bytes as one number. */
const word = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

/** The same where bytes from `end` on count as 0. */
function lastWord(bytes: Uint8Array, at: number, end: number): number {
  let value = 0;
  for (let i = Math.min(at + 4, end) - 1; i >= at; i--) value = (value << 8) | bytes[i]!;
  return value;
}

/** The 32-bit checksum of `bytes`, unsigned. */
export function lookup3(bytes: Uint8Array): number {
  const end = bytes.length;
  let a = (0xdeadbeef + end) | 0;
  let b = a;
  let c = a;
  let at = 0;
  // Byte by byte: a view for whole numbers takes longer to make than a name takes to read.
  for (; end - at > 12; at += 12) {
    a = (a + word(bytes, at)) | 0;
    b = (b + word(bytes, at + 4)) | 0;
    c = (c + word(bytes, at + 8)) | 0;
    a = (a - c) ^ rotate(c, 4);
    c = (c + b) | 0;
    b = (b - a) ^ rotate(a, 6);
    a = (a + c) | 0;
    c = (c - b) ^ rotate(b, 8);
    b = (b + a) | 0;
    a = (a - c) ^ rotate(c, 16);
    c = (c + b) | 0;
    b = (b - a) ^ rotate(a, 19);
    a = (a + c) | 0;
    c = (c - b) ^ rotate(b, 4);
    b = (b + a) | 0;
  }
  if (end === at) return c >>> 0;
  a = (a + lastWord(bytes, at, end)) | 0;
  b = (b + lastWord(bytes, at + 4, end)) | 0;
  c = (c + lastWord(bytes, at + 8, end)) | 0;
  c = ((c ^ b) - rotate(b, 14)) | 0;
  a = ((a ^ c) - rotate(c, 11)) | 0;
  b = ((b ^ a) - rotate(a, 25)) | 0;
  c = ((c ^ b) - rotate(b, 16)) | 0;
  a = ((a ^ c) - rotate(c, 4)) | 0;
  b = ((b ^ a) - rotate(a, 14)) | 0;
  c = ((c ^ b) - rotate(b, 24)) | 0;
  return c >>> 0;
}
