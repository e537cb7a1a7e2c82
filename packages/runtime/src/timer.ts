// A timer for times that users give. Node's own takes anything above 24.8 days for 1 ms.
// What is waited for is not known here.

/** Longest time a Node timer can wait. */
export const timerMsMax = 2 ** 31 - 1;

/**
 * Calls back once, after any number of milliseconds; never after `Infinity`.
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

  /** The process may end before. */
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
