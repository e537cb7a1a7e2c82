// The time limit of one call, where it runs: interrupts code that computes, aborts the signal of code
// that waits, and takes no value that comes after that.
import { Script } from "node:vm";
import { CallTimeoutError } from "../errors.js";
import type { CurrentCall } from "./current-call.js";

/** Only code that a script runs can be interrupted from outside. */
const callSymbol = Symbol.for("acme.timed-call");

const script = new Script("globalThis[Symbol.for('acme.timed-call')]()");

const calls = globalThis as { [callSymbol]?: (() => unknown) | undefined };

const timeUp = Symbol("time is up");

/**
 * The value of `code`, or of its promise, if it comes in time.
 *
 * @throws CallTimeoutError; what `code` throws
 */
export async function withTimeLimit(
  timeLimitMs: number,
  call: CurrentCall,
  code: () => unknown,
): Promise<unknown> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise((resolve) => {
    timer = setTimeout(resolve, timeLimitMs, timeUp);
  });
  try {
    const value = await Promise.race([runInterruptibly(timeLimitMs, code), late]);
    if (value !== timeUp) return value;
  } finally {
    clearTimeout(timer);
  }
  // Only now: what the call returns in answer to its signal is no result.
  await call.timeOut();
  throw new CallTimeoutError(timeLimitMs);
}

function runInterruptibly(timeLimitMs: number, code: () => unknown): unknown {
  calls[callSymbol] = code;
  try {
    return script.runInThisContext({ timeout: Math.max(1, Math.ceil(timeLimitMs)) });
  } catch (error) {
    const isTimeUp = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    if (isTimeUp) return timeUp;
    throw error;
  } finally {
    calls[callSymbol] = undefined;
  }
}
