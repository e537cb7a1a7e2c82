// The limits and thresholds of this package.

/** Named limits of `@acme/serialize`. */
export const serializeLimits = {
  /** Buffers of at least this size are sent as separate frames, without copying. */
  outOfBandBytes: 1024,
  /** From this size, msgpackr's native decoder is worth its loading time. */
  nativeReaderBytes: 16 * 1024,
  /** Containers nested deeper than this are written to the shared table, so no walk overflows. */
  inlineDepth: 200,
  /** The largest document, excluding buffers, whose objects are optimized after decoding; see fast-layout.ts. */
  laidOutBytes: 256 * 1024,
  /** The maximum number of items that fast-layout.ts visits in one value. */
  laidOutItems: 1_000,
  /** The maximum number of items that fast-layout.ts visits per array. Objects with more fields are skipped. */
  laidOutFields: 128,
  /** Arrays up to this length are checked for named properties key by key. */
  inspectedArrayLength: 1000,
  /** How many functions and objects are searched for random generators, the nearest first. */
  searchedForGenerators: 100,
  /** How many frames of the stack are searched for the program that starts a map. */
  programFrames: 50,
  /** How many values, and how many members of each, are searched for what a function can reach. */
  searchedValues: 20_000,
  searchedMembers: 500,
  /** How many of the user's functions are searched for what one statement changes. */
  searchedFunctions: 200,
  /** How many calls deep a library's function is searched for an assignment. */
  librarySetUpDepth: 2,
  /** How deep a module's constant is compared with the value that it would have now. */
  constantDepth: 4,
  /** How long computing such a constant again may take. */
  constantTimeoutMs: 100,
  /** How much of a generator's state is compared. A Mersenne Twister has 625 numbers. */
  generatorStateNumbers: 2_000,
  /** Captured data beyond this draws a warning: it belongs in an argument or a scatter. */
  captureWarnBytes: 1024 * 1024,
  /** Captured data beyond this is refused. */
  captureMaxBytes: 64 * 1024 * 1024,
  /** Messages about size name a variable only if it accounts for at least this share of the captured data. */
  captureNamedShare: 0.02,
  /** The most functions that one function may capture. An instance of a whole library exceeds this. */
  capturedFunctions: 10_000,
  /** The most functions whose captures are saved. With more, all captures are read at send time instead. */
  savedFunctions: 1_000,
  /** The number of cached packings of functions without captures. */
  packedCode: 1000,
  /** The size up to which a module's collection is compared by its content, before each task that uses it. */
  comparedMembers: 200,
  /**
   * A function is inspected on each of its first `fullExaminations` sends. After that, it is inspected only
   * once per `examinedMs`, provided that its captured variables cannot be reassigned.
   */
  fullExaminations: 8,
  examinedMs: 1000,
  /** Functions kept loaded per process, least recently used dropped first. */
  loadedFunctions: 1000,
  /** The total packed size of large functions or classes in a cache. The newest entry may exceed it. */
  loadedBytes: 16 * 1024 * 1024,
  /** The extra size assumed for a function that captures futures, whose real size is unknown. */
  capturedFuturesBytes: 6 * 1024 * 1024,
  /** Compiled by-value sources kept per process. */
  compiledSources: 2000,
  /** Call templates kept decoded per process. */
  loadedTemplates: 1000,
  /** By-value classes kept per process, so that instances of later messages share the class. */
  loadedClasses: 1000,
  /** Per-worker values kept per process; more is a program error in user code. */
  perWorkerValues: 1000,
  /** Parsed scripts kept per process. */
  parsedScripts: 500,
  /** How long a module that is still evaluating may delay the search of its exports. */
  namespaceWaitMs: 500,
  /** The maximum length of a serialized `cause` chain. */
  errorCauseDepth: 16,
  /** The most errors serialized for one AggregateError. */
  aggregateErrors: 100,
  /** The maximum length of the text that replaces an unserializable error property. */
  errorTextLength: 2000,
  /** The maximum indentation added to a function's source, so that stack traces show its original columns. */
  paddedColumns: 2000,
} as const;
