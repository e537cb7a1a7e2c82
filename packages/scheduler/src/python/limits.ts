// Timeouts and limits for requests to Python. Retry limits are in core/limits.ts, and process limits are in
// the `python` package.
export const materializeLimits = Object.freeze({
  /** The size of the cache of names that Python has imported successfully. */
  knownNames: 10_000,
  /** The timeout for planning a shuffle. */
  layoutMs: 120_000,
  /** How many workers are asked for their Python executable, and the timeout of that request. */
  probedWorkers: 4,
  probeTimeoutMs: 10_000,
  /** How long to wait for a Python worker if no other Python works, and the polling interval. */
  pythonWaitMs: 30_000,
  pythonPollMs: 200,
  /** The timeout for each reply of a worker. The first comes only once the whole graph is materialized. */
  answerMs: 900_000,
});
