// Encodes replies about very many tasks in slices, across turns of the event loop, so that they do not
// block other work. Only a few such replies are built at a time.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { RpcReply } from "@acme/comm";
import { packAhead } from "@acme/protocol";
import { shellLimits } from "../limits.js";

let budgetEndMs = 0;
let nextTurnPromise: Promise<void> | undefined;

/** Called between slices. Returns undefined to continue, or a promise to await first. */
export type Pause = () => Promise<void> | undefined;

/** Returns a promise for the next turn once the time budget shared by all long replies is used up. */
export function pause(): Promise<void> | undefined {
  const nowMs = performance.now();
  if (nextTurnPromise !== undefined) return nowMs < budgetEndMs ? undefined : nextTurnPromise;
  budgetEndMs = nowMs + shellLimits.longRepliesPerTurnMs;
  nextTurnPromise = nextTurn().then(() => {
    nextTurnPromise = undefined;
  });
  return undefined;
}

/** Replies waiting to start. Concurrency is limited, because each may use a lot of memory. */
const waitQueue: (() => void)[] = [];
let activeCount = 0;

/**
 * Builds a reply and encodes it in slices, so that sending it afterwards is quick.
 *
 * @param make - builds the reply, once the concurrency limit allows
 * @param signal - aborted when the caller has disconnected
 */
export async function encodeInSlices<Reply extends RpcReply>(
  make: () => Reply,
  signal: AbortSignal,
): Promise<Reply> {
  if (activeCount < shellLimits.longRepliesAtOnce) activeCount += 1;
  else await new Promise<void>((resolve) => waitQueue.push(resolve));
  try {
    signal.throwIfAborted();
    const reply = make();
    for (const _ of packAhead(reply)) {
      const wait = pause();
      if (wait === undefined) continue;
      await wait;
      signal.throwIfAborted();
    }
    return reply;
  } finally {
    const next = waitQueue.shift();
    if (next === undefined) activeCount -= 1;
    else next();
  }
}

/** Runs a generator to completion, pausing at a yield when the turn's time budget is used up. */
export async function runInSlices<T>(work: Generator<undefined, T>): Promise<T> {
  for (let next = work.next(); ; next = work.next()) {
    if (next.done === true) return next.value;
    const wait = pause();
    if (wait !== undefined) await wait;
  }
}
