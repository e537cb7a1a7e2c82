// Runs one attempt of a call, with its preparation and time limit. Restarts a Python call in a new process
// if earlier calls may have used up the memory, or have imported a module that cannot be imported again.
import { collectGenerator } from "@acme/runtime/task";
import { pythonProcessLimits } from "../limits.js";
import type { CurrentCall } from "./current-call.js";
import { withTimeLimit } from "./time-limit.js";

/** A function, and how it is called. */
export interface Callable {
  readonly fn: (...args: never[]) => unknown;
  /** The time limit for one call. Undefined if there is none. */
  readonly timeLimitMs?: number | undefined;
  /** Prepares for a call. This does not count towards the time limit. */
  readonly prepare?: (() => Promise<void>) | undefined;
}

/** Runs one attempt of a call. Returns its value, or a promise of the value. */
export function callOnce(job: Callable, call: CurrentCall, args: readonly unknown[]): unknown {
  const { start } = call;
  return start ? start.run(call, () => invokeCall(job, call, args)) : invokeCall(job, call, args);
}

function invokeCall(job: Callable, call: CurrentCall, args: readonly unknown[]): unknown {
  const fn = job.fn as (...args: readonly unknown[]) => unknown;
  const { timeLimitMs, prepare } = job;
  const invoke = () => awaitResult(fn(...args));
  const invokeWithLimit = () =>
    timeLimitMs === undefined
      ? invoke()
      : withTimeLimit(timeLimitMs, call, invoke, { mayBlock: prepare === undefined });
  if (prepare === undefined) return invokeWithLimit();
  const prepareAndInvoke = () =>
    timeLimitMs === undefined
      ? Promise.resolve(fn(...args))
      : withTimeLimit(Math.max(timeLimitMs, pythonProcessLimits.importMs), call, prepare).then(
          invokeWithLimit,
        );
  const startMs = performance.now();
  return prepareAndInvoke().catch((error: unknown) => {
    if (!call.needsNewProcess) throw error;
    call.setUpMs = performance.now() - startMs;
    return prepareAndInvoke();
  });
}

/** Awaits a promise and collects a generator's values. Returns any other value synchronously. */
export function awaitResult(result: unknown): unknown {
  if (typeof result !== "object" || result === null) return result;
  if (typeof (result as { then?: unknown }).then === "function") {
    return Promise.resolve(result).then(collectGenerator);
  }
  return collectGenerator(result);
}
