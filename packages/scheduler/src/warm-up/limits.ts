// How long a scheduler warms up and with how many workers, by name.
// What it runs stands in `graphs.ts`.
export const warmUpLimits = Object.freeze({
  /** A machine that is busy has better things to do. */
  totalMs: 2_000,
  workers: 16,
});
