// A timer for user-supplied durations. Node's timers treat any delay above 24.8 days as 1 ms.

/** Longest time a Node timer can wait. */
export const timerMsMax = 2 ** 31 - 1;

/**
 * Calls a function once after a delay of any length. With `Infinity`, it never fires.
 *
 * @example
 * ```ts
 * const timer = new Timer(() => console.log("too late"), 40 * 24 * 3_600_000);
 * timer.clear();
 * ```
 */
export class Timer {
  #timeout: NodeJS.Timeout | undefined;

  constructor(callback: () => void, ms: number) {
    if (ms !== Number.POSITIVE_INFINITY) this.#wait(callback, ms);
  }

  /** Lets the process exit before the timer fires. */
  unref(): this {
    this.#timeout?.unref();
    return this;
  }

  clear(): void {
    clearTimeout(this.#timeout);
  }

  #wait(callback: () => void, ms: number): void {
    const keepsAlive = this.#timeout?.hasRef() ?? true;
    const next = ms > timerMsMax ? () => this.#wait(callback, ms - timerMsMax) : callback;
    this.#timeout = setTimeout(next, Math.min(ms, timerMsMax));
    if (!keepsAlive) this.unref();
  }
}
