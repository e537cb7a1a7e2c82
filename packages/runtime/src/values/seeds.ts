// Derives each call's random seed from the run's seed and the call's number. No two calls of a run share a
// seed.

/** Returns a 32-bit seed that is unique among the calls of a run. The mask -1 keeps all 32 bits. */
export const seedOf = (runSeed: number, index: number): number => mixBits(runSeed, index, -1) >>> 0;

/** Returns a unique seed below 2^31. Truncating `seedOf` instead could give two calls the same seed. */
export const seed31Of = (runSeed: number, index: number): number =>
  mixBits(runSeed, index, 2 ** 31 - 1);

/** Mixes the bits. Each step is a bijection on the numbers within `mask`, so distinct indexes stay distinct. */
function mixBits(runSeed: number, index: number, mask: number): number {
  let bits = (Math.imul(runSeed ^ (runSeed >>> 15), 0x2c1b3c6d) ^ index) & mask;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b) & mask;
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35) & mask;
  return bits ^ (bits >>> 16);
}
