// Enforces a call's time limit on the worker. Interrupts synchronous code, aborts the signal of
// asynchronous code, and ignores a value that arrives too late.
import { Script } from "node:vm";
import { CallTimeoutError } from "../errors.js";
import type { CurrentCall } from "./current-call.js";

/** Passes the call to a `vm.Script`, because only code run by a script can be interrupted. */
const callSymbol = Symbol.for("acme.timed-call");

const script = new Script("globalThis[Symbol.for('acme.timed-call')]()");

const calls = globalThis as { [callSymbol]?: (() => unknown) | undefined };

const timedOut = Symbol("time is up");

/**
 * Runs `code` and returns its awaited value.
 *
 * @throws CallTimeoutError if the limit is exceeded, or any error from `code`
 */
export async function withTimeLimit(
  timeLimitMs: number,
  call: CurrentCall,
  code: () => unknown,
): Promise<unknown> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise((resolve) => {
    timer = setTimeout(resolve, timeLimitMs, timedOut);
  });
  try {
    const value = await Promise.race([runInterruptibly(timeLimitMs, code), late]);
    if (value !== timedOut) return value;
  } finally {
    clearTimeout(timer);
  }
  // Abort only after the race, so that a value returned in response to the signal is not taken as the
  // result.
  await call.timeOut();
  throw new CallTimeoutError(timeLimitMs);
}

function runInterruptibly(timeLimitMs: number, code: () => unknown): unknown {
  calls[callSymbol] = code;
  try {
    return script.runInThisContext({ timeout: Math.max(1, Math.ceil(timeLimitMs)) });
  } catch (error) {
    const isTimeUp = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    if (isTimeUp) return timedOut;
    throw error;
  } finally {
    calls[callSymbol] = undefined;
  }
}
