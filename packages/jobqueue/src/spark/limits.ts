// Every bound of clusters on Spark and of their archives, by name.
// What a user may set is an option instead.

export const sparkLimits = Object.freeze({
  /** Between two looks whether the driver of a Spark application listens. */
  lookMs: 100,
  /** For a Spark application to end by itself. */
  stopMs: 8_000,
  /** Of a program's own modules in an archive: more are those of something else. */
  programModules: 10_000,
  /** A larger one is data. */
  programModuleBytes: 16 * 2 ** 20,
});
