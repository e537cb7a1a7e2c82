// Encodes array elements: numbers as byte views, and strings as heap references or padded fields. Shapes
// must have been validated already.

import {
  type Dtype,
  isNumericDtype,
  itemBytes,
  type NDArray,
  type TypedArray,
} from "../arrays/dtype.js";
import { asArray } from "../arrays/ndarray.js";
import { Hdf5Error } from "../errors.js";
import { BLOCK_MAX_BYTES } from "../limits.js";
import { ByteWriter } from "./bytes.js";
import type { GlobalHeap } from "./global-heap.js";

const littleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;

/** The bytes of an array's elements, in C order, in blocks. Numbers are not copied. */
export function elementBlocks(array: NDArray, heap: GlobalHeap): Uint8Array[] {
  if (isNumericDtype(array.dtype)) return numericBlocks(array.data as TypedArray);
  const texts = array.data as readonly string[];
  if (array.dtype === "str") return [encodeVariableText(texts, heap)];
  return [encodeFixedText(texts, array.dtype)];
}

/** The bytes of one fill value of the given dtype. */
export function fillBytes(fill: number | bigint | boolean, dtype: string): Uint8Array {
  return numericBlocks(asArray(fill, { dtype }).data as TypedArray)[0]!;
}

/** Views numbers as bytes, in blocks. */
export function numericBlocks(data: TypedArray): Uint8Array[] {
  if (!littleEndian) {
    throw new Hdf5Error("unsupported-host", "numbers can be written on little-endian hosts only");
  }
  const blocks: Uint8Array[] = [];
  for (let from = 0; from < data.byteLength; from += BLOCK_MAX_BYTES) {
    const bytes = Math.min(BLOCK_MAX_BYTES, data.byteLength - from);
    blocks.push(new Uint8Array(data.buffer, data.byteOffset + from, bytes));
  }
  return blocks;
}

function encodeVariableText(texts: readonly string[], heap: GlobalHeap): Uint8Array {
  const encoded = texts.map(encodeText);
  const references = heap.store(encoded);
  const writer = new ByteWriter(16 * Math.max(1, texts.length));
  for (const [i, { address, index }] of references.entries()) {
    writer.u32(encoded[i]!.length).u64(address).u32(index);
  }
  return writer.finish();
}

/** Encodes strings as NUL-padded fields of a fixed width. */
export function encodeFixedText(texts: readonly string[], dtype: Dtype): Uint8Array {
  const width = itemBytes(dtype);
  const isAscii = dtype.startsWith("A");
  const bytes = Buffer.alloc(texts.length * width);
  for (const [i, text] of texts.entries()) {
    const encoded = encodeText(text);
    if (encoded.length > width) {
      throw new Hdf5Error(
        "invalid-text",
        `text ${i} takes ${encoded.length} bytes of UTF-8, more than its ${width}; use a wider ` +
          `S<n> or "str"`,
        { index: i, bytes: encoded.length, width },
      );
    }
    if (isAscii && encoded.some((byte) => byte > 0x7f)) {
      throw new Hdf5Error("invalid-text", `text ${i} is not ASCII; use S<n>`, { index: i });
    }
    bytes.set(encoded, i * width);
  }
  return bytes;
}

/** `isWellFormed` exists in all supported Node versions, and is several times faster than a regex. */
type WellFormed = string & { isWellFormed(): boolean };

/**
 * Whether HDF5 can store a string. It uses UTF-8 C strings, which cannot contain NUL or lone surrogates.
 *
 * @example
 * isStorableText("a\0b"); // false
 */
export function isStorableText(text: string): boolean {
  return !text.includes("\0") && (text as WellFormed).isWellFormed();
}

/** Encodes a string as UTF-8. Throws if HDF5 could not store it unchanged. */
export function encodeText(text: string): Uint8Array {
  if (!isStorableText(text)) {
    throw new Hdf5Error(
      "invalid-text",
      "text with a NUL character or half a surrogate pair cannot be stored as UTF-8 text; " +
        "store it as a uint8 array",
      { length: text.length },
    );
  }
  return Buffer.from(text, "utf8");
}
