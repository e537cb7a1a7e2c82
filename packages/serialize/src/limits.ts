// Every bound of this package in one place, with its unit in the name.
// Rooms read the numbers here; nothing else may invent a limit of its own.

/** Named limits of `@acme/serialize`. */
export const serializeLimits = {
  /** Buffers of at least this size travel as frames of their own, uncopied. */
  outOfBandBytes: 1024,
  /** From this size on msgpackr's native part earns what it costs to load. */
  nativeReaderBytes: 16 * 1024,
  /** Containers nested deeper than this are written to the shared table, so no walk overflows. */
  inlineDepth: 200,
  /** Objects get a fast layout when they are read: in values up to this size besides their buffers, … */
  laidOutBytes: 256 * 1024,
  /** … among the first so many items, … */
  laidOutItems: 1_000,
  /** … and no more than this in one list. An object with more fields is taken for a dictionary. */
  laidOutFields: 128,
  /** Arrays up to this length are checked for named properties key by key. */
  inspectedArrayLength: 1000,
  /** Captured data beyond this draws a warning: it belongs in an argument or a scatter. */
  captureWarnBytes: 1024 * 1024,
  /** Captured data beyond this is refused. */
  captureMaxBytes: 64 * 1024 * 1024,
  /** A variable with a smaller share of the captured data is not named in these messages. */
  captureNamedShare: 0.02,
  /** Functions that one function may take along; an instance of a whole library holds more. */
  capturedFunctions: 10_000,
  /** Functions whose captures a snapshot keeps; with more, all travel with what they hold when sent. */
  snapshotFunctions: 1_000,
  /** Functions without captures whose packing is kept for closures of the same code. */
  packedCode: 1000,
  /** A function is examined each time at first; then, if its variables cannot change, once in this time. */
  fullExaminations: 8,
  examinedMs: 1000,
  /** Functions kept loaded per process, least recently used dropped first. */
  loadedFunctions: 1000,
  /** Packed size of all those that hold much data, and of such classes; the latest may have more. */
  loadedBytes: 16 * 1024 * 1024,
  /** One that has captured futures holds values of unknown size: it counts as this much more. */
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
  /** Chain of `cause` followed when an error is written. */
  errorCauseDepth: 16,
  /** Errors kept of one AggregateError. */
  aggregateErrors: 100,
  /** Characters of text kept for an error property that cannot travel itself. */
  errorTextLength: 2000,
  /** Columns of padding in front of a by-value source, so that stacks keep their columns. */
  paddedColumns: 2000,
} as const;
