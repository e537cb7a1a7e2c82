// Implements Dask's --idle-timeout. Activity is checked several times per timeout, so the scheduler stops
// soon after the deadline, and never before it.
import { shellLimits } from "./limits.js";

interface IdleWatchOptions {
  idleTimeoutMs: number;
  /** Returns a counter that changes with any activity. */
  activity: () => number;
  /** Returns true if tasks are ready or running, in which case the scheduler is not idle. */
  hasWork: () => boolean;
  onIdle: () => void;
}

/** Calls `onIdle` after the idle timeout. Returns a function that stops watching. */
export function watchIdleness(options: IdleWatchOptions): () => void {
  const { idleTimeoutMs, activity, hasWork, onIdle } = options;
  let lastActivity = activity();
  /** The time of the first check that found no activity. The exact start of idleness is unknown. */
  let sinceMs: number | null = null;
  const checkIdle = () => {
    const nowMs = performance.now();
    const isIdle = activity() === lastActivity && !hasWork();
    lastActivity = activity();
    sinceMs = isIdle ? (sinceMs ?? nowMs) : null;
    if (sinceMs === null || nowMs - sinceMs < idleTimeoutMs) return;
    clearInterval(timer);
    onIdle();
  };
  const everyMs = Math.min(idleTimeoutMs / 4, shellLimits.idleCheckMaxMs);
  const timer = setInterval(checkIdle, everyMs);
  return () => clearInterval(timer);
}
