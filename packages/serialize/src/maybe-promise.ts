// A value now or later: spares a microtask where nothing has to be waited for.
// Knows nothing of what the values are; errors pass through as they come.

/** Either the value itself or a promise of it; `await` works on both. */
export type MaybePromise<T> = T | Promise<T>;

/** What async functions return, also where a library such as zone.js has replaced `Promise`. */
const EnginePromise = (async () => {})().constructor;

/**
 * Whether there is something to wait for.
 *
 * @example
 * ```ts
 * const found = decodeValue(frames);
 * const value = isPromise(found) ? await found : found;
 * ```
 */
export function isPromise<T>(value: MaybePromise<T>): value is Promise<T> {
  return value instanceof EnginePromise || value instanceof Promise;
}

/** Continues with a value, at once when it is there. */
export function whenReady<T, R>(
  value: MaybePromise<T>,
  next: (value: T) => MaybePromise<R>,
): MaybePromise<R> {
  return isPromise(value) ? value.then(next) : next(value);
}
