// A promise with an end: a signal or a time limit stops the waiting, never the work. It must not
// know what is waited for.

import { fieldLimits } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { WaitTimeoutError } from "../errors.js";
import type { All } from "../known-options.js";
import { clientLimits } from "../limits.js";

/** Timeout and abort signal of an operation that waits. */
export interface WaitOptions {
  /** Aborts the wait; the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds; default: none. */
  readonly timeoutMs?: number | undefined;
}

export const ofWaiting = { signal: true, timeoutMs: true } satisfies All<WaitOptions>;
export const waitingNames = Object.keys(ofWaiting);

/** As the field `timeout` of a request. Without it a scheduler has a limit of its own, and it takes no infinity. */
export const timeoutSeconds = (timeoutMs: number | undefined): number | undefined =>
  timeoutMs === undefined ? undefined : Math.min(timeoutMs / 1000, fieldLimits.seconds);

/** For the requests of a wait that ends then: a scheduler that has stopped sends no answer that would end it. */
export const answeredBy = (endMs: number, signal: AbortSignal | undefined): WaitOptions => ({
  signal,
  timeoutMs: Math.max(0, endMs - performance.now()) + clientLimits.lateAnswerMs,
});

/**
 * @param what - told when the time is over: a key may be known by then
 * @throws WaitTimeoutError, or the reason of the signal
 */
export function limited<T>(work: Promise<T>, what: () => string, options: WaitOptions): Promise<T> {
  const { signal, timeoutMs } = options;
  if (signal === undefined && timeoutMs === undefined) return work;
  return new Promise<T>((resolve, reject) => {
    let stop = (): void => {};
    const timer =
      timeoutMs === undefined
        ? undefined
        : new Timer(() => end(() => reject(new WaitTimeoutError(what(), timeoutMs))), timeoutMs);
    const end = (settle: () => void) => {
      timer?.clear();
      stop();
      settle();
    };
    work.then(
      (value) => end(() => resolve(value)),
      (error) => end(() => reject(error)),
    );
    // Of anything else the work itself says that it is no signal.
    if (signal?.aborted !== undefined)
      stop = onAbort(signal, () => end(() => reject(signal.reason)));
  });
}

/** Is given what takes a wait back; that is called if the wait is given up, or at once if it has been. */
export type IfGivenUp = (undo: () => void) => void;

const never: IfGivenUp = () => {};

/**
 * The same for a wait that would stay with what it waits for: programs poll, for hours.
 *
 * @throws WaitTimeoutError, or the reason of the signal
 */
export function limitedWait<T>(
  begin: (ifGivenUp: IfGivenUp) => Promise<T>,
  what: () => string,
  options: WaitOptions,
): Promise<T> {
  if (options.signal === undefined && options.timeoutMs === undefined) return begin(never);
  let undos: (() => void)[] | undefined = [];
  const work = begin((undo) => (undos === undefined ? undo() : void undos.push(undo)));
  return limited(work, what, options).catch((error) => {
    for (const undo of undos ?? []) undo();
    undos = undefined;
    throw error;
  });
}
