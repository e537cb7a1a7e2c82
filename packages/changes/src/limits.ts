// Limits for recording what calls depend on, and for comparing that with today's state.

const MiB = 2 ** 20;

/** Limits for detecting which of the files that calls depend on have changed. */
export const rerunLimits = Object.freeze({
  /** How many folders of a new subfolder are searched for files like those that a call has read beside it. */
  searchedSubfolders: 10_000,
  /** The most bytes that the client hashes itself, per file and in total. Workers hash the rest. */
  hashedFileBytes: 64 * MiB,
  hashedHereBytes: 1024 * MiB,
  /** Longer strings are not treated as paths. `argumentDepth` is how deeply arguments are searched for paths. */
  pathChars: 4_096,
  argumentDepth: 4,
  /** Entries in a row that name no file, after which a list or object is not searched further. */
  entriesWithoutFile: 200,
  /** Files that are checked or hashed in one turn of the event loop. */
  filesPerTurn: 100,
  /** Observation lines that are read in one turn of the event loop. */
  linesPerTurn: 5_000,
  /** An opened file, or a file in a watched folder, is hashed up to this size. Larger ones only if there is time. */
  hashedObservedBytes: 16 * MiB,
  /** That time: a share of the calls that use such files, on their workers, and some more when a session ends. */
  hashingShare: 0.05,
  spareHashingMs: 1_000,
  /** Results wait at most so long for hashes, since their job may be near its time limit. */
  longestHashingMs: 60_000,
  /** The speed of hashing until it has been measured, and the bytes that are read at once. */
  hashedBytesPerMs: 1.5 * MiB,
  hashChunkBytes: 2 * MiB,
  /** The blocks of a file's samples. Other values would make the samples of stored runs differ. */
  sampleCount: 17,
  sampleBytes: 16_384,
  /** The files of which a session takes first samples, since each costs `sampleCount` seeks. */
  sampledFiles: 20_000,
  /** A larger config file is not stored with the run, and counts whole. */
  parsedFileBytes: 2 * MiB,
  /** Lookups in a row, after which an entry of a config counts whole. */
  lookupSteps: 12,
  /** Calls of the user's functions that are followed, in all and inside each other. Beyond, configs count whole. */
  followedCalls: 100_000,
  followedCallDepth: 200,
  /** Hexadecimal digits of the hash of what a call has read of another run. */
  resultHashChars: 24,
  /** Maximum entries in one watched folder, and files in all of them. Folders beyond these limits are not watched. */
  folderEntries: 10_000,
  folderFiles: 500_000,
  /** Each call checks up to this many of the files that all calls name. */
  sharedFilesPerCall: 32,
  /** Maximum folders that `**` stands for in a call's glob. */
  globFolders: 200_000,
  /** Maximum files in a snapshot for calls that are not fully observed. */
  snapshotFiles: 100_000,
  /** The time for a snapshot before a command's calls, which are expected to be observed and not to need it. */
  spareSnapshotMs: 500,
  /** Maximum files that a process associates with one input value. Further files count for all later calls. */
  filesPerValue: 100,
  /** The tolerated clock difference between a file server and the submitting machine. */
  clockSkewMs: 5_000,
  /** A file dated this shortly before a session's last journal line may in fact have changed after the session. */
  endSlackMs: 100,
  /** How many calls or reasons a message names. */
  itemsShown: 5,
  /** Warnings of calls that a run stores. */
  warnings: 50,
});

/** Limits for turning the records of a call into its dependencies. */
export const activityLimits = Object.freeze({
  /** How many links are followed in one path, as in Linux. */
  linksPerPath: 40,
  /** How much of an installed program is hashed. */
  programBytes: 2 ** 20,
  /** A Python package is compared by its sources, where its version says too little, up to this many files. */
  packageFiles: 100,
  /** The largest script of a child process that is searched for the names of variables. */
  scriptBytes: 2 ** 20,
  /** How many folders have their classification cached. */
  cachedFolders: 10_000,
  /** A process that has read this many files serves no further map, since each would have to be checked first. */
  keptFiles: 10_000,
});

/** Limits for telling the versions of a container's image apart. */
export const imageLimits = Object.freeze({
  /** An image up to this size is compared by its content. */
  hashedBytes: 16 * 2 ** 20,
  /** How much of a larger file is read for the header and the table of contents of a SIF file. */
  headerBytes: 64 * 2 ** 10,
  /** How long Docker or Podman may take to name an image's id. */
  engineMs: 30_000,
});

/** Limits for searching scripts for the files that they name. */
export const scriptSearchLimits = Object.freeze({
  /** Maximum number of scripts tracked for one command. Each call checks all of them. */
  followedFiles: 1_000,
  /** Maximum number of folders in which their words are looked up. */
  followedFolders: 1_000,
  /** A larger script is watched, but not searched for the names of others. */
  readBytes: 2 * 2 ** 20,
  /** Bytes read to find a file's interpreter. */
  firstLineBytes: 256,
});

/** Limits for questions to the Python of a map. */
export const interpreterLimits = Object.freeze({
  /** It may start from a slow file server or a container image. */
  answerMs: 120_000,
  /** The outlines of the user's modules, which are about half as large as their texts. */
  outlineBytes: 2 ** 28,
});
