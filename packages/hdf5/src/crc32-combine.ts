// The CRC-32 of two blocks in a row, from the checksum of each, so that different processes can sum
// the parts of one file. This is `crc32_combine` of zlib, which Node does not expose.

/** With reversed bits, as are all polynomials here: the highest bit is x^0. */
const POLYNOMIAL = 0xedb88320;
const X_TO_THE_8 = 0x00800000;

/** @param secondBytes - the length of the second block */
export function crc32Combine(first: number, second: number, secondBytes: number): number {
  let shifted = first;
  let power = X_TO_THE_8;
  for (let left = secondBytes; left > 0; left = Math.floor(left / 2)) {
    if (left % 2 === 1) shifted = multiply(shifted, power);
    power = multiply(power, power);
  }
  return (shifted ^ second) >>> 0;
}

/** Modulo the polynomial. */
function multiply(a: number, b: number): number {
  let product = 0;
  let term = b;
  for (let bit = 31; bit >= 0; bit--) {
    if ((a >>> bit) & 1) product ^= term;
    term = term & 1 ? (term >>> 1) ^ POLYNOMIAL : term >>> 1;
  }
  return product;
}
