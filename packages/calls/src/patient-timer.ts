// A slot may share its thread with the user's program, which can block it for any time. Timers then fire before
// the output and the exits that have arrived meanwhile are read, so a plain timer would end a call that was on time.
import { callLimits } from "./limits.js";

/**
 * Calls `onTimeout` after `ms`. If the thread was blocked at that moment, it waits again for as long as it was late.
 *
 * @returns a function that cancels the timer
 */
export function startPatientTimer(ms: number, onTimeout: () => void): () => void {
  const dueMs = performance.now() + ms;
  let timer = setTimeout(() => {
    const lateMs = performance.now() - dueMs;
    if (lateMs < callLimits.blockedMs) onTimeout();
    else timer = setTimeout(onTimeout, Math.min(lateMs, ms));
  }, ms);
  return () => clearTimeout(timer);
}
