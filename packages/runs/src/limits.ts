// Limits for run folders: their files, the container (the HDF5 file with all results), and the results
// table.

const MiB = 2 ** 20;

/** Limits for results and the container. */
export const storageLimits = Object.freeze({
  /** Characters of a function's name in file names. */
  nameChars: 100,
  /** Length of the suffix that distinguishes function names with characters that file names cannot contain. */
  markChars: 8,
  /** Failures that a message shows in full. */
  failuresShown: 5,
  /** Characters of the arguments of a failure in a message. */
  argumentsChars: 300,
  /** How many list entries, object fields and string characters of an argument are shown. */
  argumentEntries: 5,
  argumentFields: 20,
  argumentTextChars: 100,
  /** How many levels of a large argument are shown in Python syntax. */
  argumentLevels: 2,
  /** A failed call's error file stores arguments up to this size as data, and larger ones as text. */
  argumentsBytes: 4_096,
  /** Names of files in a note about fallbacks or damaged results. */
  fileNamesShown: 5,
  /** A batch of results is synced once it reaches this many files, this many bytes, or this age. */
  filesTogether: 64,
  bytesTogether: 2 ** 22,
  togetherMs: 50,
  /**
   * The container links to results instead of copying them if they exceed `containerBytes`, or if more than
   * `componentsHeld` unstacked results would each need a group. Results below `smallBytes` are all in
   * memory at once, so their total is limited by `componentsBytes`.
   */
  containerBytes: 2 ** 31,
  componentsHeld: 20_000,
  componentsBytes: 2 ** 28,
  smallBytes: 16_384,
  /** Maximum files behind a virtual dataset. macOS lets a program open 256 files, and two runs may be open. */
  viewFiles: 100,
  /**
   * A result with up to `inlineElements` elements is also sent to the client in its task's report. The client
   * keeps up to `elementsKept` such elements in total.
   */
  inlineElements: 64,
  elementsKept: 2 ** 23,
  /**
   * A serialized result of up to `contentBytes` is also sent to the client. The client processes these in
   * call order, and buffers up to `contentsWaitingBytes` while it waits for earlier calls.
   */
  contentBytes: 4_096,
  contentsWaitingBytes: 2 ** 26,
  /**
   * Limits for inputs in the container: `inputChars` per value and `inputsBytes` per column. Lazy inputs
   * are recorded for up to `inputsTaken` calls.
   */
  inputChars: 1_000,
  inputsBytes: 2 ** 26,
  inputsTaken: 1_000_000,
  /**
   * Strings get a fixed width if the padded array is within this size, or within `paddedFactor` times their
   * own size.
   */
  paddedBytes: 2 ** 16,
  paddedFactor: 4,
  /** Bytes of a stacked array that are put together at a time. */
  stackBytes: 2 ** 26,
  blockBytes: 2 ** 20,
  /** Maximum calls of a map that stores results in files, because its container has an entry for each. */
  callsOnDisk: 10_000_000,
  /** Maximum links that the container gets before their files exist. A million links take half a minute. */
  linksAhead: 100_000,
  /**
   * A new run gets its first container after this long, so a short map writes only the final one. Each link adds to
   * the wait, so that writing them takes a small share of the map's time.
   */
  firstContainerMs: 1_000,
  firstContainerMsPerLink: 0.5,
  /** The number of run folders in one place at which the user is notified. */
  runFolderWarning: 20,
  /** Names tried for a new run folder or temporary file. */
  namesTried: 16,
});

/** Limits for copying results into the container while calls run. */
export const earlyCopyLimits = Object.freeze({
  /** Results of slower calls are copied at the end. That adds little, and a quota cannot make such a call run twice. */
  callMs: 10_000,
  /** The disk must have this many times the expected size of all results free. */
  freeFactor: 3,
  /** How many results, of how many bytes, are copied at the same time. More would delay the syncs of new results. */
  resultsAtOnce: 32,
  bytesAtOnce: 32 * MiB,
});

