// The limits of run folders: of their files, of the container and the table, and of watching input files.
// Only numbers; what happens at a limit is decided where it is used.

const MiB = 2 ** 20;

/** Of results and their container. The client offers them as part of `mapLimits`. */
export const storageLimits = Object.freeze({
  /** Characters of a function's name in file names. */
  nameChars: 100,
  /** Of these the ones that tell names apart whose characters no file name can have. */
  markChars: 8,
  /** Failures that are told in full by a message. */
  failuresTold: 5,
  /** Characters of the arguments of a failure in a message. */
  argumentsChars: 300,
  /** Entries of a list, fields of an object and characters of a text that are told of an argument. */
  argumentEntries: 5,
  argumentFields: 20,
  argumentTextChars: 100,
  /** Arguments that the file of a failed call has as they are; of larger ones it has a text. */
  argumentsBytes: 4_096,
  /** Names of files in a note about fallbacks or damaged results. */
  fallbacksTold: 5,
  /** Results whose files become durable together, their bytes, and how long the first one waits. */
  filesTogether: 64,
  bytesTogether: 2 ** 22,
  togetherMs: 50,
  /**
   * Bytes of results that the container takes in; of more it has links, which cost no time and no room.
   * Results that are no single array are a group each: of more than so many calls it has links as well.
   * Those below `smallBytes` are in memory together.
   */
  containerBytes: 2 ** 31,
  componentsHeld: 20_000,
  componentsBytes: 2 ** 28,
  smallBytes: 16_384,
  /** Files that one array is a view on: macOS lets a program open 256, and two runs may be open. */
  viewFiles: 100,
  /** Numbers and texts of a result that are told with its end, and of all results that are kept so. */
  elementsTold: 64,
  elementsKept: 2 ** 23,
  /** Bytes of a serialized result that is sent with its report, and of all that wait for earlier calls. */
  contentBytes: 4_096,
  contentsWaitingBytes: 2 ** 26,
  /** Characters of an argument in the container, bytes of one for all calls, and calls of lazy inputs. */
  inputChars: 1_000,
  inputsBytes: 2 ** 26,
  inputsTaken: 1_000_000,
  /** Texts get fields of one width if these take so few bytes, or so many times those of the texts. */
  paddedBytes: 2 ** 16,
  paddedFactor: 4,
  /** Bytes of a stacked array that are put together at a time. */
  stackBytes: 2 ** 26,
  blockBytes: 2 ** 20,
  /** Calls of a map whose results are files: its container has an entry for each. */
  callsOnDisk: 10_000_000,
  /** Calls to whose files the container links before they exist; a million links take half a minute. */
  linksAhead: 100_000,
  /** Run folders in one place that are worth a word. */
  runFoldersTold: 20,
  /** Names tried for a new run folder or temporary file. */
  namesTried: 16,
});

/** Of packs, the files to which results and logs are appended. */
export const packLimits = Object.freeze({
  /** How long a writer keeps its pack open, and how many writers a thread keeps: two for each run. */
  openMs: 1_000,
  writersKept: 64,
  /** Bytes of one call of the system's `write`. */
  writeBytes: 1024 * MiB,
  /** Bytes that are read at a time to find records, and records that are found in one turn of the event loop. */
  scanBytes: 2 ** 16,
  recordsPerTurn: 5_000,
  /** Bytes of the header and notes of a record; a larger length is taken for damage. */
  headBytes: 64 * MiB,
  /** Failed calls of a packed run that get a file with their error. */
  errorFiles: 100,
  /** A map that may create more files than this says so, and recommends packs. */
  filesTold: 50_000,
});

/** Of the fields of objects, in the container and in the table of a run. */
export const resultLimits = Object.freeze({
  /** Fields of all calls together. A dimension of HDF5 serves 4,095 datasets, and a field may take two. */
  fields: 1_500,
  /** Objects inside objects that are taken apart. */
  fieldDepth: 16,
  /** Characters of the name of a dataset; netCDF takes 256 bytes. */
  nameChars: 80,
  /** Bytes of one field as JSON, and of all texts and JSON, which are in memory together. */
  jsonBytes: 2 ** 20,
  textBytes: 2 ** 28,
  /** Bytes of a list in a cell of the table. */
  cellBytes: 2 ** 14,
  /** Calls whose files are read before other work gets its turn. */
  callsAtOnce: 256,
  /** Fields of results that a table in memory keeps from its first reading, and characters of each. */
  fieldsKept: 2_000_000,
  keptChars: 100,
  /** Columns that a message names. */
  columnsTold: 40,
});

export const rerunLimits = Object.freeze({
  /** Bytes of one file, and of all, that the client hashes itself; workers read the others. */
  hashedFileBytes: 64 * MiB,
  hashedHereBytes: 1024 * MiB,
  /** A longer text is no path; lists and objects of an argument are searched for paths this deep. */
  pathChars: 4_096,
  argumentDepth: 4,
  /** Entries in a row that name no file, after which a list or object is not searched further. */
  entriesWithoutFile: 200,
  /** Files that are looked at or hashed in one turn of the event loop. */
  filesPerTurn: 100,
  /** Lines of workers that are read in one turn. */
  linesPerTurn: 5_000,
  /** A larger file that a call opens, or that lies in a folder, is compared by size, times and inode. */
  hashedObservedBytes: 16 * MiB,
  /** Entries below one folder that an argument names, and files of all such folders; others are not watched. */
  folderEntries: 10_000,
  folderFiles: 500_000,
  /** Each call looks at so many files that all calls name, and into a folder that so many calls name. */
  sharedFilesPerCall: 32,
  callsPerFolder: 32,
  /** Files of one process that count for the calls with one input value; further ones count for all. */
  filesPerValue: 100,
  /** By so much the clocks of a file server and of the submitting machine may differ. */
  clockSkewMs: 5_000,
  /** A file that changed this shortly before a session's last line may have changed after the session. */
  endSlackMs: 100,
  /** Warnings of calls that a run stores. */
  warnings: 50,
});

export const recordLimits = Object.freeze({
  /** How long lines of the journal wait for others. */
  manifestBatchMs: 100,
  /** Inputs that take more are not kept; a run with such goes on only where they are made again. */
  inputsKeptBytes: 2 ** 28,
  /** Files that are looked at at a time. */
  filesAtOnce: 32,
  /** How often a run says that it is alive, and looks whether its folder still is. */
  heartbeatMs: 10_000,
  /** The same for a coordinator in a batch job, whose place the other jobs take within seconds. */
  jobHeartbeatMs: 2_000,
  /** A run on another host that has not said so for this long is taken for dead. */
  silentMs: 120_000,
  /** Tries to become the owner of a run while others try the same. */
  claims: 16,
  /** How long a failed call waits for a look at the folder that others asked for just before. */
  lookMs: 500,
  /** How long workers may take to say whether they see the folder. */
  visibleMs: 5_000,
  /** Workers that are asked; with more, one on each host. */
  workersAsked: 64,
  /** Failed calls that get a file with their error. */
  errorFiles: 1_000,
  /** How long git may take to tell the commit. */
  gitMs: 3_000,
  /** For looking up the name of the user who owns a run. */
  userNameMs: 5_000,
});
