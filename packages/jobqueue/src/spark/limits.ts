// The fixed timeouts and limits of Spark clusters and their archives.

export const sparkLimits = Object.freeze({
  /** Interval between attempts to connect to the Spark driver. */
  connectRetryMs: 100,
  /** How long a Spark application has to exit before it is killed. */
  stopMs: 8_000,
  /** Maximum number of a program's own modules in an archive. More suggests that the folder is the wrong one. */
  programModules: 10_000,
  /** Larger files are treated as data and left out of the archive. */
  programModuleBytes: 16 * 2 ** 20,
});