/** Limits for packs, the files to which results and logs are appended. */
export const packLimits = Object.freeze({
  /** A writer keeps its pack open for `openMs`. A thread keeps up to `writersKept` writers; each run needs two. */
  openMs: 1_000,
  writersKept: 64,
  /** Maximum bytes per `write` system call. */
  writeBytes: 1024 * MiB,
  /** A pack is scanned in blocks of `scanBytes`, yielding to the event loop after `recordsPerTurn` records. */
  scanBytes: 2 ** 16,
  recordsPerTurn: 5_000,
  /** Maximum size of a record's header and notes. A larger length is treated as corruption. */
  headBytes: 64 * MiB,
  /** How often a folder is scanned at most, if its packs vanish during the scan. */
  scans: 5,
  /** After an update, a pack is rewritten if more than this share of it is no longer needed. */
  wasteShare: 0.25,
  /** Other packs are merged, the smallest first, up to `mergedBytes`. A record counts as `recordBytes` more. */
  mergedBytes: 64 * MiB,
  recordBytes: 4096,
  /** Failed calls of a packed run that get a file with their error. */
  errorFiles: 100,
  /** A map that may create more files than this says so, and recommends packs. */
  fileCountWarning: 50_000,
});

/** Limits for the fields of returned objects in the container and the table. */
export const resultLimits = Object.freeze({
  /** Maximum distinct fields in a run. An HDF5 dimension scale serves 4,095 datasets, and a field may need two. */
  fields: 1_500,
  /** How many levels of nested objects are flattened. */
  fieldDepth: 16,
  /** Maximum length of a dataset name. netCDF allows 256 bytes. */
  nameChars: 80,
  /** Maximum size of one field as JSON, and of all strings and JSON, which are in memory at once. */
  jsonBytes: 2 ** 20,
  textBytes: 2 ** 28,
  /** Maximum columns in all data frames of a run, whose descriptions are in memory at once. */
  frameColumns: 500_000,
  /** What is read of a pickle that is too large to decode. Its fields and notes take less. */
  pickleStartBytes: 2 ** 26,
  /** Bytes of a list in a cell of the table. */
  cellBytes: 2 ** 14,
  /** Calls whose files are read in one turn of the event loop. */
  callsAtOnce: 256,
  /** If their small files take longer than this to read one after another, the rest are read concurrently. */
  readInTurnMs: 15,
  /** A table of up to this many calls keeps their states in memory. A larger one looks them up twice. */
  callsKept: 50_000,
  /** How many field values an in-memory table caches from its first pass, and the maximum length of each. */
  fieldsKept: 2_000_000,
  keptChars: 100,
  /** Columns that a message names. */
  columnsShown: 40,
});

/** Limits and intervals for a run's records and its ownership. */
export const recordLimits = Object.freeze({
  /** How much of a container is read at once to find an attribute's text. */
  searchedBytes: 4 * 1024 * 1024,
  /** How long journal lines are buffered before they are written. */
  manifestBatchMs: 100,
  /** Larger inputs are not stored, so the run can only be resumed by a program that recreates them. */
  inputsKeptBytes: 2 ** 28,
  /** How many files are inspected concurrently. */
  filesAtOnce: 32,
  /** How often the owner of a run renews its heartbeat and checks that the folder still exists. */
  heartbeatMs: 10_000,
  /** The heartbeat interval of a coordinator in a batch job, which other jobs replace within seconds. */
  jobHeartbeatMs: 2_000,
  /** An owner on another host is presumed dead after this long without a heartbeat. */
  silentMs: 120_000,
  /** How long a claim waits for an owner whose program has ended, and how often it checks. */
  endingOwnerMs: 30_000,
  endingOwnerCheckMs: 50,
  /** Maximum attempts to claim a run while other processes compete for it. */
  claims: 16,
  /** The minimum interval between folder checks that are triggered by failed calls. */
  folderCheckMs: 500,
  /** Timeout for workers to report whether they can access the folder. */
  visibleMs: 5_000,
  /** Up to this many workers all check the folder. With more, one worker per host does. */
  workersAsked: 64,
  /** Failed calls that get a file with their error. */
  errorFiles: 1_000,
  /** A session that ends with up to this many files of observations leaves merging them to the next. */
  unmergedFiles: 4,
  /** Timeout for reading the current commit from git. */
  gitMs: 3_000,
  /** Timeout for looking up the name of the user who owns a run. */
  userNameMs: 5_000,
});

/** For the results that updates have replaced, which are kept in case an edit is undone. */
export const replacedLimits = Object.freeze({
  /** How many are kept for each call. */
  versions: 2,
  /** Their share of the disk's free bytes and files. */
  freeShare: 0.25,
  /** A smaller file still takes a block. */
  leastBytes: 4096,
  /** They are deleted if a run cannot write this much in this many files, as its records need. */
  probeBytes: 2 ** 19,
  probeFiles: 8,
});
