// The seeds of calls: made from the seed of a run and the number of a call, so that no two calls of a
// run have the same. Knows nothing of where those two come from.

/** Different for each call of a run, and spread over all 32 bits. */
export const seedOf = (runSeed: number, index: number): number => mixed(runSeed, index, -1) >>> 0;

/** The same below 2^31. Not a part of `seedOf`, whose parts may be equal for two calls. */
export const seed31Of = (runSeed: number, index: number): number =>
  mixed(runSeed, index, 2 ** 31 - 1);

/** Every step maps the numbers within `mask` one to one. */
function mixed(runSeed: number, index: number, mask: number): number {
  let bits = (Math.imul(runSeed ^ (runSeed >>> 15), 0x2c1b3c6d) ^ index) & mask;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b) & mask;
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35) & mask;
  return bits ^ (bits >>> 16);
}

/** Number and run seed of a task outside of a map. Keys of `client.map` end in a UUID and a number. */
export function placeOfKey(key: string): { readonly runSeed: number; readonly index: number } {
  const [, run = key, index = 0] = /^(.*-[\da-f]{12})-(\d+)$/s.exec(key) ?? [];
  let runSeed = 0;
  for (let at = 0; at < run.length; at++) runSeed = seedOf(runSeed, run.charCodeAt(at));
  return { runSeed, index: Number(index) };
}
