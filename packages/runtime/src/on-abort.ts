// Shares one listener per AbortSignal. Thousands of tasks may use the same signal, and Node warns about
// more than ten listeners.
import { getOrInsert } from "./values/objects.js";

const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `callback` when the signal aborts, or in a microtask if it already has.
 *
 * @returns a function that removes the callback
 * @example
 * ```ts
 * const stopListening = onAbort(AbortSignal.timeout(10), () => console.log("too late"));
 * stopListening();
 * ```
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  if (signal.aborted) {
    queueMicrotask(callback);
    return () => {};
  }
  const listeners = getOrInsert(callbacks, signal, () => new Set());
  if (listeners.size === 0) signal.addEventListener("abort", onAborted, { once: true });
  listeners.add(callback);
  return () => {
    listeners.delete(callback);
    if (listeners.size === 0) signal.removeEventListener("abort", onAborted);
  };
}

function onAborted(this: AbortSignal): void {
  const listeners = [...(callbacks.get(this) ?? [])];
  callbacks.delete(this);
  for (const callback of listeners) callback();
}
