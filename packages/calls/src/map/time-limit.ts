// Enforces a call's time limit on the worker. Interrupts synchronous code, aborts the signal of
// asynchronous code, and ignores a value that arrives too late.
import { Script } from "node:vm";
import { CallTimeoutError } from "../errors.js";
import { startPatientTimer } from "../patient-timer.js";
import type { CurrentCall } from "./current-call.js";

/** Passes the call to a `vm.Script`, because only code run by a script can be interrupted. */
const callSymbol = Symbol.for("acme.timed-call");

const script = new Script("globalThis[Symbol.for('acme.timed-call')]()");

const globals = globalThis as { [callSymbol]?: (() => unknown) | undefined };

const timedOut = Symbol("time is up");

/**
 * Runs `fn` and returns its awaited value.
 *
 * @throws CallTimeoutError if the limit is exceeded, or any error from `fn`
 */
export async function withTimeLimit(
  timeLimitMs: number,
  call: CurrentCall,
  fn: () => unknown,
  { mayBlock = true } = {},
): Promise<unknown> {
  let cancelTimer = () => {};
  const timeout = new Promise((resolve) => {
    cancelTimer = startPatientTimer(timeLimitMs, () => resolve(timedOut));
  });
  try {
    // Ending acme's own code halfway would leave a promise that nobody handles.
    const started = mayBlock ? runInterruptibly(timeLimitMs, fn) : fn();
    const value = await Promise.race([started, timeout]);
    if (value !== timedOut) return value;
  } finally {
    cancelTimer();
  }
  // Abort only after the race, so that a value returned in response to the signal is not taken as the
  // result.
  await call.timeOut();
  throw new CallTimeoutError(timeLimitMs);
}

function runInterruptibly(timeLimitMs: number, fn: () => unknown): unknown {
  globals[callSymbol] = fn;
  try {
    return script.runInThisContext({ timeout: Math.max(1, Math.ceil(timeLimitMs)) });
  } catch (error) {
    const isTimeout = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    if (isTimeout) return timedOut;
    throw error;
  } finally {
    globals[callSymbol] = undefined;
  }
}
