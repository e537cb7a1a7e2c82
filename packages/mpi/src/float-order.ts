// Maps floats to integers with the same order, for the reductions "min" and "max". MPI compares floats with
// `>`, so its result depends on which rank holds a NaN or a signed zero. Reducing the integers instead
// gives the same results as `Math.min` and `Math.max`.
import { endianness } from "node:os";

type FloatArray = Float32Array | Float64Array;

const signBit = 1 << 31;

/** Converts a copy of the floats. NaN becomes the largest value for "max" and the smallest for "min". */
export function toOrdered(
  floats: FloatArray,
  reduction: "min" | "max",
): Int32Array | BigInt64Array {
  const copy = new Uint8Array(floats.buffer, floats.byteOffset, floats.byteLength).slice();
  const words = new Int32Array(copy.buffer);
  const { width, high } = wordLayout(floats.BYTES_PER_ELEMENT);
  for (let at = 0; at < floats.length; at++) {
    if (!Number.isNaN(floats[at])) continue;
    words[at * width + high] = reduction === "max" ? ~signBit : -1;
  }
  flipNegatives(copy.buffer, floats.BYTES_PER_ELEMENT);
  return width === 1 ? words : new BigInt64Array(copy.buffer);
}

/** Converts the integers back to floats in place. */
export function fromOrdered({ buffer, BYTES_PER_ELEMENT }: Int32Array | BigInt64Array): FloatArray {
  flipNegatives(buffer, BYTES_PER_ELEMENT);
  return BYTES_PER_ELEMENT === 4 ? new Float32Array(buffer) : new Float64Array(buffer);
}

/** Returns the number of 32-bit words per element, and the index of the word with the sign bit. */
const wordLayout = (bytes: number) => ({
  width: bytes / 4,
  high: endianness() === "LE" ? bytes / 4 - 1 : 0,
});

/** Inverts all bits but the sign of negative floats, whose bit patterns would otherwise sort in reverse. */
function flipNegatives(buffer: ArrayBufferLike, bytes: number): void {
  const words = new Int32Array(buffer);
  const { width, high } = wordLayout(bytes);
  for (let at = 0; at < words.length; at += width) {
    if (words[at + high]! >= 0) continue;
    for (let word = 0; word < width; word++) words[at + word]! ^= word === high ? ~signBit : -1;
  }
}
