// Limits for reading and sizing the inputs of a map.

export const inputLimits = Object.freeze({
  /** After this many bytes of inputs, reading pauses until the map requests more calls. */
  lotBytes: 32 * 2 ** 20,
  /** Values of at least this size count towards memory limits. Smaller values are bounded by the limit on calls. */
  largeValueBytes: 16 * 2 ** 10,
  /** Sampling limits for estimating sizes: objects per call, entries per object, and entries per list of lists. */
  sizedObjects: 1_024,
  sizedEntries: 64,
  sizedLists: 8,
  /** The size of a small value is cached only if it has more objects than this; otherwise recomputing is faster. */
  sizeKeptObjects: 8,
  /** The maximum number of combinations in a `grid()`, all of which are held in memory. */
  gridCombinations: 1_000_000,
  /** The maximum length of `range()` and `linspace()`. V8 does not support much longer arrays. */
  rangeLength: 100_000_000,
});
