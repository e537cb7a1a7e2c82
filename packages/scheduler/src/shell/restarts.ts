// Decides when to restart a crashed scheduler, and when to give up. This file has no imports, because the
// small supervisor process also uses it.

export const restartLimits = Object.freeze({
  /**
   * The most restarts within `withinMs`. This tolerates manual kills and temporary machine trouble, but
   * stops a scheduler within minutes if its workload keeps crashing it.
   */
  restarts: 12,
  withinMs: 600_000,
  /** The minimum time between starts, since the old scheduler's resources may not be free at once. */
  apartMs: 500,
});

/** Tracks the recent restarts of one scheduler. */
export class Restarts {
  #restartTimesMs: number[] = [];

  /** Records a crash. Returns the delay before restarting, or null if there were too many crashes. */
  next(nowMs: number): number | null {
    const { restarts, withinMs, apartMs } = restartLimits;
    this.#restartTimesMs = this.#restartTimesMs.filter((atMs) => nowMs - atMs < withinMs);
    if (this.#restartTimesMs.length >= restarts) return null;
    const atMs = Math.max(
      nowMs,
      (this.#restartTimesMs.at(-1) ?? Number.NEGATIVE_INFINITY) + apartMs,
    );
    this.#restartTimesMs.push(atMs);
    return atMs - nowMs;
  }
}

export const tooManyRestartsText = `it died ${restartLimits.restarts + 1} times within ${
  restartLimits.withinMs / 60_000
} minutes, so it is not started again`;
