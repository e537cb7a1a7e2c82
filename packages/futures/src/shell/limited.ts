// `withDeadline` adds a timeout and an abort signal to a promise. Both stop the waiting, but not the work.
// `waitWithCleanup` is the variant for waits that must remove their listeners when they are abandoned.

import { fieldLimits } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { WaitTimeoutError } from "../errors.js";
import type { AllOptions } from "../known-options.js";
import { clientLimits } from "../limits.js";

/** Timeout and abort signal of an operation that waits. */
export interface WaitOptions {
  /** Aborts the wait; the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds; default: none. */
  readonly timeoutMs?: number | undefined;
}

export const waitOptionKeys = { signal: true, timeoutMs: true } satisfies AllOptions<WaitOptions>;
export const waitOptionNames = Object.keys(waitOptionKeys);

/**
 * Converts a timeout to a request's `timeout` field. It is capped because the scheduler rejects Infinity,
 * and omitting the field would select the scheduler's default.
 */
export const timeoutSeconds = (timeoutMs: number | undefined): number | undefined =>
  timeoutMs === undefined ? undefined : Math.min(timeoutMs / 1000, fieldLimits.seconds);

/** Returns a client-side timeout shortly after `endMs`, in case the scheduler hangs and reports none. */
export const replyDeadline = (endMs: number, signal: AbortSignal | undefined): WaitOptions => ({
  signal,
  timeoutMs: Math.max(0, endMs - performance.now()) + clientLimits.lateAnswerMs,
});

/**
 * Waits for `work`, until the timeout expires or the signal aborts.
 *
 * @param describe - describes the wait for the error; called lazily, since a key may not be known yet
 * @throws WaitTimeoutError, or the reason of the signal
 */
export function withDeadline<T>(
  work: Promise<T>,
  describe: () => string,
  options: WaitOptions,
): Promise<T> {
  const { signal, timeoutMs } = options;
  if (signal === undefined && timeoutMs === undefined) return work;
  return new Promise<T>((resolve, reject) => {
    let stop = (): void => {};
    const timer =
      timeoutMs === undefined
        ? undefined
        : new Timer(
            () => end(() => reject(new WaitTimeoutError(describe(), timeoutMs))),
            timeoutMs,
          );
    const end = (settle: () => void) => {
      timer?.clear();
      stop();
      settle();
    };
    work.then(
      (value) => end(() => resolve(value)),
      (error) => end(() => reject(error)),
    );
    // Ignore an invalid signal here. The work's own option check reports it.
    if (signal?.aborted !== undefined)
      stop = onAbort(signal, () => end(() => reject(signal.reason)));
  });
}

/** Registers a cleanup that runs when the wait is abandoned, or immediately if it already has been. */
export type OnAbandon = (cleanup: () => void) => void;

const ignoreAbandon: OnAbandon = () => {};

/**
 * Like {@link withDeadline}, but runs cleanups when the wait is abandoned. Otherwise a program that polls for
 * hours would leak a listener on each timeout.
 *
 * @throws WaitTimeoutError, or the reason of the signal
 */
export function waitWithCleanup<T>(
  begin: (onAbandon: OnAbandon) => Promise<T>,
  describe: () => string,
  options: WaitOptions,
): Promise<T> {
  if (options.signal === undefined && options.timeoutMs === undefined) return begin(ignoreAbandon);
  let cleanups: (() => void)[] | undefined = [];
  const work = begin((cleanup) =>
    cleanups === undefined ? cleanup() : void cleanups.push(cleanup),
  );
  return withDeadline(work, describe, options).catch((error) => {
    for (const cleanup of cleanups ?? []) cleanup();
    cleanups = undefined;
    throw error;
  });
}
