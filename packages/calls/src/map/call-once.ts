// One attempt of a call: its preparation, its time limit, and the second start that a Python function
// gets when earlier calls may have used up its memory. Does not know what becomes of the value.
import { collectGenerator } from "@acme/runtime/task";
import { pythonProcessLimits } from "../limits.js";
import type { CurrentCall } from "./current-call.js";
import { withTimeLimit } from "./time-limit.js";

/** A function, and how it is called. */
export interface Callable {
  readonly fn: (...args: never[]) => unknown;
  /** Milliseconds that one call may take; undefined: any. */
  readonly timeLimitMs?: number | undefined;
  /** Gets ready for a call, outside of its time limit. */
  readonly prepare?: (() => Promise<void>) | undefined;
}

/** The value of the call, or a promise of it. */
export function callOnce(job: Callable, call: CurrentCall, args: readonly unknown[]): unknown {
  const fn = job.fn as (...args: readonly unknown[]) => unknown;
  const { timeLimitMs, prepare } = job;
  const untimed = () => awaitResult(fn(...args));
  const timed = () =>
    timeLimitMs === undefined ? untimed() : withTimeLimit(timeLimitMs, call, untimed);
  if (prepare === undefined) return timed();
  const prepared = () =>
    timeLimitMs === undefined
      ? Promise.resolve(fn(...args))
      : withTimeLimit(Math.max(timeLimitMs, pythonProcessLimits.importMs), call, prepare).then(
          timed,
        );
  const startMs = performance.now();
  return prepared().catch((error: unknown) => {
    if (!call.needsNewProcess) throw error;
    call.setUpMs = performance.now() - startMs;
    return prepared();
  });
}

/** The value itself, or a promise of it. */
export function awaitResult(returned: unknown): unknown {
  if (typeof returned !== "object" || returned === null) return returned;
  if (typeof (returned as { then?: unknown }).then === "function") {
    return Promise.resolve(returned).then(collectGenerator);
  }
  return collectGenerator(returned);
}
