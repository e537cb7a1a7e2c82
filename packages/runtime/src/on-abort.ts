// One listener per signal, however many things wait for it: signals of users are shared by
// thousands of tasks and calls, and node warns of more than ten listeners.
import { getOrInsert } from "./values/objects.js";

const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls back when the signal aborts, soon if it has already.
 *
 * @returns how to stop it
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
  const waiting = getOrInsert(callbacks, signal, () => new Set());
  if (waiting.size === 0) signal.addEventListener("abort", aborted, { once: true });
  waiting.add(callback);
  return () => {
    waiting.delete(callback);
    if (waiting.size === 0) signal.removeEventListener("abort", aborted);
  };
}

function aborted(this: AbortSignal): void {
  const waiting = [...(callbacks.get(this) ?? [])];
  callbacks.delete(this);
  for (const callback of waiting) callback();
}
