// Limits for reading and sizing the inputs of a map.

export const inputLimits = Object.freeze({
  /** Inputs of this size are read before the core is asked again. */
  lotBytes: 32 * 2 ** 20,
  /** From this size on a value of a call is counted; smaller ones are bounded by the number of calls. */
  largeValueBytes: 16 * 2 ** 10,
  /** To guess that size, so many objects of a call are looked into, and so many entries of each. */
  sizedObjects: 1_024,
  sizedEntries: 64,
  sizedLists: 8,
  /** The size of fewer objects is found sooner than it is remembered. */
  sizeKeptObjects: 8,
  /** Combinations that grid() makes; they are all in memory. */
  gridCombinations: 1_000_000,
  /** Numbers that range() and linspace() make; V8 has no longer arrays of them. */
  rangeLength: 100_000_000,
});
