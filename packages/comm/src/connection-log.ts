// Logs connection events. Unauthenticated peers can cause them and so flood the log, which `limitRate` prevents by
// limiting each kind of event.
import type { Logger } from "@acme/runtime";
import { type CommLimits, commLimits } from "./limits.js";
import type { CommLogEntry } from "./types.js";

/** Writes a connection's log entry to a logger. */
export function logComm(logger: Logger, { level, message, error, ...fields }: CommLogEntry): void {
  logger[level](error === undefined ? fields : { ...fields, err: error }, message);
}

interface RateWindow {
  windowEndsMs: number;
  used: number;
  /** Number of entries suppressed in the current window. */
  suppressed: number;
  timer: NodeJS.Timeout | undefined;
}

/** Options of `limitRate`. `write` receives the allowed entries, and `sumUp` a count of the suppressed ones. */
export interface RateOptions<E> {
  readonly write: (entry: E) => void;
  readonly sumUp: (event: string, message: string) => void;
  readonly limits?: Partial<Pick<CommLimits, "logEntries" | "logWindowMs">> | undefined;
}

/**
 * Returns a log function that allows a limited number of entries per `event` in each time window.
 * Suppressed entries are summarized in one line when the window ends.
 *
 * @example
 * ```ts
 * const onLog = limitRate<CommLogEntry>({
 *   write: (entry) => logger[entry.level](entry.message),
 *   sumUp: (event, message) => logger.warn({ event }, message),
 * });
 * ```
 */
export function limitRate<E extends { readonly event: string }>(
  options: RateOptions<E>,
): (entry: E) => void {
  const { write, sumUp } = options;
  const { logEntries, logWindowMs } = { ...commLimits, ...options.limits };
  const budgets = new Map<string, RateWindow>();
  const endWindow = (event: string, { suppressed, timer }: RateWindow): void => {
    clearTimeout(timer);
    budgets.delete(event);
    if (suppressed === 0) return;
    sumUp(event, `${suppressed} more like this in ${logWindowMs / 1000} s were not logged`);
  };
  return (entry) => {
    const { event } = entry;
    const nowMs = performance.now();
    const currentBudget = budgets.get(event);
    if (currentBudget !== undefined && nowMs >= currentBudget.windowEndsMs)
      endWindow(event, currentBudget);
    const budget = budgets.get(event) ?? {
      windowEndsMs: nowMs + logWindowMs,
      used: 0,
      suppressed: 0,
      timer: undefined,
    };
    budgets.set(event, budget);
    budget.used += 1;
    if (budget.used <= logEntries) write(entry);
    else {
      budget.suppressed += 1;
      budget.timer ??= setTimeout(
        () => endWindow(event, budget),
        budget.windowEndsMs - nowMs,
      ).unref();
    }
  };
}
