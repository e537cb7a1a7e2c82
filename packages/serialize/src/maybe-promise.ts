// Helpers for values that may be promises, which avoid a microtask when the value is ready.

/** Either the value itself or a promise of it; `await` works on both. */
export type MaybePromise<T> = T | Promise<T>;

/** The native Promise class, even if a library such as zone.js has replaced the global. */
const EnginePromise = (async () => {})().constructor;

/**
 * Whether a value is a promise.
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

/** Calls `next` with the value, synchronously unless the value is a promise. */
export function whenReady<T, R>(
  value: MaybePromise<T>,
  next: (value: T) => MaybePromise<R>,
): MaybePromise<R> {
  return isPromise(value) ? value.then(next) : next(value);
}
