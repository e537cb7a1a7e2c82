// Python sends short calls to a growing map long before they start. To cancel one, it first takes back all that have
// not been sent on as tasks. That waits for the open batches, which return their calls if one turns out to be slow.
import { mapCoreLimits } from "./limits.js";
import type { Turn } from "./state.js";

export function beginWithdrawing({ state, nowMs }: Turn): void {
  state.withdrawing ??= { untilMs: nowMs + mapCoreLimits.withdrawMs, indexes: [] };
}

/** Takes the place of sending, until it sets `out.withdrawn`. */
export function withdraw({ state, nowMs, out }: Turn): void {
  const { withdrawing } = state;
  if (withdrawing === undefined) return;
  for (const queue of [state.returned, state.waiting]) {
    for (const index of queue.take(queue.length)) {
      withdrawing.indexes.push(index);
      state.retries.delete(index);
      state.heldBytes -= state.sizes.get(index)?.newBytes ?? 0;
      state.sizes.delete(index);
      state.arrived -= 1;
    }
  }
  const hasBatches = [...state.tasks.values()].some(({ indexes }) => indexes.length > 1);
  if (hasBatches && nowMs < withdrawing.untilMs) {
    out.wakeAtMs = withdrawing.untilMs;
    return;
  }
  out.withdrawn = withdrawing.indexes;
  state.withdrawing = undefined;
}
