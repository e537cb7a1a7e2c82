// Computes the CRC-32 of two concatenated blocks from their checksums, so that different processes can
// checksum parts of one file. This is zlib's `crc32_combine`, which Node does not expose.

/** All polynomials here are bit-reversed: the highest bit is x^0. */
const POLYNOMIAL = 0xedb88320;
const X_TO_THE_8 = 0x00800000;

/** @param secondBytes - the length of the second block */
export function crc32Combine(first: number, second: number, secondBytes: number): number {
  let shifted = first;
  let power = X_TO_THE_8;
  for (
    let remainingBytes = secondBytes;
    remainingBytes > 0;
    remainingBytes = Math.floor(remainingBytes / 2)
  ) {
    if (remainingBytes % 2 === 1) shifted = multiply(shifted, power);
    power = multiply(power, power);
  }
  return (shifted ^ second) >>> 0;
}

/** Multiplies two polynomials modulo the CRC polynomial. */
function multiply(a: number, b: number): number {
  let product = 0;
  let term = b;
  for (let bit = 31; bit >= 0; bit--) {
    if ((a >>> bit) & 1) product ^= term;
    term = term & 1 ? (term >>> 1) ^ POLYNOMIAL : term >>> 1;
  }
  return product;
}
